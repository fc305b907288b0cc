#pragma once

/// @file
/// A reentrant distributed lock.

#include <tranca/managed/detail/config.hpp>

#include <tranca/managed/acquirable.hpp>
#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed {

class client;

/// A reentrant mutex, which the thread that holds it may acquire again. In Redis, it is the managed::mutex of the same
/// name, and it has the same guarantees and limits.
///
/// @code
/// const tranca::managed::recursive_mutex wallet{redis, "wallet:7"};
/// const tranca::managed::guard outer = wallet.acquire();
/// const tranca::managed::guard inner = wallet.acquire();  // Returns immediately, without contacting Redis.
/// @endcode
///
/// The owner is the thread that acquired the lock. Neither a later thread with the same ID nor a child process after
/// fork() is mistaken for it. The owner may also reenter through a lockable, or through another recursive_mutex with
/// the same name and client, in which case the options of the first acquisition still apply.
///
/// Nested guards share the lease, the fencing token and the guard::lost() stop token, and may be released in any order
/// and on any thread. Only the last one ends the lease, so for the others, guard::release_after() and guard::abandon()
/// are equivalent to guard::release(). Reentering a lost lease throws lease_lost until all its guards are released.
///
/// **Limits**
/// - The lock is not reentrant through another client, a managed::mutex, or another copy of the library, as in a
///   plugin.
/// - Fibers on one thread, such as those of Boost.Fiber, do not exclude each other. Use a managed::mutex with fibers.
/// - Coroutines are not supported, because they share and switch threads. The asynchronous functions reject this class
///   at compile time, or with errc::invalid_argument if it is passed as an acquirable.
///
/// This class is thread-safe and cheap to copy.
class TRANCA_API recursive_mutex : public acquirable {
public:
    /// Creates a handle to a reentrant mutex, without contacting Redis.
    ///
    /// @param redis The client to use. Acquiring fails with errc::stopped once it has been destroyed.
    /// @param name A non-empty name, which is appended to the key prefix. Any braces must form a Cluster hash tag.
    /// @param options The lease, fairness and other settings.
    /// @throws error with errc::invalid_argument for an invalid name or option.
    recursive_mutex(const client& redis, detail::lock_name name, const mutex_options& options = {});

    /// Deleted because a temporary client would be destroyed before this object could use it.
    recursive_mutex(const client&&, detail::lock_name, const mutex_options& = {}) = delete;
};

}  // namespace tranca::inline TRANCA_ABI::managed
