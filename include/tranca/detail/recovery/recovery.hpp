#pragma once

#include <atomic>
#include <exception>
#include <thread>

#include <tranca/detail/recovery/recovery_policy.hpp>
#include <tranca/detail/recovery/unconfirmed_releases.hpp>
#include <tranca/detail/session/session.hpp>
#include <tranca/detail/util/process_local.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// What a connection remembers of its failures from one operation to the next.
struct recovery_state {
    process_local<unconfirmed_releases> releases;  ///< A forked child releases nothing for its parent.
    std::atomic<bool> has_timed_out{false};
};

/// The layer between one operation and its session, which carries out what recovery_policy decides after a failure. Once
/// Redis has answered a lock operation, it also repeats the releases that earlier failures have left unconfirmed.
class recovery {
public:
    recovery(session& redis, recovery_state& shared, operation kind) noexcept
        : redis_(redis), shared_(shared), kind_(kind), policy_(kind, redis.can_reconnect(), shared.has_timed_out) {}

    /// Calls `requests` until it succeeds or the policy gives up.
    template <class Requests>
    auto run(const Requests& requests) {
        for (;;) {
            try {
                auto result = requests();
                on_success();
                return result;
            } catch (const error& failure) {
                const bool may_retry = on_failure(failure);
                if (!may_retry) throw with_effect(failure, outcome());
            }
        }
    }

    void on_success() {
        shared_.has_timed_out = false;
        repeat_releases();
    }

    /// Returns true after preparing a retry, or false if the operation has to give up.
    [[nodiscard]] bool on_failure(const error& failure) {
        const auto next = policy_.on_failure(failure, clock::now() - start_);
        if (next == recovery_policy::step::reconnect) redis_.discard_stale_connections();
        if (next == recovery_policy::step::pause) std::this_thread::sleep_for(migration_.next_pause());
        if (next != recovery_policy::step::give_up) return true;

        const auto reason = failure.reason();
        if (kind_ == operation::repeatable) shared_.has_timed_out = reason == errc::timeout;
        const bool was_answered =
            reason != errc::timeout && reason != errc::connect_failed && reason != errc::connection_lost;
        if (was_answered) repeat_releases();
        return false;
    }

    /// Returns whether any of the failed requests may have taken effect.
    [[nodiscard]] effect outcome() const noexcept { return policy_.outcome(); }

private:
    // This follows the caller's own request and stops at the first failure, so a dead server costs at most one timeout.
    void repeat_releases() {
        if (kind_ == operation::application_command) return;
        auto& releases = shared_.releases.get();
        const auto deadline = os::time_with_suspensions() + milliseconds{1'000};
        for (auto now = os::time_with_suspensions(); now < deadline; now = os::time_with_suspensions()) {
            const auto release = releases.next(now);
            if (!release) return;
            const bool is_finished = send(release->command);
            if (!is_finished) return releases.on_failure(now, os::time_with_suspensions());
            releases.remove(release);
        }
    }

    // Returns false if the release is worth repeating. The caller's operation keeps its own result in any case.
    bool send(const arguments& release) {
        try {
            const auto result = redis_.pipeline({words_of(release)}).front();
            return !result.is_error() || !hiredis::is_unavailable(result.text());
        } catch (const std::exception&) {
            return false;
        }
    }

    session& redis_;
    recovery_state& shared_;
    const operation kind_;
    const clock::time_point start_ = clock::now();
    recovery_policy policy_;
    backoff migration_{milliseconds{1}, milliseconds{50}};
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
