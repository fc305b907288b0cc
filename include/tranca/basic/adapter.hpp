#pragma once

/// @file
/// Adapters that run the basic tier on the application's own connection pool or Redis client.

#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include <tranca/basic/reply.hpp>
#include <tranca/detail/basic/pooled_request.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace basic {

/// Runs one command through the application's client, and returns its reply.
///
/// The first parameter is the name of the command followed by its arguments, which are not NUL-terminated and may
/// contain spaces. The second is the key that selects the node in a Cluster, or empty if there is none. The function
/// may return an error reply or throw anything, and is responsible for timeouts and reconnecting. It must be
/// thread-safe if threads share the connection.
using command_function = std::function<reply(const std::vector<std::string_view>& command, std::string_view key)>;

/// Tells a connection what the application's client does after losing a reply.
enum class delivery {
    may_resend,    ///< The client may send the command again, so a reply can be that of its second execution.
    at_most_once,  ///< The client reports a failure. It may still follow Cluster redirects.
};

/// Describes the application's client to a connection. See pool_adapter() and redis_plus_plus_adapter().
struct adapter {
    command_function run;                   ///< Runs one command.
    delivery sends = delivery::may_resend;  ///< Whether `run` may send a command twice.
};

/// Adapts a pool of blocking hiredis contexts that lends them through RAII handles.
///
/// A context is borrowed for one round trip at a time, and never while a lock is merely held or awaited. A release
/// needs one too, so return your own context before you destroy a guard. Requests use the context's timeout, or two
/// seconds if it has none. **The pool must replace or reconnect a context whose `err` is set.**
///
/// @param borrow Returns a handle, such as a smart pointer, whose `get()` is the `redisContext*` and whose destructor
///     returns it to the pool. It may block or throw, is called again for up to a second while it returns null or a
///     failed context, and must be thread-safe if threads share the connection.
/// @return the argument for the constructor of connection.
template <class Borrow>
[[nodiscard]] adapter pool_adapter(Borrow borrow) {
    const auto run = [borrow](const std::vector<std::string_view>& command, std::string_view /*key*/) {
        return detail::hiredis::run_on_pool(borrow, command);
    };
    return {run, delivery::at_most_once};
}

/// Adapts a pool that lends plain pointers, in the same way as the other overload.
///
/// @param take Returns a `redisContext*`, or null if none is available.
/// @param give_back Returns a `redisContext*` to the pool, and must not throw.
/// @return the argument for the constructor of connection.
template <class Take, class GiveBack>
[[nodiscard]] adapter pool_adapter(Take take, GiveBack give_back) {
    return pool_adapter([take, give_back] { return std::unique_ptr<redisContext, GiveBack>{take(), give_back}; });
}

}  // namespace basic
}  // namespace TRANCA_ABI
}  // namespace tranca
