#pragma once

// The syntax of Redis URLs, which connection_options::parse() documents. That also interprets the query parameters
// other than those of TLS.

#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <tranca/detail/util/durations.hpp>
#include <tranca/detail/util/parsing.hpp>
#include <tranca/detail/util/strings.hpp>
#include <tranca/tls_options.hpp>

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

struct url_address {
    std::string host;
    std::uint16_t port;
};

/// The percent-decoded parts of a URL.
struct url_parts {
    url_scheme scheme{};
    std::string user;
    std::string password;
    std::vector<url_address> hosts;  // Empty only for a Unix socket.
    std::string socket_path;
    std::string master_name;
    int database = 0;
    tls_options tls;
    std::vector<std::pair<std::string, std::string>> options;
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

[[nodiscard]] inline int database_number(std::string_view text) {
    const auto number = parse_integer<int>(text);
    if (!number || *number < 0) reject_url("the database must be a non-negative integer");
    return *number;
}

[[nodiscard]] inline url_address address_in(std::string_view text, std::uint16_t default_port) {
    url_address server{{}, default_port};
    if (starts_with(text, "[")) {
        text.remove_prefix(1);
        server.host = percent_decode(take_until(text, "]"), "host");
        if (text.empty()) reject_url("the [ of an IPv6 address is not closed");
        text.remove_prefix(1);
        if (!text.empty() && !starts_with(text, ":")) reject_url("something other than a port follows the ]");
    } else {
        server.host = percent_decode(take_until(text, ":"), "host");
        if (text.find(':', 1) != std::string_view::npos) reject_url("an IPv6 address must be enclosed in [ ]");
    }
    if (server.host.empty()) reject_url("the host is missing");
    if (text.empty()) return server;
    const auto port = parse_integer<std::uint16_t>(text.substr(1));
    if (!port || *port == 0) reject_url("the port is not a number from 1 to 65535");
    server.port = *port;
    return server;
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

inline void parse_userinfo(url_parts& parts, std::string_view userinfo) {
    const bool has_host_list =
        parts.scheme.target == url_target::sentinels || parts.scheme.target == url_target::cluster;
    if (has_host_list && userinfo.find('@') != std::string_view::npos)
        reject_url("more than one @: give the credentials once, before the first host, and encode @ as %40");
    parts.user = percent_decode(take_item(userinfo, ":"), "user");
    parts.password = percent_decode(userinfo, "password");
}

inline void parse_hosts(url_parts& parts, std::string_view hosts) {
    if (parts.scheme.target == url_target::unix_socket) {
        if (!hosts.empty()) reject_url("unix:// is followed by the path of a socket, as in unix:///run/redis.sock");
        return;
    }
    const std::uint16_t default_port = parts.scheme.target == url_target::sentinels ? 26379 : 6379;
    for (auto commas = std::count(hosts.begin(), hosts.end(), ','); commas >= 0; --commas)
        parts.hosts.push_back(address_in(take_item(hosts, ","), default_port));
    if (parts.scheme.target == url_target::server && parts.hosts.size() > 1)
        reject_url("several hosts need redis-sentinel:// or redis-cluster://");
}

inline void parse_path(url_parts& parts, std::string_view path) {
    if (parts.scheme.target == url_target::unix_socket) {
        parts.socket_path = percent_decode(path, "path");
        return;
    }
    if (parts.scheme.target == url_target::sentinels && !path.empty()) {
        path.remove_prefix(1);
        parts.master_name = percent_decode(take_until(path, "/"), "name of the master");
    }
    if (path.size() > 1) parts.database = database_number(path.substr(1));
}

/// Returns false if the option is not about TLS.
[[nodiscard]] inline bool parse_tls_option(url_parts& parts, std::string_view name, const std::string& value) {
    if (name == "ca_file") parts.tls.ca_file = value;
    else if (name == "ca_directory") parts.tls.ca_directory = value;
    else if (name == "certificate") parts.tls.certificate = value;
    else if (name == "private_key") parts.tls.private_key = value;
    else if (name == "server_name") parts.tls.server_name = value;
    else if (name == "verify") parts.tls.verify = value != "no";
    else return false;
    if (!parts.scheme.uses_tls) reject_url("the option " + std::string{name} + " needs rediss://");
    if (name == "verify" && value != "yes" && value != "no") reject_url("verify must be yes or no");
    return true;
}

inline void parse_query(url_parts& parts, std::string_view query) {
    while (!query.empty()) {
        auto item = take_item(query, "&");
        if (item.empty()) continue;
        if (item.find('=') == std::string_view::npos) reject_url("an option has no value (name=value)");
        const auto name = take_item(item, "=");
        const auto value = percent_decode(item, "options");
        const bool is_tls_option = parse_tls_option(parts, name, value);
        if (!is_tls_option) parts.options.emplace_back(name, value);
    }
}

/// Throws errc::invalid_url if the URL is malformed.
[[nodiscard]] inline url_parts split_url(std::string_view url) {
    url_parts parts;
    parts.scheme = take_scheme(url);
    auto authority = take_until(url, "/?#");
    if (url.find('@') != std::string_view::npos)
        reject_url(
            "an @ follows a /, ? or #: those must be written %2F, %3F and %23 in a user or password, and @ as %40");
    if (const auto at = authority.rfind('@'); at != std::string_view::npos) {
        parse_userinfo(parts, authority.substr(0, at));
        authority.remove_prefix(at + 1);
    }
    if (url.find('#') != std::string_view::npos) reject_url("it has a #, which must be written %23");
    parse_hosts(parts, authority);
    parse_path(parts, take_item(url, "?"));
    parse_query(parts, url);
    return parts;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
