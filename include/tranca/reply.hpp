#pragma once

/// @file
/// Type-checked access to hiredis replies.

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <string>
#include <utility>

#include <tranca/error.hpp>

struct redisReply;

namespace tranca {
inline namespace TRANCA_ABI {

/// Owns a redisReply and gives checked access to it. Replies are immutable and cheap to copy.
///
/// @code
/// connection.command("SADD", "stock", "desk", "lamp");
/// for (const auto& item : connection.command("SMEMBERS", "stock")) do_work(item.text());
/// @endcode
///
/// If the reply has another type than an accessor expects, that throws an error with errc::protocol, which says what
/// has arrived instead. Any number of threads may read a reply concurrently.
class reply {
public:
    class iterator;

    /// Takes ownership of a reply from hiredis.
    /// @throws error with errc::connection_lost if `received` is null, which is how hiredis reports a failure.
    explicit reply(redisReply* received);

    /// Takes a reply that a std::shared_ptr or std::unique_ptr owns.
    /// @throws error with errc::connection_lost if `received` is null.
    explicit reply(std::shared_ptr<const redisReply> received);

    /// Returns whether the reply is nil, as for a missing key.
    [[nodiscard]] bool is_nil() const noexcept;

    /// Returns whether the reply is an error, whose message is text().
    [[nodiscard]] bool is_error() const noexcept;

    /// Returns the result of a conditional command such as SETNX or SET NX: true for 1 or OK, and false for 0 or nil.
    [[nodiscard]] bool succeeded() const;

    /// Returns an integer reply, or a string that is entirely a decimal integer, as GET and HGET return numbers.
    /// Anything else throws, including "9.99" and a number that does not fit.
    [[nodiscard]] std::int64_t integer() const;

    /// Returns `fallback` for nil, as for a missing key, and otherwise integer().
    [[nodiscard]] std::int64_t integer_or(std::int64_t fallback) const { return is_nil() ? fallback : integer(); }

    /// Returns a score, an integer, a RESP3 double, or a string that is entirely a decimal number or an infinity,
    /// whatever the locale. Anything else throws, including a number beyond the range of a double.
    [[nodiscard]] double real() const;

    /// Returns a copy of a string, status or error reply.
    [[nodiscard]] std::string text() const;

    /// Returns the number of elements of an array, or zero for any other reply.
    [[nodiscard]] std::size_t size() const noexcept;

    /// Returns an element of an array. The element may outlive this object.
    [[nodiscard]] reply operator[](std::size_t index) const;

    /// Returns an iterator to the first element of an array. Nil counts as an empty array, and any other reply throws.
    [[nodiscard]] iterator begin() const;

    [[nodiscard]] iterator end() const noexcept;

    /// Returns the underlying hiredis object.
    [[nodiscard]] const redisReply& native_handle() const noexcept { return *reply_; }

private:
    reply(const reply& array, const redisReply* element) noexcept : reply_(array.reply_, element) {}

    [[noreturn]] void reject(const std::string& expected) const;

    std::shared_ptr<const redisReply> reply_;
};

/// An input iterator over the elements of an array, which keeps that array alive.
class reply::iterator {
public:
    /// @cond INTERNAL
    using iterator_category = std::input_iterator_tag;
    using value_type = reply;
    using difference_type = std::ptrdiff_t;
    using reference = reply;

    struct pointer {
        const reply* operator->() const noexcept { return &element; }
        reply element;
    };

    iterator() = default;

    reply operator*() const { return reply{array_}[index_]; }
    pointer operator->() const { return {**this}; }

    iterator& operator++() noexcept {
        ++index_;
        return *this;
    }

    iterator operator++(int) noexcept { return {array_, index_++}; }

    bool operator==(const iterator& other) const noexcept { return index_ == other.index_; }
    bool operator!=(const iterator& other) const noexcept { return index_ != other.index_; }
    /// @endcond

private:
    friend class reply;

    iterator(std::shared_ptr<const redisReply> array, std::size_t index) noexcept
        : array_(std::move(array)), index_(index) {}

    std::shared_ptr<const redisReply> array_;
    std::size_t index_ = 0;
};

}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/impl/reply.ipp>
#endif
