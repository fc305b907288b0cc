#pragma once

#include <tranca/detail/recovery/recovery.hpp>

#include <exception>
#include <thread>

#include <tranca/detail/session/round_trip.hpp>
#include <tranca/detail/util/scope_exit.hpp>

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

// Rethrows the failure of the last request, with two additions where they apply. The error is in doubt if an earlier
// request of this operation may have run. And if Sentinel or Cluster discovery has failed, a temporary error mentions
// that too, because it may explain why the request went to the wrong server.
TRANCA_INLINE void recovery::rethrow_with_context(const error& failure) const {
    const bool was_earlier_request_lost = outcome() == effect::in_doubt && !failure.in_doubt();
    const auto cause = failure.temporary() ? redis_.discovery_failure() : std::nullopt;
    if (cause && cause->text() != failure.text())
        throw error(failure.reason(), failure.text() + "; " + cause->what(), outcome());
    if (was_earlier_request_lost) throw with_effect(failure, effect::in_doubt);
    throw;
}

// Resends unconfirmed releases on the caller's thread, and starts no more after a second. This runs only after Redis
// has answered the caller's own request, and stops at the first failure, so a dead server costs at most one timeout.
TRANCA_INLINE void recovery::repeat_releases() {
    auto& releases = shared_.releases.get();
    if (key_.empty() || releases.empty()) return;

    const bool is_sweeping = releases.try_begin_sweep(os::time_with_suspensions());
    std::chrono::nanoseconds time_lost{0};
    const scope_exit end_sweep{[&] {
        if (is_sweeping) releases.end_sweep(time_lost, os::time_with_suspensions());
    }};

    // A *sweep* resends the releases of all keys, except those known to be on another shard, because the answer to the
    // caller shows only that its own shard is up. If another thread is sweeping or sweeps are paused, the caller still
    // resends the releases of its own key, because they may be the reason why its lock is busy.
    key_filter is_wanted = [this](std::string_view key) { return key == key_; };
    if (is_sweeping) is_wanted = redis_.same_shard_as(key_);
    const auto deadline = os::time_with_suspensions() + milliseconds{1'000};
    for (auto now = os::time_with_suspensions(); now < deadline; now = os::time_with_suspensions()) {
        const auto release = releases.next(is_wanted, now);
        if (!release) return;
        const bool is_finished = send(release->command);
        if (!is_finished) {
            time_lost = os::time_with_suspensions() - now;
            return;
        }
        releases.remove(release);
    }
}

// Sends one release, and returns false if it has to be tried again later. A failure is not thrown, because it must not
// change the result of the caller's own operation.
TRANCA_INLINE bool recovery::send(const arguments& release) {
    try {
        const auto result = redis_.pipeline({words_of(release)}, as_release()).front();
        return !result.is_error() || !hiredis::is_unavailable(result.text());
    } catch (const std::exception&) {
        return false;
    }
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
