#pragma once

/// @file
/// The options of the managed locks, which their constructors validate. Each kind begins with the TTL, so `{5s}` sets
/// only that.
///
/// @code
/// const tranca::managed::mutex invoices{redis, "invoices", {.ttl = 5s, .label = "billing"}};
/// @endcode

#include <tranca/managed/detail/config.hpp>

#include <chrono>
#include <compare>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include <tranca/detail/util/durations.hpp>
#include <tranca/time.hpp>

namespace tranca::inline TRANCA_ABI::managed {

/// Makes an acquire wait until replicas have acknowledged the grant, so that a failover is less likely to lose it.
///
/// <!-- compile-only: needs a replica -->
/// @code
/// const tranca::managed::mutex invoices{redis, "invoices", {.replicas = {.count = 1, .within = 50ms}}};
/// const tranca::managed::guard held = invoices.acquire();  // held.replicas() is at least 1.
/// @endcode
///
/// Each grant, adoption, upgrade and extension by a longer TTL is followed by WAIT, or by WAITAOF for `on_disk`. This
/// costs another round trip plus the replication delay, which can be a second with `appendfsync everysec`.
///
/// A timed acquire retries that step until its deadline, and then undoes the grant and throws errc::too_few_replicas.
/// An acquire without a deadline waits until the replicas are back. A grant that stays unacknowledged for a whole lease
/// is released, and the wait continues at the back of the queue.
///
/// A failover can still lose the lock, because a different replica may be promoted and renewals do not wait for
/// replicas by default. Only a resource that checks fencing tokens is safe from two holders.
struct replicas {
    /// The number of replicas that must acknowledge a grant, from 0 to 1,000.
    std::int64_t count = 0;

    /// The timeout of one WAIT, which must be less than the TTL.
    timespan within{milliseconds{100}};

    /// Whether the master and those replicas must also sync the grant to their append-only files. Requires Redis 7.2.
    bool on_disk = false;

    /// Whether a renewal or guard::extend() must also be acknowledged before it moves guard::safe_until(). A holder
    /// whose master is cut off from its replicas then loses the lock before it expires on a replica that acknowledged
    /// it. Since any replica may be promoted, `count` should cover all of them.
    ///
    /// A background renewal waits for as long as the lease lasts, regardless of `within`, so the lock is also lost if
    /// too few replicas are available for that long. Downgrades, guard::hand_off() and guard::release_after() do not
    /// wait. This field has no effect unless `count` or `on_disk` is set.
    ///
    /// To keep their connection open, renewals are at most half of client_options::max_idle_time or one second apart,
    /// whichever is longer, even with a larger mutex_options::renew_every.
    bool renewals = false;
};

/// Selects whether each acquisition is issued a fencing token.
enum class fencing {
    on,   ///< guard::fence() returns a fencing token.
    off,  ///< No fencing token is issued, so an uncontended acquire can be a single SET.
};

/// Selects whether a caller may overtake the waiters of a mutex or multi_mutex.
///
/// @code
/// const tranca::managed::mutex printer{redis, "printer", {.fairness = tranca::managed::fairness::strict}};
/// @endcode
///
/// Waiters acquire a lock in the order in which Redis received their requests. For higher throughput, `bounded` allows
/// two exceptions:
/// - A holder may pass a mutex to a waiting thread of the same client without a round trip, up to 63 times within
///   100 ms.
/// - A new caller may overtake the waiters immediately after a lease has expired without a release.
///
/// With `strict`, an uncontended acquire runs a script on the server instead of three plain commands.
enum class fairness {
    bounded,  ///< FIFO order with a bounded amount of overtaking.
    strict,   ///< FIFO order without exceptions.
};

/// Configures a mutex or recursive_mutex.
struct mutex_options {
    /// The time for which Redis keeps the lock without a renewal, and thus for which a crashed holder blocks others.
    timespan ttl{milliseconds{10'000}};

    /// The safety margin by which the lease counts as lost before Redis can expire the key. The default is `ttl / 10`.
    std::optional<timespan> margin{};

    /// The interval between renewals, which must be less than `ttl - margin`. Zero disables renewal.
    ///
    /// The default is `ttl / 3`, or `(ttl - margin) / 2` if that would be too late. So that renewals can be batched,
    /// one may be sent early by less than a quarter of the interval and less than 250 ms.
    std::optional<timespan> renew_every{};

    /// The hold time after which background renewal stops, so that a hung holder loses the lock. Zero means no limit.
    timespan max_hold{milliseconds{0}};

    /// The prefix that is prepended to the name to form the Redis key.
    std::string prefix = "lock:";

    /// Whether each acquisition is issued a fencing token.
    tranca::managed::fencing fencing = tranca::managed::fencing::on;

    /// Whether a caller may overtake waiters.
    tranca::managed::fairness fairness = tranca::managed::fairness::bounded;

    /// The replica acknowledgments that an acquire waits for.
    tranca::managed::replicas replicas{};

    /// Identifies the holder to operators, in one line of at most 200 bytes. The default is "hostname:pid".
    std::string label{};
};

struct semaphore_options {
    timespan ttl{milliseconds{10'000}};     ///< The TTL. This and the next three fields are as in mutex_options.
    std::optional<timespan> margin{};       ///< The safety margin before the end of the TTL.
    std::optional<timespan> renew_every{};  ///< The interval between renewals.
    timespan max_hold{milliseconds{0}};     ///< The hold time after which renewal stops.

    /// The prefix that is prepended to the name to form the Redis key.
    std::string prefix = "semaphore:";

    /// Gives each permit a number below the limit that no other holder has, and each grant a fencing token. This adds
    /// load on the server and costs a waiter another round trip.
    bool numbered = false;

    /// The replica acknowledgments that an acquire waits for.
    tranca::managed::replicas replicas{};

    /// Identifies the holder to operators, in one line of at most 200 bytes. The default is "hostname:pid".
    std::string label{};
};

/// Configures a shared_mutex.
struct shared_options {
    timespan ttl{milliseconds{10'000}};     ///< The TTL. This and the next three fields are as in mutex_options.
    std::optional<timespan> margin{};       ///< The safety margin before the end of the TTL.
    std::optional<timespan> renew_every{};  ///< The interval between renewals.
    timespan max_hold{milliseconds{0}};     ///< The hold time after which renewal stops.

    /// The prefix that is prepended to the name to form the Redis key.
    std::string prefix = "lock:";

    /// The replica acknowledgments that an acquire waits for.
    tranca::managed::replicas replicas{};

    /// Identifies the holder to operators, in one line of at most 200 bytes. The default is "hostname:pid".
    std::string label{};
};

/// Configures a multi_mutex.
struct multi_options {
    timespan ttl{milliseconds{10'000}};     ///< The TTL. This and the next three fields are as in mutex_options.
    std::optional<timespan> margin{};       ///< The safety margin before the end of the TTL.
    std::optional<timespan> renew_every{};  ///< The interval between renewals.
    timespan max_hold{milliseconds{0}};     ///< The hold time after which renewal stops.

    /// The prefix that is prepended to each name to form its Redis key.
    std::string prefix = "lock:";

    /// Whether a caller may overtake waiters.
    tranca::managed::fairness fairness = tranca::managed::fairness::bounded;

    /// The replica acknowledgments that an acquire waits for.
    tranca::managed::replicas replicas{};

    /// Identifies the holder to operators, in one line of at most 200 bytes. The default is "hostname:pid".
    std::string label{};
};

struct quorum_options {
    timespan ttl{milliseconds{10'000}};     ///< The TTL. This and the next three fields are as in mutex_options.
    std::optional<timespan> margin{};       ///< The safety margin before the end of the TTL.
    std::optional<timespan> renew_every{};  ///< The interval between renewals.
    timespan max_hold{milliseconds{0}};     ///< The hold time after which renewal stops.

    /// The prefix that is prepended to the name to form the Redis key.
    std::string prefix = "lock:";

    /// Whether each acquisition is issued a fencing token.
    tranca::managed::fencing fencing = tranca::managed::fencing::on;

    /// The timeout for the masters' replies. The default is `ttl / 20`, clamped to between 1 and 50 ms.
    std::optional<timespan> time_limit{};

    /// The allowance for clock drift that is subtracted from each lease. The default is `ttl / 100` plus 2 ms.
    std::optional<timespan> drift{};

    /// Identifies the holder to operators, in one line of at most 200 bytes. The default is "hostname:pid".
    std::string label{};
};

}  // namespace tranca::inline TRANCA_ABI::managed
