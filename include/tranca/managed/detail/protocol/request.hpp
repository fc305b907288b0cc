#pragma once

#include <array>
#include <chrono>
#include <concepts>
#include <span>
#include <string>
#include <string_view>

#include <tranca/managed/key.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class script;
class token;

/// A type that can be an argument of a command: a string, an integer, a key or a duration in milliseconds.
template <class T>
concept request_argument = (std::convertible_to<const T&, std::string_view> && !std::same_as<T, std::nullptr_t>) ||
                           (std::integral<T> && !std::same_as<T, bool>) || std::same_as<T, key> ||
                           std::same_as<T, token> || std::derived_from<T, std::chrono::milliseconds>;

/// One or more encoded Redis commands, whose arguments are binary-safe. This class is not thread-safe.
class request {
public:
    request() = default;

    /// Creates a request with one command, from its name followed by its arguments.
    template <request_argument... Arguments>
        requires(sizeof...(Arguments) > 0)
    explicit request(const Arguments&... arguments) { add(arguments...); }

    /// Appends a command, given as its name followed by its arguments, and returns this request.
    template <request_argument... Arguments>
        requires(sizeof...(Arguments) > 0)
    request& add(const Arguments&... arguments) { return add_all(std::array{std::string_view{text_of(arguments)}...}); }

    /// Appends a command whose number of arguments is known only at run time, and returns this request.
    /// @throws error with errc::invalid_argument if `arguments` is empty, because the server would not reply.
    request& add_all(std::span<const std::string_view> arguments);

    /// Appends the commands of another request, and returns this request.
    request& add_request(const request& other);

    /// Returns the number of commands.
    [[nodiscard]] std::size_t size() const noexcept { return size_; }

    /// Returns the commands in the Redis wire format, RESP.
    [[nodiscard]] std::string_view bytes() const noexcept { return buffer_; }

    /// Describes a command for messages by its name and key, as in `SET "lock:a"`. Other arguments are omitted because
    /// they may be owner tokens or passwords.
    ///
    /// @param index The zero-based position of the command. For MULTI, the command after it is described.
    [[nodiscard]] std::string describe(std::size_t index = 0) const;

private:
    friend class script;

    static std::string_view text_of(std::string_view bytes) noexcept { return bytes; }
    static std::string_view text_of(const key& name) noexcept { return name.bytes(); }
    static std::string_view text_of(const token& owner) noexcept;
    static std::string text_of(std::integral auto number) { return std::to_string(+number); }
    static std::string text_of(std::chrono::milliseconds duration) { return text_of(duration.count()); }

    std::string buffer_;  // The commands, encoded in RESP.
    std::size_t size_ = 0;
    const script* script_ = nullptr;  // Set if script::call() created the first command.
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
