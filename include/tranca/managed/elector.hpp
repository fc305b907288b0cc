#pragma once

/// @file
/// Leader election.

#include <tranca/managed/detail/config.hpp>

#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>
#include <string>

#include <tranca/managed/mutex.hpp>
#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed {

class client;

/// One period of leadership.
struct term {
    std::string address{};     ///< The address that the leader announced.
    std::uint64_t number = 0;  ///< The term number, which increases with every leader.

    /// Returns whether both the address and the term number are equal.
    friend bool operator==(const term&, const term&) = default;
};

struct elector_options {
    timespan ttl{milliseconds{10'000}};     ///< The TTL. This and the next three fields are as in mutex_options.
    std::optional<timespan> margin{};       ///< The safety margin before the end of the TTL.
    std::optional<timespan> renew_every{};  ///< The interval between renewals.
    timespan max_hold{milliseconds{0}};     ///< The hold time after which renewal stops.

    std::string prefix = "lock:";          ///< The prefix that is prepended to the name to form the Redis key.
    tranca::managed::replicas replicas{};  ///< The replica acknowledgments that a new leader waits for.
};

/// Elects one leader at a time among all processes that call run() for the same name.
///
/// @code
/// const tranca::managed::elector scheduler{redis, "scheduler", "10.0.0.7:8080"};
/// std::stop_source shutdown;
/// scheduler.run(shutdown.get_token(), [](const tranca::managed::term& current, const std::stop_token& over) {
///     for (int job = 0; job < 10 && !over.stop_requested(); ++job) do_work(job, current.number);
/// });
/// @endcode
///
/// **Guarantees**
/// - A leader is told that its term is over before the next term can begin, even if Redis hangs.
/// - The next leader takes over immediately after a resignation or a stop request, and within one TTL of a crash.
/// - Every later leader has a larger term number. Use it as a fencing token by sending it with every request, so that
///   the receiver can reject smaller numbers.
///
/// **Limits**
/// - There can be two leaders if one is paused for longer than its lease.
/// - There can also be two after a failover or a restart without persistence, until the old leader's next renewal.
/// - After such data loss, or if the server's clock is set back, term numbers may fail to increase, and leader() may
///   not report the leader until its next term.
///
/// The leader holds the mutex of the same name and publishes its address in a second key. That key expires
/// client_options::max_clock_setback after a resignation, but remains if the last leader crashed.
///
/// This class is thread-safe.
class TRANCA_API elector {
public:
    /// Creates a handle to an election, without contacting Redis.
    ///
    /// @param redis The client to use.
    /// @param name The name of the election, which is also the name of its mutex.
    /// @param address The string that this process announces as leader, in one line of at most 200 bytes. If it is
    ///     empty, "hostname:pid" is used.
    /// @param options The TTL and related settings.
    /// @throws error with errc::invalid_argument for an invalid name, address or option.
    elector(const client& redis, detail::lock_name name, const std::string& address,
            const elector_options& options = {});

    /// Deleted because a temporary client would be destroyed before this object could use it.
    elector(const client&&, detail::lock_name, const std::string&, const elector_options& = {}) = delete;

    /// Waits until this process becomes the leader, and then calls `lead` on the calling thread.
    ///
    /// If the lease has been lost when `lead` returns, this function waits for another term and calls it again.
    /// Otherwise, it resigns and returns. It keeps waiting through Redis outages, and returns if the client is
    /// destroyed.
    ///
    /// If only the resignation finds the lock gone, the function still returns, and the client reports a
    /// `release_taken` or `release_expired` event.
    ///
    /// @param stop Ends the wait or the current term.
    /// @param lead Does the leader's work. It must return promptly once `over` is triggered, which happens on a stop
    ///     request, on the loss of the lease, or when the client is destroyed. Its exceptions propagate.
    /// @throws error if Redis has never been reached or a retry cannot help.
    void run(const std::stop_token& stop,
             const std::function<void(const term& current, const std::stop_token& over)>& lead) const;

    /// Looks up the current leader in one round trip.
    ///
    /// @return the current term, or std::nullopt if there is no leader. Immediately after the same address has been
    ///     reelected, this may still be the previous term.
    /// @throws error if Redis is unavailable or rejects a command.
    [[nodiscard]] std::optional<term> leader() const;

    /// Reports the current leader and every later change, until it is stopped or the client is destroyed.
    ///
    /// This function polls leader() twice a second, so it can miss a shorter term. It detects a crash once the leader's
    /// TTL has expired, and keeps polling silently during a Redis outage.
    ///
    /// @param stop Makes the function return within endpoint::command_timeout.
    /// @param changed Receives the result of leader() on the calling thread. Its exceptions propagate.
    /// @throws error if Redis has never been reached or a retry cannot help.
    void watch(const std::stop_token& stop, const std::function<void(const std::optional<term>& now)>& changed) const;

private:
    mutex lock_;
    std::string address_;
    std::string announcements_;  // The key of the stream in which leaders announce themselves.
};

}  // namespace tranca::inline TRANCA_ABI::managed
