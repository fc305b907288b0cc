#pragma once

// The two sources of contexts that belong to the application, whose socket options are never changed.

#include <atomic>
#include <exception>
#include <memory>
#include <mutex>
#include <set>
#include <thread>
#include <utility>

#include <tranca/basic/adapter.hpp>
#include <tranca/detail/basic/fifo_condition.hpp>
#include <tranca/detail/basic/process_local.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Limits the wait for a reply on a context without a timeout. It is long because a timeout breaks the context, which
/// the application could otherwise have kept using after a pause of the server.
inline constexpr milliseconds lent_context_timeout{30'000};

[[nodiscard]] inline context_loan loan_of(std::shared_ptr<redisContext> context, const std::string& description) {
    hiredis::require_usable(context.get(), description);
    const auto own_timeout = os::receive_timeout(context->fd);
    return {std::move(context), own_timeout > milliseconds::zero() ? own_timeout : lent_context_timeout};
}

/// A single context, on which threads take turns.
class borrowed_context final : public context_source {
public:
    explicit borrowed_context(redisContext& context) { reset(context); }

    context_loan take() override {
        auto& shared = state_.get();
        std::unique_lock lock{shared.mutex};
        wait_for_turn(shared, lock);
        if (shared.context == nullptr) throw error(errc::forked, "the borrowed redisContext");
        shared.user = std::this_thread::get_id();
        lock.unlock();

        const auto end_turn = [&shared](redisContext*) {
            const std::lock_guard relocked{shared.mutex};
            shared.user = {};
            shared.available.notify();
        };
        return loan_of({shared.context, end_turn}, "redisContext");
    }

    bool is_lent() const noexcept override { return true; }
    bool can_reconnect() const noexcept override { return false; }
    bool is_thread_safe() const noexcept override { return false; }

    /// Replaces the context without touching the old one, which the application may already have freed.
    void reset(redisContext& context) {
        auto& shared = state_.get();
        std::unique_lock lock{shared.mutex};
        wait_for_turn(shared, lock);
        shared.context = &context;
    }

private:
    struct state {
        std::mutex mutex;
        fifo_condition available;
        redisContext* context = nullptr;  // Null in a forked child.
        std::thread::id user;
    };

    static void wait_for_turn(state& shared, std::unique_lock<std::mutex>& lock) {
        if (shared.user == std::this_thread::get_id())
            throw error(errc::invalid_argument, "this thread is already in a request on the borrowed redisContext");
        shared.available.wait(lock, lent_context_timeout, [&] { return shared.user == std::thread::id{}; });
    }

    process_local<state> state_;
};

/// Bounds a search through the application's pool, whose size is unknown and which may create contexts without end.
class skipped_contexts {
public:
    /// Records a context, and returns whether the search may go on past it. That ends after a second, or when an address
    /// or a descriptor recurs, because the pool is then lending a replacement.
    [[nodiscard]] bool add(const redisContext& context) {
        const bool is_new_address = addresses_.insert(&context).second;
        if (!is_new_address || clock::now() >= deadline_) return false;
        if (context.err == 0) return descriptors_.insert(context.fd).second;
        ++failed_count_;
        return failed_count_ <= max_failed;
    }

private:
    static constexpr int max_failed = 32;  // A failed context has no descriptor, and its address may never recur.

    const clock::time_point deadline_ = deadline_after(milliseconds{1'000});
    std::set<const redisContext*> addresses_;
    std::set<os::socket_handle> descriptors_;
    int failed_count_ = 0;
};

/// The application's pool, which blocks while it is exhausted, and replaces a context whose `err` is set.
class application_pool final : public context_source {
public:
    explicit application_pool(basic::adapter pool) : pool_(std::move(pool)) {}

    // After a restart or an idle timeout, the server has closed all the contexts.
    context_loan take() override {
        skipped_contexts skipped;
        for (;;) {
            auto context = borrow();
            const bool has_failed = context->err != 0;
            if (!has_failed && !os::is_closed_by_peer(context->fd))
                return loan_of(std::move(context), "the connection pool");
            const std::string problem = has_failed ? context->errstr : "the server has closed its contexts";
            const bool may_go_on = skipped.add(*context);
            hiredis::invalidate(*context);
            if (!may_go_on) throw error(errc::connect_failed, "the connection pool: " + problem);
        }
    }

    // While the server stays a replica, each operation would otherwise reconnect the whole pool.
    void discard_all() override {
        if (clock::now() < next_discard_.load()) return;
        try {
            invalidate_idle_contexts();
            next_discard_ = deadline_after(milliseconds{1'000});
        } catch (const error&) {
            // The next request reports that.
        }
    }

    bool is_lent() const noexcept override { return true; }
    bool is_thread_safe() const noexcept override { return pool_.is_thread_safe; }

private:
    void invalidate_idle_contexts() const {
        skipped_contexts skipped;
        for (;;) {
            const auto context = borrow();
            const bool may_go_on = skipped.add(*context);
            if (!may_go_on) return;
            hiredis::invalidate(*context);
        }
    }

    [[nodiscard]] std::shared_ptr<redisContext> borrow() const {
        std::shared_ptr<redisContext> context;
        try {
            context = pool_.borrow();
        } catch (const std::exception& failure) {
            throw error(errc::connect_failed, "the connection pool: " + printable(failure.what(), 500));
        } catch (...) {
            if (!std::current_exception()) throw;  // The thread is being canceled.
            throw error(errc::connect_failed, "the connection pool threw an unknown exception");
        }
        if (!context) throw error(errc::connect_failed, "the connection pool returned no context");
        return context;
    }

    const basic::adapter pool_;
    std::atomic<clock::time_point> next_discard_{(clock::time_point::min)()};
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
