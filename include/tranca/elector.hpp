#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include <tranca/mutex.hpp>
#include <tranca/options.hpp>

namespace tranca::inline v2 {

class client;

/// One period of leadership.
struct term {
    std::string address{};     ///< The address that the leader announced.
    std::uint64_t number = 0;  ///< Larger for every later leader.

    friend bool operator==(const term&, const term&) = default;
};

/// Leader election: of all processes that run() it, one at a time is the leader.
///
///     const tranca::elector scheduler{redis, "scheduler", "10.0.0.7:8080"};
///     scheduler.run(stop, [](const tranca::term& mine, const std::stop_token& over) {
///         while (!over.stop_requested()) schedule(mine.number);
///     });
///
/// Guarantees
/// - A leader learns that its term is over before the next one can begin, even if Redis hangs.
/// - After a resignation or a stop the next leader begins at once; after a crash, once the ttl is over.
/// - Two leaders never have the same term number. Pass it along with every request, and let the receiver refuse smaller
///   ones.
///
/// Not guaranteed
/// - That there is only one leader while a process is paused for longer than its lease.
/// - The same across a failover, or a restart of Redis without persistence. The old leader finds out at its next
///   renewal, and the next one may have begun by then.
/// - After either of those, or if the server's clock was set back: that terms grow, and that leader() knows the leader
///   before its next term.
///
/// Thread-safe. The leader holds the tranca::mutex of the same name. A second key has its address: it expires 30 s
/// (max_clock_setback) after a resignation, and stays if the last leader crashed.
class TRANCA_API elector {
public:
    /// `address`: at most 200 bytes; empty: "host:process id". Throws errc::invalid_argument for a bad name or option.
    /// No I/O.
    elector(const client& redis, std::string_view name, const std::string& address, const lease_options& lease = {});
    // Give the client a name.
    elector(const client&&, std::string_view, const std::string&, const lease_options& = {}) = delete;

    /// Waits until it is the leader, and calls `lead`, which must return soon after `over` is requested: on a stop
    /// request, and when the lease is lost. If the lease was lost, run() waits and calls `lead` again. Otherwise it
    /// resigns and returns. It also returns when the client is destroyed. Goes on while Redis is away. Throws error if
    /// Redis was never reached or refuses the commands, and what `lead` throws.
    void run(const std::stop_token& stop,
             const std::function<void(const term& mine, const std::stop_token& over)>& lead) const;

    /// Who leads now; empty: nobody. Right after a re-election of the same address this may still be the old term. One
    /// round trip.
    [[nodiscard]] std::optional<term> leader() const;

    /// Calls `changed` with the leader, now and whenever leader() returns something else. Asks twice a second, so it
    /// can miss a shorter term. Reports a crash once the ttl is over. While Redis is away, it reports nothing and goes
    /// on. Returns after a stop request, within command_timeout, or when the client is destroyed. Throws as run().
    void watch(const std::stop_token& stop, const std::function<void(const std::optional<term>& now)>& changed) const;

private:
    mutex lock_;
    std::string address_;
    std::string announcements_;  // a key
};

}  // namespace tranca::inline v2
