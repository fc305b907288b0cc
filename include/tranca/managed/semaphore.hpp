#pragma once

/// @file
/// A distributed counting semaphore.

#include <tranca/managed/detail/config.hpp>

#include <cstdint>
#include <string_view>

#include <tranca/managed/acquirable.hpp>
#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed {

class client;

/// A distributed counting semaphore, which limits concurrency among all processes that use the same Redis.
///
/// @code
/// const tranca::managed::semaphore calls{redis, "api-calls", 5};
/// const tranca::managed::guard one = calls.acquire();
/// const tranca::managed::guard three = calls.weighted(3).acquire();  // Takes three permits atomically.
/// @endcode
///
/// **Guarantees**
/// - The server counts the permits, so the limit holds regardless of the clients' clocks.
/// - Each holder has its own lease, which is renewed in the background. A crashed holder's permits expire with its TTL.
/// - Waiters acquire in FIFO order regardless of their weights, so try_acquire() fails while anyone is waiting.
///   Beyond client_options::max_queued_waiters, docs/managed/semaphore.md lists the exceptions.
/// - The server records the limit, and rejects a client that declares a different one with errc::limit_differs.
///
/// **Limits**
/// - The limits of `mutex` apply, and permits have a fencing token only with semaphore_options::numbered.
/// - The recorded limit expires client_options::max_clock_setback after the last lease would have ended, and at most
///   twice that time after the last release.
/// - If a waiter for several permits is killed, smaller requests behind it may wait up to 3 s longer.
/// - An attempt on a numbered semaphore reads the numbers of all holders, which takes the server a few milliseconds for
///   a thousand holders.
///
/// On the server, a semaphore uses two keys while it is in use, and two more while it has waiters.
///
/// This class is thread-safe and cheap to copy.
class TRANCA_API semaphore : public acquirable {
public:
    /// Creates a handle to a semaphore, without contacting Redis.
    ///
    /// @param redis The client to use. Acquiring fails with errc::stopped once it has been destroyed.
    /// @param name A non-empty name, which is appended to the key prefix. Any braces must form a Cluster hash tag.
    /// @param limit The number of permits, from 1 to 2^31.
    /// @param options The lease and other settings.
    /// @throws error with errc::invalid_argument for an invalid name, limit or option.
    semaphore(const client& redis, detail::lock_name name, std::int64_t limit, const semaphore_options& options = {});

    /// Deleted because a temporary client would be destroyed before this object could use it.
    semaphore(const client&&, detail::lock_name, std::int64_t, const semaphore_options& = {}) = delete;

    /// Returns a handle to the same semaphore that acquires several permits atomically. This does not contact Redis.
    ///
    /// @param count The number of permits per acquisition, from 1 to the smaller of limit() and 1,000.
    /// @throws error with errc::invalid_argument if `count` is out of range.
    [[nodiscard]] semaphore weighted(std::int64_t count) const;

    /// Returns the limit that was passed to the constructor, which set_limit() does not change.
    [[nodiscard]] std::int64_t limit() const noexcept;

    /// Returns the number of permits that are currently free. This takes one round trip, which reads all holders.
    /// @throws error if Redis is unavailable or rejects a command.
    [[nodiscard]] std::int64_t available() const;

    /// Takes over all the permits that another process has offered with guard::hand_off(). Numbered permits keep their
    /// numbers and are issued a new fencing token.
    ///
    /// At most one adopter succeeds, except across a failover. The call takes one round trip, or three with the
    /// `replicas` option. After a lost reply or a temporary failure, it retries for up to 10 s, but for less than the
    /// TTL.
    ///
    /// @param text The string that guard::hand_off() returned.
    /// @return a guard that is renewed as usual, or an empty guard if the offer has expired or was already adopted.
    /// @throws error with errc::invalid_argument, before anything is sent, if `text` is malformed or belongs to another
    ///     lock, or with another code if the request fails. An error never releases the lock, and the offer can be
    ///     adopted again unless error::in_doubt() is true.
    [[nodiscard]] guard adopt(std::string_view text) const;

    /// Overrides the limit for all clients, in one round trip.
    ///
    /// The override lasts until the semaphore has been unused for a day, and the limits that clients declare are not
    /// checked in the meantime. Lowering the limit does not revoke any permits.
    ///
    /// @param limit The new number of permits, from 1 to 2^31.
    /// @throws error if Redis is unavailable, or with errc::invalid_argument if `limit` is out of range.
    void set_limit(std::int64_t limit) const;

private:
    explicit semaphore(std::shared_ptr<const detail::lock> impl) noexcept : acquirable(std::move(impl)) {}
};

}  // namespace tranca::inline TRANCA_ABI::managed
