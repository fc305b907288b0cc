#pragma once

#include <tranca/reply.hpp>

#include <tranca/detail/protocol/error_reply.hpp>
#include <tranca/detail/protocol/hiredis.hpp>
#include <tranca/detail/util/parsing.hpp>
#include <tranca/detail/util/real_numbers.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

namespace detail {

/// Returns true for an array, and for a RESP3 map or set, which hiredis stores in the same way.
[[nodiscard]] inline bool is_array(const redisReply& received) noexcept {
#if HIREDIS_MAJOR >= 1
    if (received.type == REDIS_REPLY_MAP || received.type == REDIS_REPLY_SET) return true;
#endif
    return received.type == REDIS_REPLY_ARRAY;
}

/// Returns the contents of a string or a RESP3 number, and an empty string for any other reply.
[[nodiscard]] inline std::string_view string_in(const redisReply& received) noexcept {
    const bool is_string =
        received.str != nullptr && received.type != REDIS_REPLY_ERROR && received.type != REDIS_REPLY_STATUS;
    return is_string ? std::string_view{received.str, received.len} : std::string_view{};
}

/// Describes a reply for a message. The contents of a string are left out, because they may be secret.
[[nodiscard]] inline std::string describe(const redisReply& received) {
    if (is_array(received)) return "an array of size " + std::to_string(received.elements);
    switch (received.type) {
    case REDIS_REPLY_NIL: return "nil";
    case REDIS_REPLY_INTEGER: return "the integer " + std::to_string(received.integer);
    case REDIS_REPLY_STATUS: return "the status " + printable({received.str, received.len});
    case REDIS_REPLY_ERROR: return "the error " + error_from_reply({received.str, received.len}).text();
    default: return received.str != nullptr ? "a string" : "a RESP3 value";
    }
}

}  // namespace detail

TRANCA_INLINE reply::reply(redisReply* received) : reply(std::shared_ptr<redisReply>{received, ::freeReplyObject}) {}

TRANCA_INLINE reply::reply(std::shared_ptr<const redisReply> received) : reply_(std::move(received)) {
    if (!reply_) throw error(errc::connection_lost, "the client returned no reply", effect::in_doubt);
}

TRANCA_INLINE bool reply::is_nil() const noexcept { return reply_->type == REDIS_REPLY_NIL; }

TRANCA_INLINE bool reply::is_error() const noexcept { return reply_->type == REDIS_REPLY_ERROR; }

TRANCA_INLINE bool reply::succeeded() const {
    if (is_nil()) return false;
    if (reply_->type == REDIS_REPLY_STATUS && text() == "OK") return true;
    const bool is_flag = reply_->type == REDIS_REPLY_INTEGER && (integer() == 0 || integer() == 1);
    if (!is_flag) reject("OK, nil, 1 or 0");
    return integer() == 1;
}

TRANCA_INLINE std::int64_t reply::integer() const {
    if (reply_->type == REDIS_REPLY_INTEGER) return reply_->integer;
    const auto number = detail::parse_integer<std::int64_t>(detail::string_in(*reply_));
    if (!number) reject("an integer");
    return *number;
}

TRANCA_INLINE double reply::real() const {
    if (reply_->type == REDIS_REPLY_INTEGER) return static_cast<double>(reply_->integer);
    const auto number = detail::parse_real(detail::string_in(*reply_));
    if (!number) reject("a number");
    return *number;
}

TRANCA_INLINE std::string reply::text() const {
    if (reply_->str == nullptr) reject("a string");
    return {reply_->str, reply_->len};
}

TRANCA_INLINE std::size_t reply::size() const noexcept { return reply_->elements; }

TRANCA_INLINE reply reply::operator[](std::size_t index) const {
    if (index >= size()) reject("an array with an element at index " + std::to_string(index));
    return reply{*this, reply_->element[index]};
}

TRANCA_INLINE reply::iterator reply::begin() const {
    if (!detail::is_array(*reply_) && !is_nil()) reject("an array");
    return {reply_, 0};
}

TRANCA_INLINE reply::iterator reply::end() const noexcept { return {reply_, size()}; }

TRANCA_INLINE void reply::reject(const std::string& expected) const {
    throw error(errc::protocol, "expected " + expected + ", but got " + detail::describe(*reply_));
}

}  // namespace TRANCA_ABI
}  // namespace tranca
