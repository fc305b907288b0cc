#pragma once

// The state machine of one acquisition on one server. It decides what to send, and how to react to replies, failures
// and Pub/Sub notifications.
//
//     acquisition machine{commands, times, owner, false, deadline, now};
//     request attempt = machine.next_request(channel, now);
//     step next = machine.on_replies(replies, sent, now);  // Or on_failure(), or on_notification().
//
// It performs no I/O and reads no clock; runtime/driver.ipp drives it. The same idempotent script takes the lock, keeps
// the waiter's place in the queue, and recovers from a lost reply. See docs/managed/architecture.md.
//
// Each run of that script renews an existing grant, so retries whose replies never arrive could keep the lock orphaned
// forever. After half a TTL without a reply, the machine therefore releases its owner token, and starts over with a new
// one once the server has confirmed the release.

#include <tranca/managed/detail/protocol/failure.hpp>
#include <tranca/managed/detail/protocol/notification.hpp>
#include <tranca/managed/detail/protocol/protocol.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Tells the driver to send the next request at `when`, unless a notification arrives first.
struct send_again {
    clock::time_point when;
    bool was_busy = false;              ///< The server has just replied that the lock is busy.
    bool is_subscription_seen = false;  ///< The server has a subscriber on the ticket's channel.
    bool is_ticket_refresh = false;     ///< The waiter is queued, and only renews its ticket or polls.
};

struct granted : grant {
    clock::time_point lease_start{};       ///< The server keeps the lock for at least one TTL from this time.
    bool has_missed_notification = false;  ///< The grant was found by polling instead of by notification.
};

/// The lock was still busy at the deadline.
struct busy {};

/// The owner token has been released, and the driver must call start_over().
struct token_released {};

/// The driver's next step. Failures are reported by throwing error instead.
using step = std::variant<send_again, granted, busy, token_released>;

/// Returns the delay before the next request of a waiter that got this reply and has been waiting for `waited`.
[[nodiscard]] clock::duration time_until_next_poll(const busy_reply& reason, milliseconds ttl, clock::duration waited);

/// The state machine described above. Not thread-safe.
class acquisition {
public:
    /// Makes a single attempt if `deadline` is not after `now`. With `uses_fast_path`, the first request is
    /// protocol::acquire_fast(). `commands` and `times` must outlive the acquisition.
    acquisition(const protocol& commands, const lease_times& times, const token& owner, bool uses_fast_path,
                clock::time_point deadline, clock::time_point now)
        : commands_(commands),
          times_(times),
          owner_(owner),
          retries_{deadline},
          begun_(now),
          next_(uses_fast_path ? request_kind::fast_path : request_kind::script) {}

    /// Returns whether the next request carries a ticket, in which case the driver must register a listener first.
    [[nodiscard]] bool wants_ticket(clock::time_point now) const noexcept {
        return next_ == request_kind::script && !is_past_deadline(now);
    }

    [[nodiscard]] bool uses_fast_path() const noexcept { return next_ == request_kind::fast_path; }
    void use_script() noexcept { next_ = request_kind::script; }

    /// Prevents the owner token from being released and replaced, because a guard still uses it.
    void keep_token() noexcept { keeps_token_ = true; }

    /// Continues after token_released with a new owner token, which joins the back of the queue.
    void start_over(const token& new_owner) noexcept;

    /// Builds the next request. `channel` is this client's Pub/Sub channel, or empty if it has to poll.
    [[nodiscard]] request next_request(std::string_view channel, clock::time_point now);

    /// Handles the replies to the request written at `sent`, which must not include error replies. Throws error.
    [[nodiscard]] step on_replies(std::span<const owned_reply> replies, clock::time_point sent, clock::time_point now);

    /// Handles a failed request, and throws `failure` if the acquisition gives up.
    /// @param may_have_run whether any part of the request may have been executed.
    /// @param was_reached see retry_policy::on_failure().
    [[nodiscard]] step on_failure(const error& failure, bool may_have_run, bool was_reached, clock::time_point now);

    /// Handles a notification for this owner token. No request may be in flight.
    [[nodiscard]] step on_notification(const notification& received, clock::time_point now);

    /// Returns whether the server may have a ticket or lease for this owner token, so that giving up needs a release.
    [[nodiscard]] bool needs_release() const noexcept { return needs_release_ || is_in_flight_; }

    /// Returns whether a request that got no reply may still be executed.
    [[nodiscard]] bool is_in_doubt() const noexcept { return is_in_doubt_; }

    /// Returns the number of consecutive failed requests.
    [[nodiscard]] unsigned failures() const noexcept { return retries_.failures; }

    [[nodiscard]] const token& owner() const noexcept { return owner_; }
    [[nodiscard]] clock::time_point begun() const noexcept { return begun_; }
    [[nodiscard]] clock::time_point deadline() const noexcept { return retries_.deadline; }

private:
    enum class request_kind : std::uint8_t { fast_path, script, release };  // Only the first uses the fast path.

    [[nodiscard]] step on_grant(grant result, clock::time_point sent, clock::time_point now);
    [[nodiscard]] step on_busy(const busy_reply& reason, clock::time_point now);
    [[nodiscard]] bool is_past_deadline(clock::time_point now) const noexcept { return now >= retries_.deadline; }

    const protocol& commands_;
    const lease_times& times_;
    token owner_;
    retry_policy retries_;
    clock::time_point begun_;
    clock::time_point requested_at_{};  // When the last request was built, which determines its stamp.
    clock::time_point unanswered_since_ = clock::time_point::max();
    std::uint8_t late_grants_ = 0;     // Consecutive grants that arrived too late to be used.
    std::uint8_t late_handovers_ = 0;  // Requests sent after the deadline to finish a handover.
    request_kind next_;
    bool keeps_token_ = false;
    bool expects_notification_ = false;  // The last reply promised a notification.
    bool has_ticket_ = false;            // The last request carried a ticket.
    bool is_in_flight_ = false;          // The last request has no result yet.
    bool needs_release_ = false;
    bool is_in_doubt_ = false;
};

/// Returns the stamp of a request built at this time, which distinguishes it from the owner's other requests.
[[nodiscard]] inline std::int64_t stamp_of(clock::time_point requested_at) {
    return requested_at.time_since_epoch().count();
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
