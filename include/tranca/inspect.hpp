#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/endpoint.hpp>
#include <tranca/options.hpp>

/// Locks and semaphores as they are found on the server, for operators. They may have changed already.
///
///     for (const tranca::lock_state& lock : tranca::find_locks(redis))
///         if (lock.never_expires()) std::cout << lock.name << '\n';
namespace tranca::inline v2 {

class client;

/// A holder of a shared_mutex is a reader (shared) or a writer (exclusive).
enum class lock_mode { shared, exclusive };

/// One who holds a lock.
struct lock_holder {
    std::string label{};                      ///< Empty: it is not a tranca lock.
    std::optional<milliseconds> remaining{};  ///< Until its lease ends, unless it is renewed. Empty: never.
    /// When it asked for the lock, by its own clock. Empty: it is not a tranca lock.
    std::optional<std::chrono::system_clock::time_point> since{};
    lock_mode mode = lock_mode::exclusive;  ///< A reader of a shared_mutex: shared.
    std::int64_t permits = 1;               ///< Of a semaphore.
    std::vector<std::int64_t> numbers{};    ///< Of the permits of a numbered semaphore.
    std::string token{};                    ///< Identifies it.
    std::string key{};    ///< Which it holds. Only for a multi_mutex it may differ from lock_state::name.
    std::string entry{};  ///< As it is stored in Redis, for force_release().
};

/// A lock or semaphore.
struct lock_state {
    /// Which class of the library it belongs to.
    enum class kind { mutex, semaphore, shared_mutex };

    std::string name;                    ///< The key.
    kind type = kind::mutex;             ///< Another program's lock counts as a mutex.
    std::vector<lock_holder> holders{};  ///< The first to expire first.

    /// How many wait on the server. One that crashed counts for up to 20 s. The threads of one client that wait for a
    /// mutex count as one, unless its fairness is strict.
    std::int64_t waiters = 0;
    std::optional<std::int64_t> limit{};  ///< Of a semaphore.

    /// Does anybody hold it?
    [[nodiscard]] bool held() const noexcept { return !holders.empty(); }

    /// Nothing but a release frees it: somebody has taken it without a ttl.
    [[nodiscard]] bool never_expires() const noexcept { return held() && !holders.front().remaining; }

    /// Of the first holder; empty if there is none.
    [[nodiscard]] std::string label() const { return held() ? holders.front().label : std::string{}; }

    /// Until the first lease ends, unless it is renewed. Empty: never, or nobody holds it.
    [[nodiscard]] std::optional<milliseconds> remaining() const {
        return held() ? holders.front().remaining : std::nullopt;
    }
};

/// Every lock and semaphore that is held and whose key matches a glob pattern, sorted by name; in a Cluster those of
/// all nodes. Does not block the server. Other string keys that match are listed as other programs' locks. Two round
/// trips for each thousand keys.
[[nodiscard]] TRANCA_API std::vector<lock_state> find_locks(const client& redis, std::string_view pattern);

/// The same for all locks and semaphores with the default prefixes.
[[nodiscard]] TRANCA_API std::vector<lock_state> find_locks(const client& redis);

/// The lock with this key, as find_locks() names it; see also acquirable::inspect(). Throws errc::wrong_type if the key
/// holds something else. One round trip.
[[nodiscard]] TRANCA_API lock_state inspect(const client& redis, std::string_view key);

/// For operators: releases the lock of a dead holder. A live holder notices the loss by its next renewal.
/// Other holders are not affected. False: `holder` no longer held it. One round trip.
TRANCA_API bool force_release(const client& redis, const lock_state& lock, const lock_holder& holder);

/// Checks whether a server can notify waiters through Pub/Sub. If it cannot, they poll. Thread-safe.
///
/// @param server A single server, such as client::server() returns. The check opens two connections of its own.
/// @throws error if SUBSCRIBE, or PUBLISH from a script, fails for a channel of this library.
TRANCA_API void check_notifications(const endpoint& server);

}  // namespace tranca::inline v2
