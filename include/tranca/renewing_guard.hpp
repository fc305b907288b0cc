#pragma once

/// @file
/// A guard that extends its lease in the background.

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <tranca/detail/renewal/guard_renewer.hpp>
#include <tranca/detail/util/durations.hpp>
#include <tranca/guard.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {
class lockable_state;
}

struct renewal_options {
    /// The time from the guard's creation after which nothing renews the lease automatically, so that a hung job loses
    /// its lock at most one TTL later. extend() still works. Zero means no limit.
    timespan max_hold{milliseconds{0}};

    /// A function that interrupts the work, for example by closing a stream that is blocked in a read. It receives an
    /// error with errc::lease_lost, which says why the lease was not renewed.
    ///
    /// It is called at most once, as soon as the lease ends before the guard gives it up. A renewal that hangs does not
    /// delay the call, but a commit() that is under way does, and counts as a loss if its outcome is unknown. The
    /// function runs on a second thread, with the signal mask of the thread that created the guard, and its exceptions
    /// are ignored.
    ///
    /// A release waits for the call, so the function must not use its guard, or wait for a thread that does. It should
    /// capture a std::weak_ptr to the guard's owner, because a std::shared_ptr would keep the lock forever. It may drop
    /// the last reference to that owner.
    std::function<void(const error&)> on_lost{};
};

/// Holds a lock or a semaphore permit for work of unknown length, by extending its lease on a thread of its own.
///
/// @code
/// const tranca::px_lock report{connection, "report"};
/// const tranca::renewing_guard held{report.acquire()};
/// for (int batch = 0; batch < 100 && held; ++batch) do_work(batch);
/// if (!held) throw tranca::lease_lost{"the report may be incomplete"};
/// @endcode
///
/// The thread extends the lease after a third of it, and retries until the lease ends. While it renews, it blocks all
/// signals except those of a crash. The guard turns false before Redis lets the lock expire, even if a renewal hangs,
/// and then stays false.
///
/// The members are those of guard. Any thread may call `operator bool` and safe_until() at any time, and they report a
/// false guard while another thread is in commit(). The others are for one thread at a time, and those that contact
/// Redis or stop renewing first wait for a renewal in progress. A renewing_guard is move-only. After fork(), the
/// child's copy is false and releases nothing.
///
/// Each guard costs a thread, or two with on_lost, so a process should not hold more than about 1,000 at a time. Each
/// renewal also occupies a context, so keep guards * round trip below contexts * TTL / 6. A guard that ends before its
/// first renewal leaves its threads to the next guard of its connection. Such a spare thread ends within a second, or
/// with the connection.
///
/// Source: *Redis in Action*, section 6.3.3, which refreshes the permit of a long-lived stream.
class [[nodiscard]] renewing_guard {
public:
    renewing_guard() noexcept = default;

    /// Takes over a lock, and starts the thread or takes a spare one.
    ///
    /// @param held The guard of the lock. If it is empty, so is this one, which then needs no thread.
    /// @param options A limit for the renewals, and a function to call if the lease is lost.
    /// @throws error with errc::invalid_argument if the connection has a context_adapter or an adapter with
    ///     thread_safety::single_threaded, if `max_hold` is negative, or if a naive_lock, which has no lease, is given
    ///     any option. The lock then stays with `held`.
    /// @throws error with errc::no_resources if no thread can be started. The lock is then released.
    [[nodiscard]] explicit renewing_guard(guard&& held, renewal_options options = {}) {
        detail::require_not_negative(options.max_hold, "max_hold");
        if (!held.empty())
            renewer_.reset(new detail::guard_renewer{held, options.max_hold, std::move(options.on_lost)});
    }

    /// Returns whether the lock is held and its lease has not ended. Never blocks.
    [[nodiscard]] explicit operator bool() const& noexcept { return renewer_ && renewer_->time_left().count() > 0; }

    /// Deleted because a temporary guard would release the lock before the protected code runs.
    explicit operator bool() const&& = delete;  // To keep the lock, give the guard a name.

    /// Returns true if the guard never acquired anything, or was moved from.
    [[nodiscard]] bool empty() const noexcept { return renewer_ == nullptr; }

    /// Returns true if there is nothing left to release.
    [[nodiscard]] bool is_released() const noexcept { return !renewer_ || renewer_->held().is_released(); }

    /// Returns the string that identifies this holder in Redis, or an empty one if the guard is empty.
    [[nodiscard]] std::string owner_token() const { return renewer_ ? renewer_->held().owner_token() : std::string{}; }

    /// Returns the fencing token, which renewals do not change. See guard::fence().
    [[nodiscard]] std::optional<std::uint64_t> fence() const noexcept {
        return renewer_ ? renewer_->held().fence() : std::nullopt;
    }

    /// Returns the replies to the commands of px_lock::reading(), and throws as guard::replies() does.
    [[nodiscard]] reply replies() const { return renewer_ ? renewer_->held().replies() : guard{}.replies(); }

    /// Returns the time at which the guard turns false unless it is renewed, or a past time if it is false.
    [[nodiscard]] clock::time_point safe_until() const noexcept {
        const auto now = clock::now();
        const auto left = renewer_ ? renewer_->time_left() : std::chrono::nanoseconds::zero();
        if (left.count() == 0) return (clock::time_point::min)();
        return detail::deadline_after(std::chrono::floor<milliseconds>(left), now);
    }

    /// Extends the lease now, which also checks that Redis still has the lock. See guard::extend().
    bool extend() {
        if (is_usable()) renewer_->extend();
        return static_cast<bool>(*this);
    }

    /// Runs commands atomically if Redis still has the lock, and keeps renewing it. See guard::transaction().
    reply transaction(const command_list& commands) {
        if (!is_usable()) return guard{}.transaction(commands);
        return renewer_->transaction(commands);
    }

    /// Runs commands as transaction() does, and releases the lock if all of them succeed. See guard::commit().
    reply commit(const command_list& commands) {
        if (!is_usable()) return guard{}.commit(commands);
        return renewer_->commit(commands);
    }

    /// Stops renewing, and releases the lock. The destructor and the move assignment do so too. See guard::release().
    release_result release() noexcept { return is_usable() ? renewer_->give_up().release() : release_result::not_held; }

    /// Stops renewing without releasing the lock, which then remains until its TTL ends.
    void abandon() noexcept {
        if (is_usable()) renewer_->give_up().abandon();
    }

    /// Stops renewing, and returns a token for the lock, or an empty string if the guard is false. See guard::detach().
    [[nodiscard]] std::string detach() { return is_usable() ? renewer_->give_up().detach() : ""; }

private:
    friend class detail::lockable_state;

    struct delete_unless_inherited {
        void operator()(detail::guard_renewer* finished) const noexcept {
            if (!finished->is_inherited()) delete finished;
        }
    };

    [[nodiscard]] bool is_usable() const noexcept { return renewer_ && !renewer_->is_inherited(); }

    std::unique_ptr<detail::guard_renewer, delete_unless_inherited> renewer_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca
