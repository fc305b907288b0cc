#pragma once

// The state machine of one lease: when it is renewed, when it is lost, and what the reply to its release means.
//
//     lease_state state{times, sent, now};
//     if (state.on_timer(now) == lease_state::work::renew) send_renewal();
//     const bool is_lost = state.on_extension(refusal, sent, now);
//
// Its phases:
//     held
//     lost          Its time is up, or the server does not have it. Its holder may still release it.
//     releasing     Its release awaits the reply.
//     unconfirmed   Its release has failed, and may be repeated.
//     ended         Released or abandoned. release_after() and hand_off() count as releases.
//
// It has no socket, thread or clock; runtime/lease.ipp does the I/O. For one thread at a time.

#include <utility>

#include <tranca/detail/protocol/lease_times.hpp>
#include <tranca/guard.hpp>

namespace tranca::inline v2::detail {

/// The result of a release or an extension on the keys of a lock.
struct lock_result {
    std::int64_t value = 0;          ///< See result_of().
    std::optional<error> failure{};  ///< If set, `value` has no meaning.
    bool was_in_doubt = false;       ///< The command may have been executed more than once.
    clock::time_point sent{};        ///< No command that has succeeded was written earlier.
};

class lease_state {
public:
    enum class work { none, renew, verify, report_loss };

    /// The servers keep the lock for a ttl from `start`. `times` must outlive it.
    lease_state(const lease_times& times, lease_time start, lease_time now) noexcept;

    /// The lease of the next holder in this process. It ends when this one would.
    [[nodiscard]] lease_state successor(lease_time now) const noexcept;

    /// The same as valid_until(), but min() once it is lost or has ended.
    [[nodiscard]] lease_time held_until() const noexcept { return is_live() ? valid_until_ : lease_time::min(); }

    /// Until then the holder may rely on it: see lease_times::safe_until().
    [[nodiscard]] lease_time valid_until() const noexcept { return valid_until_; }

    /// By then the server has surely expired it.
    [[nodiscard]] lease_time expired_by() const noexcept { return expired_by_; }

    [[nodiscard]] bool is_releasing() const noexcept { return phase_ == phase::releasing; }

    /// Has its holder released or abandoned it?
    [[nodiscard]] bool has_ended() const noexcept { return !is_live() && phase_ != phase::lost; }

    /// Was it still held when its holder ended it?
    [[nodiscard]] bool has_ended_in_time() const noexcept { return has_ended_in_time_; }

    /// Null: it was not lost.
    [[nodiscard]] const char* loss_reason() const noexcept { return loss_reason_; }

    // Renewal and loss. The functions that return a bool say whether this call has lost it. That happens once.

    /// Until this call it is not renewed.
    void start_renewals() noexcept { has_started_renewals_ = true; }

    [[nodiscard]] bool is_renewed() const noexcept { return has_started_renewals_ && is_live(); }

    /// When to call on_timer(). max(): never.
    [[nodiscard]] lease_time next_event() const noexcept;
    [[nodiscard]] work on_timer(lease_time now) noexcept;

    /// Returns the TTL for a renewal. It covers the rest of a longer extension, which a server may have lost.
    [[nodiscard]] milliseconds renewal_ttl(lease_time now) const noexcept;

    /// Records that the server may have set this TTL, whether or not a reply arrives.
    void may_have_ttl(milliseconds ttl, lease_time now) noexcept {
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

    /// `refusal`: why the server has not extended it; null: it has.
    [[nodiscard]] bool on_extension(const char* refusal, lease_time sent, lease_time now) noexcept;

    /// Schedules a check that the new master has the lease. That is an early renewal, unless the lease must not be
    /// extended. It is repeated until a request that was sent after the change has succeeded.
    void on_master_change(lease_time now) noexcept { master_changed_at_ = verify_at_ = now; }
    void on_verified(lease_time sent) noexcept {
        if (sent >= master_changed_at_) verify_at_ = lease_time::max();
    }

    /// After a renewal that has failed.
    void renew_soon(lease_time now) noexcept;

    [[nodiscard]] bool lose(const char* reason) noexcept;
    [[nodiscard]] bool lose_if_over(lease_time now) noexcept { return now >= valid_until_ && lose("the lease ended"); }

    // The ways in which its holder ends it.

    /// False: there is nothing to release, or a release is under way.
    [[nodiscard]] bool begin_release(lease_time now) noexcept;
    [[nodiscard]] release_result end_release(const lock_result& outcome) noexcept;

    /// Without a release. False: it had ended before.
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
    phase phase_ = phase::held;
    bool is_writer_ = false;
    bool has_started_renewals_ = false;
    bool has_ended_in_time_ = false;
    bool is_release_in_doubt_ = false;  // a release may have been executed without a reply
};

}  // namespace tranca::inline v2::detail
