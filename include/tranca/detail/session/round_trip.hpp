#pragma once

// Sends commands through a redisContext and reads their replies.
//
// This does the work of redisGetReply(), which cannot be used directly because it raises SIGPIPE on a closed
// connection, and restarts its timeout after every signal.

#include <algorithm>
#include <cstdio>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <tranca/detail/protocol/error_reply.hpp>
#include <tranca/detail/protocol/hiredis.hpp>
#include <tranca/detail/system/blocking_socket.hpp>
#include <tranca/detail/util/durations.hpp>
#include <tranca/reply.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::hiredis {

enum class write_path {
    hiredis,  ///< Works for any context, but SIGPIPE has to be blocked, which takes two system calls on Linux.
    socket,   ///< Bypasses hiredis, and therefore TLS. Only owned_context can be sure that a context has no TLS.
};

struct context_deleter {
    void operator()(redisContext* context) const noexcept { ::redisFree(context); }
};
using context_ptr = std::unique_ptr<redisContext, context_deleter>;

/// Returns the timeout for the next poll() of a wait that ends at `deadline`, or zero if the deadline has passed.
[[nodiscard]] inline milliseconds poll_timeout_until(clock::time_point deadline) noexcept {
    constexpr milliseconds longest_poll = std::chrono::hours{24};
    return std::clamp(std::chrono::ceil<milliseconds>(deadline - clock::now()), milliseconds::zero(), longest_poll);
}

/// Puts the context into its error state, so that nobody can mistake an outstanding reply for that of a later command.
inline void invalidate(redisContext& context) noexcept {
    constexpr const char* message = "this context has failed in tranca, and must be reconnected";
    if (context.err != 0) return;
    // The reader has to fail too, because hiredis returns buffered replies before it checks the context.
    context.err = context.reader->err = REDIS_ERR_IO;
    std::snprintf(context.errstr, sizeof context.errstr, "%s", message);
    std::snprintf(context.reader->errstr, sizeof context.reader->errstr, "%s", message);
}

/// Throws unless a request can be sent through the context. `description` names it in the message.
inline void require_usable(const redisContext* context, const std::string& description) {
    if (context == nullptr) throw error(errc::connect_failed, description + ": no context was created");
    if (context->err != 0) throw error(errc::connect_failed, description + ": " + context->errstr);
    if ((context->flags & REDIS_BLOCK) == 0) throw error(errc::invalid_argument, "the redisContext must be blocking");
    if (context->obuf[0] != '\0') throw error(errc::invalid_argument, "the redisContext has unsent commands");
}

/// Reports the current exception, which the application's function `name` has thrown, as errc::connect_failed.
[[noreturn]] inline void rethrow_as_connect_failure(const std::string& name) {
    if (!std::current_exception()) throw;  // The thread is being canceled.
    try {
        throw;
    } catch (const std::exception& failure) {
        throw error(errc::connect_failed, name + ": " + printable(failure.what(), 500));
    } catch (...) {
        throw error(errc::connect_failed, name + " threw an unknown exception");
    }
}

/// Throws the context's error unless `status`, the result of a hiredis function, is REDIS_OK.
inline void check(const redisContext& context, int status) {
    if (status == REDIS_OK) return;
    auto reason = errc::connection_lost;
    if (context.err == REDIS_ERR_PROTOCOL) reason = errc::protocol;
    else if (context.err == REDIS_ERR_OOM) reason = errc::no_resources;
    else if (context.err != REDIS_ERR_EOF && os::has_socket_timed_out()) reason = errc::timeout;
    throw error(reason, context.errstr, effect::in_doubt);
}

/// Converts an error reply to an error, and adds advice if the reply comes from a Cluster or a sentinel. `outcome` is
/// what the caller knows beyond the reply, for example that other commands have run.
///
/// MOVED and ASK become the permanent errc::server. A redirect gets here only if the session has not followed it, so a
/// retry would reach the same node again.
[[nodiscard]] inline error to_error(std::string_view error_reply, effect outcome = effect::none) {
    const auto failure = error_from_reply(error_reply);
    if (remedy_for(failure.reason()) == remedy::redirect)
        return {errc::server, failure.text() + "; this is a Cluster: use a redis-cluster:// URL", outcome};
    if (may_come_from_sentinel(error_reply))
        return {errc::server, failure.text() + "; if this is a sentinel, use a redis-sentinel:// URL", outcome};
    if (starts_with(error_reply, "CROSSSLOT"))
        return {errc::server, "CROSSSLOT: in a Cluster, these keys need a common hash tag, as in \"{name}\"", outcome};
    return {failure.reason(), failure.text(), failure.in_doubt() ? effect::in_doubt : outcome};
}

/// Returns whether an error reply is about the server or the login, rather than about the command.
[[nodiscard]] inline bool is_unavailable(std::string_view error_reply) {
    const auto failure = to_error(error_reply);
    return failure.temporary() || failure.reason() == errc::authentication;
}

/// Returns the bytes of a request, or throws errc::invalid_argument if a command is too long for hiredis.
[[nodiscard]] inline std::string encode(const std::vector<command_words>& commands) {
    constexpr std::size_t max_size = (std::numeric_limits<int>::max)(), max_header_size = 16;
    std::string request;
    for (const auto& command : commands) {
        std::vector<const char*> data(command.size());
        std::vector<std::size_t> sizes(command.size());
        std::size_t total_size = max_header_size;
        for (std::size_t i = 0; i < command.size(); ++i) {
            data[i] = command[i].empty() ? "" : command[i].data();
            sizes[i] = command[i].size();
            total_size += max_header_size + sizes[i];
        }
        if (total_size > max_size) throw error(errc::invalid_argument, "a command must be shorter than 2 GiB");

        char* bytes = nullptr;
        const auto size = ::redisFormatCommandArgv(&bytes, static_cast<int>(data.size()), data.data(), sizes.data());
        const std::unique_ptr<char, decltype(&::redisFreeCommand)> owner{bytes, ::redisFreeCommand};
        if (size < 0) throw error(errc::no_resources, "cannot format a command");
        request.append(bytes, static_cast<std::size_t>(size));
    }
    return request;
}

inline void write_to_socket(const redisContext& context, std::string_view request, clock::time_point deadline) {
    for (;;) {
        const auto failure = os::send_without_sigpipe(context.fd, request);
        if (request.empty()) return;
        if (failure && failure != std::errc::timed_out)
            throw error(errc::connection_lost, failure.message(), effect::in_doubt);
        if (failure || clock::now() >= deadline) throw error(errc::timeout, "sending a request", effect::in_doubt);
    }
}

inline void write_through_hiredis(redisContext& context, std::string_view request, clock::time_point deadline) {
    check(context, ::redisAppendFormattedCommand(&context, request.data(), request.size()));
    for (int is_done = 0;;) {
        check(context, ::redisBufferWrite(&context, &is_done));
        if (is_done != 0) return;
        if (clock::now() >= deadline) throw error(errc::timeout, "sending a request", effect::in_doubt);
        os::wait_until_ready(context.fd, POLLOUT, poll_timeout_until(deadline));
    }
}

/// Returns whether the unread input begins like an HTTP response, of which only a part may have arrived.
[[nodiscard]] inline bool begins_like_http(const redisReader& reader) noexcept {
    constexpr std::string_view http = "HTTP/";
    const std::string_view unread{reader.buf + reader.pos, reader.len - reader.pos};
    const auto arrived = unread.substr(0, http.size());
    return !arrived.empty() && starts_with(http, arrived);
}

/// Returns the next reply if it has been received completely, and null otherwise.
[[nodiscard]] inline redisReply* take_buffered_reply(redisContext& context) {
    for (;;) {
        void* next = nullptr;
        const bool may_be_http = begins_like_http(*context.reader);  // hiredis discards input that it cannot parse.
        const int status = ::redisGetReplyFromReader(&context, &next);
        if (context.err == REDIS_ERR_PROTOCOL && may_be_http)
            throw error(errc::unavailable, "the peer answers in HTTP, so Redis is away or the port is wrong",
                        effect::in_doubt);
        if (context.err == REDIS_ERR_OOM)
            throw error(errc::protocol, "the reply is too long or too deeply nested", effect::in_doubt);
        check(context, status);
#if HIREDIS_MAJOR >= 1
        if (next != nullptr && static_cast<redisReply*>(next)->type == REDIS_REPLY_PUSH) {
            // A RESP3 push message answers no command, and belongs to the application.
            if (context.push_cb != nullptr) context.push_cb(context.privdata, next);
            else ::freeReplyObject(next);
            continue;
        }
#endif
        return static_cast<redisReply*>(next);
    }
}

/// Waits for the next reply. If this process was paused past the deadline, the reply may have arrived in the meantime,
/// so the socket is read once more before a timeout is reported.
[[nodiscard]] inline reply receive(redisContext& context, clock::time_point deadline) {
    for (bool is_overdue = false;;) {
        if (auto* const next = take_buffered_reply(context)) return reply{next};
        if (is_overdue) throw error(errc::timeout, "waiting for Redis", effect::in_doubt);
        const auto timeout = poll_timeout_until(deadline);
        is_overdue = timeout == milliseconds::zero();
        if (os::wait_until_readable(context.fd, timeout)) check(context, ::redisBufferRead(&context));
    }
}

/// Writes as much of the commands as the socket takes at once, and ignores any failure. The context is unusable
/// afterward.
inline void send_without_waiting(redisContext& context, const command_list& commands) {
    const auto request = encode(words_of(commands));
    if (context.err != 0) return;
    os::set_blocking(context.fd, false);
    const os::sigpipe_guard no_sigpipe{context.fd};
    ::redisAppendFormattedCommand(&context, request.data(), request.size());
    ::redisBufferWrite(&context, nullptr);
}

/// Waits for `count` replies. After a timeout, a stalled server may still run the request, so the commands from `undo`,
/// which reverse the request, are written to the same socket. The server then runs them right after the request,
/// whereas a new connection to that server might not even get past AUTH.
[[nodiscard]] inline std::vector<reply> receive_all(redisContext& context, std::size_t count,
                                                    clock::time_point deadline, const undo_command& undo) {
    std::vector<reply> replies;
    replies.reserve(count);
    try {
        while (replies.size() < count) {
            const auto& next = replies.emplace_back(receive(context, deadline));
            if (next.is_error() && rejects_connection(next.text())) throw error_from_reply(next.text());
        }
    } catch (const error& failure) {
        if (undo && failure.reason() == errc::timeout) send_without_waiting(context, undo());
        throw;
    }
    return replies;
}

/// Returns one reply per command, including error replies. If it throws after it has begun to write, the context is
/// left in its error state.
[[nodiscard]] inline std::vector<reply> round_trip(redisContext& context, const std::vector<command_words>& commands,
                                                   milliseconds timeout, const undo_command& undo = {},
                                                   write_path path = write_path::hiredis) {
    const auto request = encode(commands);
    std::optional<os::sigpipe_guard> no_sigpipe;  // Also covers the replies, because with TLS, reading may write.
    if (path == write_path::hiredis) no_sigpipe.emplace(context.fd);
    try {
        const auto deadline = deadline_after(timeout);
        if (path == write_path::socket) write_to_socket(context, request, deadline);
        else write_through_hiredis(context, request, deadline);
        auto replies = receive_all(context, commands.size(), deadline, undo);
        if (no_sigpipe) no_sigpipe->note_success();
        return replies;
    } catch (...) {
        invalidate(context);
        throw;
    }
}

/// Invalidates the context after an error such as READONLY, because a new connection may reach the new master.
inline void invalidate_if_demoted(redisContext& context, const std::vector<command_words>& commands,
                                  const std::vector<reply>& replies) {
    for (std::size_t i = 0; i < replies.size(); ++i) {
        if (!replies[i].is_error()) continue;
        const auto failure = error_from_reply(replies[i].text(), runs_a_script(commands[i].front()));
        if (remedy_for(failure.reason()) == remedy::reconnect) invalidate(context);
    }
}

}  // namespace detail::hiredis
}  // namespace TRANCA_ABI
}  // namespace tranca
