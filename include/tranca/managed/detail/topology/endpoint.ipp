#include <tranca/managed/endpoint.hpp>

#include <fmt/format.h>

#include <tranca/detail/protocol/url.hpp>
#include <tranca/detail/system/resolver.hpp>
#include <tranca/managed/detail/protocol/key.hpp>
#include <tranca/managed/detail/protocol/lease_times.hpp>
#include <tranca/managed/detail/system/system.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace {

using detail::address_in;
using detail::database_number;
using detail::duration_with_unit;
using detail::reject_url;
using detail::take_item;
using transport = endpoint::transport;
using deployment = endpoint::deployment;

transport transport_of(const detail::url_scheme& scheme) {
    if (scheme.target == detail::url_target::unix_socket) return transport::unix_socket;
    return scheme.uses_tls ? transport::tls : transport::tcp;
}

deployment deployment_of(const detail::url_scheme& scheme) {
    if (scheme.target == detail::url_target::sentinels) return deployment::sentinel;
    return scheme.target == detail::url_target::cluster ? deployment::cluster : deployment::single;
}

[[noreturn]] void reject_endpoint(std::string_view text) { detail::reject_argument("endpoint: {}", text); }

// Accepts an optional zone ID, as in fe80::1%eth0.
bool is_ipv6(const std::string& text) { return detail::os::is_ipv6_address(text.substr(0, text.find('%'))); }

endpoint::address to_address(const detail::url_address& server) {
    if (server.has_brackets && !is_ipv6(server.host)) reject_url("the host in [ ] is not an IPv6 address");
    return {server.host, server.port};
}

void apply_address_map(endpoint& target, std::string_view entries) {
    while (!entries.empty()) {
        auto entry = take_item(entries, ",");
        if (entry.find('=') == std::string_view::npos)
            reject_url("address_map needs entries such as 10.0.0.1:6379=localhost:7000");
        const auto announced = to_address(address_in(take_item(entry, "="), 0));
        const bool is_new = target.address_map.emplace(announced, to_address(address_in(entry, 0))).second;
        if (!is_new) reject_url("address_map has two entries for one address");
    }
}

endpoint::address translate(const std::map<endpoint::address, endpoint::address>& map,
                            const endpoint::address& announced) {
    auto entry = map.find(announced);
    if (entry == map.end()) entry = map.find({announced.host, 0});
    if (entry == map.end()) return announced;
    return {entry->second.host, entry->second.port == 0 ? announced.port : entry->second.port};
}

void apply_option(endpoint& target, const std::string& name, const std::string& value) {
    if (name == "db") target.database = database_number(value);
    else if (name == "connect_timeout") target.connect_timeout = duration_with_unit(value, name);
    else if (name == "command_timeout") target.command_timeout = duration_with_unit(value, name);
    else if (name == "password_file") target.password_file = value;
    else if (name == "client_name") target.client_name = value;
    else if (name == "sentinel_user") target.sentinel_user = value;
    else if (name == "sentinel_password") target.sentinel_password = value;
    else if (name == "sentinel_password_file") target.sentinel_password_file = value;
    else if (name == "address_map") apply_address_map(target, value);
    else if (name == "sentinel_timeout") target.sentinel_timeout = duration_with_unit(value, name);
    else if (name == "check_every") target.check_every = duration_with_unit(value == "0" ? "0ms" : value, name);
    else
        reject_url(fmt::format("unknown option \"{}\"; see endpoint.hpp for the supported options",
                               detail::printable(name, 30)));
    if (name.starts_with("sentinel_") && target.servers != deployment::sentinel)
        reject_url(fmt::format("the option {} needs redis-sentinel://", name));
}

void apply_hosts(endpoint& target, const std::vector<detail::url_address>& hosts) {
    for (const auto& each : hosts)
        target.seeds.push_back(to_address(each));
    if (target.servers != deployment::single) target.host.clear();
    else if (!hosts.empty()) target = target.at(target.seeds.front());
}

bool has_control_or_space(std::string_view text) {
    return std::any_of(text.begin(), text.end(), [](char c) { return c <= ' ' || c > '~'; });
}

// C APIs truncate a string at a NUL byte, so they would verify the wrong name or read the wrong file.
void require_no_nul(std::string_view text, std::string_view what) {
    if (text.find('\0') != std::string_view::npos) reject_endpoint(fmt::format("{} contains a NUL byte", what));
}

void require_host(const std::string& host) {
    const bool is_name = host.find_first_of("/@[]:?#") == std::string::npos;
    if (host.empty() || has_control_or_space(host) || !(is_name || is_ipv6(host)))
        reject_endpoint("the host must be a name or an address");
}

void require_address(const std::string& host, std::uint16_t port) {
    require_host(host);
    if (port == 0) reject_endpoint("the port must not be 0");
}

void require_socket(const std::string& path) {
    if (path.empty()) reject_endpoint("a Unix socket needs a path");
    require_no_nul(path, "the path of the socket");
    if (path.size() > detail::os::max_unix_socket_path) reject_endpoint("the path of the socket is too long");
}

void require_tls(const tls_options& tls) {
    for (const auto* const each :
         {&tls.ca_file, &tls.ca_directory, &tls.certificate, &tls.private_key, &tls.server_name})
        require_no_nul(*each, "a TLS option");
    if (tls.certificate.empty() != tls.private_key.empty())
        reject_endpoint("certificate and private_key must be set together");
}

void require_seeds(const endpoint& where) {
    if (where.kind == transport::unix_socket)
        reject_endpoint("Unix sockets are not supported with Sentinel or Cluster");
    if (where.seeds.empty()) reject_endpoint("at least one seed host is required");
    for (const auto& each : where.seeds)
        require_address(each.host, each.port);
    for (const auto& [announced, reachable] : where.address_map) {
        require_host(announced.host);
        require_host(reachable.host);
    }
    if (where.servers == deployment::cluster) {
        if (where.database != 0) reject_endpoint("a Cluster supports only database 0");
        return;
    }
    if (where.master_name.empty()) reject_endpoint("a master name is required, as in redis-sentinel://host/mymaster");
    require_no_nul(where.master_name, "the name of the master");
    require_no_nul(where.sentinel_user, "sentinel_user");
    require_no_nul(where.sentinel_password_file, "sentinel_password_file");
    detail::require_positive(where.sentinel_timeout, "sentinel_timeout");
}

}  // namespace

endpoint endpoint::parse(std::string_view url) {
    const auto parts = detail::split_url(url, detail::url_user::managed);
    endpoint target{.kind = transport_of(parts.scheme),
                    .path = parts.socket_path,
                    .user = parts.user,
                    .password = parts.password,
                    .database = parts.database,
                    .tls = parts.tls,
                    .servers = deployment_of(parts.scheme),
                    .master_name = parts.master_name};
    apply_hosts(target, parts.hosts);
    for (const auto& [name, value] : parts.options)
        apply_option(target, name, value);
    target.validate();
    return target;
}

void endpoint::validate() const {
    detail::require_positive(connect_timeout, "connect_timeout");
    detail::require_positive(command_timeout, "command_timeout");
    detail::require_not_negative(check_every, "check_every");
    if (servers == deployment::single && !address_map.empty()) reject_endpoint("address_map needs Sentinel or Cluster");
    if (database < 0) reject_endpoint(fmt::format("the database ({}) must not be negative", database));
    require_no_nul(user, "the user");
    require_no_nul(password_file, "password_file");
    if (has_control_or_space(client_name)) reject_endpoint("client_name must be printable ASCII without spaces");
    require_tls(tls);
    if (servers != deployment::single) require_seeds(*this);
    else if (kind == transport::unix_socket) require_socket(path);
    else require_address(host, port);
}

endpoint endpoint::at(const address& server) const {
    auto single = *this;
    single.servers = deployment::single;
    single.seeds.clear();
    single.address_map.clear();
    const auto reachable = translate(address_map, server);
    single.host = reachable.host;
    single.port = reachable.port;
    return single;
}

std::string endpoint::printable() const {
    const auto is_this = [&](const detail::url_scheme& each) {
        return transport_of(each) == kind && deployment_of(each) == servers;
    };
    const auto scheme = std::ranges::find_if(detail::url_schemes, is_this);
    auto text = fmt::format("{}://", scheme == detail::url_schemes.end() ? "invalid" : scheme->name);
    // A user without a password may be a password that lacks its colon.
    const bool has_password = !password.empty() || !password_file.empty();
    if (!user.empty() && has_password) text += detail::printable(user) + "@";
    if (kind == transport::unix_socket)
        return text + detail::printable(path, 4 * detail::os::max_unix_socket_path) +
               (database == 0 ? "" : fmt::format("?db={}", database));
    const auto hosts = servers == deployment::single ? std::vector{address{host, port}} : seeds;
    for (const auto& each : hosts)
        text.append(&each == &hosts.front() ? "" : ",").append(detail::printable(each));
    if (servers == deployment::sentinel) text += "/" + detail::printable(master_name, 100);
    return database == 0 ? text : text + fmt::format("/{}", database);
}

std::string detail::printable(const endpoint::address& server) {
    const bool is_ipv6 = server.host.find(':') != std::string::npos;
    return fmt::format("{}:{}", is_ipv6 ? "[" + server.host + "]" : detail::printable(server.host), server.port);
}

}  // namespace tranca::inline TRANCA_ABI::managed
