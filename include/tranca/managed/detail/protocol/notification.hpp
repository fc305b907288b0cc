#pragma once

// The Pub/Sub message that tells a waiter that it has been granted the lock: "<owner token> <stamp> <fencing token>".
// Additional fields are ignored for forward compatibility.

#include <tranca/managed/detail/protocol/key.hpp>
#include <tranca/managed/detail/protocol/token.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

struct notification {
    token owner;
    std::int64_t stamp;  ///< Identifies the request that wrote the ticket.
    std::string fence;   ///< The encoded fencing token, or empty. See protocol::read_notification().
};

/// Returns nothing for a malformed message. The input is untrusted, since any ACL user with PUBLISH can send it.
[[nodiscard]] inline std::optional<notification> parse_notification(std::string_view message) {
    constexpr std::size_t max_fence_size = 41;  // Two 64-bit numbers and a dash.
    const auto owner = take_item(message, " ");
    const auto stamp = parse_integer<std::int64_t>(take_item(message, " "));
    const auto fence = take_item(message, " ");
    if (owner.size() != token::size || !stamp || fence.size() > max_fence_size) return std::nullopt;
    return notification{token::from_string(owner), *stamp, std::string{fence}};
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
