#pragma once

#include <atomic>
#include <cassert>
#include <deque>
#include <functional>
#include <mutex>
#include <new>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include <tranca/detail/session/owned_context.hpp>
#include <tranca/detail/session/session.hpp>
#include <tranca/detail/util/fifo_condition.hpp>
#include <tranca/detail/util/process_local.hpp>
#include <tranca/detail/util/scope_exit.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The session of a connection that owns its contexts. The pool opens contexts on demand, one at a time, and lends the
/// most recently used idle context first.
///
/// A *generation* is the set of contexts opened since the last failure or change of address, which all lead to the same
/// address. When one context fails, the others are probably stale too, so the pool starts a new generation: it closes
/// the idle contexts at once, and those on loan when they are given back.
class owned_pool : public session {
public:
    explicit owned_pool(const connection_options& options, std::function<decltype(os::look_up)> look_up = os::look_up)
        : owned_pool(options.max_connections, options.command_timeout) {
        hiredis::validate(options);
        address_ =
            options.unix_socket.empty() ? options.host + ':' + std::to_string(options.port) : options.unix_socket;
        const auto secure = options.tls ? hiredis::make_tls_connector(options, hiredis::server_of(options)) : nullptr;
        open_ = [options, secure, look_up](const os::numeric_address& previous, context_role role) {
            const auto login = hiredis::with_fetched_password(options);
            const bool needs_lookup = options.unix_socket.empty() && role != context_role::addition;
            const auto addresses = needs_lookup ? hiredis::resolve(options, previous, look_up) : std::vector{previous};
            return hiredis::owned_context{login, secure, addresses, role};
        };
        if (options.check_every && options.unix_socket.empty())
            watched_ = {options.host, options.port, *options.check_every};
    }

    owned_pool(std::function<redisContext*()> factory, int max_size) : owned_pool(max_size, default_timeout) {
        if (!factory) throw error(errc::invalid_argument, "the context factory must not be empty");
        open_ = [factory = std::move(factory)](const os::numeric_address& /*previous*/, context_role role) {
            return hiredis::owned_context{factory, role};
        };
    }

    std::vector<reply> pipeline(const std::vector<command_words>& commands, const send_options& options) override {
        follow_host_name();
        return run(commands, options.undo, clock::now());
    }

    // Waiting threads may use a quarter of the contexts for blocking commands and half for polling, which leaves the
    // rest to lock holders. Some proxies fail every blocking command, so after a failure that does not follow a
    // success, the pool declines to block for `pause_in_blocking`.
    std::optional<reply> try_blocking(const command_words& words, milliseconds time) override {
        auto& pool = state_.get();
        const int blocked = ++pool.blocked;
        const scope_exit unblock{[&] { --pool.blocked; }};
        const bool is_over_quota = blocked > max_size_ / 4;
        if (is_over_quota || clock::now() < pool.may_block_from.load()) return std::nullopt;
        const bool has_previous_block_worked = pool.has_last_block_worked;
        try {
            follow_host_name();
            auto result = run({words}, {}, clock::now(), time + block_overrun).front();
            if (result.is_error()) throw hiredis::to_error(result.text());
            pool.has_last_block_worked = true;
            return result;
        } catch (const error&) {
            pool.has_last_block_worked = false;
            if (!has_previous_block_worked) pool.may_block_from = clock::now() + pause_in_blocking;
            return std::nullopt;  // The caller's next request finds out whether the server is gone.
        }
    }

    std::string_view address() const noexcept override { return address_; }
    int max_requests() const noexcept override { return max_size_; }
    bool is_thread_safe() const noexcept override { return true; }

protected:
    // Resolves the host name again every `check_every`, and starts a new generation if the current address is no longer
    // listed. DNS resolution has no timeout, so only one request performs it while the others go on, and a slow answer
    // postpones the next lookup. If the lookup fails, the pool keeps its address.
    void follow_host_name() {
        if (!watched_) return;
        auto& pool = state_.get();
        std::unique_lock lock{pool.mutex};
        const auto start = clock::now();
        if (start < pool.next_lookup || pool.generation_size == 0) return;
        pool.next_lookup = start + std::chrono::minutes{10};  // Keeps other threads from starting a lookup.
        const auto current = pool.address;
        lock.unlock();
        const auto found = os::look_up(watched_->host, watched_->port).addresses;
        lock.lock();
        pool.next_lookup = start + std::max<clock::duration>(watched_->interval, 20 * (clock::now() - start));
        const bool has_moved = !found.empty() && std::find(found.begin(), found.end(), current) == found.end();
        if (has_moved && pool.address == current) start_generation(pool);
    }

    /// Sends a request that began to wait for a context at `start`.
    std::vector<reply> run(const std::vector<command_words>& commands, const undo_command& undo,
                           clock::time_point start, milliseconds extra_time = {}) {
        return with_context(start,
                            [&](hiredis::owned_context& context) { return context.run(commands, undo, extra_time); });
    }

    /// Lends a context to `work`, and returns the result of `work`. If this thread has to open a context, it first
    /// calls `before_opening` under the pool's mutex.
    template <class Work>
    std::invoke_result_t<Work, hiredis::owned_context&> with_context(
        clock::time_point start, const Work& work, const std::function<void()>& before_opening = {}) try {
        for (;;) {
            request use{state_.get()};
            const bool is_reused = lend(use, start, before_opening);
            use.is_closed = is_reused && use.context->may_be_closed();
            if (use.is_closed) continue;
            auto result = work(*use.context);
            has_worked_ = true;
            return result;
        }
    } catch (const error& failure) {
        // Add the server's address, because the caller may use many servers. Errors from connecting already have it.
        const auto reason = failure.reason();
        const bool lacks_address =
            reason == errc::timeout || reason == errc::connection_lost || reason == errc::unavailable;
        if (!lacks_address || address_.empty()) throw;
        throw with_text(failure, printable(address_) + ": " + failure.text());
    }

    /// Returns whether a request would have to wait for a context.
    [[nodiscard]] bool is_busy() {
        auto& pool = state_.get();
        const std::lock_guard lock{pool.mutex};
        return pool.available.has_waiters() || !can_lend(pool);
    }

private:
    using context_role = hiredis::context_role;

    static constexpr std::chrono::seconds max_idle_time{30};
    static constexpr std::chrono::seconds pause_after_refusal{1};
    static constexpr std::chrono::seconds pause_in_blocking{10};

    struct watched_name {
        std::string host;
        int port;
        milliseconds interval;
    };

    struct idle_context {
        hiredis::owned_context context;
        clock::time_point since;
    };

    struct state {
        std::mutex mutex;
        fifo_condition available;
        std::optional<milliseconds> timeout;
        int in_use = 0;  // The contexts on loan, of any generation.
        bool is_opening = false;

        unsigned generation = 0;
        int generation_size = 0;
        os::numeric_address address;    // Outlasts the contexts, so that an idle timeout does not change the server.
        std::deque<idle_context> idle;  // The most recently used one is last.
        clock::time_point refused_until = (clock::time_point::min)();
        clock::time_point next_lookup = (clock::time_point::min)();

        std::atomic<int> blocked{0};
        std::atomic<bool> has_last_block_worked{false};
        std::atomic<clock::time_point> may_block_from{(clock::time_point::min)()};
    };

    // One use of the pool, from the start of the wait until the context is given back.
    struct request {
        explicit request(state& current) : pool(current) {}
        ~request() {
            const std::lock_guard lock{pool.mutex};
            if (context) give_back(*this);
            pool.available.notify();
        }

        state& pool;
        std::optional<hiredis::owned_context> context;
        unsigned generation = 0;
        // Whether the server has closed the context while it was idle. Unlike a failure, this starts no new generation,
        // because it says nothing about the other contexts or the address.
        bool is_closed = false;
    };

    // `timeout` limits the wait for a free context at first. Once a context has been opened, the timeout of that
    // context applies instead.
    owned_pool(int max_size, milliseconds timeout) : max_size_(max_size), initial_timeout_(timeout) {
        if (max_size <= 0) throw error(errc::invalid_argument, "max_connections must be greater than 0");
    }

    // Gives the request a context. Returns true for a reused context, and false for a newly opened one.
    bool lend(request& use, clock::time_point start, const std::function<void()>& before_opening) const {
        auto& pool = use.pool;
        std::unique_lock lock{pool.mutex};
        for (int failed_opens = 0; !use.context; ++failed_opens) {
            // A failure to open an additional context may have used up the timeout, so the wait for one of the others
            // starts anew. It does so only once, because a frozen server fails every additional context.
            if (failed_opens == 1) start = clock::now();
            const auto time_waited = std::chrono::floor<milliseconds>(clock::now() - start);
            const auto timeout = pool.timeout.value_or(initial_timeout_) - time_waited;
            pool.available.wait(lock, timeout, [&] { return can_lend(pool); });
            if (!pool.idle.empty()) {
                take_idle(use);
                return true;
            }
            if (before_opening) before_opening();
            open(use, lock);
        }
        return false;
    }

    // The remaining functions require the mutex.

    [[nodiscard]] bool may_open(const state& pool) const {
        if (pool.is_opening || pool.in_use >= max_size_) return false;
        return pool.generation_size == 0 || clock::now() >= pool.refused_until;
    }

    [[nodiscard]] bool can_lend(const state& pool) const { return !pool.idle.empty() || may_open(pool); }

    [[nodiscard]] context_role next_role(const state& pool) const noexcept {
        if (pool.generation_size > 0) return context_role::addition;
        return has_worked_ ? context_role::replacement : context_role::first;
    }

    static void take_idle(request& use) noexcept {
        auto& pool = use.pool;
        use.context = std::move(pool.idle.back().context);
        use.generation = pool.generation;
        pool.idle.pop_back();
        ++pool.in_use;
    }

    // Opens a context for the request. If opening fails although the pool had other contexts, returns without a context
    // instead of throwing, so that lend() waits for one of the others.
    void open(request& use, std::unique_lock<std::mutex>& lock) const {
        auto& pool = use.pool;
        assert(pool.idle.empty());
        const auto role = next_role(pool);
        use.generation = pool.generation;
        const auto start = clock::now();
        try {
            use.context = open_unlocked(pool, role, lock);
        } catch (const error&) {
            if (role != context_role::addition) {
                pool.address = {};
                throw;
            }
            const bool is_outage = use.generation != pool.generation;  // An open context has failed as well.
            if (!is_outage) pause_growth(pool, clock::now() - start);
            return;
        }
        ++pool.in_use;
        pool.timeout = use.context->timeout();
        if (use.generation != pool.generation) return;
        ++pool.generation_size;
        pool.address = use.context->address();
    }

    // Stops opening additional contexts for a while, after an attempt has failed. A proxy at its connection limit may
    // leave each attempt hanging, so the pause grows with the time that the attempt took.
    static void pause_growth(state& pool, clock::duration time_lost) noexcept {
        pool.refused_until = clock::now() + pause_after_refusal + 10 * time_lost;
        // While the pool cannot grow, a blocking command could occupy the context that a release needs.
        pool.may_block_from = pool.refused_until + pause_in_blocking;
    }

    hiredis::owned_context open_unlocked(state& pool, context_role role, std::unique_lock<std::mutex>& lock) const {
        const auto previous = pool.address;
        pool.is_opening = true;
        lock.unlock();
        const scope_exit finish{[&] {
            lock.lock();
            pool.is_opening = false;
            pool.available.notify();
        }};
        return open_(previous, role);
    }

    static void give_back(request& use) noexcept {
        auto& pool = use.pool;
        auto context = std::move(*use.context);
        --pool.in_use;
        if (use.generation != pool.generation) return;
        if (context.has_failed()) return start_generation(pool);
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
            pool.idle.push_back({std::move(context), now});
        } catch (const std::bad_alloc&) {
            --pool.generation_size;
        }
    }

    static void start_generation(state& pool) noexcept {
        ++pool.generation;
        pool.generation_size = 0;
        pool.idle.clear();
        pool.address = {};
        pool.refused_until = (clock::time_point::min)();
    }

    std::function<hiredis::owned_context(const os::numeric_address& previous, context_role role)> open_;
    std::optional<watched_name> watched_;
    std::string address_;
    const int max_size_;
    const milliseconds initial_timeout_;
    std::atomic<bool> has_worked_{false};
    process_local<state> state_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
