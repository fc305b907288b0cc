#pragma once

// A round trip on a context that belongs to the application, whose socket options are never changed.

#include <atomic>
#include <cstdint>
#include <string>
#include <vector>

#include <tranca/detail/session/round_trip.hpp>
#include <tranca/detail/system/host.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::hiredis {

/// Limits the wait for a reply on a context without a timeout. It is long because a timeout breaks the context, which
/// the application could otherwise have kept using after a pause of the server.
inline constexpr milliseconds lent_context_timeout{30'000};

/// Returns one reply per command, as round_trip() does. If the application has left an "OK" unread on the context, that
/// reply would look like a granted lock. The request therefore starts with an ECHO of a unique marker, which proves
/// that the replies after the marker are ours.
[[nodiscard]] inline std::vector<reply> lent_round_trip(redisContext& context, std::vector<command_words> commands,
                                                        const undo_command& undo) {
    require_usable(&context, "redisContext");
    const auto own_timeout = os::receive_timeout(context.fd);
    const auto timeout = own_timeout > milliseconds::zero() ? own_timeout : lent_context_timeout;

    static std::atomic<std::uint64_t> request_count{0};
    const auto marker = "tranca:" + std::to_string(os::cached_process_id()) + ':' + std::to_string(++request_count);
    commands.insert(commands.begin(), command_words{"ECHO", marker});
    auto replies = round_trip(context, commands, timeout, undo);

    const auto& echo = replies.front();
    if (echo.native_handle().type != REDIS_REPLY_STRING || echo.text() != marker) {
        invalidate(context);  // Even an error reply might belong to the application.
        if (echo.is_error()) throw to_error(echo.text(), effect::in_doubt);
        throw error(errc::invalid_argument, "the redisContext had unread replies or an open transaction",
                    effect::in_doubt);
    }
    replies.erase(replies.begin());
    return replies;
}

}  // namespace detail::hiredis
}  // namespace TRANCA_ABI
}  // namespace tranca
