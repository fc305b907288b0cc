#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/options.hpp>

namespace tranca::inline v2 {

/// Something that happened to a lock. The views are valid during the call only.
///
///     tranca::client redis{url, {.on_event = [](const tranca::event& e) {
///         if (is_failure(e.type)) log(to_string(e.type), e.key, e.detail);
///     }}};
///
/// Guarantees
/// - A handler only observes: setting one changes no request and no result.
/// - Each event is reported once at most, and never while the library holds a lock. No text has a password or a token.
///
/// Not guaranteed
/// - A particular thread: callbacks must be thread-safe. What on_event throws is dropped.
/// - That a slow callback delays nothing. It delays the call that reports the event, or else the later events of its
///   client. Unless the event is a failure, it also delays asynchronous completions. It delays no renewal or lost().
struct event {
    /// What happened. The numbers never change; versions add more.
    enum class kind {
        // Failures that cannot be thrown.
        release_expired = 0,   ///< A release found nothing: the lease had ended before.
        release_taken = 1,     ///< A release found another owner's key, and left it alone.
        release_unknown = 2,   ///< A release was not confirmed; at the latest the key expires after its ttl.
        lease_lost = 3,        ///< A lease ended, or was found ended, while its guard still held it; `detail` says why.
        renewal_refused = 4,   ///< The server refuses to renew a lease. Reported once for each reason in a row.
        waits_for_itself = 5,  ///< No longer reported since version 2.0.
        server_unavailable = 6,  ///< A wait without a deadline goes on in an outage. Once for each wait and outage.
        // Everything else.
        asked = 7,      ///< A caller asks for a lock. One of the next four follows, with the time it took in `elapsed`.
        acquired = 8,   ///< It was granted.
        busy = 9,       ///< Another owner held it until the deadline, or the caller stopped.
        failed = 10,    ///< The acquire failed, and nothing is held; `detail` says why.
        in_doubt = 11,  ///< The acquire failed, and it is not known whether it took effect.
        released = 12,  ///< The holder released or abandoned it within its lease; `elapsed` is how long it was held.
        renewed = 13,   ///< A lease was renewed in the background.
        /// A failure: background work or an executor threw the exception in `detail`. `key` may be empty.
        background_error = 14,
        /// A master was replaced, hash slots have moved, or a DNS name leads elsewhere; see `detail`. `key` is empty.
        topology_changed = 15,
        /// A failure: the sentinels, the Cluster or DNS stopped answering. Reported once per outage; `key` is empty.
        discovery_failed = 16,
    };

    kind type;                            ///< Says which of the other members count.
    std::string_view key;                 ///< Of the lock.
    std::string_view detail{};            ///< The reason of a failure.
    std::chrono::nanoseconds elapsed{0};  ///< How long it took.
    /// When the lock was acquired. The same in all events of one hold.
    clock::time_point since{};
};

/// True for the failures that cannot be thrown. A program should log them. Pure.
[[nodiscard]] TRANCA_API bool is_failure(event::kind type) noexcept;

/// The name of a kind, for logs: "release_expired". Pure.
[[nodiscard]] TRANCA_API std::string_view to_string(event::kind type) noexcept;

/// For dashboards: counts events, waiters and held locks, and measures wait and hold times.
///
///     const tranca::counters numbers;
///     tranca::client redis{"redis://localhost:6379", {.on_event = numbers}};     // all copies share their counts
///     answer_scrape(numbers.prometheus());
///
/// Guarantees
/// - Counting never blocks and never allocates. Several clients may share one object.
///
/// Not guaranteed
/// - Metrics per key. Pass key prefixes as `groups` to get metrics per group.
/// - A consistent snapshot: one metric may already count an event that another does not.
/// - held() and longest_hold() beyond 4,096 holds at once in a group.
/// - Correct gauges after fork(): a child also counts its parent's waiters and holds.
class TRANCA_API counters {
public:
    /// A key belongs to the first group whose name it begins with, such as "lock:invoices"; otherwise to "other".
    /// Without groups no number has a group. Throws errc::invalid_argument for a name that is repeated, that is
    /// "other", or has a quote, a backslash or a new line.
    explicit counters(std::vector<std::string> groups = {});

    /// Counts the event. Thread-safe.
    void operator()(const event& happening) const noexcept;

    /// How many events of this kind there were.
    [[nodiscard]] std::uint64_t count(event::kind type) const noexcept;

    /// How many callers are waiting for a lock now.
    [[nodiscard]] std::uint64_t waiting() const noexcept;

    /// How many locks are held now.
    [[nodiscard]] std::uint64_t held() const noexcept;

    /// For how long the oldest of them has been held; zero if there is none.
    [[nodiscard]] std::chrono::nanoseconds longest_hold() const noexcept;

    /// The text format of Prometheus, version 0.0.4: the counter `<prefix>_events_total{kind="acquired"}`, the gauges
    /// `<prefix>_waiting`, `<prefix>_held` and `<prefix>_longest_hold_seconds`, the histograms `<prefix>_wait_seconds`
    /// (of callers that got the lock) and `<prefix>_hold_seconds` (of locks that were released), each with the label
    /// `group` if there are groups. Throws errc::invalid_argument for a prefix that is not made of letters, digits and
    /// _, or begins with a digit.
    [[nodiscard]] std::string prometheus(std::string_view prefix = "tranca") const;

private:
    struct group;

    [[nodiscard]] std::uint64_t sum(const auto& number) const noexcept;

    std::vector<std::string> names_;
    std::vector<std::shared_ptr<group>> groups_;  // one for each name, and one for all other keys
};

}  // namespace tranca::inline v2
