#pragma once

// The requests of the library: calls of Lua scripts, and what the transport must know about a command. All functions
// are pure.

#include <algorithm>
#include <array>

#include <tranca/detail/protocol/key.hpp>
#include <tranca/detail/util/sha1.hpp>

namespace tranca::inline v1::detail {

/// A Lua script for the server, which knows it by its SHA-1.
///
/// Scripts pass constants to redis.call() as strings ('2000'): converting a Lua number costs the server half a command.
class script {
public:
    constexpr explicit script(std::string_view source) noexcept : text(source), digits_(sha1_of(source)) {}

    [[nodiscard]] constexpr std::string_view sha1() const noexcept { return {digits_.data(), digits_.size()}; }

    /// Builds an EVALSHA. An argument may be a container of texts. Empty keys, and empty texts in a container, are left
    /// out.
    template <class Keys = std::initializer_list<std::string_view>>
    [[nodiscard]] request call(const Keys& keys, const auto&... arguments) const {
        return call_with(count(keys), keys, arguments...);
    }

    /// The same with the arguments as Redis wants them: the number of keys, the keys, and the others.
    [[nodiscard]] request call_with(const auto&... arguments) const {
        request command;
        command.script_ = this;
        command.begin_command(2 + (count(arguments) + ...));
        append(command, "EVALSHA");
        append(command, sha1());
        (append(command, arguments), ...);
        return command;
    }

    /// Is the first command one that call() has made?
    [[nodiscard]] static bool starts_with_evalsha(const request& commands) { return commands.script_ != nullptr; }

    /// The same request with EVAL first, for a server that has replied NOSCRIPT. Others are returned unchanged.
    [[nodiscard]] static request with_text(const request& commands);

    std::string_view text;

private:
    static std::size_t count(const request_argument auto&) { return 1; }
    static std::size_t count(const auto& texts) {
        return static_cast<std::size_t>(std::ranges::count_if(texts, [](const auto& item) { return !item.empty(); }));
    }
    static void append(request& to, const request_argument auto& argument) { to.append(argument); }
    static void append(request& to, const auto& texts) {
        for (const auto& item : texts)
            if (!item.empty()) to.append(item);
    }

    std::array<char, 40> digits_;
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

}  // namespace tranca::inline v1::detail
