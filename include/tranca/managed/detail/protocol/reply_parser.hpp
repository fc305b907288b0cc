#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include <tranca/managed/detail/protocol/reply.hpp>

struct redisReader;

namespace tranca::inline TRANCA_ABI::managed::detail {

/// An incremental RESP parser.
class reply_parser {
public:
    reply_parser();
    void feed(std::string_view bytes);

    /// Returns the next reply, or nothing if more bytes are needed. Skips RESP3 push messages. Throws errc::protocol.
    [[nodiscard]] std::optional<owned_reply> next();
    [[nodiscard]] bool has_bytes() const noexcept;
    [[nodiscard]] std::size_t unfinished_bytes() const noexcept { return unfinished_; }

private:
    std::unique_ptr<redisReader, void (*)(redisReader*)> reader_;
    std::size_t unfinished_ = 0;  // The number of bytes fed since the last complete reply.
};

/// Parses a buffer that contains exactly one reply. Throws errc::protocol otherwise.
[[nodiscard]] owned_reply parse_reply(std::string_view bytes);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
