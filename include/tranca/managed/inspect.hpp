#pragma once

/// @file
/// Functions for operators to list, inspect and forcibly release locks. All of them are thread-safe.
///
/// @code
/// #include <iostream>
///
/// for (const tranca::managed::lock_state& lock : tranca::managed::find_locks(redis))
///     if (lock.never_expires()) std::cout << lock.name << std::endl;
/// @endcode

#include <tranca/managed/detail/config.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/managed/endpoint.hpp>
#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed {

class client;

namespace detail {
/// The default prefix of atomic_semaphore, repeated here so that this header does not need the core's primitives.
inline constexpr const char* atomic_semaphore_prefix = "atomic-semaphore:";
}  // namespace detail

enum class lock_mode {
    shared,     ///< The holder is a reader of a shared_mutex.
    exclusive,  ///< The holder is a writer of a shared_mutex, or holds any other primitive.
};

/// Describes one holder of a lock or semaphore.
struct lock_holder {
    /// The holder's label, which is `host:pid` for a core lock. It is empty if the lock was taken by another library.
    std::string label{};

    /// The time until the lease expires unless it is renewed, or empty if the key has no TTL.
    std::optional<milliseconds> remaining{};

    /// The time at which the holder requested the lock, by its own clock. Only managed locks record this.
    std::optional<std::chrono::system_clock::time_point> since{};

    /// The mode, which is `shared` only for a reader of a shared_mutex.
    lock_mode mode = lock_mode::exclusive;

    /// The number of semaphore permits held.
    std::int64_t permits = 1;

    /// The permit numbers, for a numbered semaphore.
    std::vector<std::int64_t> numbers{};

    /// The owner token that identifies the holder.
    std::string token{};

    /// The key that is held. It can differ from lock_state::name only for a multi_mutex.
    std::string key{};

    /// The holder's raw entry in Redis, which force_release() needs.
    std::string entry{};

    /// The time at which an entry of a book semaphore was added or last extended, by its holder's clock.
    std::optional<std::chrono::system_clock::time_point> refreshed{};
};

/// A snapshot of a lock or semaphore, which may already be out of date when you read it.
struct lock_state {
    /// The type of primitive that a key represents.
    enum class kind {
        mutex,             ///< Any lock that is a string key, including those of other libraries.
        semaphore,         ///< A managed::semaphore.
        shared_mutex,      ///< A managed::shared_mutex.
        atomic_semaphore,  ///< A atomic_semaphore.

        /// A key of a semaphore from *Redis in Action*: clock_semaphore, fair_semaphore or
        /// guarded_semaphore. These store neither their limit nor their TTL, so `holders` lists all entries,
        /// including expired ones. It is empty for the `:counter` key.
        book_semaphore,
    };

    std::string name;                    ///< The Redis key, including its prefix.
    kind type = kind::mutex;             ///< The type of primitive.
    std::vector<lock_holder> holders{};  ///< The current holders, in the order in which their leases expire.

    /// The number of waiters that are queued on the server. A crashed waiter is counted for up to 20 s. All threads of
    /// one client that wait for a mutex count as one waiter, unless the mutex uses fairness::strict.
    /// For a semaphore or shared_mutex, those that client_options::max_queued_waiters holds back are not counted.
    std::int64_t waiters = 0;
    std::optional<std::int64_t> limit{};  ///< The limit that the server has recorded for a semaphore.

    /// Returns whether the lock has at least one holder.
    [[nodiscard]] bool held() const noexcept { return !holders.empty(); }

    /// Returns whether the lock is held without a TTL, so that only a release can free it.
    [[nodiscard]] bool never_expires() const noexcept {
        return type != kind::book_semaphore && held() && !holders.front().remaining;
    }

    /// Returns the label of the first holder, or an empty string if there is none.
    [[nodiscard]] std::string label() const { return held() ? holders.front().label : std::string{}; }

    /// Returns the time until the first lease expires, or std::nullopt if the lock is free or has no TTL.
    [[nodiscard]] std::optional<milliseconds> remaining() const {
        return held() ? holders.front().remaining : std::nullopt;
    }
};

/// Lists the locks and semaphores that are currently held, on all nodes in the case of a Cluster.
///
/// This function uses SCAN, so it does not block the server, and takes two round trips per thousand keys.
///
/// @param redis The client to use.
/// @param pattern A glob pattern for the keys. Any string key that matches is assumed to be a lock, except
///                for the counter of a book semaphore.
/// @return the locks, sorted by key.
/// @throws error if Redis is unavailable or rejects a command.
[[nodiscard]] TRANCA_API std::vector<lock_state> find_locks(const client& redis, std::string_view pattern);

/// Lists the held locks and semaphores that use the default key prefixes, sorted by key. The keys of
/// atomic_semaphore are left out unless the ACL user may read all of them.
/// @throws error if Redis is unavailable or rejects a command.
[[nodiscard]] TRANCA_API std::vector<lock_state> find_locks(const client& redis);

/// Reads the state of a lock by its key, in one round trip. If you have a lock object, use acquirable::inspect().
///
/// @param redis The client to use.
/// @param key The Redis key, including its prefix.
/// @return a snapshot, which has no holders if the key does not exist.
/// @throws error if Redis is unavailable, or with errc::wrong_type if the key does not hold a lock.
[[nodiscard]] TRANCA_API lock_state inspect(const client& redis, std::string_view key);

/// Forcibly releases the lock of one holder, typically a dead one, in one round trip.
///
/// Other holders are not affected. If the holder is still alive, it detects the loss by its next renewal.
///
/// @param redis The client to use.
/// @param lock A result of inspect() or find_locks().
/// @param holder The element of `lock.holders` to remove.
/// @return true on success, or false if that holder no longer held the lock.
/// @throws error if Redis is unavailable or rejects a command, or with errc::wrong_type for a book semaphore.
TRANCA_API bool force_release(const client& redis, const lock_state& lock, const lock_holder& holder);

/// Checks whether a server can notify waiters through Pub/Sub. If it cannot, they poll.
///
/// @param server A single server, such as client::server() returns. The check opens two connections of its own.
/// @throws error if SUBSCRIBE, or PUBLISH from a script, fails for a channel of this library.
TRANCA_API void check_notifications(const endpoint& server);

}  // namespace tranca::inline TRANCA_ABI::managed
