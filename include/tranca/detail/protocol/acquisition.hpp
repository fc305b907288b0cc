#pragma once

// The state machine of one acquisition on one server: what to send, and what a reply, a failure or a notice means.
//
//     acquisition machine{commands, owner, rules, deadline};
//     request ask = machine.next_request(channel, now);
//     step next = machine.on_replies(replies, sent, now);       // or on_failure(), on_notice()
//
// It has no socket, thread or clock; runtime/driver.ipp does the I/O. The rules are those of docs/architecture.md.
// One script takes the lock, waits in the queue, and recovers from a lost reply.
//
// Each call of it renews a grant, even if its reply never arrives. So after half a ttl without a reply, the machine
// releases the token. It starts over with a new one only when the server has answered that release.

#include <tranca/detail/protocol/failure.hpp>
#include <tranca/detail/protocol/notice.hpp>
#include <tranca/detail/protocol/protocol.hpp>

namespace tranca::inline v2::detail {

/// Send the next request at this time, unless a notice comes first.
struct ask_again {
    clock::time_point when;
    bool is_refused = false;            ///< The server has just refused the lock.
    bool is_subscription_seen = false;  ///< See refusal.
    bool is_routine = false;            ///< It has a ticket, and asks only to renew that or to look again.
};

/// It is held.
struct granted : grant {
    clock::time_point lease_start{};  ///< The server keeps the lock for at least one ttl from this time.
    bool has_missed_notice = false;   ///< It was found by asking, although a notice was due.
};

/// It was taken until the deadline.
struct busy {};

/// The token is released. Call start_over().
struct token_released {};

/// An acquisition that fails throws error instead.
using step = std::variant<ask_again, granted, busy, token_released>;

/// When a waiter asks again after this refusal. `waited`: for how long it has waited. Pure.
[[nodiscard]] clock::duration time_until_next_ask(const refusal& reason, milliseconds ttl, clock::duration waited);

/// The state machine described above. For one thread at a time.
class acquisition {
public:
    /// A deadline that is not after `now`: one attempt. `starts_plainly`: see protocol::acquire_plainly().
    /// `commands` and `times` must outlive it.
    acquisition(const protocol& commands, const lease_times& times, const token& owner, bool starts_plainly,
                clock::time_point deadline, clock::time_point now)
        : commands_(commands),
          times_(times),
          owner_(owner),
          retries_{deadline},
          begun_(now),
          next_(starts_plainly ? request_kind::plain : request_kind::script) {}

    /// Would the next request carry a ticket? Then the driver must listen for notices first.
    [[nodiscard]] bool wants_ticket(clock::time_point now) const noexcept {
        return next_ == request_kind::script && !is_over(now);
    }

    [[nodiscard]] bool starts_plainly() const noexcept { return next_ == request_kind::plain; }
    void use_script() noexcept { next_ = request_kind::script; }

    /// For a token that a guard still uses: it is never released and replaced.
    void keep_token() noexcept { keeps_token_ = true; }

    /// After token_released. The new token joins the queue at the back.
    void start_over(const token& new_owner) noexcept;

    /// `channel`: where notices reach this client; empty if they do not.
    [[nodiscard]] request next_request(std::string_view channel, clock::time_point now);

    /// The replies to next_request(), none of them an error. `sent`: when it was written. Throws error.
    [[nodiscard]] step on_replies(std::span<const reply> replies, clock::time_point sent, clock::time_point now);

    /// The request failed. `may_have_run`: a part of it may have been executed. `was_reached`: see retry_policy.
    /// Throws the error if it gives up.
    [[nodiscard]] step on_failure(const error& failure, bool may_have_run, bool was_reached, clock::time_point now);

    /// A notice for this token has arrived while no request is under way.
    [[nodiscard]] step on_notice(const notice& received, clock::time_point now);

    /// May the server have a ticket or a lease of this token? Then giving up needs a release.
    [[nodiscard]] bool needs_release() const noexcept { return needs_release_ || is_asking_; }

    /// May a request whose reply was lost still be executed?
    [[nodiscard]] bool is_in_doubt() const noexcept { return is_in_doubt_; }

    /// How many requests in a row have failed.
    [[nodiscard]] unsigned failures() const noexcept { return retries_.failures; }

    [[nodiscard]] const token& owner() const noexcept { return owner_; }
    [[nodiscard]] clock::time_point begun() const noexcept { return begun_; }
    [[nodiscard]] clock::time_point deadline() const noexcept { return retries_.deadline; }

private:
    enum class request_kind : std::uint8_t { plain, script, release };  // only the first request can be plain

    [[nodiscard]] step on_grant(grant result, clock::time_point sent, clock::time_point now);
    [[nodiscard]] step on_refusal(const refusal& reason, clock::time_point now);
    [[nodiscard]] bool is_over(clock::time_point now) const noexcept { return now >= retries_.deadline; }

    const protocol& commands_;
    const lease_times& times_;
    token owner_;
    retry_policy retries_;
    clock::time_point begun_;
    clock::time_point asked_at_{};  // when the last request was made; its stamp
    clock::time_point unanswered_since_ = clock::time_point::max();
    std::uint8_t late_grants_ = 0;      // grants in a row that came too late to be used
    std::uint8_t late_hand_overs_ = 0;  // requests after the deadline that continued a hand-over
    request_kind next_;
    bool keeps_token_ = false;
    bool expects_notice_ = false;  // the last reply has promised one
    bool has_ticket_ = false;      // the last request had one
    bool is_asking_ = false;       // the last request has no result yet
    bool needs_release_ = false;
    bool is_in_doubt_ = false;
};

/// The stamp of a request made at this time. Two requests of one token never have the same. Pure.
[[nodiscard]] inline std::int64_t stamp_of(clock::time_point asked_at) { return asked_at.time_since_epoch().count(); }

}  // namespace tranca::inline v2::detail
