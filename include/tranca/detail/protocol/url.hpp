#pragma once

// The syntax of Redis URLs. connection_options::parse() documents them, and interprets their parts.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include <tranca/detail/util/durations.hpp>
#include <tranca/detail/util/parsing.hpp>
#include <tranca/detail/util/strings.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

enum class url_target { server, unix_socket, sentinels, cluster };

struct url_scheme {
    std::string_view name;
    url_target target;
    bool uses_tls;
};

inline constexpr std::array<url_scheme, 14> url_schemes{{
    {"redis", url_target::server, false},
    {"tcp", url_target::server, false},
    {"rediss", url_target::server, true},
    {"valkey", url_target::server, false},
    {"valkeys", url_target::server, true},
    {"unix", url_target::unix_socket, false},
    {"redis-sentinel", url_target::sentinels, false},
    {"rediss-sentinel", url_target::sentinels, true},
    {"valkey-sentinel", url_target::sentinels, false},
    {"valkeys-sentinel", url_target::sentinels, true},
    {"redis-cluster", url_target::cluster, false},
    {"rediss-cluster", url_target::cluster, true},
    {"valkey-cluster", url_target::cluster, false},
    {"valkeys-cluster", url_target::cluster, true},
}};

/// The parts of `scheme://userinfo@hosts/path?query`, which are still percent-encoded.
struct url_parts {
    url_scheme scheme{};
    std::string_view userinfo;
    std::string_view hosts;
    std::string_view path;  ///< Begins with its slash, unless it is empty.
    std::string_view query;
};

// The message never quotes the URL, because any part of it may belong to a password that was not percent-encoded.
[[noreturn]] inline void reject_url(const std::string& reason) {
    throw error(errc::invalid_url, "invalid Redis URL: " + reason);
}

[[nodiscard]] inline std::string percent_decode(std::string_view text, const std::string& part) {
    std::string result;
    for (std::size_t i = 0; i < text.size(); ++i) {
        unsigned value = static_cast<unsigned char>(text[i]);
        if (text[i] == '%') {
            const auto digits = text.substr(i + 1, 2);
            const auto [end, failure] = std::from_chars(digits.data(), digits.data() + digits.size(), value, 16);
            if (failure != std::errc{} || end != digits.data() + 2)
                reject_url("a % in the " + part + " is not followed by two hexadecimal digits");
            i += 2;
        }
        result += static_cast<char>(value);
    }
    return result;
}

[[nodiscard]] inline milliseconds duration_with_unit(std::string_view text, const std::string& option) {
    const auto digits = text.substr(0, text.find_first_not_of("0123456789"));
    const auto unit = text.substr(digits.size());
    const auto number = parse_integer<std::int64_t>(digits);
    if (!number || (unit != "ms" && unit != "s"))
        reject_url(option + " must be a number with its unit, as in 500ms or 2s");
    if (*number > longest_duration.count()) reject_url(option + " is too long");
    return unit == "s" ? milliseconds{std::chrono::seconds{*number}} : milliseconds{*number};
}

[[nodiscard]] inline int non_negative_integer(std::string_view text, const std::string& part) {
    const auto number = parse_integer<int>(text);
    if (!number || *number < 0) reject_url(part + " must be a non-negative integer");
    return *number;
}

// Anything more than "host:port" needs a scheme, so that a mistyped "rediss:" never sends a password without TLS.
[[nodiscard]] inline bool is_host_and_port(std::string_view text) {
    const auto colon = text.rfind(':');
    return colon != std::string_view::npos && text.find_first_of("/@?") == std::string_view::npos &&
           parse_integer<unsigned>(text.substr(colon + 1)).has_value();
}

[[nodiscard]] inline url_scheme take_scheme(std::string_view& url) {
    if (is_host_and_port(url)) return url_schemes.front();
    for (const auto& scheme : url_schemes) {
        const auto prefix = std::string{scheme.name} + "://";
        if (!starts_with(url, prefix)) continue;
        url.remove_prefix(prefix.size());
        return scheme;
    }
    reject_url(
        "it must be host:port, or begin with redis://, rediss://, valkey://, valkeys://, redis-sentinel://, "
        "redis-cluster://, unix:// or tcp://");
}

/// Throws errc::invalid_url if the URL is malformed.
[[nodiscard]] inline url_parts split_url(std::string_view url) {
    if (url.empty())
        reject_url("it is empty or unset; pass a URL such as redis://localhost, or set the variable that holds it");
    url_parts parts;
    parts.scheme = take_scheme(url);
    auto authority = take_until(url, "/?#");
    if (url.find('@') != std::string_view::npos)
        reject_url(
            "an @ follows a /, ? or #: those must be written %2F, %3F and %23 in a user or password, and @ as %40");
    if (url.find('#') != std::string_view::npos) reject_url("it has a #, which must be written %23");

    if (const auto at = authority.rfind('@'); at != std::string_view::npos) {
        parts.userinfo = authority.substr(0, at);
        authority.remove_prefix(at + 1);
    }
    parts.hosts = authority;
    parts.path = take_item(url, "?");
    parts.query = url;
    return parts;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
