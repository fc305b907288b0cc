#pragma once

/// @file
/// The events by which an application monitors its locks.

#include <chrono>
#include <iosfwd>
#include <string>
#include <string_view>

#include <tranca/detail/util/strings.hpp>
#include <tranca/time.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// An event that is reported to connection::on_event(). Its string views are valid only during that call.
///
/// @code
/// #include <iostream>
///
/// connection.on_event([](const tranca::event& e) {
///     if (is_failure(e.type)) std::cerr << e << '\n';
/// });
/// @endcode
///
/// Installing a handler does not change any request or result. Each event is reported at most once, never while the
/// library holds an internal mutex, and without passwords or owner tokens. The handler may run on any thread, so it
/// must be thread-safe. Its exceptions are ignored.
struct event {
    /// The type of an event. The numeric values are stable, but later versions may add more.
    enum class kind {
        /// A release found that the lease had already expired.
        release_expired = 0,
        /// A release found that the key belongs to another owner, and left it alone.
        release_taken = 1,
        /// Redis did not confirm a release, so the lock may remain until its TTL expires.
        release_unknown = 2,
        /// A lease was lost while its guard still held it. `detail` contains the reason.
        lease_lost = 3,
        /// An acquire has started. It is followed by `acquired`, `busy`, `failed` or `in_doubt`.
        asked = 7,
        acquired = 8,
        /// The lock stayed busy until the deadline, or the wait was canceled.
        busy = 9,
        /// The acquire failed without taking the lock. `detail` contains the reason.
        failed = 10,
        /// The acquire failed, and it is not known whether it took effect.
        in_doubt = 11,
        /// The holder released, committed, detached or abandoned the lock while its lease was valid.
        released = 12,
    };

    /// The type of the event, which determines which other fields are set.
    kind type;

    /// The Redis key of the lock, which is the first in sorted order if it has several.
    std::string_view key;

    /// The reason for a failure.
    std::string_view detail{};

    /// The wait time for the outcome of an acquire, or the hold time for a loss or a release.
    std::chrono::nanoseconds elapsed{0};

    /// The time at which the lock was acquired, which is identical in `acquired` and all later events of that hold.
    clock::time_point since{};
};

/// Returns whether an event reports a failure that cannot be thrown, and should therefore be logged. This is false for
/// `failed` and `in_doubt`, because the caller receives those as exceptions.
[[nodiscard]] constexpr bool is_failure(event::kind type) noexcept {
    switch (type) {
    case event::kind::release_expired:
    case event::kind::release_taken:
    case event::kind::release_unknown:
    case event::kind::lease_lost: return true;
    default: return false;
    }
}

/// Returns the name of an event type for logging, such as "release_expired".
[[nodiscard]] constexpr std::string_view to_string(event::kind type) noexcept {
    switch (type) {
    case event::kind::release_expired: return "release_expired";
    case event::kind::release_taken: return "release_taken";
    case event::kind::release_unknown: return "release_unknown";
    case event::kind::lease_lost: return "lease_lost";
    case event::kind::asked: return "asked";
    case event::kind::acquired: return "acquired";
    case event::kind::busy: return "busy";
    case event::kind::failed: return "failed";
    case event::kind::in_doubt: return "in_doubt";
    case event::kind::released: return "released";
    }
    return "unknown";
}

namespace detail {

[[nodiscard]] inline std::string describe(const event& e) {
    auto line = std::string{to_string(e.type)} + " \"" + printable(e.key, std::string::npos) + '"';
    if (e.type != event::kind::asked) line += " after " + std::to_string(e.elapsed / milliseconds{1}) + " ms";
    if (!e.detail.empty()) line += ": " + on_one_line(e.detail);
    return line;
}

}  // namespace detail

/// Writes the result of to_string() to a stream.
template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& stream, event::kind type) {
    return stream << to_string(type);
}

/// Writes a log line without a newline, such as `lease_lost "lock:report" after 9000 ms: REASON`. Control characters
/// are escaped.
template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& stream, const event& e) {
    return stream << detail::describe(e);
}

}  // namespace TRANCA_ABI
}  // namespace tranca
