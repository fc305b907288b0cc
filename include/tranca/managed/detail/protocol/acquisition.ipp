#include <tranca/managed/detail/protocol/acquisition.hpp>

#include <cassert>
#include <utility>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

constexpr unsigned max_late_grants = 3;
constexpr unsigned max_late_handovers = 100;

clock::duration time_until_next_poll(const busy_reply& reason, milliseconds ttl, clock::duration waited) {
    auto interval = std::min<clock::duration>(clock::duration{ttl} / 3, 3s);  // Often enough to renew the ticket.
    if (!reason.will_be_notified) {
        const clock::duration by_position = 4ms * (std::clamp<std::int64_t>(reason.position, 0, 64) + 1);
        interval = std::min<clock::duration>({interval, std::max(by_position, waited / 100), 250ms});
    }
    // A crashed holder triggers no notification, so the waiter also retries when the holder's lease expires.
    return reason.retry_after < 3s ? std::min<clock::duration>(interval, reason.retry_after + 1ms) : interval;
}

request acquisition::next_request(std::string_view channel, clock::time_point now) {
    has_ticket_ = wants_ticket(now);
    requested_at_ = now;
    is_in_flight_ = true;
    if (next_ == request_kind::release) return commands_.release(owner_);
    if (std::exchange(next_, request_kind::script) == request_kind::fast_path) return commands_.acquire_fast(owner_);
    return commands_.acquire(owner_, has_ticket_ ? std::optional{ticket{stamp_of(now), channel}} : std::nullopt);
}

step acquisition::on_replies(std::span<const owned_reply> replies, clock::time_point sent, clock::time_point now) {
    assert(is_in_flight_);
    retries_.on_success();
    is_in_flight_ = false;
    unanswered_since_ = clock::time_point::max();
    if (next_ == request_kind::release) return token_released{};
    const bool needed_release = std::exchange(needs_release_, true);  // The flag stays set if read() throws.
    auto result = commands_.read(replies);
    if (auto* const success = std::get_if<grant>(&result)) return on_grant(std::move(*success), sent, now);
    if (std::holds_alternative<missing_fence>(result)) return send_again{now};
    needs_release_ = needed_release || has_ticket_;
    return on_busy(std::get<busy_reply>(result), now);
}

step acquisition::on_grant(grant result, clock::time_point sent, clock::time_point now) {
    if (now < times_.safe_until(sent)) return granted{std::move(result), sent, expects_notification_};
    if (++late_grants_ == max_late_grants || is_past_deadline(now)) throw times_.late_grant(now - sent);
    return send_again{now};
}

step acquisition::on_busy(const busy_reply& reason, clock::time_point now) {
    late_grants_ = 0;
    expects_notification_ = reason.will_be_notified;
    // The lock may be free once the dead tickets are gone.
    if (reason.is_unfinished && (!is_past_deadline(now) || late_handovers_++ < max_late_handovers))
        return send_again{now};
    if (is_past_deadline(now)) return busy{};
    if (!has_ticket_) return send_again{.when = now, .was_busy = true};
    const auto next_poll = now + time_until_next_poll(reason, times_.ttl(), now - begun_);
    return send_again{.when = std::min(next_poll, deadline()),
                      .was_busy = true,
                      .is_subscription_seen = reason.is_subscription_seen,
                      .is_ticket_refresh = true};
}

step acquisition::on_failure(const error& failure, bool may_have_run, bool was_reached, clock::time_point now) {
    is_in_flight_ = false;
    needs_release_ = needs_release_ || may_have_run;
    is_in_doubt_ = is_in_doubt_ || failure.in_doubt();
    if (failure.in_doubt()) {
        unanswered_since_ = std::min(unanswered_since_, requested_at_);
        const bool is_first_retry = retries_.failures == 0;
        if (!keeps_token_ && !is_first_retry && now - unanswered_since_ >= times_.ttl() / 2)
            next_ = request_kind::release;
    }
    const auto retry_at = retries_.on_failure(failure.reason(), was_reached, now);
    if (!retry_at) throw failure;
    return send_again{*retry_at};
}

void acquisition::start_over(const token& new_owner) noexcept {
    assert(next_ == request_kind::release && !keeps_token_ && new_owner != owner_);
    owner_ = new_owner;
    next_ = request_kind::script;
    needs_release_ = is_in_doubt_ = expects_notification_ = false;
}

// The server has turned the ticket into a lease without changing its expiry, so the lease counts from the request that
// wrote the ticket. If that leaves too little time, another request gets a full TTL.
step acquisition::on_notification(const notification& received, clock::time_point now) {
    expects_notification_ = false;
    auto result = commands_.read_notification(received.fence);
    const bool matches_last_request = has_ticket_ && received.stamp == stamp_of(requested_at_);
    // The start is backdated so that the lease does not outlast the ticket from which it was made.
    const auto lease_start = requested_at_ + std::min(times_.ttl(), max_ticket_ttl) - times_.ttl();
    const bool has_half_left = times_.safe_until(lease_start) - now >= (times_.safe_until(now) - now) / 2;
    const bool is_renewed = times_.renew_every() > 0ms;
    if (!result || !matches_last_request || !has_half_left || !is_renewed) return send_again{now};
    return granted{std::move(*result), lease_start};
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
