#pragma once

// Keys, and the requests and replies of commands that you send yourself: see client::command().

#include <tranca/detail/common/require_cxx20.hpp>

#include <array>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include <tranca/version.hpp>

struct redisReply;

namespace tranca::inline v2 {

namespace detail {
class script;
class token;
}  // namespace detail

/// The name of something in Redis: any bytes, used as they are. It does not convert to or from a string, so that it
/// cannot be confused with a token.
///
///     tranca::key name{"lock:invoice 7%"};
///     name.printable();   // lock:invoice 7%  - for error texts: short, with unusual bytes escaped
class TRANCA_API key {
public:
    /// The longest key accepted, in bytes; Redis takes more, but a longer lock name is surely a mistake.
    static constexpr std::size_t max_size = std::size_t{1} << 20;

    /// Throws errc::invalid_argument if `bytes` is empty or longer than max_size. No I/O.
    explicit key(std::string bytes);

    /// As it is in Redis. No I/O.
    [[nodiscard]] std::string_view bytes() const noexcept { return bytes_; }

    /// For people: odd bytes in hexadecimal, shortened to about 100 characters. No I/O.
    [[nodiscard]] std::string printable() const;

    friend bool operator==(const key&, const key&) = default;

private:
    std::string bytes_;
};

/// The types of a command's arguments: text, whole numbers, keys and milliseconds.
template <class T>
concept request_argument = (std::convertible_to<const T&, std::string_view> && !std::same_as<T, std::nullptr_t>) ||
                           (std::integral<T> && !std::same_as<T, bool>) || std::same_as<T, key> ||
                           std::same_as<T, detail::token> || std::derived_from<T, std::chrono::milliseconds>;

/// One command for Redis or a pipeline of several. Arguments may hold any bytes. Not thread-safe; no I/O.
///
///     tranca::request one{"SET", name, token, "NX", "PX", 10'000};
///     tranca::request two{"GET", "a"};
///     two.add("PTTL", "a");                  // a pipeline: two commands, one write
class TRANCA_API request {
public:
    request() = default;

    /// One command, as `request{"GET", "a"}`.
    template <request_argument... Arguments>
        requires(sizeof...(Arguments) > 0)
    explicit request(const Arguments&... arguments) { add(arguments...); }

    /// Appends a command.
    template <request_argument... Arguments>
        requires(sizeof...(Arguments) > 0)
    request& add(const Arguments&... arguments) { return add_all(std::array{std::string_view{text_of(arguments)}...}); }

    /// Appends a command whose number of arguments is known at run time only. Throws errc::invalid_argument if there
    /// are none: the server would not reply.
    request& add_all(std::span<const std::string_view> arguments);

    /// Appends the commands of another request.
    request& add_request(const request& other);

    /// How many commands there are.
    [[nodiscard]] std::size_t size() const noexcept { return size_; }

    /// What goes over the wire.
    [[nodiscard]] std::string_view bytes() const noexcept { return buffer_; }

    /// For people: a command's name and its key, as in `SET "lock:a"`; never another argument, since those may be
    /// tokens or passwords. For MULTI it is the command that follows.
    [[nodiscard]] std::string describe(std::size_t index = 0) const;

private:
    friend class detail::script;

    static std::string_view text_of(std::string_view bytes) noexcept { return bytes; }
    static std::string_view text_of(const key& name) noexcept { return name.bytes(); }
    static std::string_view text_of(const detail::token& owner) noexcept;
    static std::string text_of(std::integral auto number) { return std::to_string(+number); }
    static std::string text_of(std::chrono::milliseconds duration) { return text_of(duration.count()); }

    std::string buffer_;  // The commands, encoded in RESP.
    std::size_t size_ = 0;
    const detail::script* script_ = nullptr;  // set if script::call() made the first command
};

/// Points to a reply or to an element of one. As cheap to copy as a pointer; no I/O.
class TRANCA_API reply_view {
public:
    /// The types of the Redis protocol.
    enum class kind { nil, integer, text, status, error, array };

    /// Its type.
    [[nodiscard]] kind type() const noexcept;

    /// Nothing was there.
    [[nodiscard]] bool is_nil() const noexcept { return type() == kind::nil; }

    /// The server refused the command; text() says why.
    [[nodiscard]] bool is_error() const noexcept { return type() == kind::error; }

    /// True for the status reply "OK".
    [[nodiscard]] bool is_ok() const noexcept;

    /// The number; throws errc::protocol if this is not an integer reply.
    [[nodiscard]] std::int64_t integer() const;

    /// The bytes of a text, status or error reply; throws errc::protocol for any other kind.
    [[nodiscard]] std::string_view text() const;

    /// How many elements an array has; throws errc::protocol if this is not an array.
    [[nodiscard]] std::size_t size() const;

    /// An element of an array; throws errc::protocol if there is none.
    [[nodiscard]] reply_view operator[](std::size_t index) const;

protected:
    /// `raw` must outlive it.
    explicit reply_view(const redisReply* raw) noexcept : raw_(raw) {}

private:
    const redisReply* raw_;
};

/// A reply of Redis, and the memory it lives in. Move-only.
///
///     auto value = redis.command("GET", "a");
///     if (!value.is_nil()) use(value.text());
///
/// Asking for the wrong kind throws errc::protocol. The kinds of RESP3 are read as those of RESP2: maps and sets are
/// arrays, doubles and big numbers text, booleans integers, null is nil. Pushes are skipped. A reply_view must not
/// outlive its reply.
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
    reply operator[](std::size_t index) const&& = delete;

private:
    friend struct detail::internals;

    explicit reply(redisReply* raw) noexcept : reply_view(raw), memory_(raw) {}

    struct freed_by_hiredis {
        void operator()(redisReply* raw) const noexcept;
    };

    std::unique_ptr<redisReply, freed_by_hiredis> memory_;
};

}  // namespace tranca::inline v2
