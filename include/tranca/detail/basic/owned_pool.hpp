#pragma once

#include <cassert>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include <tranca/detail/basic/fifo_condition.hpp>
#include <tranca/detail/basic/owned_context.hpp>
#include <tranca/detail/basic/process_local.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The contexts that a connection owns. They are opened on demand, one at a time, and the most recent one is reused.
///
/// The contexts of one *generation* all lead to the same server. When one of them fails, the others are probably stale
/// too, so the pool closes them and starts a new generation.
class owned_pool final : public context_source {
public:
    /// Opens a context. `address` is that of the previous one, and is updated.
    using opener = std::function<context_loan(hiredis::purpose, os::numeric_address& address)>;

    /// `timeout` limits the wait for a context, until the first one has been opened and its own timeout is known.
    owned_pool(opener open, int max_size, milliseconds timeout)
        : open_(std::move(open)), max_size_(max_size), initial_timeout_(timeout) {
        if (max_size <= 0) throw error(errc::invalid_argument, "max_connections must be greater than 0");
    }

    context_loan take() override {
        for (;;) {
            const auto use = std::make_shared<request>(state_.get());
            const bool is_reused = lend(*use);
            use->is_closed = is_reused && os::is_closed_by_peer(use->loan.context->fd);
            if (!use->is_closed) return {{use, use->loan.context.get()}, use->loan.timeout};
        }
    }

    bool is_lent() const noexcept override { return false; }
    bool is_thread_safe() const noexcept override { return true; }

private:
    static constexpr std::chrono::seconds max_idle_time{30};
    static constexpr std::chrono::seconds pause_after_refusal{1};

    struct idle_context {
        context_loan loan;
        clock::time_point since;
    };

    struct state {
        std::mutex mutex;
        fifo_condition available;
        std::optional<milliseconds> timeout;
        int in_use = 0;  // The contexts on loan, of any generation.

        unsigned generation = 0;
        int generation_size = 0;
        std::deque<idle_context> idle;  // The most recently used one is last.
        bool has_failed = false;        // The last generation has ended with a failure, or could not be started.
        clock::time_point refused_until = (clock::time_point::min)();

        bool is_opening = false;
        os::numeric_address address;  // Belongs to the thread that is opening a context.
    };

    // One use of the pool, from the start of the wait until the context is given back.
    struct request {
        explicit request(state& current) : pool(current) {}
        ~request() {
            const std::lock_guard lock{pool.mutex};
            if (loan.context) give_back(*this);
            pool.available.notify();
        }

        state& pool;
        context_loan loan;
        unsigned generation = 0;
        bool is_closed = false;  // By the server, which says nothing about the other contexts or the address.
    };

    // Gives the request a context, and returns whether that has been used before.
    bool lend(request& use) const {
        auto& pool = use.pool;
        std::unique_lock lock{pool.mutex};
        while (!use.loan.context) {
            const auto timeout = pool.timeout.value_or(initial_timeout_);
            pool.available.wait(lock, timeout, [&] { return !pool.idle.empty() || may_open(pool); });
            if (!pool.idle.empty()) {
                take_idle(use);
                return true;
            }
            open(use, lock);
        }
        return false;
    }

    // The remaining functions require the mutex.

    [[nodiscard]] bool may_open(const state& pool) const {
        if (pool.is_opening || pool.in_use >= max_size_) return false;
        return pool.generation_size == 0 || clock::now() >= pool.refused_until;
    }

    static void take_idle(request& use) noexcept {
        auto& pool = use.pool;
        use.loan = std::move(pool.idle.back().loan);
        use.generation = pool.generation;
        pool.idle.pop_back();
        ++pool.in_use;
    }

    // Leaves the request without a context if the server refuses another one, so that it waits for an open one.
    void open(request& use, std::unique_lock<std::mutex>& lock) const {
        auto& pool = use.pool;
        assert(pool.idle.empty());
        auto why = pool.has_failed ? hiredis::purpose::replacement : hiredis::purpose::first;
        if (pool.generation_size > 0) why = hiredis::purpose::addition;
        use.generation = pool.generation;
        const auto start = clock::now();
        try {
            use.loan = open_unlocked(pool, why, lock);
        } catch (const error&) {
            if (why != hiredis::purpose::addition) {
                pool.has_failed = true;
                throw;
            }
            const bool is_outage = use.generation != pool.generation;  // An open context has failed as well.
            if (is_outage) return;
            const auto time_lost = clock::now() - start;  // A proxy at its limit may leave a connection hanging.
            pool.refused_until = clock::now() + pause_after_refusal + 10 * time_lost;
            return;
        }
        ++pool.in_use;
        pool.timeout = use.loan.timeout;
        if (use.generation != pool.generation) return;
        ++pool.generation_size;
        pool.has_failed = false;
    }

    context_loan open_unlocked(state& pool, hiredis::purpose why, std::unique_lock<std::mutex>& lock) const {
        const auto finish = [&] {
            lock.lock();
            pool.is_opening = false;
            pool.available.notify();
        };
        pool.is_opening = true;
        lock.unlock();
        try {
            auto loan = open_(why, pool.address);
            finish();
            return loan;
        } catch (...) {
            finish();
            throw;
        }
    }

    static void give_back(request& use) noexcept {
        auto& pool = use.pool;
        auto loan = std::move(use.loan);
        --pool.in_use;
        if (use.generation != pool.generation) return;
        if (loan.context->err != 0) return start_generation(pool);
        if (use.is_closed) {
            --pool.generation_size;
            return;
        }

        const auto now = clock::now();
        while (!pool.idle.empty() && now - pool.idle.front().since > max_idle_time) {
            pool.idle.pop_front();
            --pool.generation_size;
        }
        try {
            pool.idle.push_back({std::move(loan), now});
        } catch (const std::bad_alloc&) {
            --pool.generation_size;
        }
    }

    static void start_generation(state& pool) noexcept {
        ++pool.generation;
        pool.generation_size = 0;
        pool.idle.clear();
        pool.has_failed = true;
        pool.refused_until = (clock::time_point::min)();
    }

    const opener open_;
    const int max_size_;
    const milliseconds initial_timeout_;
    process_local<state> state_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
