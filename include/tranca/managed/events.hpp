#pragma once

/// @file
/// Events and Prometheus metrics for monitoring locks.

#include <tranca/managed/detail/config.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed {

/// An event that a client reports to client_options::on_event. Its string views are valid only during that call.
///
/// @code
/// #include <iostream>
///
/// const auto log_failures = [](const tranca::managed::event& e) {
///     if (is_failure(e.type)) std::cerr << to_string(e.type) << " " << e.key << ": " << e.detail << std::endl;
/// };
/// tranca::managed::client monitored{url, {.on_event = log_failures}};
/// @endcode
///
/// Installing a handler does not change any request or result. Each event is reported at most once, never while the
/// library holds an internal mutex, and without passwords or owner tokens.
///
/// The handler may run on any thread, so it must be thread-safe. Its exceptions are ignored. A slow handler delays
/// either the call that reports the event or the client's later events. Unless the event is a failure, it also delays
/// asynchronous completions. It never delays lease renewal or guard::lost().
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
        /// A renewal failed with a permanent error. Consecutive failures for the same reason are reported once.
        renewal_refused = 4,
        /// A wait without a deadline is continuing through an outage. This is reported once per wait and outage.
        server_unavailable = 6,
        /// An acquire has started. It is followed by `acquired`, `busy`, `failed` or `in_doubt`.
        asked = 7,
        acquired = 8,
        /// The lock stayed busy until the deadline, or the wait was canceled.
        busy = 9,
        /// The acquire failed without taking the lock. `detail` contains the reason.
        failed = 10,
        /// The acquire failed, and it is not known whether it took effect.
        in_doubt = 11,
        /// The holder released or abandoned the lock while its lease was valid.
        released = 12,
        /// A lease was renewed in the background.
        renewed = 13,
        /// Background work or an executor threw the exception that `detail` describes. `key` may be empty.
        background_error = 14,
        /// A master was replaced, hash slots moved, or a DNS record changed, as `detail` describes. `key` is empty.
        topology_changed = 15,
        /// The sentinels, the Cluster or DNS stopped responding. This is reported once per outage, and `key` is empty.
        discovery_failed = 16,
    };

    /// The type of the event, which determines which other fields are set.
    kind type;

    /// The Redis key of the lock.
    std::string_view key;

    /// The reason for a failure, or a description of a topology change.
    std::string_view detail{};

    /// The wait time for the outcome of an acquire, or the hold time for a release.
    std::chrono::nanoseconds elapsed{0};

    /// The time at which the lock was acquired, which is identical in all events of one acquisition.
    clock::time_point since{};
};

/// Returns whether an event reports a failure that cannot be thrown, and should therefore be logged. This is false for
/// `failed` and `in_doubt`, because the caller receives those as exceptions.
[[nodiscard]] TRANCA_API bool is_failure(event::kind type) noexcept;

/// Returns the name of an event type for logging, such as "release_expired".
[[nodiscard]] TRANCA_API std::string_view to_string(event::kind type) noexcept;

/// An event handler that counts events, waiters and held locks, and measures wait and hold times.
///
/// @code
/// #include <iostream>
///
/// const tranca::managed::counters metrics;
/// tranca::managed::client monitored{url, {.on_event = metrics}};
/// std::cout << metrics.prometheus();
/// @endcode
///
/// This class is thread-safe, and recording an event never blocks or allocates. Copies share their counts, and several
/// clients may use the same object.
///
/// **Limits**
/// - Metrics are kept per group of keys rather than per key.
/// - Readings are not an atomic snapshot, so one metric may include an event that another does not yet.
/// - held() and longest_hold() track at most 4,096 concurrent holders per group.
/// - After fork(), the child's gauges still include the waiters and holders of its parent.
class TRANCA_API counters {
public:
    /// Creates a set of metrics that start at zero.
    ///
    /// @param groups Key prefixes such as "lock:invoices". A key is counted under the first prefix that matches, or
    ///     under "other" if none does. If the list is empty, the metrics have no `group` label.
    /// @throws error with errc::invalid_argument if a prefix is repeated, is "other", or contains a double quote, a
    ///     backslash or a newline.
    explicit counters(std::vector<std::string> groups = {});

    void operator()(const event& reported) const noexcept;

    /// Returns the number of events of this type in all groups.
    [[nodiscard]] std::uint64_t count(event::kind type) const noexcept;

    /// Returns the number of callers that are currently waiting for a lock.
    [[nodiscard]] std::uint64_t waiting() const noexcept;

    /// Returns the number of locks that are currently held.
    [[nodiscard]] std::uint64_t held() const noexcept;

    /// Returns how long the oldest current holder has held its lock, or zero if no lock is held.
    [[nodiscard]] std::chrono::nanoseconds longest_hold() const noexcept;

    /// Formats the metrics in the Prometheus text format, version 0.0.4.
    ///
    /// The metrics are the counter `events_total` with the label `kind`, the gauges `waiting`, `held` and
    /// `longest_hold_seconds`, and the histograms `wait_seconds` (for successful acquires) and `hold_seconds` (for
    /// released locks). Each also has the label `group` if groups are configured.
    ///
    /// @param prefix The string that is prepended to each metric name, followed by an underscore.
    /// @throws error with errc::invalid_argument unless `prefix` consists of letters, digits and underscores and does
    ///     not start with a digit.
    [[nodiscard]] std::string prometheus(std::string_view prefix = "tranca") const;

private:
    struct group;

    [[nodiscard]] std::uint64_t sum(const auto& number) const noexcept;

    std::vector<std::string> names_;
    std::vector<std::shared_ptr<group>> groups_;  // One per name, followed by one for all other keys.
};

}  // namespace tranca::inline TRANCA_ABI::managed
