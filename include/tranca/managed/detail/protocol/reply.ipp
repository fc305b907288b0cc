// Implements replies and their parser. The managed locks use hiredis for nothing else.

#include <tranca/managed/detail/protocol/reply_parser.hpp>

#include <tranca/detail/protocol/array_limits.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

[[noreturn]] void throw_unexpected_type(const char* wanted) {
    throw error(errc::protocol, std::string{"unexpected reply: expected "} + wanted);
}

}  // namespace

reply_view::kind reply_view::type() const noexcept {
    switch (raw_->type) {
    case REDIS_REPLY_NIL: return kind::nil;
    case REDIS_REPLY_INTEGER: return kind::integer;
    case REDIS_REPLY_STATUS: return kind::status;
    case REDIS_REPLY_ERROR: return kind::error;
    case REDIS_REPLY_ARRAY: return kind::array;
#ifdef REDIS_REPLY_MAP  // RESP3 types exist since hiredis 1.0.
    case REDIS_REPLY_MAP:
    case REDIS_REPLY_SET:
    case REDIS_REPLY_ATTR:
    case REDIS_REPLY_PUSH: return kind::array;
    case REDIS_REPLY_BOOL: return kind::integer;
#endif
    default: return kind::text;  // Bulk strings, and RESP3 doubles, big numbers and verbatim strings.
    }
}

bool reply_view::is_ok() const noexcept {
    return type() == kind::status && std::string_view{raw_->str, static_cast<std::size_t>(raw_->len)} == "OK";
}

std::int64_t reply_view::integer() const {
    if (type() != kind::integer) throw_unexpected_type("a number");
    return raw_->integer;
}

std::string_view reply_view::text() const {
    if (type() != kind::text && type() != kind::status && type() != kind::error) throw_unexpected_type("text");
    return {raw_->str, static_cast<std::size_t>(raw_->len)};
}

std::size_t reply_view::size() const {
    if (type() != kind::array) throw_unexpected_type("an array");
    return static_cast<std::size_t>(raw_->elements);
}

reply_view reply_view::operator[](std::size_t index) const {
    if (index >= size()) throw_unexpected_type("a longer array");
    return reply_view{raw_->element[index]};
}

reply owned_reply::share() && {
    const std::shared_ptr<const redisReply> whole_reply = std::move(memory_);
    return reply{std::shared_ptr<const redisReply>{whole_reply, raw_}};
}

void owned_reply::hiredis_deleter::operator()(redisReply* raw) const noexcept { ::freeReplyObject(raw); }

owned_reply parse_reply(std::string_view bytes) {
    reply_parser parser;
    parser.feed(bytes);
    auto parsed_reply = parser.next();
    if (!parsed_reply) throw error(errc::protocol, "decoding a reply: the input is incomplete");
    if (parser.has_bytes()) throw error(errc::protocol, "decoding a reply: unexpected trailing bytes");
    return std::move(*parsed_reply);
}

reply_parser::reply_parser() : reader_(::redisReaderCreate(), &::redisReaderFree) {
    if (!reader_) throw std::bad_alloc{};
    reader_->fn = limited_reply_functions();
}

void reply_parser::feed(std::string_view bytes) {
    if (bytes.empty()) return;
    if (::redisReaderFeed(reader_.get(), bytes.data(), bytes.size()) != REDIS_OK) throw std::bad_alloc{};
    unfinished_ += bytes.size();
}

bool reply_parser::has_bytes() const noexcept { return reader_->pos < reader_->len; }

std::optional<owned_reply> reply_parser::next() {
    while (has_bytes()) {
        void* raw = nullptr;
        if (::redisReaderGetReply(reader_.get(), &raw) != REDIS_OK)
            throw error(errc::protocol, std::string{"not a Redis reply: "} + reader_->errstr);
        if (raw == nullptr) return std::nullopt;
        unfinished_ = 0;
        owned_reply received{static_cast<redisReply*>(raw)};
#ifdef REDIS_REPLY_PUSH
        if (static_cast<redisReply*>(raw)->type == REDIS_REPLY_PUSH) continue;
#endif
        return received;
    }
    return std::nullopt;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
