#pragma once

/// @file
/// The RAII guard that all managed locks and semaphores return.

#include <tranca/arguments.hpp>
#include <tranca/managed/detail/config.hpp>
#include <tranca/reply.hpp>

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include <tranca/managed/options.hpp>
#include <tranca/release_result.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace detail {
class lease;
struct scope_end;
}

/// Holds a lock or a permit, and releases it at the end of the scope.
///
/// @code
/// const tranca::managed::mutex invoices{redis, "invoices"};
/// const tranca::managed::guard held = invoices.acquire();
/// do_work();
/// if (held) write_to_storage(held.fence().value());  // Once the lease is lost, the guard stays false.
/// @endcode
///
/// The lease is renewed in the background, where slow application threads, callbacks and commands cannot delay it. If
/// renewal fails, the guard turns false before the key can expire and lost() is triggered soon afterward, even if Redis
/// hangs or the callbacks of other leases are slow. Time during which the machine is suspended counts against the
/// lease. After it resumes, `if (held)` detects an expiry immediately, and lost() does so soon afterward.
///
/// A process can always be paused between `if (held)` and the next statement. To be safe against that, write to Redis
/// with commit(). For other systems, pass fence() to the protected resource, and make the resource reject smaller
/// fencing tokens.
///
/// Call extend() to prolong a lease. Except with a recursive_mutex, `held = lock.acquire()` deadlocks, because it waits
/// for the lock that `held` still holds.
///
/// A guard is move-only. All operations except moving and destroying it are thread-safe, and any thread may release it.
/// The const member functions never contact Redis.
class TRANCA_API [[nodiscard("discarding a guard releases the lock immediately")]] guard {
public:
    guard() noexcept = default;

    /// Takes over the lock of `other`, which becomes empty.
    guard(guard && other) noexcept;

    /// Releases the current lock, and takes over that of `other`.
    guard& operator=(guard&& other) noexcept;

    guard(const guard&) = delete;
    guard& operator=(const guard&) = delete;

    /// Releases the lock if necessary, in at most one round trip and within endpoint::command_timeout. A failure is
    /// reported as an event and never thrown.
    ~guard();

    /// Returns whether the lock is held and its lease is still valid. This may also be false while another thread is in
    /// commit(), which is the only case in which it can become true again.
    [[nodiscard]] explicit operator bool() const& noexcept;

    /// Deleted because a temporary guard would release the lock before the protected code runs.
    explicit operator bool() const&& = delete;  // To keep the lock, give the guard a name.

    /// Returns true if the guard never acquired anything, for example because the lock was busy, or was moved from.
    [[nodiscard]] bool empty() const noexcept { return lease_ == nullptr; }

    /// Returns true if the lock was released or abandoned, or if the guard is empty.
    [[nodiscard]] bool is_released() const noexcept;

    /// Returns when `if (held)` turns false unless the lease is renewed. For a guard that is already false, returns
    /// when that happened.
    [[nodiscard]] clock::time_point safe_until() const noexcept;

    /// Returns a stop token that is triggered when the lease is lost, but not when it is released.
    ///
    /// Stop callbacks run on a library thread, or in the call that detects the loss, such as extend(). They may destroy
    /// the guard if no other thread is using it. The library thread has the signal mask of this function's first
    /// caller.
    [[nodiscard]] std::stop_token lost() const noexcept;

    /// Returns the fencing token, a number that increases with every holder of the lock.
    ///
    /// @return the fencing token, or std::nullopt if the guard is empty, fencing is off, the semaphore is not numbered,
    ///     or the lock is a multi_mutex with several names.
    [[nodiscard]] std::optional<std::uint64_t> fence() const noexcept;

    /// Returns the fencing token for one name of a multi_mutex.
    ///
    /// @param name The name without the key prefix.
    /// @return the fencing token, or std::nullopt if the lock does not include this name.
    [[nodiscard]] std::optional<std::uint64_t> fence(std::string_view name) const noexcept;

    /// Returns the numbers of the permits held from a numbered semaphore, or an empty span for any other primitive.
    [[nodiscard]] std::span<const std::int64_t> permit_numbers() const noexcept;

    /// Returns the number of replicas that acknowledged the grant, which is zero without the `replicas` option.
    [[nodiscard]] std::int64_t replicas() const noexcept;

    /// Resets the lease to its full TTL, but never shortens it. This takes one round trip, for which a quorum_mutex
    /// waits up to quorum_options::time_limit. With replicas::renewals, a second one waits up to replicas::within.
    ///
    /// @return true on success, or false if the lock is no longer held.
    /// @throws error if Redis is unavailable, or with errc::too_few_replicas if the extension is not acknowledged. The
    ///     current lease then stays valid until it expires, although the key may last longer on the master.
    bool extend();

    /// Extends the lease once by a longer TTL, for example before a step that may freeze the process. If the holder
    /// crashes, other clients have to wait for that long.
    ///
    /// @code
    /// const tranca::managed::mutex invoices{redis, "invoices"};
    /// tranca::managed::guard held = invoices.acquire();
    /// if (held.extend(10min)) do_work();
    /// @endcode
    ///
    /// The safety margin grows in proportion to the TTL. Every later renewal covers the rest of the extension, but a
    /// failover before the next renewal can lose it. The `replicas` option makes that less likely, at the cost of
    /// another round trip. A semaphore or shared_mutex also needs an additional round trip.
    ///
    /// @param ttl The new TTL, counted from now. A value below the lock's own TTL is raised to that.
    /// @return true on success, or false if the lock is no longer held.
    /// @throws error if Redis is unavailable, with errc::too_few_replicas if the extension is not acknowledged, or with
    ///     errc::invalid_argument unless `ttl` is positive.
    bool extend(timespan ttl);

    /// Runs commands atomically, and only if Redis still has this guard's lock. Unlike `if (held)` followed by a write,
    /// this is safe however long the process is paused. Takes one round trip, and never applies a command twice.
    ///
    /// The commands run in a Lua script, which stops at the first error and does not undo the earlier commands. In a
    /// Cluster or behind a sharding proxy, all keys must have the lock's hash tag. docs/transactions.md has the
    /// details.
    ///
    /// @param commands One or more commands. They do not wait for the `replicas` option. Blocking commands, scripts,
    ///     and commands such as WATCH and SELECT are not supported.
    /// @return an array with one reply per command.
    /// @throws lease_lost if the guard is false or the lock is gone. This call wrote nothing, and the guard is false.
    /// @throws error with errc::invalid_argument, before sending anything, for unsupported commands or unless the lock
    ///     is a mutex, recursive_mutex or multi_mutex.
    /// @throws error with the index of a command that fails. The lock stays held, and in_doubt() is true unless that is
    ///     the first command.
    /// @throws error if Redis is unavailable. If in_doubt() is true, the commands may have run and the guard is false.
    reply transaction(const command_list& commands);

    /// Runs commands as transaction() does, and releases the lock if all of them succeed.
    ///
    /// @code
    /// const tranca::managed::mutex stock{redis, "stock"};
    /// tranca::managed::guard held = stock.acquire();
    /// if (redis.command("SISMEMBER", "stock", "lamp").integer() == 1)
    ///     held.commit({{"SREM", "stock", "lamp"}, {"RPUSH", "orders", "lamp"}});
    /// @endcode
    ///
    /// For a mutex, all of that and the handover to the next waiter take one round trip. Other locks call release()
    /// afterward, so a nested guard of a recursive_mutex gives up only its own share.
    ///
    /// @param commands The commands, as for transaction().
    /// @return an array with one reply per command.
    /// @throws error as transaction() does. The destructor then releases the lock if necessary.
    reply commit(const command_list& commands);

    /// Releases the lock in at most one round trip and within endpoint::command_timeout.
    ///
    /// @return the outcome. After release_result::unknown, calling this function or release_after() again repeats the
    ///     request of the first call.
    release_result release() noexcept;

    /// Releases the lock without waiting for the reply, which saves the caller a round trip.
    ///
    /// A failure is reported as an event. Later acquires by the same client are ordered after the release, but another
    /// client may still find the lock busy, even if you notify it after this call. The call blocks only if the client
    /// has been destroyed, because the process may be about to exit.
    void release_in_background() noexcept;

    /// Stops renewing the lease without contacting Redis, so that the lock remains until its TTL expires.
    void abandon() noexcept;

    /// Gives up the guard but keeps the lock taken for a minimum time, so that other machines do not repeat a short
    /// scheduled job.
    ///
    /// The guard turns false before the request is sent. If this shortens the TTL, waiters may detect the expiry up to
    /// 3 s late.
    ///
    /// @param time The minimum hold time, counted from when the lock was acquired.
    /// @return the outcome, as for release().
    release_result release_after(timespan time);

    /// Offers a mutex or semaphore permits to another process, without releasing them in between.
    ///
    /// @code
    /// const tranca::managed::mutex invoices{redis, "invoices"};
    /// tranca::managed::guard held = invoices.acquire();
    /// const std::string offer = held.hand_off(1min);
    ///
    /// if (tranca::managed::guard adopted = invoices.adopt(offer)) do_work();  // Normally runs in another process.
    /// @endcode
    ///
    /// The guard turns false before the request is sent, and none of its earlier requests can affect the lock
    /// afterward. A wait longer than the TTL takes a second round trip, and if that one fails, the offer may last for
    /// only one TTL.
    ///
    /// @param wait How long the offer lasts. If nobody adopts it in that time, the lock becomes free.
    /// @return a string of about 50 ASCII characters to pass to mutex::adopt() or semaphore::adopt().
    /// @throws lease_lost if the lock is not held.
    /// @throws error with errc::invalid_argument for any other type of lock or unless `wait` is positive, or with
    ///     another code if Redis is unavailable. In the last case, the lock is free at most one TTL after Redis
    ///     receives the request.
    [[nodiscard]] std::string hand_off(timespan wait);

private:
    friend struct detail::internals;
    friend struct detail::scope_end;

    // The guards of a recursive_mutex share one lease. This is the state of one guard's share.
    enum class share_state : std::uint8_t { held, being_dropped, dropped, last };

    struct drop_result {
        bool must_end_lease;                               // True if no other guard shares the lease.
        release_result result = release_result::not_held;  // The result to report if must_end_lease is false.
    };

    explicit guard(std::shared_ptr<detail::lease> held) noexcept;
    [[nodiscard]] bool has_share() const noexcept { return lease_ && share_ != share_state::dropped; }

    [[nodiscard]] drop_result drop_share() noexcept;

    // Unlike release(), this does not wait for an unresponsive server.
    release_result release_at_end_of_scope() noexcept;

    std::shared_ptr<detail::lease> lease_;
    std::shared_ptr<void> event_scope_;  // See client_state::open_event_scope().
    std::atomic<share_state> share_ = share_state::held;
    std::atomic<clock::time_point> dropped_at_{(clock::time_point::max)()};
};

}  // namespace tranca::inline TRANCA_ABI::managed
