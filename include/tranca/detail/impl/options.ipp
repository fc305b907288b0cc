#pragma once

#include <tranca/options.hpp>

#include <tranca/detail/protocol/url.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

TRANCA_INLINE connection_options connection_options::parse(std::string_view url) {
    const auto parts = detail::split_url(url);
    connection_options options;
    if (parts.scheme.target == detail::url_target::unix_socket) {
        if (parts.socket_path.empty()) detail::reject_url("a Unix socket needs a path");
        options.unix_socket = parts.socket_path;
    } else if (parts.scheme.target == detail::url_target::server) {
        options.host = parts.hosts.front().host;
        options.port = parts.hosts.front().port;
    } else {
        const bool is_cluster = parts.scheme.target == detail::url_target::cluster;
        if (!is_cluster && parts.master_name.empty())
            detail::reject_url(
                "the name of the master must follow the sentinels, as in redis-sentinel://s1,s2,s3/name");
        auto& seeds = is_cluster ? options.cluster : options.sentinels;
        for (const auto& each : parts.hosts)
            seeds.push_back({each.host, each.port});
        options.master_name = parts.master_name;
    }
    if (parts.scheme.uses_tls) options.tls = parts.tls;
    options.user = parts.user;
    options.password = parts.password;
    options.database = parts.database;
    for (const auto& [name, value] : parts.options) {
        if (name == "db") options.database = detail::database_number(value);
        else if (name == "connect_timeout") options.connect_timeout = detail::duration_with_unit(value, name);
        else if (name == "command_timeout") options.command_timeout = detail::duration_with_unit(value, name);
        else if (name == "max_connections") options.max_connections = detail::parse_integer<int>(value).value_or(0);
        else if (name == "check_every") options.check_every = detail::duration_with_unit(value, name);
        else if (name == "sentinel_user") options.sentinel_user = value;
        else if (name == "sentinel_password") options.sentinel_password = value;
        else if (url.find("sentinel_password") != std::string_view::npos)
            detail::reject_url("an option is unknown, or an & in sentinel_password is not written %26");
        else detail::reject_url("the option \"" + detail::printable(name, 30) + "\" is unknown");
    }
    return options;
}

}  // namespace TRANCA_ABI
}  // namespace tranca
