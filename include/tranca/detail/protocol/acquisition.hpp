#pragma once

// The state machine of one acquisition: what to send next, and what each reply or failure means.
//
//     acquisition one{lock, owner, rules, deadline};
//     for (action next = one.start(now);;) next = one.on_replies(replies, now);       // or on_failure, on_timer, on_cancel
//
// It has no socket, thread or clock. A driver performs the actions and reports the results.
//
//   asking       an attempt was sent
//   asleep       BLPOP blocks on the server, usually with the next attempt pipelined behind it
//   pausing      waits in the client before the next attempt
//   extending    restarts a lease that was granted after a long sleep
//   confirming   waits for the replicas
//   cleaning_up  releases what the server may hold for this token
//
// If a reply is lost, the request may have been executed. So the next write goes over another connection and starts
// with a release by the same token. If the lost request runs after all releases, the ttl ends that lock.
// If that write gets no reply either, its release may run at any later time. So that token is never used to acquire again.
// An idempotent attempt, such as an upgrade, is repeated without a release.

#include <tranca/detail/protocol/failure.hpp>
#include <tranca/detail/protocol/lease_times.hpp>
#include <tranca/detail/protocol/protocol.hpp>

namespace tranca::detail {

/// Over which connection to send.
enum class connection_choice {
    current,          ///< The one in use.
    current_or_fail,  ///< The one in use; fails if it is lost. WAIT counts only the writes of its own connection.
    other,            ///< Another one. If a reply is pending, closes the old one, and kills it if its id is known.
};

/// Send `commands`, then report the replies, or a time-out at `until`.
struct exchange {
    request commands;
    clock::time_point until;
    connection_choice over = connection_choice::current;
    bool keeps_failing = false;  ///< Two or more attempts in a row have failed, and the deadline has not passed.
};

/// Wait, then call on_timer().
struct pause {
    clock::time_point until;
};

/// It is held. The lease counts from `sent`.
struct granted : grant {
    clock::time_point sent{};
    std::int64_t replicas = 0;
};

/// It is not held, and nothing is left on the server unless the failure is in doubt.
struct ended {
    std::optional<error> failure{};  ///< Without one: taken until the deadline, or cancelled.
};

using action = std::variant<exchange, pause, granted, ended>;

struct acquisition_rules {
    lease_times lease;
    milliseconds command_timeout;
    tranca::replicas replicas{};
    bool was_reached = true;       ///< False: the server has never replied to this client; see retry_policy.
    bool is_contended = false;     ///< The previous acquire met a refusal, so a waiter skips attempt::first.
    bool may_change_token = true;  ///< False: an unconfirmed release ends the acquisition, in doubt.
};

/// The state machine described above. For one thread at a time.
class acquisition {
public:
    /// A deadline that is not in the future: one attempt.
    acquisition(const protocol& lock, const token& owner, const acquisition_rules& rules, clock::time_point deadline)
        : lock_(lock), owner_(owner), rules_(rules), deadline_(deadline) {}

    [[nodiscard]] action start(clock::time_point now);
    [[nodiscard]] action on_replies(const std::vector<reply>& replies, clock::time_point now);
    [[nodiscard]] action on_failure(const error& failure, clock::time_point now);
    [[nodiscard]] action on_timer(clock::time_point now);

    /// The caller gives up. Only a release may follow.
    [[nodiscard]] action on_cancel(clock::time_point now);

    /// The token of the next attempt. If it has changed, the driver must release the old one in the background.
    [[nodiscard]] const token& owner() const noexcept { return owner_; }

    /// True while it sleeps on the server: the wait for the reply must be interruptible. No I/O.
    [[nodiscard]] bool is_asleep() const noexcept { return state_ == state::asleep; }

    /// While it is asleep: how many replies arrive before that of BLPOP. No I/O.
    [[nodiscard]] std::size_t replies_before_sleep() const noexcept { return replies_before_attempt_ - 1; }

    /// If true, the attempt and its WAIT need the same connection, which no other caller may share. No I/O.
    [[nodiscard]] bool waits_for_replicas() const noexcept { return rules_.replicas.wanted(); }

    /// The result of the last replies: refused, refused after a wake-up, or an error. No I/O.
    [[nodiscard]] bool is_refused() const noexcept { return was_refused_; }
    [[nodiscard]] bool was_woken_spuriously() const noexcept { return was_refused_ && was_woken_ && !has_paused_; }
    [[nodiscard]] const std::optional<error>& last_failure() const noexcept { return last_failure_; }

private:
    enum class state { asking, asleep, pausing, extending, confirming, cleaning_up };

    [[nodiscard]] bool was_blpop_redirected(const std::vector<reply>& replies) const;
    [[nodiscard]] bool has_run_in_part(std::span<const reply> replies) const;
    void record_failure(const error& failure);
    [[nodiscard]] action retry(const error& failure, clock::time_point when, clock::time_point now);
    [[nodiscard]] action on_error_reply(const std::vector<reply>& replies, const reply& failed, clock::time_point now);
    [[nodiscard]] action on_results(const std::vector<reply>& replies, clock::time_point now);
    [[nodiscard]] request releases() const;
    [[nodiscard]] action send_attempt(clock::time_point now);
    [[nodiscard]] action wait_for_release(const refusal& why, clock::time_point now);
    [[nodiscard]] action extend(clock::time_point now);
    [[nodiscard]] action wait_for_replicas(clock::time_point now);
    [[nodiscard]] action on_acknowledged(const reply& copies, clock::time_point now);
    [[nodiscard]] action grant_if_in_time(clock::time_point now);
    [[nodiscard]] action on_refusal(const refusal& why, clock::time_point now);
    [[nodiscard]] action clean_up(std::optional<error> failure, clock::time_point now);
    [[nodiscard]] action fail(const error& failure, clock::time_point now);
    [[nodiscard]] action send(request commands, clock::time_point now, clock::time_point until);
    [[nodiscard]] request with_text_if_needed(request call) const {
        return needs_script_text_ ? script::with_text(call) : std::move(call);
    }
    [[nodiscard]] bool is_over(clock::time_point now) const noexcept { return now >= deadline_; }

    const protocol& lock_;
    token owner_;
    std::vector<token> previous_owners_;  // until their releases are confirmed
    acquisition_rules rules_;
    clock::time_point deadline_;
    retry_policy retries_{deadline_, rules_.was_reached};
    clock::time_point begun_{};
    clock::time_point reply_deadline_{};  // when to stop waiting for a silent server

    state state_ = state::asking;
    attempt next_attempt_ = attempt::first;
    bool needs_script_text_ = false;  // the server does not know a script by its hash
    connection_choice next_connection_ = connection_choice::current;
    std::size_t replies_before_attempt_ = 0;  // the same write may start with a release, a wake-up or BLPOP
    bool must_release_ = false;  // the server may hold something for this token: release it before the next attempt
    bool may_run_late_ = false;  // an earlier request got no reply
    bool has_queued_ = false;    // a refused attempt blocks others until it is withdrawn
    bool was_refused_ = false;
    std::optional<error> last_failure_;
    std::string slept_on_;        // the wake list of the last sleep
    bool was_woken_ = false;      // the last sleep ended by a wake-up, not by a timer
    bool has_paused_ = false;     // the last attempt did not directly follow that sleep
    bool must_poll_ = false;      // BLPOP was redirected: pause once instead of sleeping
    bool wakes_another_ = false;  // this waiter passed its last wake-up on to another
    unsigned late_grants_ = 0;    // grants that came too late to be used; a timely refusal resets it
    clock::time_point sent_{};
    granted granted_{};
    std::optional<error> final_failure_{};  // the result, after the cleanup
};

/// A jitter from 0 to 1, derived from the token, so that waiters do not all ask in the same millisecond. Pure.
[[nodiscard]] double jitter_of(const token& owner);

}  // namespace tranca::detail
