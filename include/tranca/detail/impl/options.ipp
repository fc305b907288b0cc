#pragma once

#include <tranca/options.hpp>

#include <tranca/detail/protocol/url.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

[[nodiscard]] inline server_address address_in(std::string_view text, int default_port) {
    server_address server{{}, default_port};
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

[[nodiscard]] inline std::vector<server_address> addresses_in(const url_parts& url, int default_port) {
    if (url.userinfo.find('@') != std::string_view::npos)
        reject_url("more than one @: give the credentials once, before the first host, and encode @ as %40");
    std::vector<server_address> addresses;
    auto hosts = url.hosts;
    while (hosts.find(',') != std::string_view::npos)
        addresses.push_back(address_in(take_item(hosts, ","), default_port));
    addresses.push_back(address_in(hosts, default_port));
    return addresses;
}

/// Interprets the hosts and the path, whose meaning depends on the scheme.
inline void set_location(connection_options& options, const url_parts& url) {
    auto path = url.path.substr(url.path.empty() ? 0 : 1);
    switch (url.scheme.target) {
    case url_target::unix_socket:
        if (!url.hosts.empty() || url.path.empty())
            reject_url("unix:// is followed by the path of a socket, as in unix:///run/redis.sock");
        options.unix_socket = percent_decode(url.path, "path");
        return;
    case url_target::server: {
        if (url.hosts.find(',') != std::string_view::npos)
            reject_url("several hosts need redis-sentinel:// or redis-cluster://");
        const auto server = address_in(url.hosts, 6379);
        options.host = server.host;
        options.port = server.port;
        break;
    }
    case url_target::sentinels:
        options.sentinels = addresses_in(url, 26379);
        options.master_name = percent_decode(take_item(path, "/"), "name of the master");
        if (options.master_name.empty())
            reject_url("the name of the master must follow the sentinels, as in redis-sentinel://s1,s2,s3/name");
        break;
    case url_target::cluster: options.cluster = addresses_in(url, 6379); break;
    }
    if (!path.empty()) options.database = non_negative_integer(path, "the database");
}

/// Interprets one query parameter, and returns false if its name is unknown.
[[nodiscard]] inline bool set_parameter(connection_options& options, const std::string& name,
                                        const std::string& value) {
    const auto tls = [&]() -> tls_options& {
        if (!options.tls) reject_url("the option " + name + " needs rediss://");
        return *options.tls;
    };
    if (name == "verify" && value != "yes" && value != "no") reject_url("verify must be yes or no");

    if (name == "db") options.database = non_negative_integer(value, "the database");
    else if (name == "connect_timeout") options.connect_timeout = duration_with_unit(value, name);
    else if (name == "command_timeout") options.command_timeout = duration_with_unit(value, name);
    else if (name == "max_connections") options.max_connections = non_negative_integer(value, name);
    else if (name == "check_every") options.check_every = duration_with_unit(value, name);
    else if (name == "sentinel_user") options.sentinel_user = value;
    else if (name == "sentinel_password") options.sentinel_password = value;
    else if (name == "ca_file") tls().ca_file = value;
    else if (name == "ca_directory") tls().ca_directory = value;
    else if (name == "certificate") tls().certificate = value;
    else if (name == "private_key") tls().private_key = value;
    else if (name == "server_name") tls().server_name = value;
    else if (name == "verify") tls().verify = value == "yes";
    else return false;
    return true;
}

inline void set_parameters(connection_options& options, std::string_view query) {
    const bool has_password = query.find("sentinel_password") != std::string_view::npos;
    while (!query.empty()) {
        auto item = take_item(query, "&");
        if (item.empty()) continue;
        if (item.find('=') == std::string_view::npos) reject_url("an option has no value (name=value)");
        const std::string name{take_item(item, "=")};
        const bool is_known = set_parameter(options, name, percent_decode(item, "options"));
        if (is_known) continue;
        if (has_password) reject_url("an option is unknown, or an & in sentinel_password is not written %26");
        reject_url("the option \"" + printable(name, 30) + "\" is unknown");
    }
}

}  // namespace detail

TRANCA_INLINE connection_options connection_options::parse(std::string_view url) {
    const auto parts = detail::split_url(url);
    connection_options options;
    if (parts.scheme.uses_tls) options.tls.emplace();
    auto credentials = parts.userinfo;
    options.user = detail::percent_decode(detail::take_item(credentials, ":"), "user");
    options.password = detail::percent_decode(credentials, "password");
    detail::set_location(options, parts);
    detail::set_parameters(options, parts.query);
    return options;
}

}  // namespace TRANCA_ABI
}  // namespace tranca
