#pragma once

// Decides when each waiting thread of a connection makes its next attempt. Nothing here blocks or reads a clock.
//
// If every thread polled, a release would have to wait for a context behind all those polls. So the threads that wait
// for the same thing form a FIFO queue, in which the first few poll and the others are parked. A queue only postpones
// or advances attempts, so it cannot affect mutual exclusion.

#include <algorithm>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <tranca/detail/waiting/wait_policy.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

class queue_policy {
    struct queue;

public:
    /// One waiting thread.
    struct waiter {
        explicit waiter(const wait_terms& wanted) noexcept : terms(wanted) {}
        virtual ~waiter() = default;

        /// Tells the thread that its next attempt may be due earlier than it was told.
        virtual void notify() noexcept = 0;

        const wait_terms terms;
        clock::time_point paused_at;
        clock::duration pause{};
        std::shared_ptr<queue> line;  ///< Null until the thread has joined.
        std::list<waiter*>::iterator position;
        std::optional<clock::time_point> polls_since;  ///< Empty while it is parked.
        bool is_woken = false;
        bool is_poll_in_flight = false;
    };

    /// Joins without an attempt, and returns true, if Redis has only just answered the queue. Otherwise, a thread that
    /// releases and acquires in a loop would overtake all others.
    [[nodiscard]] bool join_if_busy(waiter& self, clock::time_point now) {
        const auto line = find_queue(self.terms);
        const bool is_busy = line && was_answered(*line, recent_answer, now);
        if (is_busy) join(self, now);
        return is_busy;
    }

    void on_busy(waiter& self, clock::time_point now) {
        end_attempt(self);
        if (!self.line) join(self, now);
        self.line->last_answer = now;
    }

    void on_failure(waiter& self) noexcept {
        end_attempt(self);
        if (self.line) self.line->last_answer.reset();
    }

    /// Begins the pause after an attempt. For a parked thread, it counts from when that may poll.
    static void begin_pause(waiter& self, clock::duration pause, clock::time_point now) noexcept {
        self.paused_at = now;
        self.pause = pause;
    }

    /// Ends the pause and returns nothing if the thread has to make its attempt now. Otherwise, returns when to ask
    /// again.
    [[nodiscard]] std::optional<clock::time_point> try_end_pause(waiter& self, clock::time_point now) noexcept {
        if (now < end_of_pause(self)) return end_of_pause(self);
        const bool was_woken = std::exchange(self.is_woken, false);
        if (was_woken) return std::nullopt;

        const int max_in_flight = std::clamp(self.terms.max_requests / 2, 1, max_polls_in_flight);
        const bool may_poll = self.polls_since && polls_in_flight_ < max_in_flight;
        const auto overdue_after = (std::max)(patience, 2 * self.terms.polling.longest_pause());
        if (may_poll || !was_answered(*self.line, overdue_after, now)) {
            self.is_poll_in_flight = true;
            ++polls_in_flight_;
            return std::nullopt;
        }
        begin_pause(self, self.polls_since ? with_jitter(postponement) : self.terms.polling.pause_after({}), now);
        return end_of_pause(self);
    }

    void leave(waiter& self, bool has_acquired, clock::time_point now) noexcept {
        end_attempt(self);
        self.line->waiters.erase(self.position);
        if (self.line->waiters.empty()) return remove_queue_of(self);
        promote(*self.line, now);
        // More permits may be free, and a thread that has given up may have been woken for the lock.
        const bool may_be_free = has_acquired ? self.terms.limit > 1 : self.polls_since.has_value();
        if (may_be_free) wake_one(*self.line, now);
    }

    /// Wakes a thread whose attempt can follow the release to the server, which saves a round trip.
    void on_release_sent(const std::vector<std::string>& keys, clock::time_point now) noexcept {
        for (const auto& key : keys) {
            const auto found = keys_.find(key);
            if (found == keys_.end()) continue;
            begin_gap_if_due(found->second, now);
            wake_one(*found->second.queues.front(), found->second.streak_start);
        }
    }

    /// Wakes a thread again, because its attempt may have overtaken the release. The next queues get a chance too,
    /// because the first may belong to a multi_lock that is still waiting for another key.
    void on_release_answered(const std::vector<std::string>& keys, clock::time_point now) noexcept {
        for (const auto& key : keys) {
            const auto found = keys_.find(key);
            if (found == keys_.end()) continue;
            auto& [queues, streak_start] = found->second;
            int position = 0;
            for (const auto& each : queues) {
                each->last_answer = now;
                if (position < max_pollers) wake_one(*each, streak_start);
                ++position;
            }
            queues.splice(queues.end(), queues, queues.begin());
        }
    }

private:
    // Enough threads to fill a semaphore quickly, but not so many that their attempts delay a release.
    static constexpr int max_pollers = 8;
    // Polls leave half of a pool to the holders, and a larger pool does not make more of them worthwhile.
    static constexpr int max_polls_in_flight = 8;
    // Beyond that, a poll is put off as if its wait were a long one.
    static constexpr milliseconds postponement{50};
    // An answer this recent shows that Redis is up. Otherwise, a new wait has to find out, so that it can fail fast.
    static constexpr milliseconds recent_answer{20};
    // A queue without an answer for this long, and for two pauses, may have a stalled front, so the others try too.
    static constexpr milliseconds patience{1'000};
    // Gaps take a tenth of the time. They are saved up, because a thread cannot sleep for a few microseconds, and are
    // limited, because a long hold should not delay its successor.
    static constexpr int streak_per_gap = 10;
    static constexpr clock::duration longest_streak = milliseconds{10};
    static constexpr clock::duration longest_gap = milliseconds{10};

    struct queue {
        std::list<waiter*> waiters;
        std::optional<clock::time_point> last_answer;  // Empty after a failure.
        clock::time_point not_before;                  // The end of a gap.
    };

    struct contended_key {
        std::list<std::shared_ptr<queue>> queues;  // Several if multi_locks overlap. They take turns at the front.
        clock::time_point streak_start;            // In the future during a gap.
    };

    // While our threads pass a lock on without a break, other processes never find it free. So each such streak is
    // followed by a gap.
    static void begin_gap_if_due(contended_key& released, clock::time_point now) noexcept {
        const auto streak = now - released.streak_start;
        if (streak > longest_streak) released.streak_start = now + (std::min)(streak / streak_per_gap, longest_gap);
    }

    [[nodiscard]] static clock::time_point end_of_pause(const waiter& self) noexcept {
        if (self.is_woken) return self.line->not_before;
        if (!self.polls_since) return self.paused_at + std::max<clock::duration>(self.pause, patience);
        const auto start = (std::max)(self.paused_at, *self.polls_since);
        return (std::max)(start + self.pause, self.line->not_before);
    }

    [[nodiscard]] static bool was_answered(const queue& line, milliseconds within, clock::time_point now) noexcept {
        return line.last_answer && now - *line.last_answer < within;
    }

    [[nodiscard]] std::shared_ptr<queue> find_queue(const wait_terms& own) const noexcept {
        const auto found = keys_.find(own.keys.front());
        if (found == keys_.end()) return nullptr;
        for (const auto& each : found->second.queues) {
            const auto& other = each->waiters.front()->terms;
            if (other.limit == own.limit && other.polling == own.polling && other.keys == own.keys) return each;
        }
        return nullptr;
    }

    void join(waiter& self, clock::time_point now) {
        const auto existing = find_queue(self.terms);
        const auto line = existing ? existing : std::make_shared<queue>();
        self.position = line->waiters.insert(line->waiters.end(), &self);
        self.line = line;
        promote(*line, now);
        if (existing) return;
        // Two threads that alternate get a new queue for each turn, so their streak would never grow. Counting it from
        // the last multiple of longest_streak gives them a gap equally often.
        const auto streak_start = now - now.time_since_epoch() % longest_streak;
        for (const auto& key : self.terms.keys) {
            const auto [entry, is_new] = keys_.try_emplace(key, contended_key{{line}, streak_start});
            if (!is_new) entry->second.queues.push_back(line);
        }
    }

    void remove_queue_of(const waiter& last) noexcept {
        for (const auto& key : last.terms.keys) {
            const auto found = keys_.find(key);
            if (found == keys_.end()) continue;  // join() has run out of memory.
            found->second.queues.remove(last.line);
            if (found->second.queues.empty()) keys_.erase(found);
        }
    }

    void end_attempt(waiter& self) noexcept {
        if (self.is_poll_in_flight) --polls_in_flight_;
        self.is_poll_in_flight = false;
    }

    // Lets the first parked thread poll if there is room for it.
    static void promote(queue& line, clock::time_point now) noexcept {
        const auto is_parked = [](const waiter* each) { return !each->polls_since; };
        const auto next = std::find_if(line.waiters.begin(), line.waiters.end(), is_parked);
        if (next == line.waiters.end()) return;
        const auto pollers = std::distance(line.waiters.begin(), next);
        if (pollers >= max_pollers || pollers >= (*next)->terms.limit) return;
        (*next)->polls_since = now;
        (*next)->notify();
    }

    static void wake_one(queue& line, clock::time_point not_before) noexcept {
        line.not_before = (std::max)(line.not_before, not_before);
        for (auto* const each : line.waiters) {
            if (!each->polls_since) return;
            if (each->is_woken) continue;
            each->is_woken = true;
            return each->notify();
        }
    }

    std::map<std::string, contended_key> keys_;
    int polls_in_flight_ = 0;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
