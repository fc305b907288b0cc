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
        detail::reject_url(std::string{parts.scheme.name} + ":// needs an adapter for your own Redis client");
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
        else detail::reject_url("the option \"" + detail::printable(name, 30) + "\" is unknown");
    }
    return options;
}

}  // namespace TRANCA_ABI
}  // namespace tranca
