#pragma once

#include <atomic>
#include <exception>
#include <thread>

#include <tranca/detail/basic/process_local.hpp>
#include <tranca/detail/basic/recovery_policy.hpp>
#include <tranca/detail/basic/session.hpp>
#include <tranca/detail/basic/unconfirmed_releases.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The layer between the primitives and their session, which decides what happens after a failure. It retries an
/// operation as recovery_policy says, and afterward repeats the releases that earlier failures have left unconfirmed. All members are
/// thread-safe.
class recovery {
public:
    /// Calls `requests`, which uses `redis`, until it succeeds or the policy gives up.
    template <class Requests>
    auto run(session& redis, operation kind, const Requests& requests) {
        const bool is_lock_operation = kind != operation::application_command;
        try {
            auto result = retry(redis, kind, requests);
            has_timed_out_ = false;
            if (is_lock_operation) repeat_releases(redis);
            return result;
        } catch (const error& failure) {
            const auto reason = failure.reason();
            const bool was_answered =
                reason != errc::timeout && reason != errc::connect_failed && reason != errc::connection_lost;
            if (kind == operation::repeatable) has_timed_out_ = reason == errc::timeout;
            if (is_lock_operation && was_answered) repeat_releases(redis);
            throw;
        }
    }

    /// Returns the list of this process, so a forked child releases nothing for its parent.
    [[nodiscard]] unconfirmed_releases& releases() { return releases_.get(); }

private:
    template <class Requests>
    auto retry(session& redis, operation kind, const Requests& requests) {
        const auto start = clock::now();
        recovery_policy policy{kind, redis.can_reconnect(), has_timed_out_};
        backoff migration{milliseconds{1}, milliseconds{50}};
        for (;;) {
            auto next = recovery_policy::step::give_up;
            try {
                return requests();
            } catch (const error& failure) {
                next = policy.on_failure(failure, clock::now() - start);
                if (next == recovery_policy::step::give_up) throw with_effect(failure, policy.outcome());
            }
            if (next == recovery_policy::step::reconnect) redis.discard_stale_connections();
            if (next == recovery_policy::step::pause) std::this_thread::sleep_for(migration.next_pause());
        }
    }

    // This follows the caller's own request and stops at the first failure, so a dead server costs at most one timeout.
    void repeat_releases(session& redis) {
        const auto deadline = os::time_with_suspensions() + milliseconds{1'000};
        for (auto now = os::time_with_suspensions(); now < deadline; now = os::time_with_suspensions()) {
            const auto release = releases().next(now);
            if (!release) return;
            const bool is_finished = send(redis, release->command);
            if (!is_finished) return releases().on_failure(now, os::time_with_suspensions());
            releases().remove(release);
        }
    }

    // Returns false if the release is worth repeating. The caller's operation keeps its own result in any case.
    static bool send(session& redis, const arguments& release) try {
        const auto result = redis.pipeline({words_of(release)}).front();
        return !result.is_error() || !hiredis::is_unavailable(result.text());
    } catch (const std::exception&) {
        return false;
    }

    process_local<unconfirmed_releases> releases_;
    std::atomic<bool> has_timed_out_{false};
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
