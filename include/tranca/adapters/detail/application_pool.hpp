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
    /// Records a context, and returns whether the search may continue. The search ends after one second, after too many
    /// failed contexts, or when a context's memory address or descriptor recurs, because the pool is then lending
    /// replacements for the contexts that were skipped.
    [[nodiscard]] bool add(const redisContext& context) {
        // If the first context has no error, restart the time limit, so that a wait for an exhausted pool does not
        // count. The time of a failed attempt to connect does count.
        if (addresses_.empty() && context.err == 0) deadline_ = deadline_after(time_limit);
        const bool is_new_address = addresses_.insert(&context).second;
        if (!is_new_address || clock::now() >= deadline_) return false;
        if (context.err == 0) return descriptors_.insert(context.fd).second;
        ++failed_count_;
        return failed_count_ <= max_failed;
    }

private:
    static constexpr milliseconds time_limit{1'000};
    // Failed contexts need their own limit, because they have no descriptor and their addresses may never recur.
    static constexpr int max_failed = 32;

    clock::time_point deadline_ = deadline_after(time_limit);
    std::set<const redisContext*> addresses_;
    std::set<os::socket_handle> descriptors_;
    int failed_count_ = 0;
};

/// A session on the application's pool. The pool is expected to block while it is exhausted, and to replace a context
/// whose `err` is set.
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

    // Discards the contexts at most once per second. While the server stays a replica, every operation fails, and would
    // otherwise reconnect the whole pool.
    void discard_stale_connections() override {
        if (clock::now() < next_discard_.load()) return;
        try {
            invalidate_idle_contexts();
            next_discard_ = deadline_after(milliseconds{1'000});
        } catch (const error&) {
            // The pool cannot lend a context, which the next request will report.
        }
    }

    bool is_thread_safe() const noexcept override { return is_thread_safe_; }

private:
    // Borrows contexts until it finds an open one, because the server may have closed all of them in a restart or after
    // an idle timeout.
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
    // its socket open. A round trip with only the ECHO of lent_round_trip() tells the two cases apart.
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
        // If the pool delays freeing its contexts, no address or descriptor recurs. Without this limit, the loop would
        // then keep making the pool open new contexts.
        constexpr int max_count = 128;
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
