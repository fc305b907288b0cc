#pragma once

// Decides what a lock operation does after a failure. Nothing here performs I/O or reads a clock.

#include <tranca/error.hpp>
#include <tranca/time.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The kinds of operations, which differ in when a retry is safe. A *claim* is a request to acquire, and its *cleanup*
/// is the release that follows a failed claim, in case that claim has taken the lock.
enum class operation {
    repeatable,           ///< A release, an extension, a query, or a claim whose cleanup makes it harmless.
    claim_without_ttl,    ///< A claim that would hold its lock forever if it arrived after its cleanup.
    commit,               ///< Writes that must not be applied twice.
    application_command,  ///< A command that is repeated only during a slot migration.
    application_script,   ///< Never repeated, because a script may return TRYAGAIN after it has already written.
};

/// Decides the retries of one operation. A single retry hides a stale connection from the application, whereas an
/// outage is reported. Only TRYAGAIN, which a Cluster returns during a slot migration, is retried more often.
class recovery_policy {
public:
    enum class step {
        give_up,
        reconnect,  ///< Discard the pooled connections, which are probably stale too, and repeat at once.
        repeat,     ///< Repeat at once.
        pause,      ///< Repeat after a short pause.
    };

    /// @param has_timed_out Whether the previous operation timed out. A first timeout is retried, because only that
    ///     socket may be dead. Another timeout points to the server, and is not retried.
    recovery_policy(operation kind, bool can_reconnect, bool has_timed_out) noexcept
        : kind_(kind), can_reconnect_(can_reconnect), has_timed_out_(has_timed_out) {}

    /// Returns what to do after a failure. `elapsed` is the time since the start of the operation.
    [[nodiscard]] step on_failure(const error& failure, clock::duration elapsed) noexcept {
        const auto reason = failure.reason();
        if (failure.in_doubt()) outcome_ = effect::in_doubt;
        if (failure.in_doubt() && reason == errc::timeout) may_run_later_ = true;
        if (kind_ == operation::application_script) return step::give_up;
        if (!can_reconnect_ || (failure.in_doubt() && !tolerates_doubt(reason))) return step::give_up;
        if (reason == errc::try_again) return elapsed < longest_migration ? step::pause : step::give_up;
        if (kind_ == operation::application_command) return step::give_up;

        if (has_retried_) return step::give_up;
        has_retried_ = true;
        const bool may_be_replica =
            reason == errc::read_only || reason == errc::master_down || reason == errc::cluster_down;
        if (may_be_replica || reason == errc::connection_lost) return step::reconnect;
        const bool may_have_been_dropped_silently = reason == errc::timeout && !has_timed_out_;
        return may_have_been_dropped_silently ? step::repeat : step::give_up;
    }

    /// Returns whether any of the failed requests may have taken effect.
    [[nodiscard]] effect outcome() const noexcept { return outcome_; }

    /// Returns whether a request has timed out in doubt. Such a request may still run, even after later requests.
    [[nodiscard]] bool may_run_later() const noexcept { return may_run_later_; }

private:
    static constexpr std::chrono::seconds longest_migration{1};

    [[nodiscard]] bool tolerates_doubt(errc reason) const noexcept {
        return kind_ == operation::repeatable || (kind_ == operation::claim_without_ttl && reason != errc::timeout);
    }

    operation kind_;
    bool can_reconnect_;
    bool has_timed_out_;
    bool has_retried_ = false;
    bool may_run_later_ = false;
    effect outcome_ = effect::none;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
