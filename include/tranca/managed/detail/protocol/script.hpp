#pragma once

// Builds calls of Lua scripts, and inspects and rewrites requests for the transport.

#include <algorithm>
#include <array>
#include <vector>

#include <tranca/managed/detail/protocol/key.hpp>
#include <tranca/managed/detail/protocol/request.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// A Lua script and the SHA-1 by which the server knows it. The library's scripts are in src/managed/lua.
class script {
public:
    constexpr script(std::string_view sha1, std::string_view source) noexcept : text(source), sha1_(sha1) {}

    [[nodiscard]] constexpr std::string_view sha1() const noexcept { return sha1_; }

    /// Builds an EVALSHA request. A vector argument is expanded into its elements.
    template <class Keys = std::initializer_list<std::string_view>>
    [[nodiscard]] request call(const Keys& keys, const auto&... arguments) const {
        return build(as_strings("EVALSHA"), as_strings(sha1_), as_strings(keys.size()), keys, as_strings(arguments)...);
    }

    /// Returns whether the first command was built by call().
    [[nodiscard]] static bool starts_with_evalsha(const request& commands) { return commands.script_ != nullptr; }

    /// Returns a copy in which a leading call() uses EVAL instead of EVALSHA, for a server that has replied NOSCRIPT.
    [[nodiscard]] static request with_text(const request& commands);

    std::string_view text;

private:
    static auto as_strings(const request_argument auto& argument)
        -> std::array<decltype(request::text_of(argument)), 1> {
        return {request::text_of(argument)};
    }
    static std::span<const std::string> as_strings(const std::vector<std::string>& strings) { return strings; }

    [[nodiscard]] request build(const auto&... lists) const {
        std::vector<std::string_view> arguments((lists.size() + ...));
        auto end = arguments.begin();
        ((end = std::copy(lists.begin(), lists.end(), end)), ...);
        request command;
        command.add_all(arguments).script_ = this;
        return command;
    }

    std::string_view sha1_;
};

/// Returns whether the request begins with MULTI.
[[nodiscard]] bool is_transaction(const request& commands);

/// Wraps the commands in MULTI and EXEC.
[[nodiscard]] inline request as_transaction(const request& commands) {
    return std::move(request{"MULTI"}.add_request(commands).add("EXEC"));
}

/// Returns a copy for following an ASK redirect, with ASKING before each command or once before a transaction.
[[nodiscard]] request with_asking(const request& commands);

/// Returns the first key of the first command after any MULTI, or an empty string. It determines the Cluster node.
[[nodiscard]] std::string_view first_key(const request& commands);

/// Returns the name and arguments of each command, which refer to the memory of the request.
[[nodiscard]] std::vector<std::vector<std::string_view>> split_commands(const request& commands);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
