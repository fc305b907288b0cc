#pragma once

// The message by which a script tells a waiter that it holds the lock: "<token> <stamp> <fence>".
// Readers ignore further fields.

#include <tranca/detail/protocol/key.hpp>
#include <tranca/detail/protocol/token.hpp>

namespace tranca::inline v2::detail {

struct notice {
    token owner;
    std::int64_t stamp;  ///< Of the request that wrote the ticket.
    std::string fence;   ///< See protocol::read_notice(). Empty: there is none.
};

/// Any account that may publish can send anything. Empty: the message is no notice. Pure.
[[nodiscard]] inline std::optional<notice> parse_notice(std::string_view message) {
    constexpr std::size_t longest_fence = 41;  // two 64-bit numbers and a dash
    const auto owner = take_item(message, " ");
    const auto stamp = parse_integer<std::int64_t>(take_item(message, " "));
    const auto fence = take_item(message, " ");
    if (owner.size() != token::size || !stamp || fence.size() > longest_fence) return std::nullopt;
    return notice{token::of_text(owner), *stamp, std::string{fence}};
}

}  // namespace tranca::inline v2::detail
