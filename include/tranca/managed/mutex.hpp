#pragma once

/// @file
/// A distributed lock with lease renewal, FIFO waiting and fencing tokens.

#include <tranca/managed/detail/config.hpp>

#include <initializer_list>
#include <string_view>

#include <tranca/managed/acquirable.hpp>
#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed {

class client;

/// A distributed lock that has one holder at a time among all processes that use the same Redis.
///
/// @code
/// const tranca::managed::mutex invoices{redis, "invoices"};
/// const tranca::managed::guard held = invoices.acquire();  // Waits for the lock, and releases it on scope exit.
/// write_to_storage(held.fence().value());
/// @endcode
///
/// **Guarantees**
/// - An uncontended acquire and a release take one round trip each.
/// - A release hands the lock to the next waiter in FIFO order, with the exceptions that managed::fairness describes.
/// - A waiter that was killed is skipped. A stalled one delays the others by one TTL, but by no more than 10 s.
/// - If a client stops receiving replies, a grant that it never saw blocks the others for at most two TTLs.
/// - The lease is renewed in the background. If that fails, the guard::lost() stop token is triggered before the key
///   can expire, even if Redis hangs.
/// - The fencing token, guard::fence(), increases with every holder.
///
/// **Limits**
/// - There can be two holders if a process is paused for longer than its lease, after a failover, or if the server's
///   clock jumps forward. A resource that rejects stale fencing tokens is protected in all three cases.
/// - The fencing token may fail to increase for a grant in the same millisecond in which the keys were lost, for
///   example to FLUSHALL.
/// - Waiters poll if the ACL user has no Pub/Sub permissions, or if another program holds the key through SET NX PX.
///   Such a program can starve while tranca's queue is not empty.
///
/// On the server, a mutex uses one key while it is held, and keeps its last fencing token in another for
/// client_options::max_clock_setback.
///
/// This class is thread-safe and cheap to copy. It is not reentrant; see recursive_mutex.
///
/// Source: the SET NX PX pattern in the Redis documentation, extended with a queue and with fencing tokens as in Martin
/// Kleppmann's *How to do distributed locking*.
class TRANCA_API mutex : public acquirable {
public:
    /// Creates a handle to a mutex, without contacting Redis.
    ///
    /// @param redis The client to use. Acquiring fails with errc::stopped once it has been destroyed.
    /// @param name A non-empty name, which is appended to the key prefix. Any braces must form a Cluster hash tag.
    /// @param options The lease, fairness and other settings.
    /// @throws error with errc::invalid_argument for an invalid name or option.
    mutex(const client& redis, detail::lock_name name, const mutex_options& options = {});

    /// Deleted because a temporary client would be destroyed before this object could use it.
    mutex(const client&&, detail::lock_name, const mutex_options& = {}) = delete;  // give the client a name

    /// Takes over a lock that another process has offered with guard::hand_off(), and issues a new fencing token.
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

    /// Forcibly releases the lock, typically because its holder is dead, in two round trips. If the holder is still
    /// alive, it detects the loss by its next renewal.
    ///
    /// For 100 ms after a grant, the holder's process may still pass the mutex to another of its threads. That thread
    /// finds out at its next renewal, and a resource rejects it once it has seen a newer fencing token.
    ///
    /// @return true on success, or false if the lock was not held.
    /// @throws error if Redis is unavailable or rejects a command.
    bool force_release() const;
};

}  // namespace tranca::inline TRANCA_ABI::managed
