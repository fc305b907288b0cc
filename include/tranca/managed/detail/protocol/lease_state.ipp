#include <tranca/managed/detail/protocol/lease_state.hpp>

#include <cassert>

#include <tranca/managed/detail/protocol/failure.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

constexpr milliseconds verification_retry_delay{500};

// Renewal times are rounded down to multiples of this step, so that many leases fall due together and one command
// renews them. It is about 200 ms and at most a quarter of the interval, since other requests wait behind such a burst.
// The step divides the interval evenly, so the rounding does not make renewals more frequent.
static clock::duration renewal_step(clock::duration interval) noexcept {
    return interval / std::max<clock::rep>(interval / milliseconds{200}, 4);
}

lease_state::lease_state(const lease_times& times, lease_time start, lease_time now) noexcept
    : times_(&times), begun_(now) {
    restart(start, now);
}

lease_state lease_state::successor(lease_time now) const noexcept {
    lease_state next{*times_, now, now};
    next.valid_until_ = valid_until_;
    next.renew_at_ = renew_at_;
    next.expired_by_ = expired_by_;
    return next;
}

// Restarts the lease after the server has confirmed a request that was sent at `sent`.
void lease_state::restart(lease_time sent, lease_time now) noexcept {
    assert(is_live());
    valid_until_ = std::max(valid_until_, times_->safe_until(sent));
    record_possible_ttl(renewal_ttl(sent), now);
    const clock::duration interval = times_->renew_every();
    if (interval == clock::duration::zero()) return;
    const auto next = sent + interval;
    renew_at_ = next - next.time_since_epoch() % renewal_step(interval);
}

lease_time lease_state::next_event() const noexcept {
    if (phase_ != phase::held) return lease_time::max();
    return std::min(verify_at_, may_renew_at(renew_at_) ? renew_at_ : valid_until_);
}

bool lease_state::may_renew_at(lease_time when) const noexcept {
    return has_started_renewals_ && when < valid_until_ && times_->is_within_max_hold(when - begun_);
}

lease_state::work lease_state::on_timer(lease_time now) noexcept {
    if (now < next_event()) return work::none;
    if (lose_if_expired(now)) return work::report_loss;
    if (now >= verify_at_) {
        verify_at_ = now + verification_retry_delay;
        if (!may_renew_at(now)) return work::verify;
    }
    // Schedule another attempt in case this one gets no reply.
    renew_at_ = now + std::max<clock::duration>((valid_until_ - now) / 4 * 3, milliseconds{1});
    record_possible_ttl(renewal_ttl(now), now);
    return work::renew;
}

milliseconds lease_state::renewal_ttl(lease_time now) const noexcept {
    return std::max(times_->ttl(), ceil_milliseconds(std::max(extended_until_, now) - now));
}

void lease_state::prolong(milliseconds ttl, lease_time sent, lease_time now) noexcept {
    if (now >= held_until()) return;
    valid_until_ = std::max(valid_until_, times_->with_ttl(ttl).safe_until(sent));
    extended_until_ = std::max(extended_until_, sent + ttl);
}

bool lease_state::on_extension(const char* rejection, lease_time sent, lease_time now) noexcept {
    if (phase_ != phase::held) return false;
    if (rejection != nullptr && is_committing_) {  // The commit may have released the lock.
        rejection_during_commit_ = rejection;
        return false;
    }
    if (rejection != nullptr && sent <= downgraded_at_) {  // The downgrade may have overtaken the request.
        renew_soon(now);
        return false;
    }
    if (rejection != nullptr) return lose(rejection);
    if (lose_if_expired(now)) return true;  // A guard that has turned false must stay false.
    restart(sent, now);
    on_verified(sent);
    return false;
}

void lease_state::on_unacknowledged_renewal(lease_time sent, lease_time now) noexcept {
    record_possible_ttl(renewal_ttl(sent), now);
    renew_at_ = std::min(renew_at_, sent + times_->renew_every());
    on_verified(sent);
}

void lease_state::renew_soon(lease_time now) noexcept {
    renew_at_ = std::min(renew_at_, now + std::max(times_->renew_every() / 8, milliseconds{5}));
}

bool lease_state::lose(const char* reason) noexcept {
    if (!is_live()) return false;
    phase_ = phase::lost;
    loss_reason_ = reason;
    return true;
}

bool lease_state::begin_transaction(bool is_commit, lease_time now) noexcept {
    if (now >= held_until() || is_committing_) return false;
    ++transactions_in_flight_;
    is_committing_ = is_commit;
    return true;
}

void lease_state::end_transaction() noexcept {
    assert(transactions_in_flight_ > 0);
    --transactions_in_flight_;
}

bool lease_state::end_commit() noexcept {
    is_committing_ = false;
    if (rejection_during_commit_ == nullptr) return false;
    return lose(rejection_during_commit_);
}

bool lease_state::begin_release(lease_time now) noexcept {
    if (!end(now) && phase_ != phase::unconfirmed) return false;
    phase_ = phase::releasing;
    return true;
}

release_result lease_state::end_release(const lock_result& outcome) noexcept {
    assert(phase_ == phase::releasing);
    const auto& failure = outcome.failure;
    phase_ = failure ? phase::unconfirmed : phase::ended;
    const bool may_still_run = failure && (failure->in_doubt() || !is_permanent(failure->reason()));
    is_release_in_doubt_ = is_release_in_doubt_ || outcome.was_in_doubt || may_still_run;
    if (failure) return release_result::unknown;
    // An earlier release without a reply may have freed the lock, so a missing owner token does not prove a loss.
    if (outcome.value == ownership::foreign)
        return is_release_in_doubt_ ? release_result::unknown : release_result::taken;
    const bool was_ours = has_ended_in_time_ && (outcome.value == ownership::ours || is_release_in_doubt_);
    return was_ours ? release_result::released : release_result::expired;
}

bool lease_state::end(lease_time now) noexcept {
    if (has_ended()) return false;
    has_ended_in_time_ = now < held_until();
    has_ended_during_transaction_ = transactions_in_flight_ > 0;
    phase_ = phase::ended;
    return true;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
