#pragma once

#include <tranca/detail/recovery/recovery.hpp>

#include <exception>
#include <thread>

#include <tranca/detail/session/round_trip.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE void recovery::on_success() {
    shared_.has_timed_out = false;
    repeat_releases();
}

// Returns true after preparing a retry, or false if the operation has to give up.
TRANCA_INLINE bool recovery::on_failure(const error& failure) {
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

// This follows the caller's own request and stops at the first failure, so a dead server costs at most one timeout.
TRANCA_INLINE void recovery::repeat_releases() {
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
TRANCA_INLINE bool recovery::send(const arguments& release) {
    try {
        const auto result = redis_.pipeline({words_of(release)}).front();
        return !result.is_error() || !hiredis::is_unavailable(result.text());
    } catch (const std::exception&) {
        return false;
    }
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
