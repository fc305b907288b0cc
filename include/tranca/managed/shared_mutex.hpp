#pragma once

/// @file
/// A distributed read-write lock.

#include <tranca/managed/detail/config.hpp>

#include <chrono>
#include <stop_token>

#include <tranca/managed/acquirable.hpp>
#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed {

class client;

/// The outcome of upgrading a read lock to the write lock.
enum class upgrade_result {
    /// The guard now holds the write lock.
    upgraded,
    /// Other readers remain or the wait was canceled. The guard still holds its read lock.
    busy,
    /// Another reader is already waiting to upgrade, or an earlier upgrade or downgrade has an unknown outcome. Release
    /// the guard and acquire the write lock instead.
    refused,
    /// The guard no longer holds the lock.
    lost,
};

/// A handle that acquires a shared_mutex for reading, as shared_mutex::shared() returns. This class is thread-safe and
/// cheap to copy.
class TRANCA_API shared_side : public acquirable {
private:
    friend class shared_mutex;
    explicit shared_side(std::shared_ptr<const detail::lock> impl) noexcept : acquirable(std::move(impl)) {}
};

/// A distributed read-write lock, which admits either many readers or one writer. The inherited functions acquire it
/// for writing, and those of shared() acquire it for reading.
///
/// @code
/// const tranca::managed::shared_mutex prices{redis, "prices"};
/// {
///     const tranca::managed::guard reading = prices.shared().acquire();
///     do_work();
/// }  // Release the read lock first, because a writer waits for all readers, including this thread.
/// const tranca::managed::guard writing = prices.acquire();
/// write_to_storage(writing.fence().value());
/// @endcode
///
/// **Guarantees**
/// - Each holder has its own lease, which is renewed in the background.
/// - Readers and writers acquire in FIFO order, so neither starves. An upgrade takes priority over the queue.
///   Beyond client_options::max_queued_waiters, docs/managed/semaphore.md lists the exceptions.
/// - Upgrades and downgrades are atomic.
/// - A writer's fencing token is larger than all earlier ones. Overlapping readers share one that is larger than the
///   previous writer's, so a resource that also checks reads can reject a stale writer.
///
/// **Limits**
/// - The limits of `mutex` apply.
/// - The key is a sorted set, so it cannot be shared with a mutex or another lock that uses a string key.
/// - If a failover loses the last writer, a reader that joins existing readers may not get a larger fencing token.
/// - If a waiting writer is killed, the readers behind it may wait up to 3 s longer.
/// - A delayed upgrade request can undo a downgrade, in which case other readers have to wait until the release.
///
/// On the server, the lock uses two keys while it is in use, and two more while it has waiters.
///
/// This class is thread-safe and cheap to copy, but one guard must not be upgraded or downgraded concurrently.
class TRANCA_API shared_mutex : public acquirable {
public:
    /// Creates a handle to a read-write lock, without contacting Redis.
    ///
    /// @param redis The client to use. Acquiring fails with errc::stopped once it has been destroyed.
    /// @param name A non-empty name, which is appended to the key prefix. Any braces must form a Cluster hash tag.
    /// @param options The lease and other settings.
    /// @throws error with errc::invalid_argument for an invalid name or option.
    shared_mutex(const client& redis, detail::lock_name name, const shared_options& options = {});

    /// Deleted because a temporary client would be destroyed before this object could use it.
    shared_mutex(const client&&, detail::lock_name, const shared_options& = {}) = delete;  // give the client a name

    /// Returns a handle that acquires this lock for reading.
    [[nodiscard]] shared_side shared() const;

    /// Atomically converts the write lock to a read lock, in one round trip.
    ///
    /// @param held A guard of this lock. If it is already a reader, it stays one.
    /// @return true on success, or false if the guard no longer holds the lock.
    /// @throws error with errc::invalid_argument if the guard has a different client, key or TTL, or with another code
    ///     if Redis is unavailable. In the latter case, treat the guard as a reader.
    [[nodiscard]] bool downgrade(guard& held) const;

    /// Atomically converts a read lock to the write lock if there are no other readers. This takes one round trip, and
    /// another with the `replicas` option.
    ///
    /// @param held A guard of this lock. If it is already the writer, it is left unchanged.
    /// @return the outcome.
    /// @throws error as downgrade() does.
    [[nodiscard]] upgrade_result try_upgrade(guard& held) const {
        return try_upgrade_until(held, (clock::time_point::min)());
    }

    /// Upgrades a read lock, waiting a limited time for the other readers to leave. No new reader enters meanwhile.
    ///
    /// @param held A guard of this lock.
    /// @param wait The timeout, which is rounded up to milliseconds. Zero or less makes a single attempt.
    /// @param stop Cancels the wait.
    /// @return the outcome.
    /// @throws error as downgrade() does.
    template <class Rep, class Period>
    [[nodiscard]] upgrade_result try_upgrade_for(guard& held, std::chrono::duration<Rep, Period> wait,
                                                 const std::stop_token& stop = {}) const {
        return try_upgrade_until(held, detail::deadline_after(detail::ceil_milliseconds(wait)), stop);
    }

    /// Upgrades a read lock as try_upgrade_for() does, but waits until `deadline`.
    [[nodiscard]] upgrade_result try_upgrade_until(guard& held, clock::time_point deadline,
                                                   const std::stop_token& stop = {}) const;

    /// Upgrades a read lock as try_upgrade_for() does, but waits until `deadline` on any clock.
    template <class Clock, class Duration>
    [[nodiscard]] upgrade_result try_upgrade_until(guard& held, std::chrono::time_point<Clock, Duration> deadline,
                                                   const std::stop_token& stop = {}) const {
        for (;;) {
            const auto result = try_upgrade_for(held, detail::time_left_until(deadline), stop);
            if (result != upgrade_result::busy || stop.stop_requested()) return result;
            if (detail::time_left_until(deadline).count() <= 0) return result;
        }
    }
};

}  // namespace tranca::inline TRANCA_ABI::managed
