#pragma once

/// @file
/// Redis keys, and the requests and replies of commands that the application sends through a client.

#include <tranca/managed/detail/config.hpp>

#include <array>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include <tranca/arguments.hpp>

struct redisReply;

namespace tranca::inline TRANCA_ABI::managed {

namespace detail {
class script;
class token;
}  // namespace detail

/// A binary-safe Redis key. It does not convert implicitly to or from a string, so that it cannot be confused with an
/// owner token. Any number of threads may read a key concurrently.
///
/// @code
/// const tranca::managed::key name{"lock:invoices"};
/// redis.command("PTTL", name);
/// @endcode
class TRANCA_API key {
public:
    /// The maximum length of a key in bytes. Redis allows more, but a longer lock name is almost certainly a mistake.
    static constexpr std::size_t max_size = std::size_t{1} << 20;

    /// Creates a key that consists of exactly these bytes.
    /// @throws error with errc::invalid_argument if `bytes` is empty or longer than max_size.
    explicit key(std::string bytes);

    /// Returns the key as it is stored in Redis.
    [[nodiscard]] std::string_view bytes() const noexcept { return bytes_; }

    /// Lets a key be an argument of a command.
    template <std::same_as<tranca::detail::argument> Argument>
    operator Argument() const {
        return bytes_;
    }

    /// Formats the key for messages, with unprintable bytes escaped and a length of at most 100 characters.
    [[nodiscard]] std::string printable() const;

    /// Compares two keys byte by byte.
    friend bool operator==(const key&, const key&) = default;

private:
    std::string bytes_;
};

/// A type that can be an argument of a command: a string, an integer, a key or a duration in milliseconds.
template <class T>
concept request_argument = (std::convertible_to<const T&, std::string_view> && !std::same_as<T, std::nullptr_t>) ||
                           (std::integral<T> && !std::same_as<T, bool>) || std::same_as<T, key> ||
                           std::same_as<T, detail::token> || std::derived_from<T, std::chrono::milliseconds>;

/// One or more encoded Redis commands, whose arguments are binary-safe. This class is not thread-safe.
///
/// @code
/// tranca::managed::request commands{"INCR", "visits"};
/// commands.add("PEXPIRE", "visits", 10'000);
/// redis.transaction(commands);
/// @endcode
class TRANCA_API request {
public:
    /// Creates a request without any commands.
    request() = default;

    /// Creates a request with one command, from its name followed by its arguments.
    template <request_argument... Arguments>
        requires(sizeof...(Arguments) > 0)
    explicit request(const Arguments&... arguments) { add(arguments...); }

    /// Creates a request from commands that each have their own braces, such as `{{"INCRBY", a, 5}, {"DEL", b}}`.
    /// @throws error with errc::invalid_argument if a command is empty.
    request(std::initializer_list<arguments> commands) { add_list(commands); }

    /// Creates a request from a command_list or another container of commands.
    /// @throws error with errc::invalid_argument if a command is empty.
    template <class Range, class = detail::if_range_of<Range, arguments>>
    request(const Range& commands) {
        add_list(commands);
    }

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
    friend class detail::script;

    void add_list(const command_list& commands);

    static std::string_view text_of(std::string_view bytes) noexcept { return bytes; }
    static std::string_view text_of(const key& name) noexcept { return name.bytes(); }
    static std::string_view text_of(const detail::token& owner) noexcept;
    static std::string text_of(std::integral auto number) { return std::to_string(+number); }
    static std::string text_of(std::chrono::milliseconds duration) { return text_of(duration.count()); }

    std::string buffer_;  // The commands, encoded in RESP.
    std::size_t size_ = 0;
    const detail::script* script_ = nullptr;  // Set if script::call() created the first command.
};

/// A non-owning view of a reply or of one of its elements. It is as cheap to copy as a pointer, and must not outlive
/// the reply. Any number of threads may read it concurrently.
class TRANCA_API reply_view {
public:
    /// The reply types of the Redis protocol.
    enum class kind {
        nil,      ///< No value, as for a missing key.
        integer,  ///< A signed 64-bit integer.
        text,     ///< A bulk string.
        status,   ///< A simple string, such as "OK".
        error,    ///< An error message.
        array,    ///< A sequence of replies.
    };

    /// Returns the type of the reply.
    [[nodiscard]] kind type() const noexcept;

    /// Returns whether the reply is nil, as for a missing key.
    [[nodiscard]] bool is_nil() const noexcept { return type() == kind::nil; }

    /// Returns whether the reply is an error, whose message is text().
    [[nodiscard]] bool is_error() const noexcept { return type() == kind::error; }

    /// Returns whether the reply is the status "OK".
    [[nodiscard]] bool is_ok() const noexcept;

    /// Returns the value of an integer reply.
    /// @throws error with errc::protocol for any other type.
    [[nodiscard]] std::int64_t integer() const;

    /// Returns the bytes of a string, status or error reply.
    /// @throws error with errc::protocol for any other type.
    [[nodiscard]] std::string_view text() const;

    /// Returns the number of elements of an array.
    /// @throws error with errc::protocol for any other type.
    [[nodiscard]] std::size_t size() const;

    /// Returns an element of an array.
    /// @throws error with errc::protocol if the reply is not an array or `index` is out of range.
    [[nodiscard]] reply_view operator[](std::size_t index) const;

protected:
    /// Creates a view of `raw`, which must outlive it.
    explicit reply_view(const redisReply* raw) noexcept : raw_(raw) {}

private:
    const redisReply* raw_;
};

/// Owns a reply from Redis. A reply is move-only, and any number of threads may read it concurrently.
///
/// @code
/// const tranca::managed::reply value = redis.command("GET", "greeting");
/// if (!value.is_nil()) do_work(value.text());
/// @endcode
///
/// An accessor throws an error with errc::protocol if the reply has another type. RESP3 types are mapped to those of
/// RESP2, so maps and sets become arrays, doubles and big numbers become strings, booleans become integers, and null
/// becomes nil. Push messages are skipped.
class TRANCA_API reply : public reply_view {
public:
    /// Returns the bytes of a string, status or error reply, which stay valid for as long as this object.
    [[nodiscard]] std::string_view text() const& { return reply_view::text(); }

    /// Returns a copy for a temporary reply, so that `auto value = redis.command("GET", key).text();` is safe.
    [[nodiscard]] std::string text() const&& { return std::string{reply_view::text()}; }

    /// Returns an element of an array, which stays valid for as long as this object.
    [[nodiscard]] reply_view operator[](std::size_t index) const& { return reply_view::operator[](index); }

    /// Returns an element of a temporary array. The element takes over the array's memory.
    [[nodiscard]] reply operator[](std::size_t index) && {
        reply_view::operator=(reply_view::operator[](index));
        return std::move(*this);
    }

    /// Deleted because the element could not take over the memory of a const temporary, and would dangle.
    reply operator[](std::size_t index) const&& = delete;

private:
    friend struct detail::internals;

    explicit reply(redisReply* raw) noexcept : reply_view(raw), memory_(raw) {}

    struct hiredis_deleter {
        void operator()(redisReply* raw) const noexcept;
    };

    std::unique_ptr<redisReply, hiredis_deleter> memory_;
};

}  // namespace tranca::inline TRANCA_ABI::managed
