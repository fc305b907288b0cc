#include <tranca/detail/protocol/acquisition.hpp>

#include <cassert>
#include <utility>

namespace tranca::inline v2::detail {

using namespace std::chrono_literals;

constexpr unsigned max_late_grants = 3;
constexpr unsigned max_late_hand_overs = 100;

clock::duration time_until_next_ask(const refusal& reason, milliseconds ttl, clock::duration waited) {
    auto interval = std::min<clock::duration>(clock::duration{ttl} / 3, 3s);  // in time to renew the ticket
    if (!reason.will_be_notified) {
        const clock::duration by_position = 4ms * (std::clamp<std::int64_t>(reason.position, 0, 64) + 1);
        interval = std::min<clock::duration>({interval, std::max(by_position, waited / 100), 250ms});
    }
    // A holder that has crashed sends no notice.
    return reason.retry_after < 3s ? std::min<clock::duration>(interval, reason.retry_after + 1ms) : interval;
}

request acquisition::next_request(std::string_view channel, clock::time_point now) {
    has_ticket_ = wants_ticket(now);
    asked_at_ = now;
    is_asking_ = true;
    if (next_ == request_kind::release) return commands_.release(owner_);
    if (std::exchange(next_, request_kind::script) == request_kind::plain) return commands_.acquire_plainly(owner_);
    return commands_.acquire(owner_, has_ticket_ ? std::optional{ticket{stamp_of(now), channel}} : std::nullopt);
}

step acquisition::on_replies(std::span<const reply> replies, clock::time_point sent, clock::time_point now) {
    assert(is_asking_);
    retries_.on_success();
    is_asking_ = false;
    unanswered_since_ = clock::time_point::max();
    if (next_ == request_kind::release) return token_released{};
    const bool needed_release = std::exchange(needs_release_, true);  // stays set if the replies are unreadable
    auto result = commands_.read(replies);
    if (auto* const success = std::get_if<grant>(&result)) return on_grant(std::move(*success), sent, now);
    if (std::holds_alternative<missing_fence>(result)) return ask_again{now};
    needs_release_ = needed_release || has_ticket_;
    return on_refusal(std::get<refusal>(result), now);
}

step acquisition::on_grant(grant result, clock::time_point sent, clock::time_point now) {
    if (now < times_.safe_until(sent)) return granted{std::move(result), sent, expects_notice_};
    if (++late_grants_ == max_late_grants || is_over(now)) throw times_.late_grant(now - sent);
    return ask_again{now};
}

step acquisition::on_refusal(const refusal& reason, clock::time_point now) {
    late_grants_ = 0;
    expects_notice_ = reason.will_be_notified;
    // The lock may be free once the dead tickets are gone.
    if (reason.is_unfinished && (!is_over(now) || late_hand_overs_++ < max_late_hand_overs)) return ask_again{now};
    if (is_over(now)) return busy{};
    if (!has_ticket_) return ask_again{now, true};
    const auto next_ask = now + time_until_next_ask(reason, times_.ttl(), now - begun_);
    return ask_again{std::min(next_ask, deadline()), true, reason.is_subscription_seen, true};
}

step acquisition::on_failure(const error& failure, bool may_have_run, bool was_reached, clock::time_point now) {
    is_asking_ = false;
    needs_release_ = needs_release_ || may_have_run;
    is_in_doubt_ = is_in_doubt_ || failure.in_doubt();
    if (failure.in_doubt()) {
        unanswered_since_ = std::min(unanswered_since_, asked_at_);
        const bool is_first_retry = retries_.failures == 0;
        if (!keeps_token_ && !is_first_retry && now - unanswered_since_ >= times_.ttl() / 2)
            next_ = request_kind::release;
    }
    const auto retry_at = retries_.on_failure(failure.reason(), was_reached, now);
    if (!retry_at) throw failure;
    return ask_again{*retry_at};
}

void acquisition::start_over(const token& new_owner) noexcept {
    assert(next_ == request_kind::release && !keeps_token_ && new_owner != owner_);
    owner_ = new_owner;
    next_ = request_kind::script;
    needs_release_ = is_in_doubt_ = expects_notice_ = false;
}

// The ticket has become the lease, and has kept its expiry. It was written after asked_at_.
step acquisition::on_notice(const notice& received, clock::time_point now) {
    expects_notice_ = false;
    auto result = commands_.read_notice(received.fence);
    const bool is_of_last_request = has_ticket_ && received.stamp == stamp_of(asked_at_);
    const auto lease_start = asked_at_ + std::min(times_.ttl(), longest_ticket) - times_.ttl();
    const bool has_half_left = times_.safe_until(lease_start) - now >= (times_.safe_until(now) - now) / 2;
    const bool is_renewed = times_.renew_every() > 0ms;
    if (!result || !is_of_last_request || !has_half_left || !is_renewed) return ask_again{now};
    return granted{std::move(*result), lease_start};
}

}  // namespace tranca::inline v2::detail
