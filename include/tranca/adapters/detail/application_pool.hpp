#pragma once

#include <atomic>
#include <exception>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <tranca/adapters/detail/lent_round_trip.hpp>
#include <tranca/detail/session/session.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Bounds a search through the application's pool, whose size is unknown and which may create contexts without end.
class skipped_contexts {
public:
    /// Records a context, and returns whether the search may go on past it. That ends after a second, or when an
    /// address or a descriptor recurs, because the pool is then lending a replacement.
    [[nodiscard]] bool add(const redisContext& context) {
        // The wait for an exhausted pool does not count, whereas a failed attempt to connect does.
        if (addresses_.empty() && context.err == 0) deadline_ = deadline_after(time_limit);
        const bool is_new_address = addresses_.insert(&context).second;
        if (!is_new_address || clock::now() >= deadline_) return false;
        if (context.err == 0) return descriptors_.insert(context.fd).second;
        ++failed_count_;
        return failed_count_ <= max_failed;
    }

private:
    static constexpr milliseconds time_limit{1'000};
    static constexpr int max_failed = 32;  // A failed context has no descriptor, and its address may never recur.

    clock::time_point deadline_ = deadline_after(time_limit);
    std::set<const redisContext*> addresses_;
    std::set<os::socket_handle> descriptors_;
    int failed_count_ = 0;
};

/// A session on the application's pool, which blocks while it is exhausted, and replaces a context whose `err` is set.
class application_pool final : public session {
public:
    /// `lend` returns a pointer whose destruction gives the context back.
    application_pool(std::function<std::shared_ptr<redisContext>()> lend, bool is_thread_safe)
        : lend_(std::move(lend)), is_thread_safe_(is_thread_safe) {}

    std::vector<reply> pipeline(const std::vector<command_words>& commands, const send_options& options) override {
        const auto context = borrow_open_context();
        auto replies = hiredis::lent_round_trip(*context, commands, options.undo);
        hiredis::invalidate_if_demoted(*context, commands, replies);
        return replies;
    }

    // While the server stays a replica, each operation would otherwise reconnect the whole pool.
    void discard_stale_connections() override {
        if (clock::now() < next_discard_.load()) return;
        try {
            invalidate_idle_contexts();
            next_discard_ = deadline_after(milliseconds{1'000});
        } catch (const error&) {
            // The next request reports that.
        }
    }

    bool is_thread_safe() const noexcept override { return is_thread_safe_; }

private:
    // After a restart or an idle timeout, the server has closed all the contexts.
    [[nodiscard]] std::shared_ptr<redisContext> borrow_open_context() const {
        skipped_contexts skipped;
        for (;;) {
            auto context = borrow();
            const bool has_failed = context->err != 0;
            const bool is_usable = !has_failed && is_open(*context);
            if (is_usable) return context;
            const std::string problem = has_failed ? context->errstr : "the server has closed its contexts";
            const bool may_go_on = skipped.add(*context);
            hiredis::invalidate(*context);
            if (!may_go_on) throw error(errc::connect_failed, "the connection pool: " + problem);
        }
    }

    // Unread input is either harmless, such as a TLS session ticket, or comes from a proxy that has ended TLS and keeps
    // its socket open. An empty request tells them apart.
    [[nodiscard]] static bool is_open(redisContext& context) {
        if (!os::wait_until_readable(context.fd, os::poll_timeout::zero())) return true;
        if (os::is_closed_by_peer(context.fd)) return false;
        try {
            static_cast<void>(hiredis::lent_round_trip(context, {}, {}));
            return true;
        } catch (const error& failure) {
            if (failure.reason() == errc::connection_lost) return false;
            throw with_effect(failure, effect::none);
        }
    }

    void invalidate_idle_contexts() const {
        constexpr int max_count = 128;  // A pool that frees its contexts later would otherwise keep opening new ones.
        skipped_contexts skipped;
        for (int count = 0; count < max_count; ++count) {
            const auto context = borrow();
            const bool may_go_on = skipped.add(*context);
            if (!may_go_on) return;
            hiredis::invalidate(*context);
        }
    }

    [[nodiscard]] std::shared_ptr<redisContext> borrow() const {
        std::shared_ptr<redisContext> context;
        try {
            context = lend_();
        } catch (...) {
            hiredis::rethrow_as_connect_failure("the connection pool");
        }
        if (!context) throw error(errc::connect_failed, "the connection pool returned no context");
        return context;
    }

    const std::function<std::shared_ptr<redisContext>()> lend_;
    const bool is_thread_safe_;
    std::atomic<clock::time_point> next_discard_{(clock::time_point::min)()};
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
