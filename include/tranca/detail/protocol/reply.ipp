#pragma once

#include <tranca/reply.hpp>

#include <tranca/detail/protocol/hiredis.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

TRANCA_INLINE reply::reply(redisReply* received) : reply(std::shared_ptr<redisReply>{received, ::freeReplyObject}) {}

TRANCA_INLINE reply::reply(std::shared_ptr<const redisReply> received) : reply_(std::move(received)) {
    if (!reply_) throw error(errc::connection_lost, "the client returned no reply", effect::in_doubt);
}

TRANCA_INLINE bool reply::is_nil() const noexcept { return reply_->type == REDIS_REPLY_NIL; }

TRANCA_INLINE bool reply::is_error() const noexcept { return reply_->type == REDIS_REPLY_ERROR; }

TRANCA_INLINE bool reply::succeeded() const {
    if (is_nil()) return false;
    if (reply_->type == REDIS_REPLY_STATUS && text() == "OK") return true;
    expect(reply_->type == REDIS_REPLY_INTEGER && (integer() == 0 || integer() == 1), "OK, nil, 1 or 0");
    return integer() == 1;
}

TRANCA_INLINE std::int64_t reply::integer() const {
    expect(reply_->type == REDIS_REPLY_INTEGER, "an integer");
    return reply_->integer;
}

TRANCA_INLINE std::string reply::text() const {
    expect(reply_->str != nullptr, "a string");
    return {reply_->str, reply_->len};
}

TRANCA_INLINE std::size_t reply::size() const noexcept { return reply_->elements; }

TRANCA_INLINE reply reply::operator[](std::size_t index) const {
    expect(index < size(), "an array with more elements");
    return reply{*this, reply_->element[index]};
}

TRANCA_INLINE void reply::expect(bool has_type, const char* type) {
    if (!has_type) throw error(errc::protocol, std::string{"expected "} + type);
}

}  // namespace TRANCA_ABI
}  // namespace tranca
