#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <tranca/managed/detail/config.hpp>
#include <tranca/reply.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// A non-owning view of a reply or of one of its elements. It is as cheap to copy as a pointer, and must not outlive
/// the reply. Any number of threads may read it concurrently.
class reply_view {
public:
    enum class kind {
        nil,      ///< No value, as for a missing key.
        integer,  ///< A signed 64-bit integer.
        text,     ///< A bulk string.
        status,   ///< A simple string, such as "OK".
        error,    ///< An error message.
        array,    ///< A sequence of replies.
    };

    [[nodiscard]] kind type() const noexcept;

    /// Returns whether the reply is nil, as for a missing key.
    [[nodiscard]] bool is_nil() const noexcept { return type() == kind::nil; }

    /// Returns whether the reply is an error, whose message is text().
    [[nodiscard]] bool is_error() const noexcept { return type() == kind::error; }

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

    const redisReply* raw_;
};

/// Owns a reply from Redis. Unlike the public tranca::reply, it is move-only and is read without copying.
///
/// An accessor throws an error with errc::protocol if the reply has another type. RESP3 types are mapped to those of
/// RESP2, so maps and sets become arrays, doubles and big numbers become strings, booleans become integers, and null
/// becomes nil. Push messages are skipped.
class owned_reply : public reply_view {
public:
    /// Takes ownership of a reply from hiredis.
    explicit owned_reply(redisReply* raw) noexcept : reply_view(raw), memory_(raw) {}

    /// Returns the bytes of a string, status or error reply, which stay valid for as long as this object.
    [[nodiscard]] std::string_view text() const& { return reply_view::text(); }

    /// Returns a copy for a temporary reply, so that the result cannot dangle.
    [[nodiscard]] std::string text() const&& { return std::string{reply_view::text()}; }

    /// Returns an element of an array, which stays valid for as long as this object.
    [[nodiscard]] reply_view operator[](std::size_t index) const& { return reply_view::operator[](index); }

    /// Returns an element of a temporary array. The element takes over the array's memory.
    [[nodiscard]] owned_reply operator[](std::size_t index) && {
        reply_view::operator=(reply_view::operator[](index));
        return std::move(*this);
    }

    /// Deleted because the element could not take over the memory of a const temporary, and would dangle.
    owned_reply operator[](std::size_t index) const&& = delete;

    /// Passes the reply to the application, without copying it.
    [[nodiscard]] reply share() &&;

private:
    struct hiredis_deleter {
        void operator()(redisReply* raw) const noexcept;
    };

    std::unique_ptr<redisReply, hiredis_deleter> memory_;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
