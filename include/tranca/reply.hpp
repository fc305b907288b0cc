#pragma once

/// @file
/// Type-checked access to hiredis replies.

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <tranca/error.hpp>

struct redisReply;

namespace tranca {
inline namespace TRANCA_ABI {

/// Owns a redisReply and gives checked access to it. Replies are immutable and cheap to copy.
///
/// An accessor throws an error with errc::protocol if the reply has another type. Any number of threads may read a
/// reply concurrently.
class reply {
public:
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

    /// Returns the value of an integer reply.
    [[nodiscard]] std::int64_t integer() const;

    /// Returns a copy of a string, status or error reply.
    [[nodiscard]] std::string text() const;

    /// Returns the number of elements of an array, or zero for any other reply.
    [[nodiscard]] std::size_t size() const noexcept;

    /// Returns an element of an array. The element may outlive this object.
    [[nodiscard]] reply operator[](std::size_t index) const;

    /// Returns the underlying hiredis object.
    [[nodiscard]] const redisReply& native_handle() const noexcept { return *reply_; }

private:
    reply(const reply& array, const redisReply* element) noexcept : reply_(array.reply_, element) {}

    static void expect(bool has_type, const char* type);

    std::shared_ptr<const redisReply> reply_;
};

}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/protocol/reply.ipp>
#endif
