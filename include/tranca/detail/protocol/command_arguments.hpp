#pragma once

// Finds the keys and options in the application's Redis commands. A command must have at least its name.

#include <cstddef>
#include <initializer_list>
#include <string_view>

#include <tranca/detail/protocol/commands.hpp>
#include <tranca/detail/util/parsing.hpp>
#include <tranca/detail/util/strings.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Returns up to `count` words, starting at the index `first`.
[[nodiscard]] inline command_words slice(const command_words& command, std::size_t first, std::size_t count,
                                         std::size_t stride = 1) {
    command_words words;
    for (auto i = first; i < command.size() && words.size() < count; i += stride)
        words.push_back(command[i]);
    return words;
}

/// Returns the keys of a command such as EVAL, which has `numkeys` at the index `at`, followed by the keys.
[[nodiscard]] inline command_words counted_keys(const command_words& command, std::size_t at, std::size_t stride = 1) {
    if (at >= command.size()) return {};
    return slice(command, at + 1, parse_integer<std::size_t>(command[at]).value_or(0), stride);
}

/// Searches for any of `keywords`, starting at the index `first`. Returns the index after the match, or the size of the
/// command if there is no match.
[[nodiscard]] inline std::size_t index_after(const command_words& command, std::size_t first,
                                             std::initializer_list<std::string_view> keywords) noexcept {
    for (auto i = first; i < command.size(); ++i)
        if (is_one_of(command[i], keywords)) return i + 1;
    return command.size();
}

/// Like index_after() for an option of XREAD or XREADGROUP. Skips the names of the group and the consumer, which could
/// be spelled like an option.
[[nodiscard]] inline std::size_t index_after_option(const command_words& read, std::string_view option) noexcept {
    for (std::size_t i = 1; i < read.size(); ++i) {
        if (is_one_of(read[i], {option})) return i + 1;
        if (is_one_of(read[i], {"GROUP"})) i += 2;
    }
    return read.size();
}

/// Returns whether a command may wait on the server for something to happen.
[[nodiscard]] inline bool may_block(const command_words& command) noexcept {
    if (is_one_of(command.front(), {"XREAD", "XREADGROUP"}))
        return index_after_option(command, "BLOCK") < index_after_option(command, "STREAMS");
    return is_one_of(command.front(), {"BLPOP", "BRPOP", "BRPOPLPUSH", "BLMOVE", "BLMPOP", "BZPOPMIN", "BZPOPMAX",
                                       "BZMPOP", "WAIT", "WAITAOF"});
}

/// Returns whether a command is known never to write. Only such commands may accompany an attempt to take a lock,
/// because the attempt may be repeated.
[[nodiscard]] inline bool only_reads(std::string_view name) noexcept {
    // clang-format off
    return is_one_of(name, {
        "EXISTS", "TYPE", "TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME", "DUMP", "SORT_RO", "TIME",
        "GET", "MGET", "GETRANGE", "STRLEN", "LCS", "GETBIT", "BITCOUNT", "BITPOS", "BITFIELD_RO",
        "HGET", "HMGET", "HGETALL", "HKEYS", "HVALS", "HLEN", "HEXISTS", "HSTRLEN", "HRANDFIELD", "HSCAN",
        "LINDEX", "LLEN", "LPOS", "LRANGE",
        "SCARD", "SISMEMBER", "SMISMEMBER", "SMEMBERS", "SRANDMEMBER", "SSCAN",
        "SDIFF", "SINTER", "SINTERCARD", "SUNION",
        "ZCARD", "ZCOUNT", "ZLEXCOUNT", "ZSCORE", "ZMSCORE", "ZRANK", "ZREVRANK", "ZRANDMEMBER", "ZSCAN",
        "ZRANGE", "ZRANGEBYSCORE", "ZRANGEBYLEX", "ZREVRANGE", "ZREVRANGEBYSCORE", "ZREVRANGEBYLEX",
        "ZDIFF", "ZINTER", "ZINTERCARD", "ZUNION",
        "XLEN", "XRANGE", "XREVRANGE", "XREAD", "XPENDING", "GEOPOS", "GEODIST", "GEOHASH", "GEOSEARCH", "JSON.GET"});
    // clang-format on
}

/// Returns the keys of a command. For a command that is not listed here, such as a module's or BLPOP, the first
/// argument is assumed to be the only key.
[[nodiscard]] inline command_words keys_of(const command_words& command) {
    const auto name = command.front();
    const auto all = command.size();
    if (runs_a_script(name) || is_one_of(name, {"BLMPOP", "BZMPOP"})) return counted_keys(command, 2);
    if (is_one_of(name, {"AUTH", "HELLO", "SCRIPT", "CLIENT", "SELECT", "PING", "ECHO", "CONFIG", "ACL", "FUNCTION",
                         "INFO", "CLUSTER", "TIME", "COMMAND", "PUBLISH", "PUBSUB", "KEYS", "SCAN"}))
        return {};
    if (is_one_of(name, {"DEL", "UNLINK", "EXISTS", "TOUCH", "MGET", "SDIFF", "SINTER", "SUNION", "SDIFFSTORE",
                         "SINTERSTORE", "SUNIONSTORE", "PFCOUNT", "PFMERGE"}))
        return slice(command, 1, all);
    if (is_one_of(name, {"RENAME", "RENAMENX", "COPY", "SMOVE", "LMOVE", "RPOPLPUSH", "ZRANGESTORE", "GEOSEARCHSTORE",
                         "LCS"}))
        return slice(command, 1, 2);
    if (is_one_of(name, {"MSET", "MSETNX"})) return slice(command, 1, all, 2);
    if (is_one_of(name, {"MSETEX"})) return counted_keys(command, 1, 2);
    if (is_one_of(name, {"BITOP"})) return slice(command, 2, all);
    if (is_one_of(name, {"OBJECT", "MEMORY", "XGROUP", "XINFO"})) return slice(command, 2, 1);
    if (is_one_of(name, {"ZDIFF", "ZINTER", "ZUNION", "ZINTERCARD", "SINTERCARD", "LMPOP", "ZMPOP"}))
        return counted_keys(command, 1);
    if (is_one_of(name, {"XREAD", "XREADGROUP"})) {
        const auto first = index_after_option(command, "STREAMS");
        return slice(command, first, (all - first) / 2);  // The other half are IDs.
    }

    command_words others;
    if (is_one_of(name, {"ZDIFFSTORE", "ZINTERSTORE", "ZUNIONSTORE"})) others = counted_keys(command, 2);
    if (is_one_of(name, {"SORT"})) others = slice(command, index_after(command, 2, {"STORE"}), 1);
    if (is_one_of(name, {"GEORADIUS", "GEORADIUSBYMEMBER"}))
        others = slice(command, index_after(command, 5, {"STORE", "STOREDIST"}), 1);
    auto keys = slice(command, 1, 1);
    keys.insert(keys.end(), others.begin(), others.end());
    return keys;
}

/// Returns the keys in which a command may store data. Reading, deleting and changing a TTL store nothing.
[[nodiscard]] inline command_words keys_written_by(const command_words& command) {
    const auto name = command.front();
    if (only_reads(name) || is_one_of(name, {"OBJECT", "MEMORY", "SUBSTR", "TOUCH", "SPUBLISH"})) return {};
    if (is_one_of(name, {"DEL", "UNLINK", "GETDEL", "DELEX", "DELIFEQ"})) return {};
    if (is_one_of(name, {"EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT", "PERSIST", "GETEX"})) return {};
    if (is_one_of(name, {"BITOP", "COPY", "RENAME", "RENAMENX"})) return slice(command, 2, 1);
    return keys_of(command);
}

/// Returns the key that selects the Cluster node for a command, or an empty string if it has none.
[[nodiscard]] inline std::string_view routing_key_of(const command_words& command) {
    const auto keys = keys_of(command);
    return keys.empty() ? "" : keys.front();
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
