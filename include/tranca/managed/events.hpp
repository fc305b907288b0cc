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

#include <tranca/event.hpp>
#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed {

using tranca::event;
using tranca::is_failure;
using tranca::to_string;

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
/// clients and connections may use the same object.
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
