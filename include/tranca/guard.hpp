#pragma once

/// @file
/// The RAII guard that all locks and semaphores return.

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <tranca/detail/leases/holder_store.hpp>
#include <tranca/detail/leases/reporters.hpp>
#include <tranca/release_result.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {
class guard_renewer;
}  // namespace detail

/// Holds a lock or a semaphore permit, and releases it at the end of the scope.
///
/// @code
/// const tranca::px_lock invoices{connection, "invoices"};
/// if (auto held = invoices.try_acquire()) do_work();
/// @endcode
///
/// The guard is true until it is released or its *lease* ends, which by default is after nine tenths of the lock's TTL.
/// For longer work, call extend() in time to restart the TTL, or let a renewing_guard do so. Testing the guard reads
/// only the local clock, so it does not notice if Redis has lost the lock. To protect a write against that, use
/// commit() for data in the same Redis, or let your storage check the fence() of a fenced_lock.
///
/// Releasing never frees a lock that has expired and now belongs to someone else, because Redis checks the owner and
/// deletes the key in one atomic step. It never throws. A release that fails is normally repeated when the connection
/// is next used for a lock, as "Retries" in docs/limits.md explains. If not, the lock may stay until it expires.
///
/// A guard can be moved but not copied, and only one thread may use it at a time. It may outlive the lock object and
/// the connection object from which it came. After fork(), the child's copy is false and releases nothing.
class [[nodiscard]] guard {
public:
    guard() noexcept = default;

    /// Takes over the lock of `other`, which becomes empty.
    guard(guard&& other) noexcept = default;

    /// Releases the current lock, and takes over that of `other`.
    guard& operator=(guard&& other) noexcept {
        if (this == &other) return *this;
        release();
        store_ = std::move(other.store_);
        lease_ = std::move(other.lease_);
        return *this;
    }

    /// Calls release(), whose outcome then reaches only connection::on_event().
    ~guard() { release(); }

    /// Returns whether the lock is held and its lease has not expired. This reads only the local clock, so it does not
    /// detect a key that was deleted on the server, as extend() does.
    [[nodiscard]] explicit operator bool() const& noexcept {
        return !is_released() && detail::os::time_with_suspensions() < lease_.end;
    }

    /// Deleted because a temporary guard would release the lock before the protected code runs.
    explicit operator bool() const&& = delete;  // To keep the lock, give the guard a name.

    /// Returns true if the guard never acquired anything, or was moved from.
    [[nodiscard]] bool empty() const noexcept { return store_ == nullptr; }

    /// Returns true if there is nothing left to release.
    [[nodiscard]] bool is_released() const noexcept {
        return empty() || lease_.state == lease_state::released || lease_.process != detail::os::cached_process_id();
    }

    /// Returns the string that identifies this holder in Redis, which consists of random digits, the host name and the
    /// process ID. An atomic_semaphore appends its limit. The guard must not be empty.
    [[nodiscard]] const std::string& owner_token() const& noexcept { return lease_.owner; }

    /// Deprecated because a temporary guard releases its lock at the end of the statement. Use detach() instead.
    [[nodiscard, deprecated("a temporary guard releases its lock at once; use detach()")]] std::string owner_token()
        const&& {
        return lease_.owner;
    }

    /// Returns the fencing token, a number that increases with every holder of a fenced_lock, fifo_lock or
    /// redlock::fenced(). For an empty guard or any other primitive, the result is std::nullopt.
    [[nodiscard]] std::optional<std::uint64_t> fence() const noexcept { return empty() ? std::nullopt : lease_.fence; }

    /// Returns an array with the replies to the commands of px_lock::reading(), from when the lock was acquired.
    /// @throws error with errc::invalid_argument if the guard is empty, or its lock has no such commands.
    [[nodiscard]] reply replies() const {
        if (empty() || !lease_.replies)
            throw error(errc::invalid_argument, "the guard was not acquired with reading()");
        return *lease_.replies;
    }

    /// Returns the time at which the guard turns false unless it is extended, or a past time if it is false.
    [[nodiscard]] clock::time_point safe_until() const noexcept {
        if (is_released()) return (clock::time_point::min)();
        if (lease_.end == (std::chrono::nanoseconds::max)()) return (clock::time_point::max)();
        const auto now = clock::now();
        return now + (lease_.end - detail::os::time_with_suspensions());
    }

    /// Resets the lease to its full TTL in one round trip. For a naive_lock, this only checks that it is still held.
    ///
    /// @return true on success, or false if the lock has been lost. The guard is then false too.
    /// @throws error if Redis is unavailable. The current lease stays valid until it expires.
    bool extend() {
        if (*this) lease_.end = store_->extend(lease_.owner, lease_.end);
        if (*this) return true;
        report_loss("the lease had ended before it was extended");
        return false;
    }

    /// Runs commands atomically, and only if Redis still has this guard's lock. Unlike `if (held)` followed by a write,
    /// this is safe however long the process is paused. Takes one round trip, and never applies a command twice.
    /// With function_adapter() or redis_plus_plus_adapter(), a GET first tests a connection that was idle for 100 ms.
    ///
    /// The commands run in a Lua script, which stops at the first error and does not undo the earlier commands. In a
    /// Cluster or behind a sharding proxy, all keys must have the lock's hash tag. docs/transactions.md has the
    /// details.
    ///
    /// @param commands One or more commands, each in its own braces. Blocking commands, scripts, and commands such as
    ///     WATCH and SELECT are not supported.
    /// @return an array with one reply per command.
    /// @throws lease_lost if the guard is false or the lock is gone. This call wrote nothing, and the guard is false.
    /// @throws error with errc::invalid_argument, before sending anything, for unsupported commands, a semaphore, a
    ///     read_lock or a redlock, or if the connection forwards with delivery::may_resend.
    /// @throws error with the index of a command that fails. The lock stays held, and in_doubt() is true unless that is
    ///     the first command.
    /// @throws error if Redis is unavailable. If in_doubt() is true, the commands may have run and the guard is false.
    reply transaction(const command_list& commands) { return run_transaction(detail::words_of(commands), false); }

    /// Runs commands as transaction() does, and releases the lock if all of them succeed.
    ///
    /// @code
    /// const tranca::px_lock stock{connection, "stock"};
    /// auto held = stock.acquire();
    /// if (connection.command({"SISMEMBER", "stock", "lamp"}).integer() == 1)
    ///     held.commit({{"SREM", "stock", "lamp"}, {"RPUSH", "orders", "lamp"}});
    /// @endcode
    ///
    /// The check, the commands and the release take one round trip together. **A commit whose reply is lost throws
    /// although it may have written**, so a retry has to acquire and read again, as examples/bill_once.cpp does.
    ///
    /// @param commands The commands, as for transaction().
    /// @return an array with one reply per command.
    /// @throws error with errc::invalid_argument, before sending anything, if a command stores data in the
    ///     lock's own key.
    /// @throws error as transaction() does. The destructor then releases the lock if necessary.
    reply commit(const command_list& commands) { return run_transaction(detail::words_of(commands), true); }

    /// Releases the lock in one round trip. If Redis does not answer, this typically gives up after one or two
    /// timeouts, and at worst after about ten if threads share the connection. DNS, TLS and failovers add to that, as
    /// "Calls during an outage" in docs/limits.md explains. The guard is false afterwards, whatever the outcome.
    ///
    /// @return the outcome. If the request fails, that is release_result::unknown, and the connection's next lock
    ///     operation, the next call or the destructor tries again. The result is also unknown if a retry finds the lock
    ///     gone, and an earlier request may have released it in time.
    release_result release() noexcept;

    /// Gives up the guard without releasing the lock, which then remains until its TTL ends.
    void abandon() noexcept {
        if (is_released()) return;
        const auto result = *this ? release_result::released : release_result::expired;
        lease_.state = lease_state::released;
        lease_.events.on_release(*store_, result);
    }

    /// Gives up the guard without releasing the lock, for code that passes a token around instead.
    ///
    /// @code
    /// const tranca::px_lock invoices{connection, "invoices"};
    /// const std::string token = invoices.try_acquire().detach();
    /// if (!token.empty()) do_work();
    /// invoices.release(token);
    /// @endcode
    ///
    /// Nothing renews a detached lock or reports its loss.
    ///
    /// @return the token for acquirable::release() and acquirable::extend(). If the guard is false, the result is empty
    ///     and the guard is left as it is.
    [[nodiscard]] std::string detach() {
        if (!*this) return {};
        auto token = lease_.owner;
        abandon();
        return token;
    }

private:
    friend class acquirable;
    friend class detail::guard_renewer;

    // A release that fails leads from `held` to one of the unconfirmed states. A release that is answered, a commit and
    // abandon() lead to `released`.
    enum class lease_state {
        held,                 // The lease may have ended nevertheless.
        unconfirmed_in_time,  // The lease was still valid at the first call of release().
        unconfirmed_too_late,
        released,
    };

    // The end of the lease after a successful commit, by which a second commit can explain its failure. No clock reads
    // a negative time. A state of its own would change the ABI, because is_released() is inline.
    static constexpr std::chrono::nanoseconds end_after_commit{-1};

    struct lease {
        std::string owner;
        std::chrono::nanoseconds end;  // In terms of time_with_suspensions().
        int process;
        lease_state state;
        std::optional<reply> replies;
        std::optional<std::uint64_t> fence;
        detail::hold_reporter events;
    };

    guard(std::shared_ptr<const detail::holder_store> store, std::string owner, std::chrono::nanoseconds end,
          std::optional<reply> replies, std::optional<std::uint64_t> fence) noexcept
        : store_(std::move(store)) {
        lease_.owner = std::move(owner);
        lease_.end = end;
        lease_.process = detail::os::cached_process_id();
        lease_.replies = std::move(replies);
        lease_.fence = fence;
    }

    reply run_transaction(const std::vector<detail::command_words>& commands, bool releases);
    std::optional<detail::commit_outcome> send_transaction(const detail::prepared_transaction& send);
    release_result postpone_release(bool is_in_time, std::string_view reason) noexcept;

    void end_lease() noexcept {
        if (lease_.end != end_after_commit) lease_.end = std::chrono::nanoseconds::zero();
    }

    void report_loss(std::string_view reason) noexcept {
        if (!is_released()) lease_.events.on_loss(*store_, reason);
    }

    std::shared_ptr<const detail::holder_store> store_;
    lease lease_{};
};

}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/impl/guard.ipp>
#endif
