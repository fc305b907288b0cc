#pragma once

// How locks and semaphores behave, and how the library counts time: by the steady clock, and in whole milliseconds.
//
//     tranca::mutex invoices{redis, "invoices", {.lease = {.ttl = 5s}, .label = "billing"}};

#include <chrono>
#include <compare>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include <tranca/version.hpp>

namespace tranca::inline v1 {

/// The clock of all leases and deadlines.
using clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

/// A duration in the options. A number without a unit gives a readable compile error.
struct timespan : milliseconds {
    /// Any duration that converts to milliseconds without loss.
    template <class Rep, class Period>
        requires std::convertible_to<std::chrono::duration<Rep, Period>, milliseconds>
    constexpr timespan(std::chrono::duration<Rep, Period> value) noexcept : milliseconds(value) {}

    /// A number without a unit does not compile.
    template <class Number>
        requires std::is_arithmetic_v<Number>
    constexpr timespan(Number) {
        static_assert(!std::is_arithmetic_v<Number>, "a time needs its unit: write .ttl = 10s, not .ttl = 10");
    }
};

namespace detail {

/// The longest ttl or time limit accepted: about 100 years. Longer ones are surely a mistake.
inline constexpr milliseconds longest_duration = std::chrono::hours{24 * 365 * 100};

/// Throws errc::invalid_argument unless 0 <= value. No I/O.
void require_not_negative(milliseconds value, std::string_view option);

/// Throws errc::invalid_argument saying that `option` is not a number. No I/O.
[[noreturn]] TRANCA_API void refuse_not_a_number(std::string_view option);

/// Rounds any duration up to whole milliseconds, saturating at milliseconds::max() and min(). NaN is refused. Pure.
template <class Rep, class Period>
[[nodiscard]] constexpr milliseconds ceil_milliseconds(std::chrono::duration<Rep, Period> value) {
    if constexpr (std::floating_point<Rep>) {
        if ((value.count() <=> Rep{}) == std::partial_ordering::unordered) refuse_not_a_number("a duration");
    }
    // Compared as long double, which holds every representable count, so that the cast below cannot overflow.
    using wide = std::chrono::duration<long double, std::milli>;
    const wide exact{value};
    if (exact >= wide{(milliseconds::max)()}) return (milliseconds::max)();
    if (exact <= wide{(milliseconds::min)()}) return (milliseconds::min)();
    return std::chrono::ceil<milliseconds>(value);
}

/// `start + wait`, saturating at time_point::max() and min(), also if `wait` alone overflows the clock. Pure.
[[nodiscard]] constexpr clock::time_point deadline_after(milliseconds wait, clock::time_point start) noexcept {
    constexpr auto most = std::chrono::floor<milliseconds>((clock::duration::max)());
    if (wait >= milliseconds::zero())
        return wait > most || start > (clock::time_point::max)() - wait ? (clock::time_point::max)() : start + wait;
    return wait < -most || start < (clock::time_point::min)() - wait ? (clock::time_point::min)() : start + wait;
}

/// The deadline that lies `wait` from now; see above. Reads the steady clock.
[[nodiscard]] inline clock::time_point deadline_after(milliseconds wait) noexcept {
    return deadline_after(wait, clock::now());
}

/// The time from now until a deadline of any clock, rounded up.
template <class Clock, class Duration>
[[nodiscard]] milliseconds time_left_until(std::chrono::time_point<Clock, Duration> deadline) {
    using wide = std::chrono::duration<long double, std::nano>;  // so that no difference can overflow
    return ceil_milliseconds(wide{deadline.time_since_epoch()} - wide{Clock::now().time_since_epoch()});
}

}  // namespace detail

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
/// - After each grant a renewal and WAIT (WAITAOF for `on_disk`) are sent on a connection of their own. If too few
///   replicas acknowledge in time, the grant is undone and errc::too_few_replicas thrown.
/// - The lease counts from before the acquire was sent.
///
/// Not guaranteed
/// - That the lock outlives a failover: another replica may be promoted, and renewals are not waited for. It makes two
///   holders rarer. Only the fence, checked by the resource, excludes them.
///
/// It costs one more round trip and the time that the replicas take: up to a second for disks that are synced every
/// second. WAITAOF needs Redis 7.2 and append-only files.
struct replicas {
    std::int64_t count = 0;              ///< 0: none.
    timespan within{milliseconds{100}};  ///< For how long to wait for them; less than the ttl.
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

}  // namespace tranca::inline v1
