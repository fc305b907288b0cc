#pragma once

/// @file
/// A distributed lock over several names at once.

#include <tranca/managed/detail/config.hpp>

#include <tranca/managed/acquirable.hpp>
#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed {

class client;

/// Acquires several mutexes together, either all or none, and without deadlock regardless of the order of the names.
///
/// @code
/// const tranca::managed::multi_mutex both{redis, {"wallet:7", "wallet:9"}};
/// const tranca::managed::guard held = both.acquire();
/// write_to_storage("wallet:7", held.fence("wallet:7").value());
/// @endcode
///
/// **Guarantees**
/// - Each name is the mutex of that name, and the guard is lost as soon as any one of them is.
/// - Each name has its own fencing token. Do not combine them, because their maximum is not a valid fencing token.
/// - If all names are free, acquiring takes one round trip, even in a Cluster.
/// - A waiter queues for one name after another in sorted order, so it does not starve.
///
/// **Limits**
/// - The limits of `mutex` apply.
/// - An unsuccessful caller may hold some of the names temporarily. A single attempt releases them immediately. A
///   waiter keeps those that sort before the one it is waiting for, initially for up to 500 ms, and twice as long each
///   time it starts over. The waiting thread renews them regardless of the lease options, so they expire after one TTL
///   if it stalls.
///
/// This class is thread-safe and cheap to copy.
class TRANCA_API multi_mutex : public acquirable {
public:
    /// Creates a handle to a fixed set of mutexes, without contacting Redis.
    ///
    /// @param redis The client to use. Acquiring fails with errc::stopped once it has been destroyed.
    /// @param names From 1 to 100 mutex names in any order, in braces or in a container. Duplicates are ignored.
    /// @param options The settings for all names.
    /// @throws error with errc::invalid_argument for an invalid name or option.
    multi_mutex(const client& redis, const detail::lock_names& names, const multi_options& options = {});

    /// Deleted because a temporary client would be destroyed before this object could use it.
    multi_mutex(const client&&, const detail::lock_names&, const multi_options& = {}) = delete;
};

}  // namespace tranca::inline TRANCA_ABI::managed
