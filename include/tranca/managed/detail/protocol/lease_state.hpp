#pragma once

// The state machine of one lease: when it is renewed, when it is lost, and what the reply to its release means.
//
//     lease_state state{times, sent, now};
//     if (state.on_timer(now) == lease_state::work::renew) send_renewal();
//     const bool is_lost = state.on_extension(rejection, sent, now);
//
// A lease is in one of these phases:
//     held          The holder can rely on the lease until valid_until().
//     lost          The lease has expired or is missing on the server. The holder may still release it.
//     releasing     A release is in flight.
//     unconfirmed   The release has failed and may be retried.
//     ended         The lease was released or abandoned. release_after() and hand_off() count as releases.
//
// The class performs no I/O and reads no clock; runtime/lease.ipp drives it. Not thread-safe.

#include <utility>

#include <tranca/detail/protocol/ownership.hpp>
#include <tranca/managed/detail/protocol/lease_times.hpp>
#include <tranca/managed/guard.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// The result of a release or an extension on the keys of a lock.
struct lock_result {
    ownership value = ownership::absent;
    std::optional<error> failure{};  ///< If set, `value` has no meaning.
    bool was_in_doubt = false;       ///< The command may have been executed more than once.
    clock::time_point sent{};        ///< A lower bound on the send time of the successful commands.
};

class lease_state {
public:
    enum class work { none, renew, verify, report_loss };

    /// Creates a lease that the servers keep for one TTL from `start`. `times` must outlive this object.
    lease_state(const lease_times& times, lease_time start, lease_time now) noexcept;

    /// Returns the lease for the next holder in this process, which inherits this lease's expiry.
    [[nodiscard]] lease_state successor(lease_time now) const noexcept;

    /// Returns valid_until() while the lease is held, and min() afterward.
    [[nodiscard]] lease_time held_until() const noexcept { return is_live() ? valid_until_ : lease_time::min(); }

    /// Returns the time until which the holder can rely on the lease. See lease_times::safe_until().
    [[nodiscard]] lease_time valid_until() const noexcept { return valid_until_; }

    /// Returns the time by which the server is certain to have expired the lease.
    [[nodiscard]] lease_time expired_by() const noexcept { return expired_by_; }

    [[nodiscard]] bool is_releasing() const noexcept { return phase_ == phase::releasing; }

    /// Returns whether the holder has released or abandoned the lease.
    [[nodiscard]] bool has_ended() const noexcept { return !is_live() && phase_ != phase::lost; }

    /// Returns whether the lease was still valid when the holder ended it.
    [[nodiscard]] bool has_ended_in_time() const noexcept { return has_ended_in_time_; }

    /// Returns why the lease was lost, or null if it was not.
    [[nodiscard]] const char* loss_reason() const noexcept { return loss_reason_; }

    // Renewal and loss. The non-const functions that return bool return true if that call marked the lease as lost,
    // which happens at most once.

    void start_renewals() noexcept { has_started_renewals_ = true; }

    [[nodiscard]] bool is_renewed() const noexcept { return has_started_renewals_ && is_live(); }

    /// Returns when to call on_timer(), or max() if there is nothing left to do.
    [[nodiscard]] lease_time next_event() const noexcept;
    [[nodiscard]] work on_timer(lease_time now) noexcept;

    /// Returns the TTL for a renewal. It covers the rest of a longer extension, which a server may have lost.
    [[nodiscard]] milliseconds renewal_ttl(lease_time now) const noexcept;

    /// Records that the server may have set this TTL, whether or not a reply arrives.
    void record_possible_ttl(milliseconds ttl, lease_time now) noexcept {
        expired_by_ = std::max(expired_by_, times_->with_ttl(ttl).expired_by(now));
    }

    /// Starts to rely on an extension by a longer TTL, which the server has confirmed.
    void prolong(milliseconds ttl, lease_time sent, lease_time now) noexcept;

    // The writer of a shared_mutex is renewed only in that role, because a failover can undo an upgrade.
    [[nodiscard]] bool is_writer() const noexcept { return is_writer_; }
    void become_writer() noexcept { is_writer_ = true; }
    void before_downgrade(lease_time now) noexcept {
        if (std::exchange(is_writer_, false)) downgraded_at_ = now;
    }

    /// Handles the reply to an extension. `rejection` is why the server did not extend the lease, or null on success.
    [[nodiscard]] bool on_extension(const char* rejection, lease_time sent, lease_time now) noexcept;

    /// Handles a successful renewal that does not count until the replicas have it. The master is still asked at the
    /// usual interval meanwhile, so that a rejection is noticed.
    void on_unacknowledged_renewal(lease_time sent, lease_time now) noexcept;

    /// Schedules a check that the new master has the lease. That is an early renewal, unless the lease must not be
    /// extended. It is repeated until a request that was sent after the change has succeeded.
    void on_master_change(lease_time now) noexcept { master_changed_at_ = verify_at_ = now; }
    void on_verified(lease_time sent) noexcept {
        if (sent >= master_changed_at_) verify_at_ = lease_time::max();
    }

    /// Schedules a retry after a failed renewal.
    void renew_soon(lease_time now) noexcept;

    [[nodiscard]] bool lose(const char* reason) noexcept;
    [[nodiscard]] bool lose_if_expired(lease_time now) noexcept {
        return now >= valid_until_ && lose("the lease ended");
    }

    // Transactions. One that also releases the lock is called a commit.

    /// Returns false if the lease is not held, or if a commit is in progress.
    [[nodiscard]] bool begin_transaction(bool is_commit, lease_time now) noexcept;

    /// Records that the request of a transaction is no longer in flight.
    void end_transaction() noexcept;

    /// Follows the release, or the failure. Returns true if that marks the lease as lost, because a renewal was
    /// rejected and the commit does not explain it.
    [[nodiscard]] bool end_commit() noexcept;
    [[nodiscard]] bool is_committing() const noexcept { return is_committing_; }

    /// Returns whether another thread may take over the owner token. That is unsafe if a transaction was unanswered
    /// when the lease ended, because it could still pass the server's check.
    [[nodiscard]] bool may_pass_on() const noexcept {
        return has_ended_in_time_ && !has_ended_during_transaction_ && rejection_during_commit_ == nullptr;
    }

    // Release and abandonment.

    /// Starts a release. Returns false if there is nothing to release or a release is already in flight.
    [[nodiscard]] bool begin_release(lease_time now) noexcept;
    [[nodiscard]] release_result end_release(const lock_result& outcome) noexcept;

    /// Ends the lease without a release. Returns false if it had already ended.
    [[nodiscard]] bool end(lease_time now) noexcept;

private:
    enum class phase : std::uint8_t { held, lost, releasing, unconfirmed, ended };

    [[nodiscard]] bool is_live() const noexcept { return phase_ == phase::held; }
    [[nodiscard]] bool may_renew_at(lease_time when) const noexcept;
    void restart(lease_time sent, lease_time now) noexcept;

    const lease_times* times_;
    lease_time begun_;
    lease_time valid_until_ = lease_time::min();
    lease_time renew_at_ = lease_time::max();
    lease_time verify_at_ = lease_time::max();
    lease_time master_changed_at_ = lease_time::min();
    lease_time expired_by_{};
    lease_time extended_until_ = lease_time::min();  // The send time of a longer extension plus its full TTL.
    lease_time downgraded_at_ = lease_time::min();
    const char* loss_reason_ = nullptr;
    const char* rejection_during_commit_ = nullptr;
    unsigned transactions_in_flight_ = 0;
    phase phase_ = phase::held;
    bool is_writer_ = false;
    bool has_started_renewals_ = false;
    bool is_committing_ = false;
    bool has_ended_in_time_ = false;
    bool has_ended_during_transaction_ = false;
    bool is_release_in_doubt_ = false;  // A release may have been executed without a reply.
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
