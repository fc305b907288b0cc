#pragma once

// The options of the client tier's locks and semaphores.
//
//     tranca::mutex invoices{redis, "invoices", {.lease = {.ttl = 5s}, .label = "billing"}};

#include <tranca/detail/common/require_cxx20.hpp>

#include <chrono>
#include <compare>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include <tranca/detail/common/durations.hpp>
#include <tranca/time.hpp>

namespace tranca::inline v2 {

/// How a lease is kept.
struct lease_options {
    /// How long Redis keeps the lock of a holder that crashed.
    timespan ttl{milliseconds{10'000}};

    /// From one renewal to the next; 0: it is never renewed. Less than ttl - margin.
    /// nullopt: ttl / 3, or (ttl - margin) / 2 if that would be too late.
    /// To share a request, a renewal may come early: by less than a quarter of the interval, and less than 250 ms.
    std::optional<timespan> renew_every{};

    /// The lease counts as lost this long before Redis may expire the key. nullopt: ttl / 10.
    std::optional<timespan> margin{};

    /// For how long it is renewed in the background; 0: as long as it is held.
    timespan max_hold{milliseconds{0}};
};

/// How many replicas must have stored a grant before its holder gets it.
///
///     tranca::mutex invoices{redis, "invoices", {.replicas = {.count = 1, .within = 50ms}}};
///     auto held = invoices.acquire();      // held.replicas() of them have acknowledged it
///
/// Guarantees
/// - Each grant, adoption, upgrade and extension by a longer TTL is followed by WAIT (WAITAOF for `on_disk`).
/// - A timed acquire retries that step until its deadline, and then undoes the grant and throws errc::too_few_replicas.
///   acquire() has no deadline, so it waits until the replicas are back.
/// - A grant that stays unacknowledged for a whole lease is released, and the wait continues at the back of the queue.
///
/// Not guaranteed
/// - That the lock outlives a failover: another replica may be promoted, and renewals are not waited for. It makes two
///   holders rarer. Only the fence, checked by the resource, excludes them.
///
/// It costs one more round trip and the time that the replicas take: up to a second for disks that are synced every
/// second. WAITAOF needs Redis 7.2 and append-only files.
struct replicas {
    std::int64_t count = 0;              ///< 0: none.
    timespan within{milliseconds{100}};  ///< The timeout of one WAIT; less than the TTL.
    bool on_disk = false;                ///< They and the server itself must have synced it to their append-only files.
};

/// Does each acquisition get a fencing number?
enum class fencing { on, off };

/// May a caller overtake the waiters of a mutex or a multi_mutex?
///
///     tranca::mutex press{redis, "press", {.fairness = tranca::fairness::strict}};
///
/// Every lock serves its waiters in the order in which Redis received their requests. `bounded` has two exceptions:
/// - A holder passes a mutex to a waiting thread of the same client without a round trip: up to 64 times, in 100 ms.
/// - A new caller may overtake the waiters in the moment after a lease has expired without a release.
///
/// With `strict` an uncontended acquire costs the server a script instead of three plain commands.
enum class fairness {
    bounded,  ///< With those two exceptions.
    strict,   ///< First come, first served.
};

/// How a mutex or a recursive_mutex behaves. Bad values are refused when the mutex is made.
struct mutex_options {
    std::string prefix = "lock:";                           ///< The key is prefix + name.
    lease_options lease{};                                  ///< Renewed every ttl / 3 by default.
    tranca::fencing fencing = tranca::fencing::on;          ///< Off: an uncontended acquire is one plain SET.
    tranca::fairness fairness = tranca::fairness::bounded;  ///< Strict: nobody overtakes.
    tranca::replicas replicas{};                            ///< How many must have a grant before acquire returns.
    std::string label{};  ///< Shown to operators. Empty: "host:process id". One line of 200 bytes at most.
};

/// How a semaphore behaves.
struct semaphore_options {
    std::string prefix = "semaphore:";  ///< The key is prefix + name.
    lease_options lease{};              ///< Renewed every ttl / 3 by default.

    /// Gives each permit a number below the limit that no other holder has, and each grant a fencing number. It costs
    /// the server more, and a waiter one more round trip.
    bool numbered = false;
    tranca::replicas replicas{};  ///< How many must have a grant before acquire returns.
    std::string label{};          ///< Shown to operators. Empty: "host:process id". One line of 200 bytes at most.
};

/// How a shared_mutex behaves.
struct shared_options {
    std::string prefix = "lock:";  ///< The key is prefix + name.
    lease_options lease{};         ///< Renewed every ttl / 3 by default.
    tranca::replicas replicas{};   ///< How many must have a grant before acquire returns.
    std::string label{};           ///< Shown to operators. Empty: "host:process id". One line of 200 bytes at most.
};

/// How a multi_mutex behaves.
struct multi_options {
    std::string prefix = "lock:";                           ///< Each key is prefix + name.
    lease_options lease{};                                  ///< Renewed every ttl / 3 by default.
    tranca::fairness fairness = tranca::fairness::bounded;  ///< Strict: nobody overtakes.
    tranca::replicas replicas{};                            ///< How many must have a grant before acquire returns.
    std::string label{};  ///< Shown to operators. Empty: "host:process id". One line of 200 bytes at most.
};

/// How a quorum_mutex behaves.
struct quorum_options {
    std::string prefix = "lock:";                   ///< The key is prefix + name.
    lease_options lease{};                          ///< Renewed every ttl / 3 by default.
    tranca::fencing fencing = tranca::fencing::on;  ///< Off: an acquire is one plain SET.
    std::optional<timespan>
        time_limit{};  ///< How long to wait for the servers' replies; default: ttl / 20, from 1 to 50 ms.
    std::optional<timespan> drift{};  ///< Taken off each lease for clocks that differ; default: ttl / 100 + 2 ms.
    std::string label{};              ///< Shown to operators. Empty: "host:process id". One line of 200 bytes at most.
};

}  // namespace tranca::inline v2
