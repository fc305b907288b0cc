#pragma once

// Decides how a wait for a busy lock goes on. Nothing here performs I/O or reads a clock.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <tranca/detail/util/backoff.hpp>
#include <tranca/detail/util/durations.hpp>
#include <tranca/detail/util/error_table.hpp>
#include <tranca/error.hpp>
#include <tranca/options.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Computes the pause between two attempts on a busy lock from the time waited so far.
class poll_schedule {
public:
    poll_schedule(milliseconds poll, milliseconds max_poll) : shortest_(poll), longest_(max_poll) {
        require_positive(poll, "poll");
        require_positive(max_poll, "max_poll");
    }

    /// Whoever polls most often is the most likely to win, so new waiters would starve older ones that have backed off.
    /// The pause is therefore short only during a brief wait. It then climbs within 80 ms to a plateau, on which all
    /// waiters have equal chances, and from there grows slowly toward a `max_poll` above the default.
    [[nodiscard]] clock::duration pause_after(clock::duration waited) const noexcept {
        constexpr milliseconds brief_wait{40};
        const auto climb = std::min<clock::duration>((waited - brief_wait) / 4, default_max_poll);
        return to_pause((std::max)(climb, slow_interval(waited)));
    }

    /// Nobody can overtake the waiter of a FIFO lock, so it needs no plateau, and its pause stays short for longer.
    [[nodiscard]] clock::duration fifo_pause_after(clock::duration waited) const noexcept {
        return to_pause(slow_interval(waited));
    }

    [[nodiscard]] bool operator==(const poll_schedule& other) const noexcept {
        return shortest_ == other.shortest_ && longest_ == other.longest_;
    }

private:
    // An interval that prolongs a wait by about 4% at most. Jitter can halve it, so it starts at twice the minimum.
    [[nodiscard]] clock::duration slow_interval(clock::duration waited) const noexcept {
        constexpr milliseconds start_of_growth{150};
        return 2 * shortest_ + std::max<clock::duration>(waited - start_of_growth, {}) / 24;
    }

    [[nodiscard]] clock::duration to_pause(clock::duration interval) const noexcept {
        const auto pause = with_jitter(std::min<clock::duration>(interval, longest_));
        return std::max<clock::duration>(pause, shortest_);
    }

    milliseconds shortest_;
    milliseconds longest_;
};

/// If the threads of one process passed a lock on without a break, other processes would never find it free. This
/// function returns for how long they leave it free after keeping it for `time_held`. A gap that is shorter than waking
/// a thread is rounded to zero.
[[nodiscard]] inline clock::duration gap_for_other_processes(clock::duration time_held) noexcept {
    const auto gap = std::min<clock::duration>(time_held / 10, milliseconds{10});
    const bool outlasts_waking_up = gap > std::chrono::microseconds{100};
    return outlasts_waking_up ? gap : clock::duration::zero();
}

/// What a thread waits for, and how. Threads with equal terms share a local queue, because any of them can poll for the
/// others.
struct wait_terms {
    const std::vector<std::string>& keys;
    /// How many threads the local queue expects to acquire together: 1 for an exclusive lock, the limit for a
    /// semaphore, and a few for a read_lock.
    std::int64_t group_size;
    poll_schedule polling;
    int max_requests;           ///< The number of requests that the connection can make at once.
    bool has_tickets = false;   ///< Whether the lock has a queue on the server.
    bool can_reconnect = true;  ///< Whether the connection recovers from a broken socket.
    bool has_ttl = true;
};

/// Returns whether an attempt has failed because a Cluster is moving the lock's hash slot. Such a reply shows that
/// Redis is up, so a wait goes on as it does for a busy lock.
[[nodiscard]] inline bool is_migration(const error& failure) noexcept { return failure.reason() == errc::try_again; }

/// Decides whether one wait goes on. If its first attempt fails, the wait ends at once. Once an attempt has found the
/// lock busy, the wait survives temporary failures, and backs off until Redis answers again.
class wait_policy {
public:
    wait_policy(poll_schedule polling, bool can_reconnect, bool has_ttl)
        : polling_(polling), can_reconnect_(can_reconnect), has_ttl_(has_ttl) {}

    /// Records an attempt that has found the lock busy.
    void on_busy() noexcept {
        was_busy_ = true;
        outage_.reset();
    }

    /// Records a failed attempt, and throws if it ends the wait.
    void on_failure(const error& failure) {
        const bool is_in_doubt = failure.in_doubt() || (outage_ && outage_->failure.in_doubt());
        const auto combined = with_effect(failure, is_in_doubt ? effect::in_doubt : effect::none);
        const bool stays_broken = !can_reconnect_ && remedy_for(failure.reason()) == remedy::reconnect;
        // If a failed claim has taken a lock that never expires, the thread could wait for its own key forever.
        const bool may_wait_for_itself = is_in_doubt && !has_ttl_;
        if (is_migration(failure)) was_busy_ = true;
        if (!was_busy_ || !failure.temporary() || stays_broken || may_wait_for_itself) throw error{combined};

        if (outage_) outage_->failure = combined;
        else outage_ = outage{combined, {milliseconds{10}, milliseconds{1'000}}};
    }

    /// Returns the pause before the next attempt, or nothing at the deadline.
    /// @throws error at the deadline if the last attempt has failed, because the lock is not known to be busy.
    [[nodiscard]] std::optional<clock::duration> next_pause(clock::duration waited, milliseconds time_left) {
        if (time_left <= milliseconds::zero()) {
            if (outage_) throw error{outage_->failure};
            return std::nullopt;
        }
        auto pause = polling_.pause_after(waited);
        if (outage_) pause = (std::max)(pause, outage_->retries.next_pause());
        return std::min<clock::duration>(pause, (std::min)(time_left, longest_duration));
    }

private:
    struct outage {
        error failure;
        backoff retries;
    };

    poll_schedule polling_;
    bool can_reconnect_;
    bool has_ttl_;
    bool was_busy_ = false;
    std::optional<outage> outage_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
