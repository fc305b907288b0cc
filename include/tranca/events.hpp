#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/options.hpp>

namespace tranca {

/// Something that happened to a lock. The views are valid during the call only.
///
///     tranca::client_options options;
///     options.on_event = [](const tranca::event& e) { log(e.what, e.key, e.detail); };   // failures only
///     options.sink = std::make_shared<tranca::counters>();                               // everything
///
/// Guarantees
/// - Each event is reported once at most, and never while the library holds a lock. No text has a password or a token.
///
/// Not guaranteed
/// - A particular thread: callbacks must be thread-safe. What on_event throws is dropped.
/// - That a slow callback delays nothing. It delays the call that reports the event, or else the later events of its
///   client. A slow sink also delays asynchronous completions. Neither delays a renewal or lost().
struct event {
    /// What happened.
    enum class kind {
        // Failures that cannot be thrown. Also reported to client_options::on_event.
        release_expired,     ///< A release found nothing: the lease had ended before.
        release_taken,       ///< A release found another owner's key, and left it alone.
        release_unknown,     ///< A release was not confirmed; at the latest the key expires after its ttl.
        lease_lost,          ///< A lease ended, or was found ended, while its guard still held it; `detail` says why.
        renewal_refused,     ///< The server refuses to renew a lease. Reported once for each reason in a row.
        waits_for_itself,    ///< A thread waits for a lock that it holds itself. Another thread may release it.
        server_unavailable,  ///< A wait without a deadline goes on although Redis is down or hangs. Once an outage.
        // Everything else. Reported to client_options::sink only.
        asked,     ///< A caller asks for a lock. One of the next four follows, with the time it took in `elapsed`.
        acquired,  ///< It was granted.
        busy,      ///< Another owner held it until the deadline, or the caller stopped.
        failed,    ///< The acquire failed, and nothing is held; `detail` says why.
        in_doubt,  ///< The acquire failed, and it is not known whether it took effect.
        released,  ///< The holder released or abandoned it within its lease; `elapsed` is how long it was held.
        renewed,   ///< A lease was renewed in the background.
    };

    kind what;                            ///< Says which of the other members count.
    std::string_view key;                 ///< Of the lock.
    std::string_view detail{};            ///< The reason of a failure.
    std::chrono::nanoseconds elapsed{0};  ///< How long it took.
    /// When the lock was acquired. The same in all events of one hold.
    clock::time_point since{};
};

/// True for the failures that are reported to client_options::on_event. Pure.
[[nodiscard]] constexpr bool is_failure(event::kind what) noexcept { return what <= event::kind::server_unavailable; }

/// The name of a kind, for logs: "release_expired". Pure.
[[nodiscard]] std::string_view to_string(event::kind what) noexcept;

/// Receives every event of a client's locks. on() must be thread-safe, and should be quick; see event.
class event_sink {
public:
    virtual ~event_sink() = default;
    /// Called once for each event.
    virtual void on(const event& happening) noexcept = 0;
};

/// An event_sink for dashboards: counts events, waiters and held locks, and measures wait and hold times.
///
///     auto numbers = std::make_shared<tranca::counters>();
///     tranca::client redis{"redis://localhost:6379", {.sink = numbers}};
///     answer_scrape(numbers->prometheus());
///
/// Guarantees
/// - on() never blocks and never allocates. Several clients may share one object.
///
/// Not guaranteed
/// - Metrics per key. Pass key prefixes as `groups` to get metrics per group.
/// - A consistent snapshot: one metric may already count an event that another does not.
/// - held() and longest_hold() beyond 4,096 holds at once in a group.
/// - Correct gauges after fork(): a child also counts its parent's waiters and holds.
class counters final : public event_sink {
public:
    /// A key belongs to the first group whose name it begins with, such as "lock:invoices"; otherwise to "other".
    /// Without groups no number has a group. Throws errc::invalid_argument for a name that is repeated, that is
    /// "other", or has a quote, a backslash or a new line.
    explicit counters(std::vector<std::string> groups = {});
    ~counters() override;

    /// Counts the event. Thread-safe.
    void on(const event& happening) noexcept override;

    /// How many events of this kind there were.
    [[nodiscard]] std::uint64_t count(event::kind what) const noexcept;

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
    std::vector<std::unique_ptr<group>> groups_;  // one for each name, and one for all other keys
};

}  // namespace tranca
