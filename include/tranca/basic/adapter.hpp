#pragma once

/// @file
/// Adapters that run the basic tier on the application's own connection pool or Redis client.

#include <functional>
#include <memory>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <tranca/basic/reply.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Lets a command_function return anything that a reply can own, although a reply takes ownership only explicitly.
struct forwarded_reply : basic::reply {
    template <class Result, class = std::enable_if_t<std::is_constructible_v<basic::reply, Result>>>
    forwarded_reply(Result result) : reply(std::move(result)) {}
    forwarded_reply(void* result) : reply(static_cast<redisReply*>(result)) {}
};

}  // namespace detail

namespace basic {

/// Runs one command through the application's client, and returns its reply.
///
/// The first parameter is the name of the command followed by its arguments, which are not NUL-terminated and may
/// contain spaces. The second is the key that selects the node in a Cluster, or empty if there is none.
///
/// The result is a reply, a smart pointer to a `redisReply`, or a plain pointer from hiredis, which the connection then
/// frees. The function may also return an error reply or null, or throw anything. It is responsible for timeouts and
/// reconnecting, and must be thread-safe if threads share the connection.
using command_function =
    std::function<detail::forwarded_reply(const std::vector<std::string_view>& command, std::string_view key)>;

/// Tells a connection what the application's client does after losing a reply.
enum class delivery {
    may_resend,    ///< The client may send the command again, so a reply can be that of its second execution.
    at_most_once,  ///< The client reports a failure. It may still follow Cluster redirects.
};

/// Describes the application's client to a connection. See pool_adapter() and redis_plus_plus_adapter().
struct adapter {
    command_function run;                   ///< Runs one command.
    delivery sends = delivery::may_resend;  ///< Whether `run` may send a command twice.
    bool is_thread_safe = false;            ///< Whether the thread of a renewing_guard may use the client too.

    /// Lends a context, and is used if `run` is empty. pool_adapter() sets it.
    std::function<std::shared_ptr<redisContext>()> borrow{};
};

/// Adapts a pool of blocking hiredis contexts that lends them through RAII handles.
///
/// A context is borrowed for one round trip at a time, and never while a lock is merely held or awaited. A release
/// needs one too, so return your own context before you destroy a guard. Requests use the context's timeout, or wait
/// up to 30 seconds for a reply if it has none. **The pool must replace or reconnect a context whose `err` is set.**
///
/// @param borrow Returns a handle, such as a smart pointer, whose `get()` is the `redisContext*` and whose destructor
///     returns it to the pool. It must block while the pool is exhausted, because null fails the request,
///     and must be thread-safe if threads or a renewing_guard share the connection.
/// @return the argument for the constructor of connection.
template <class Borrow>
[[nodiscard]] adapter pool_adapter(Borrow borrow) {
    const auto lend = [borrow] {
        using handle_type = decltype(borrow());
        const std::shared_ptr<handle_type> handle{new handle_type(borrow())};  // A handle need not be movable.
        return std::shared_ptr<redisContext>{handle, handle->get()};
    };
    return {nullptr, delivery::at_most_once, true, lend};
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
