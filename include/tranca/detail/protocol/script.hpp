#pragma once

// The requests of the library: calls of Lua scripts, and what the transport must know about a command. All functions
// are pure.

#include <algorithm>
#include <array>
#include <vector>

#include <tranca/detail/protocol/key.hpp>

namespace tranca::inline v2::detail {

/// A Lua script and the SHA-1 by which the server knows it. The library's scripts are in src/lua.
class script {
public:
    constexpr script(std::string_view sha1, std::string_view source) noexcept : text(source), sha1_(sha1) {}

    [[nodiscard]] constexpr std::string_view sha1() const noexcept { return sha1_; }

    /// Builds an EVALSHA request. A vector among the arguments stands for its elements.
    template <class Keys = std::initializer_list<std::string_view>>
    [[nodiscard]] request call(const Keys& keys, const auto&... arguments) const {
        return build(as_strings("EVALSHA"), as_strings(sha1_), as_strings(keys.size()), keys, as_strings(arguments)...);
    }

    /// Is the first command one that call() has made?
    [[nodiscard]] static bool starts_with_evalsha(const request& commands) { return commands.script_ != nullptr; }

    /// The same request with EVAL first, for a server that has replied NOSCRIPT. Others are returned unchanged.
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

/// Does it begin with MULTI?
[[nodiscard]] bool is_transaction(const request& commands);

/// The commands between MULTI and EXEC.
[[nodiscard]] inline request as_transaction(const request& commands) {
    return std::move(request{"MULTI"}.add_request(commands).add("EXEC"));
}

/// A copy for the Cluster node that an ASK has named. It has ASKING before each command, or once before a transaction.
[[nodiscard]] request with_asking(const request& commands);

/// The first key of the first command after any MULTI. It determines the Cluster node. Empty: it has none.
[[nodiscard]] std::string_view first_key(const request& commands);

/// Does any command change the meaning of later ones on its connection, as SELECT, MULTI and SUBSCRIBE do?
[[nodiscard]] bool changes_connection(const request& commands);

}  // namespace tranca::inline v2::detail
