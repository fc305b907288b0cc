#pragma once

// The state machine of one Redlock acquisition. It has no socket, thread or clock; runtime/quorum_driver.ipp performs
// each step that it returns, and reports the result through the corresponding on_...() function.
//
// A caller first tries all masters at once. Without a majority it releases what it has won, and waits in the queue of
// the first busy master. All clients order the masters in the same way, so their waiters meet in one queue.
//
// The waiter that is handed that master is first in line. From then on, its attempts leave a ticket on every busy
// master, so that a faster caller who took those masters hands them all to this waiter.
//
// A release reaches the masters one after another, so that waiter keeps a minority for a moment. It must not keep it
// for long, because the holder may need a master that has restarted. If several such waiters split the votes,
// all but the owner of the first master give up much sooner, which breaks the tie.
//
// Source of the majority rule: https://redis.io/docs/latest/develop/clients/patterns/distributed-locks/

#include <tranca/managed/detail/protocol/acquisition.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// What is known about the last attempt on one master.
struct quorum_vote {
    enum class kind { not_sent, unknown, busy, granted };  ///< `unknown` means a failure or no reply so far.

    kind type = kind::not_sent;
    bool has_stored_fence = false;  ///< Also true for a grant without a fencing token.
    bool has_overtaken = false;     ///< The attempt ran before this client's own earlier release.
    busy_reply reason{};

    [[nodiscard]] bool has_replied() const noexcept { return type == kind::busy || type == kind::granted; }
};

struct quorum_step {
    enum class kind {
        try_all,             ///< Send an attempt to all masters, and call on_attempt().
        collect_votes,       ///< Wait for the remaining replies, and call on_all_votes().
        rank_masters,        ///< Read the rank of each master, and call on_ranks().
        wait_in_queue,       ///< Wait on `master`, and call on_queue_result().
        await_notification,  ///< Wait for a notification from any master, and call on_wake().
        pause,               ///< Sleep, and call on_wake().
        raise_fence,         ///< Store a larger fencing token on a majority, after which the lock is acquired.
        acquired,
        busy,
    };

    kind type;
    clock::time_point until{};           ///< When a wait or pause ends.
    std::vector<std::size_t> release{};  ///< The masters to release before the step.
    std::size_t master = 0;
    bool is_plain = false;  ///< The attempt may use SET NX instead of the script.
};

enum class queue_result { handed_over, was_free, still_busy, failed };

/// The state machine described above. Not thread-safe.
class quorum_acquisition {
public:
    using votes = std::span<const quorum_vote>;  ///< One for each master.

    struct settings {
        std::size_t masters;
        milliseconds ttl;
        milliseconds reply_timeout;  ///< quorum_options::time_limit.
        milliseconds command_timeout;
        clock::time_point deadline;
        double jitter;  ///< From 0 to 1, so that competing clients do not retry together.
    };

    quorum_acquisition(const settings& chosen, clock::time_point now) noexcept : settings_(chosen), begun_(now) {}

    /// If the previous acquisition `was_contended`, the first attempt is skipped so as not to overtake the next waiter.
    [[nodiscard]] quorum_step start(bool was_contended) const;

    /// Handles an attempt that a majority has decided or that timed out. Throws `failure` if too few masters replied.
    [[nodiscard]] quorum_step on_attempt(const std::optional<error>& failure, votes replies, clock::time_point now);
    [[nodiscard]] quorum_step on_all_votes(votes replies, clock::time_point now) const;

    /// `ranks` has an empty string for each master that did not reply.
    [[nodiscard]] quorum_step on_ranks(std::span<const std::string> ranks, votes replies, clock::time_point now);
    [[nodiscard]] quorum_step on_queue_result(queue_result result, clock::time_point now);
    [[nodiscard]] quorum_step on_wake(bool was_notified, clock::time_point now);

    /// Handles an error from any step, and throws it if the acquisition gives up. See retry_policy for `was_reached`.
    [[nodiscard]] quorum_step on_failure(const error& failure, bool was_reached, clock::time_point now);

    /// Returns whether attempts must leave a ticket on each busy master.
    [[nodiscard]] bool is_first_in_line() const noexcept { return is_first_in_line_; }

    /// Returns whether this waiter has found the lock by polling, which suggests a broken subscription.
    [[nodiscard]] bool has_missed_notification(clock::time_point now) const noexcept;

    /// Returns how long to wait for replies. It grows after timeouts, because the masters may only be far away.
    [[nodiscard]] milliseconds reply_timeout(clock::time_point now) const noexcept;

    /// Returns how many attempts in a row have failed.
    [[nodiscard]] unsigned failures() const noexcept { return retries_.failures; }

private:
    [[nodiscard]] bool is_majority(std::ptrdiff_t count) const noexcept;
    [[nodiscard]] std::vector<std::size_t> all_masters() const;
    [[nodiscard]] clock::time_point next_attempt_at(clock::time_point now) const noexcept;
    [[nodiscard]] clock::time_point end_of_short_pause(clock::time_point now) const noexcept;
    [[nodiscard]] clock::time_point keeps_minority_until(votes replies) const noexcept;

    settings settings_;
    clock::time_point begun_;
    retry_policy retries_{settings_.deadline, settings_.masters};
    milliseconds widened_timeout_ = settings_.reply_timeout;
    std::vector<std::size_t> order_;      // The masters that replied, sorted by rank.
    clock::time_point handed_over_at_{};  // When this waiter last won a master or was notified.
    unsigned reorder_retries_ = 0;
    bool is_first_in_line_ = false;
    bool is_in_doubt_ = false;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
