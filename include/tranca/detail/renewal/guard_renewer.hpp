#pragma once

// This directory renews leases in the background. A *lease* is the part of a lock's TTL on which its holder may rely.
//
// - guard_renewer.hpp implements renewing_guard. It extends the lease whenever a third of it has passed, retries an
//   extension that fails, and reports a loss if the lease ends while the application still holds the guard.
// - standby_threads.hpp provides the threads for that work, and reuses those whose guard has ended before its first
//   renewal.
// - lockable_state.hpp implements lockable, whose threads take turns to hold a renewing_guard.

#include <algorithm>
#include <atomic>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include <tranca/guard.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The end of a lease, which threads can check without blocking. Once the lease has been seen to end, it stays ended.
/// Times are those of os::time_with_suspensions().
class published_lease {
public:
    explicit published_lease(std::chrono::nanoseconds end) noexcept : end_(end) {}

    [[nodiscard]] bool is_valid(std::chrono::nanoseconds now) noexcept {
        auto end = end_.load();
        while (end <= now) {
            // The exchange fails if another thread has just extended the lease. The loop then checks the new end.
            const bool has_ended = end_.compare_exchange_weak(end, ended);
            if (has_ended) return false;
        }
        return true;
    }

    /// Changes the end, unless the lease has ended.
    void update(std::chrono::nanoseconds new_end, std::chrono::nanoseconds now) noexcept {
        auto end = end_.load();
        // The exchange fails if another thread has just marked the lease as ended.
        if (end > now) end_.compare_exchange_strong(end, new_end);
    }

    void give_up() noexcept { end_ = ended; }
    [[nodiscard]] std::chrono::nanoseconds end() const noexcept { return end_; }

private:
    static constexpr std::chrono::nanoseconds ended{0};

    std::atomic<std::chrono::nanoseconds> end_;
};

/// Owns a guard, and keeps its lease alive with up to two threads:
///
/// - The *renewal thread* extends the lease. It shares the guard with the application's calls under a mutex.
/// - The *watcher* exists only if there is an on_lost callback. It waits for the end of the lease and calls on_lost,
///   which the renewal thread could not do in time while it hangs in a request.
///
/// Both threads sleep in standby_threads until the first renewal is due, so that a guard which is released earlier can
/// leave them to the next guard.
class guard_renewer {
public:
    /// Takes over `held`, which must not be empty. If the constructor throws errc::invalid_argument, `held` is left
    /// unchanged. renewal_options describes the other parameters.
    guard_renewer(guard& held, milliseconds max_hold, std::function<void(const error&)> on_lost);

    ~guard_renewer() { give_up(); }

    /// Throws errc::invalid_argument unless a thread may renew a lease on this primitive's connection.
    static void require_thread_safe(const holder_store& store);

    /// Returns true in a forked child, which has neither of the threads and may have inherited a locked mutex. The
    /// child must call only the const functions, and must not destroy this object.
    [[nodiscard]] bool is_inherited() const noexcept { return process_ != os::cached_process_id(); }

    /// Returns the guard without locking the mutex. Read only what a renewal never changes, such as the owner token.
    [[nodiscard]] const guard& held() const noexcept { return held_; }

    /// Returns the rest of the lease, which is zero once it has ended. Never blocks.
    [[nodiscard]] std::chrono::nanoseconds time_left() const noexcept {
        const auto now = os::time_with_suspensions();
        if (is_inherited() || !is_holding() || !lease_.is_valid(now)) return {};
        return (std::max)(lease_.end() - now, std::chrono::nanoseconds::zero());
    }

    /// Extends the lease now. Throws as guard::extend() does.
    void extend() {
        const turn exclusive{*this};
        renew();
    }

    /// Runs a transaction between two renewals. If a renewal is due, this call performs it first, because transactions
    /// in a tight loop could keep the renewal thread from getting the mutex.
    reply transaction(const command_list& commands) {
        const turn exclusive{*this};
        renew_if_due();
        expire_guard_if_ended();
        return write(&guard::transaction, commands);
    }

    /// Commits between two renewals. While the commit is in flight, time_left() is zero, because the server may already
    /// have released the lock.
    reply commit(const command_list& commands) {
        auto result = commit_in_turn(commands);
        events_.on_release(*store_, held_.is_released() ? release_result::released : release_result::unknown);
        return result;
    }

    /// Lets the lease run out, as after max_hold. Never blocks. commit() must not be called afterward.
    void stop_renewing() noexcept { change_phase(phase::renewing, phase::running_out); }

    /// Ends the lease locally, without releasing the lock, and waits for the threads if they have started their work.
    /// Returns the guard, which no other thread uses from then on.
    guard& give_up() noexcept;

private:
    // A lease that ends in any phase but `given_up` is lost.
    enum class phase {
        renewing,
        running_out,  // After stop_renewing().
        committing,   // Returns to `renewing` if the commit fails.
        given_up,     // After a commit, or a give_up() while the lease was valid. This phase is final.
    };

    void change_phase(phase from, phase to) noexcept { phase_.compare_exchange_strong(from, to); }

    [[nodiscard]] bool is_holding() const noexcept {
        const phase current = phase_;
        return current == phase::renewing || current == phase::running_out;
    }

    // Gives one call of the application exclusive access to the guard. The call may extend or end the lease, so the
    // destructor copies the guard's lease to `lease_` and wakes the threads.
    struct turn {
        explicit turn(guard_renewer& shared) : self(shared), lock(shared.mutex_) {}
        ~turn() {
            self.publish();
            self.changed_.notify_one();
            self.wake_watcher();
            self.end_standby_if_lost();
        }

        guard_renewer& self;
        const std::lock_guard<std::mutex> lock;
    };

    [[nodiscard]] static std::chrono::nanoseconds end_of(const guard& held) noexcept {
        return held.is_released() ? std::chrono::nanoseconds::zero() : held.lease_.end;
    }

    void publish() noexcept { lease_.update(end_of(held_), os::time_with_suspensions()); }

    // If a renewal is answered after the published lease has ended, `held_` becomes valid again. The application may
    // already have seen the loss, so this function makes `held_` false to match.
    void expire_guard() noexcept { held_.end_lease(); }

    void expire_guard_if_ended() noexcept {
        const bool has_ended = time_left().count() == 0;
        // After a commit or a timely give_up(), no time is left either, but the lease has not been lost.
        if (has_ended && phase_ != phase::given_up) expire_guard();
    }

    [[nodiscard]] std::chrono::nanoseconds time_until_renewal() const noexcept {
        return time_left() - whole_lease_ / 3 * 2;
    }

    [[nodiscard]] bool is_past_max_hold() const noexcept {
        const auto held_for = std::chrono::floor<milliseconds>(os::time_with_suspensions() - start_);
        return max_hold_.count() > 0 && held_for >= max_hold_;
    }

    void reserve_threads();
    void end_standby_if_lost() noexcept;

    void renew_while_valid();
    void renew_if_due() noexcept;
    void renew();
    reply commit_in_turn(const command_list& commands);
    reply write(reply (guard::*operation)(const command_list&), const command_list& commands);

    std::optional<error> exchange_cause(std::optional<error> failure) noexcept;
    void set_cause(std::optional<error> failure) noexcept;
    void wake_watcher() noexcept;
    [[nodiscard]] bool wait_for_loss();
    [[nodiscard]] lease_lost describe_loss();
    void report_loss() noexcept;
    void call_on_lost() noexcept;

    const std::shared_ptr<const holder_store> store_;
    const std::chrono::nanoseconds whole_lease_ = store_->new_lease_end() - os::time_with_suspensions();
    const int process_ = os::cached_process_id();
    const std::chrono::nanoseconds start_ = os::time_with_suspensions();
    const milliseconds max_hold_;
    std::function<void(const error&)> on_lost_;
    mutable published_lease lease_;
    std::atomic<phase> phase_;

    // The guard's event reporter, which is kept here until give_up(). Otherwise, the guard would call the application's
    // event handler while `mutex_` is held.
    hold_reporter events_;

    std::mutex mutex_;
    std::condition_variable changed_;
    guard held_;
    standby_threads::reservation thread_;

    std::mutex watcher_mutex_;  // Protects cause_, and is never held during a request.
    std::condition_variable may_have_ended_;
    std::optional<error> cause_;  // The failure that would explain a loss.
    standby_threads::reservation watcher_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/renewal/guard_renewer.ipp>
#endif
