#pragma once

#include <atomic>
#include <exception>
#include <thread>

#include <tranca/detail/basic/per_process.hpp>
#include <tranca/detail/basic/retry_policy.hpp>
#include <tranca/detail/basic/session.hpp>
#include <tranca/detail/basic/unconfirmed_releases.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The layer between the primitives and their session, which decides what happens after a failure. It retries an
/// operation as retry_policy says, and afterward repeats the releases that earlier failures have left unconfirmed. All members are
/// thread-safe.
class recovery {
public:
    /// Calls `requests`, which uses `redis`, until it succeeds or the policy gives up.
    template <class Requests>
    auto run(session& redis, operation kind, const Requests& requests) {
        const bool is_lock_operation = kind != operation::application_command;
        try {
            auto result = retry(redis, kind, requests);
            last_failure_ = errc{};
            if (is_lock_operation) repeat_releases(redis);
            return result;
        } catch (const error& failure) {
            const auto reason = failure.reason();
            const bool was_answered =
                reason != errc::timeout && reason != errc::connect_failed && reason != errc::connection_lost;
            if (kind == operation::repeatable) last_failure_ = reason;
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
        retry_policy policy{kind, redis.can_reconnect(), last_failure_};
        backoff migration{milliseconds{1}, milliseconds{50}};
        for (;;) {
            auto next = retry_policy::step::give_up;
            try {
                return requests();
            } catch (const error& failure) {
                next = policy.on_failure(failure, clock::now() - start);
                if (next == retry_policy::step::give_up) throw with_effect(failure, policy.outcome());
            }
            if (next == retry_policy::step::reconnect) redis.discard_stale_connections();
            if (next == retry_policy::step::pause) std::this_thread::sleep_for(migration.next_pause(longest_duration));
        }
    }

    // This follows the caller's own request and stops at the first failure, so a dead server costs at most one timeout.
    void repeat_releases(session& redis) try {
        const auto deadline = deadline_after(milliseconds{1'000});
        while (clock::now() < deadline) {
            const auto release = releases().next(os::time_with_suspensions());
            if (!release) return;
            const auto result = redis.pipeline({words_of(release->command)}).front();
            if (result.is_error() && hiredis::is_unavailable(result.text())) return;
            releases().remove(release);
        }
    } catch (const std::exception&) {
        // The release stays in the list, and the caller's operation keeps its own result.
    }

    per_process<unconfirmed_releases> releases_;
    std::atomic<errc> last_failure_{errc{}};  // Of a repeatable operation, until any request succeeds.
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
