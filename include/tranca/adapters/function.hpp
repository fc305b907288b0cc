#pragma once

/// @file
/// Runs tranca on any Redis client of the application. This header is optional, and includes tranca.hpp.

#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include <tranca/adapters/detail/forwarding_session.hpp>
#include <tranca/adapters/thread_safety.hpp>
#include <tranca/tranca.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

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

/// Tells function_adapter() what the application's client does after losing a reply.
enum class delivery {
    may_resend,    ///< The client may send the command again, so a reply can be that of its second execution.
    at_most_once,  ///< The client reports a failure. It may still follow Cluster redirects.
};

/// Forwards every command to a function, whose exceptions become tranca::error.
///
/// On macOS and FreeBSD, what the function writes to a socket can raise SIGPIPE, so ignore that signal there.
///
/// @param run The function that runs one command.
/// @param sends Whether `run` may resend a command. If so, an attempt on a busy lock takes a second round trip, and
///     a release that finds its lock gone returns release_result::unknown.
/// @param threads Whether `run` is thread-safe, which a renewing_guard requires. By default, it is assumed not to be.
/// @return the argument for the constructor of connection.
/// @throws error with errc::invalid_argument if `run` is empty.
[[nodiscard]] inline adapter function_adapter(command_function run, delivery sends = delivery::may_resend,
                                              thread_safety threads = thread_safety::single_threaded) {
    if (!run) throw error(errc::invalid_argument, "the command function must not be empty");
    const bool may_resend = sends != delivery::at_most_once;
    const bool is_thread_safe = threads == thread_safety::thread_safe;
    return adapter{std::make_shared<detail::forwarding_session>(std::move(run), may_resend, is_thread_safe)};
}

}  // namespace TRANCA_ABI
}  // namespace tranca
