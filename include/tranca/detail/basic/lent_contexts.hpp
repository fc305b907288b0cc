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
#include <tranca/detail/basic/backoff.hpp>
#include <tranca/detail/basic/context_source.hpp>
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

/// The application's pool, which replaces a context whose `err` is set.
class application_pool final : public context_source {
public:
    explicit application_pool(basic::adapter pool) : pool_(std::move(pool)) {}

    // After a restart or an idle timeout, the server has closed all the contexts.
    context_loan take() override {
        const auto is_closed = [](const redisContext& context) { return os::is_closed_by_peer(context.fd); };
        return loan_of(borrow_skipping(is_closed), "the connection pool");
    }

    // While the server stays a replica, each operation would otherwise reconnect the whole pool.
    void discard_all() override try {
        if (clock::now() < next_discard_.load()) return;
        static_cast<void>(borrow_skipping([](const redisContext&) { return true; }));
        next_discard_ = deadline_after(milliseconds{1'000});
    } catch (const error&) {
        // The next request reports that.
    }

    bool is_lent() const noexcept override { return true; }
    bool is_thread_safe() const noexcept override { return pool_.is_thread_safe; }

private:
    struct borrowed {
        std::shared_ptr<redisContext> context;
        bool has_connected;  // The pool has just opened the context, or has tried to.
    };

    // Invalidates the stale contexts and skips the failed ones, but stops at a new one, because the pool would otherwise
    // open connections without end. A context is also new if it has the address or descriptor of one that was skipped.
    template <class Predicate>
    [[nodiscard]] std::shared_ptr<redisContext> borrow_skipping(Predicate is_stale) const {
        constexpr std::size_t max_skipped_contexts = 1'000;
        const auto deadline = deadline_after(milliseconds{1'000});
        std::set<const redisContext*> addresses;
        std::set<os::socket_handle> descriptors;
        for (;;) {
            const auto [context, has_connected] = borrow_or_wait(deadline);
            if (!context || has_connected || addresses.size() == max_skipped_contexts) return context;
            const bool is_open = context->err == 0;
            if (!is_open && clock::now() >= deadline) return context;  // Each attempt may be timing out.
            if (is_open && !is_stale(*context)) return context;
            if (addresses.count(context.get()) > 0 || (is_open && descriptors.count(context->fd) > 0)) return context;
            addresses.insert(context.get());
            if (is_open) descriptors.insert(context->fd);
            hiredis::invalidate(*context);
        }
    }

    // Some pools return null while they are exhausted, but also if they cannot connect.
    [[nodiscard]] borrowed borrow_or_wait(clock::time_point deadline) const try {
        backoff polling{milliseconds{1}, milliseconds{20}};
        for (;;) {
            const os::connect_detector detector;
            borrowed result{pool_.borrow(), false};
            result.has_connected = detector.has_seen_attempt(result.context && result.context->err != 0);
            if (result.context || result.has_connected || clock::now() >= deadline) return result;
            result.context.reset();  // Gives back an empty handle.
            std::this_thread::sleep_for(polling.next_pause());
        }
    } catch (const std::exception& failure) {
        throw error(errc::connect_failed, "the connection pool: " + printable(failure.what(), 500));
    } catch (...) {
        if (!std::current_exception()) throw;  // The thread is being canceled.
        throw error(errc::connect_failed, "the connection pool threw an unknown exception");
    }

    const basic::adapter pool_;
    std::atomic<clock::time_point> next_discard_{(clock::time_point::min)()};
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
