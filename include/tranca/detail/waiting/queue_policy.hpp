#pragma once

// Decides when each waiting thread of a connection makes its next attempt. Nothing here blocks or reads a clock.
//
// If every thread polled, a release would have to wait for a pooled hiredis context behind all those polls. So the
// threads that wait for the same thing form a FIFO queue. Its *front* is the first thread that is not in an attempt,
// and only the front may start an attempt before its deadline. A queue only postpones or advances attempts, so it
// cannot affect mutual exclusion.
//
// A *vacancy* is an attempt that is expected to succeed, for example because this connection has just released the
// lock. Any other attempt is a *poll*. A *ticket* is a place in the separate queue that a fifo_lock or read_write_lock
// keeps on the server.

#include <algorithm>
#include <array>
#include <cassert>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>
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

        /// Wakes the thread, because its next attempt may be due before the time that attempt_or_postpone() returned.
        virtual void notify() noexcept = 0;

        const wait_terms terms;
        std::shared_ptr<queue> line;  ///< Null until the thread has joined.
        std::list<waiter*>::iterator position;
        clock::time_point next_poll;
        /// When the thread first had its turn as the front. No other thread writes this member.
        std::optional<clock::time_point> front_since;
        /// Whether the thread may join the queue on the server. No other thread writes this member.
        bool may_take_ticket = false;
        /// When the current attempt began. Empty between attempts, and before the thread has joined a queue.
        std::optional<clock::time_point> attempt_start;
        bool has_held_back = false;
    };

    /// If a queue for the same terms has had an answer from Redis very recently, adds the thread to it without a first
    /// attempt, and returns true. Without this rule, a thread that releases and acquires in a loop would starve the
    /// queue. If the last answer is older, Redis may be down, so the thread makes its own attempt in order to fail
    /// fast.
    [[nodiscard]] bool join_if_busy(waiter& self, clock::time_point now) {
        constexpr milliseconds recently{20};
        const auto line = find_queue(self.terms);
        // While a read_write_lock is admitting the queued readers, a new reader will probably get in too.
        const bool admits_readers = line && self.terms.has_tickets && line->vacancies > 1;
        if (admits_readers) return false;
        const bool is_busy = line && line->last_answer && now - *line->last_answer < recently;
        if (is_busy) join(self);
        return is_busy;
    }

    static void begin_pause(waiter& self, clock::duration pause, clock::time_point now) noexcept {
        self.next_poll = now + pause;
    }

    struct attempt_begun {};
    struct postponed {
        clock::time_point until;  ///< When the thread has to check again, unless it is notified earlier.
    };
    using decision = std::variant<attempt_begun, postponed>;

    /// Begins the thread's next attempt if that is due.
    [[nodiscard]] decision attempt_or_postpone(waiter& self, clock::time_point now) noexcept {
        if (self.terms.has_tickets) return attempt_with_ticket_or_postpone(self, now);

        const auto turn = start_of_turn(self, now);
        if (now < turn) return postponed{turn};
        if (!self.front_since) self.front_since = now;
        if (now < self.line->held_back_until) return postponed{self.line->held_back_until};

        self.next_poll = (std::max)(self.next_poll, self.line->earliest_poll);
        return attempt_or_poll(self, now);
    }

    /// Records the start of an attempt, and wakes the new front. An attempt that a thread makes out of turn at its
    /// deadline must be recorded too. Otherwise, if that attempt hung, the threads behind it could never become the
    /// front.
    static void begin_attempt(waiter& self, clock::time_point now) noexcept {
        assert(self.line && !self.attempt_start);
        self.attempt_start = now;
        notify_front(*self.line);
    }

    void on_busy(waiter& self, clock::time_point now) {
        if (!self.line) join(self);
        auto& line = *self.line;
        line.last_answer = now;
        if (!self.attempt_start) return;
        const bool may_have_overtaken_a_release = line.last_release >= *self.attempt_start;
        line.vacancies = may_have_overtaken_a_release ? 1 : 0;
        line.round_trip = now - *self.attempt_start;
        end_attempt(self);
    }

    void on_failure(waiter& self) noexcept {
        if (!self.line) return;
        self.line->last_answer.reset();
        self.line->vacancies = 0;
        end_attempt(self);
    }

    /// Removes a thread from its queue. If the thread has acquired a lock, the lock is now busy, so no vacancy is left.
    /// If it has acquired a semaphore permit, more may be free, so each success allows one more concurrent attempt,
    /// until an attempt finds the semaphore full. A fixed number of attempts would be either a stampede or too few.
    void leave(waiter& self, bool has_acquired, clock::time_point now) noexcept {
        auto& line = *self.line;
        if (has_acquired && self.attempt_start) line.round_trip = now - *self.attempt_start;
        end_attempt(self);
        line.waiters.erase(self.position);
        if (line.waiters.empty()) return remove_queue_of(self);
        if (has_acquired) {
            line.vacancies = (std::min)(line.vacancies + 1, self.terms.group_size - 1);
            line.earliest_poll = now + self.terms.polling.pause_after({});
        }
        notify_front(line);
    }

    /// When this connection sends a release, lets the front make an attempt without waiting for its next poll or for
    /// the reply to the release. The attempt follows the release to the server, which saves a round trip.
    void on_release_sent(const std::vector<std::string>& keys, clock::time_point now) noexcept {
        for (const auto& key : keys) {
            const auto found = queues_.find(key);
            if (found == queues_.end()) continue;
            auto& line = *found->second.front();
            hold_back_once(line, now);
            announce_vacancy(line, now);
        }
    }

    /// When the release has been answered, lets the front try again, because its previous attempt may have reached the
    /// server before the release. If a key has several queues, they rotate, so that the next release wakes another
    /// queue.
    void on_release_answered(const std::vector<std::string>& keys, clock::time_point now) noexcept {
        for (const auto& key : keys) {
            const auto found = queues_.find(key);
            if (found == queues_.end()) continue;
            auto& lines = found->second;
            lines.front()->last_answer = now;
            announce_vacancy(*lines.front(), now);
            lines.splice(lines.end(), lines, lines.begin());
        }
    }

private:
    static constexpr auto long_ago = (clock::time_point::min)();
    static constexpr auto when_notified = (clock::time_point::max)();
    static constexpr int max_polls = 8;

    struct queue {
        std::list<waiter*> waiters;
        std::int64_t vacancies = 0;  // How many attempts are expected to succeed. With none, the front polls.
        std::optional<clock::time_point> last_answer;  // When Redis last answered. Empty after a failure.
        clock::duration round_trip{};                  // The duration of the last attempt that was answered.
        clock::time_point last_release = long_ago;
        // Delays polling after a thread of this queue has acquired, because an immediate poll would be wasted.
        clock::time_point earliest_poll = long_ago;
        clock::time_point held_back_until = long_ago;
    };

    struct poll_slot {
        const waiter* owner = nullptr;
        clock::time_point free_from = long_ago;
    };

    // For a lock with tickets, the server decides the order, and may be keeping the lock free for this thread. A new
    // front therefore makes an attempt at once to take its ticket, and ignores hold_back_once(). Once a thread has a
    // ticket, it no longer waits for its turn in the local queue.
    [[nodiscard]] decision attempt_with_ticket_or_postpone(waiter& self, clock::time_point now) noexcept {
        if (self.may_take_ticket) return attempt_or_poll(self, now);

        const auto turn = start_of_turn(self, now);
        if (now < turn) return postponed{turn};
        self.front_since = now;
        self.may_take_ticket = true;
        begin_attempt(self, now);
        return attempt_begun{};
    }

    // If there is a vacancy, the attempt begins at once. Otherwise, it is a poll, and polls are rate-limited.
    [[nodiscard]] decision attempt_or_poll(waiter& self, clock::time_point now) noexcept {
        if (self.line->vacancies == 0) return poll_or_postpone(self, now);
        begin_attempt(self, now);
        return attempt_begun{};
    }

    // Returns `now` if it is the thread's turn, and otherwise the time at which to check again. A thread has its turn
    // if it is the front, and the attempts in flight ahead of it are either none or fewer than the vacancies.
    [[nodiscard]] static clock::time_point start_of_turn(const waiter& self, clock::time_point now) noexcept {
        std::int64_t under_way = 0;
        auto first_stall = when_notified;
        for (const auto* const ahead : self.line->waiters) {
            if (ahead == &self) break;
            if (!ahead->attempt_start) return when_notified;
            const auto stall = stall_time(*ahead);
            if (stall <= now) continue;
            ++under_way;
            first_stall = (std::min)(first_stall, stall);
        }
        const bool has_room = under_way == 0 || under_way < self.line->vacancies;
        return has_room ? now : first_stall;
    }

    // Returns when an attempt in flight counts as stalled. Other threads then stop waiting for it, so that a dead
    // socket or a hung shard does not block them. The limit grows with the round trip, because on a slow network every
    // attempt would exceed a fixed limit.
    [[nodiscard]] static clock::time_point stall_time(const waiter& busy) noexcept {
        return *busy.attempt_start + std::max<clock::duration>(milliseconds{250}, 2 * busy.line->round_trip);
    }

    // Each poll needs one of a few slots that all keys share, so that polls leave half of the pool to the holders and
    // do not delay their releases. If no slot is free, the poll is postponed. The delay grows with the number of keys,
    // because their many threads would otherwise do nothing but wake up and look for a slot.
    [[nodiscard]] decision poll_or_postpone(waiter& self, clock::time_point now) noexcept {
        if (now < self.next_poll) return postponed{self.next_poll};

        const auto end = polls_.begin() + std::clamp(self.terms.max_requests / 2, 1, max_polls);
        const auto slot = std::find_if(polls_.begin(), end, [now](const auto& each) { return each.free_from <= now; });
        if (slot == end) {
            const milliseconds postponement{std::clamp<std::size_t>(queues_.size() / 4, 50, 500)};
            begin_pause(self, with_jitter(postponement), now);
            return postponed{self.next_poll};
        }
        begin_attempt(self, now);
        *slot = {&self, stall_time(self)};
        return attempt_begun{};
    }

    // While the threads of this connection pass a lock on without a break, other processes never find it free. After a
    // release, the front therefore delays its attempt by a tenth of the time that it has been the front, up to 10 ms.
    // Each waiter does so only once, because a thread outside the queue could otherwise starve it.
    static void hold_back_once(queue& line, clock::time_point now) noexcept {
        auto* const front = front_of(line);
        if (front == nullptr || !front->front_since || front->has_held_back) return;
        front->has_held_back = true;
        const auto gap = gap_for_other_processes(now - *front->front_since);
        if (gap > clock::duration::zero()) line.held_back_until = now + gap;
    }

    static void announce_vacancy(queue& line, clock::time_point now) noexcept {
        line.vacancies = std::max<std::int64_t>(line.vacancies, 1);
        line.last_release = now;
        notify_front(line);
    }

    void end_attempt(waiter& self) noexcept {
        self.attempt_start.reset();
        for (auto& slot : polls_)
            if (slot.owner == &self) slot = {};
    }

    [[nodiscard]] static waiter* front_of(const queue& line) noexcept {
        for (auto* const each : line.waiters)
            if (!each->attempt_start) return each;
        return nullptr;
    }

    static void notify_front(const queue& line) noexcept {
        if (auto* const front = front_of(line)) front->notify();
    }

    [[nodiscard]] std::shared_ptr<queue> find_queue(const wait_terms& own) const noexcept {
        const auto found = queues_.find(own.keys.front());
        if (found == queues_.end()) return nullptr;
        for (const auto& each : found->second) {
            const auto& other = each->waiters.front()->terms;
            if (other.has_tickets != own.has_tickets) continue;
            if (other.group_size == own.group_size && other.polling == own.polling && other.keys == own.keys)
                return each;
        }
        return nullptr;
    }

    void join(waiter& self) {
        const auto existing = find_queue(self.terms);
        const auto line = existing ? existing : std::make_shared<queue>();
        self.position = line->waiters.insert(line->waiters.end(), &self);
        self.line = line;
        if (existing) return;
        for (const auto& key : self.terms.keys) {
            const auto [entry, is_new] = queues_.try_emplace(key, std::list{line});
            if (!is_new) entry->second.push_back(line);
        }
    }

    void remove_queue_of(const waiter& last) noexcept {
        for (const auto& key : last.terms.keys) {
            const auto found = queues_.find(key);
            if (found == queues_.end()) continue;  // join() ran out of memory before it added this key.
            found->second.remove(last.line);
            if (found->second.empty()) queues_.erase(found);
        }
    }

    // A key has several queues if its waiters have different terms, as overlapping multi_locks do.
    std::map<std::string, std::list<std::shared_ptr<queue>>> queues_;
    std::array<poll_slot, max_polls> polls_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
