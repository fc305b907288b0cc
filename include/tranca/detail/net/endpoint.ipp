#include <tranca/endpoint.hpp>

#include <array>

#include <fmt/format.h>

#include <tranca/detail/protocol/key.hpp>
#include <tranca/detail/protocol/lease_times.hpp>
#include <tranca/detail/system/system.hpp>

namespace tranca::inline v2_1 {

namespace {

using detail::parse_integer;
using detail::take_item;
using detail::take_until;
using transport = endpoint::transport;
using deployment = endpoint::deployment;

struct url_scheme {
    std::string_view name;
    transport kind;
    deployment servers;
};

constexpr std::array<url_scheme, 8> schemes{{
    {"redis", transport::tcp, deployment::single},
    {"tcp", transport::tcp, deployment::single},
    {"rediss", transport::tls, deployment::single},
    {"unix", transport::unix_socket, deployment::single},
    {"redis-sentinel", transport::tcp, deployment::sentinel},
    {"rediss-sentinel", transport::tls, deployment::sentinel},
    {"redis-cluster", transport::tcp, deployment::cluster},
    {"rediss-cluster", transport::tls, deployment::cluster},
}};

// The message never quotes the URL, because any part of it may belong to a password that was not percent-encoded.
[[noreturn]] void reject_url(std::string_view reason) {
    throw error(errc::invalid_url, fmt::format("invalid Redis URL: {}", reason));
}

[[noreturn]] void reject_endpoint(std::string_view text) { detail::reject_argument("endpoint: {}", text); }

std::string percent_decode(std::string_view text, std::string_view part) {
    std::string result;
    for (std::size_t i = 0; i < text.size(); ++i) {
        unsigned value = static_cast<unsigned char>(text[i]);
        if (text[i] == '%') {
            const auto digits = text.substr(i + 1, 2);
            const auto [end, failure] = std::from_chars(digits.data(), digits.data() + digits.size(), value, 16);
            if (failure != std::errc{} || end != digits.data() + 2)
                reject_url(fmt::format("a % in the {} is not followed by two hexadecimal digits", part));
            i += 2;
        }
        result += static_cast<char>(value);
    }
    return result;
}

milliseconds duration_with_unit(std::string_view text, std::string_view option) {
    const auto digits = text.substr(0, text.find_first_not_of("0123456789"));
    const auto unit = text.substr(digits.size());
    const auto number = parse_integer<std::int64_t>(digits);
    if (!number || (unit != "ms" && unit != "s"))
        reject_url(fmt::format("{} must be a number with its unit, as in 500ms or 2s", option));
    if (*number > detail::longest_duration.count()) reject_url(fmt::format("{} is too long", option));
    return unit == "s" ? milliseconds{std::chrono::seconds{*number}} : milliseconds{*number};
}

int database_number(std::string_view text) {
    const auto number = parse_integer<int>(text);
    if (!number || *number < 0) reject_url("the database must be a non-negative integer");
    return *number;
}

bool yes_or_no(std::string_view text, std::string_view option) {
    if (text != "yes" && text != "no") reject_url(fmt::format("{} must be yes or no", option));
    return text == "yes";
}

// Accepts an optional zone ID, as in fe80::1%eth0.
bool is_ipv6(const std::string& text) { return detail::os::is_ipv6_address(text.substr(0, text.find('%'))); }

endpoint::address address_in(std::string_view text, std::uint16_t default_port) {
    endpoint::address server{.port = default_port};
    if (text.starts_with('[')) {
        text.remove_prefix(1);
        server.host = percent_decode(take_until(text, "]"), "host");
        if (text.empty()) reject_url("the [ of an IPv6 address is not closed");
        if (!server.host.empty() && !is_ipv6(server.host)) reject_url("the host in [ ] is not an IPv6 address");
        text.remove_prefix(1);
        if (!text.empty() && !text.starts_with(':')) reject_url("something other than a port follows the ]");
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

void apply_address_map(endpoint& target, std::string_view entries) {
    while (!entries.empty()) {
        auto entry = take_item(entries, ",");
        if (entry.find('=') == std::string_view::npos)
            reject_url("address_map needs entries such as 10.0.0.1:6379=localhost:7000");
        const auto announced = address_in(take_item(entry, "="), 0);
        if (!target.address_map.emplace(announced, address_in(entry, 0)).second)
            reject_url("address_map has two entries for one address");
    }
}

endpoint::address translate(const std::map<endpoint::address, endpoint::address>& map,
                            const endpoint::address& announced) {
    auto entry = map.find(announced);
    if (entry == map.end()) entry = map.find({announced.host, 0});
    if (entry == map.end()) return announced;
    return {entry->second.host, entry->second.port == 0 ? announced.port : entry->second.port};
}

void apply_option(endpoint& target, std::string_view name, const std::string& value) {
    const auto tls = [&]() -> tls_options& {
        if (target.kind != transport::tls) reject_url(fmt::format("the option {} needs rediss://", name));
        return target.tls;
    };
    if (name == "db") target.database = database_number(value);
    else if (name == "connect_timeout") target.connect_timeout = duration_with_unit(value, name);
    else if (name == "command_timeout") target.command_timeout = duration_with_unit(value, name);
    else if (name == "password_file") target.password_file = value;
    else if (name == "client_name") target.client_name = value;
    else if (name == "ca_file") tls().ca_file = value;
    else if (name == "ca_directory") tls().ca_directory = value;
    else if (name == "certificate") tls().certificate = value;
    else if (name == "private_key") tls().private_key = value;
    else if (name == "server_name") tls().server_name = value;
    else if (name == "verify") tls().verify = yes_or_no(value, name);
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

void apply_query(endpoint& target, std::string_view query) {
    while (!query.empty()) {
        auto item = take_item(query, "&");
        if (item.empty()) continue;
        if (item.find('=') == std::string_view::npos) reject_url("an option has no value (name=value)");
        const auto name = take_item(item, "=");
        apply_option(target, name, percent_decode(item, "options"));
    }
}

void apply_userinfo(endpoint& target, std::string_view userinfo) {
    target.user = percent_decode(take_item(userinfo, ":"), "user");
    target.password = percent_decode(userinfo, "password");
}

void apply_hosts(endpoint& target, std::string_view hosts) {
    const std::uint16_t default_port = target.servers == deployment::sentinel ? 26379 : 6379;
    for (auto commas = std::ranges::count(hosts, ','); commas >= 0; --commas)
        target.seeds.push_back(address_in(take_item(hosts, ","), default_port));
    if (target.servers != deployment::single) target.host.clear();
    else if (target.seeds.size() == 1) target = target.at(target.seeds.front());
    else reject_url("several hosts need redis-sentinel:// or redis-cluster://");
}

void apply_path(endpoint& target, std::string_view path) {
    if (target.kind == transport::unix_socket) {
        target.path = percent_decode(path, "path");
        return;
    }
    if (target.servers == deployment::sentinel && !path.empty()) {
        path.remove_prefix(1);
        target.master_name = percent_decode(take_until(path, "/"), "name of the master");
    }
    if (path.size() > 1) target.database = database_number(path.substr(1));
}

bool has_control_or_space(std::string_view text) {
    return std::any_of(text.begin(), text.end(), [](char c) { return c <= ' ' || c > '~'; });
}

// C APIs truncate a string at a NUL byte, so they would verify the wrong name or read the wrong file.
void require_no_nul(std::string_view text, std::string_view what) {
    if (text.find('\0') != std::string_view::npos) reject_endpoint(fmt::format("{} contains a NUL byte", what));
}

void require_credentials(const std::string& user, const std::string& password) {
    require_no_nul(user, "the user");
    if (!user.empty() && password.empty()) reject_endpoint("there is a user but no password");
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
    if (path.size() > detail::os::max_socket_path()) reject_endpoint("the path of the socket is too long");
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
    require_credentials(where.sentinel_user,
                        where.sentinel_password_file.empty() ? where.sentinel_password : where.sentinel_password_file);
    require_no_nul(where.sentinel_password_file, "sentinel_password_file");
    detail::require_positive(where.sentinel_timeout, "sentinel_timeout");
}

// Anything more than "host:port" needs a scheme, so that a mistyped "rediss:" never sends a password without TLS.
bool is_host_and_port(std::string_view text) {
    const auto colon = text.rfind(':');
    return colon != std::string_view::npos && text.find_first_of("/@?") == std::string_view::npos &&
           parse_integer<unsigned>(text.substr(colon + 1)).has_value();
}

}  // namespace

endpoint endpoint::parse(std::string_view url) {
    if (is_host_and_port(url)) return parse(fmt::format("redis://{}", url));
    const auto colon = std::min(url.find("://"), url.size());
    const auto scheme = std::ranges::find(schemes, url.substr(0, colon), &url_scheme::name);
    if (colon == url.size() || scheme == schemes.end())
        reject_url(
            "it must be host:port, or begin with redis://, rediss://, unix://, tcp://, redis-sentinel:// or "
            "redis-cluster://");
    endpoint target{.kind = scheme->kind, .servers = scheme->servers};
    auto rest = url.substr(colon + 3);
    auto authority = take_until(rest, "/?#");
    if (rest.find('@') != std::string_view::npos)
        reject_url(
            "an @ follows a /, ? or #: those must be written %2F, %3F and %23 in a user or password, and @ as %40");
    if (const auto at = authority.rfind('@'); at != std::string_view::npos) {
        if (target.servers != deployment::single && authority.find('@') != at)
            reject_url("more than one @: give the credentials once, before the first host, and encode @ as %40");
        apply_userinfo(target, authority.substr(0, at));
        authority.remove_prefix(at + 1);
    }
    if (rest.find('#') != std::string_view::npos) reject_url("it has a #, which must be written %23");
    if (target.kind != transport::unix_socket) apply_hosts(target, authority);
    else if (!authority.empty())
        reject_url("unix:// is followed by the path of a socket, as in unix:///run/redis.sock");
    apply_path(target, take_item(rest, "?"));
    apply_query(target, rest);
    if (!target.user.empty() && target.password.empty() && target.password_file.empty())
        reject_url("there is a user, but no password and no password_file");
    target.validate();
    return target;
}

void endpoint::validate() const {
    detail::require_positive(connect_timeout, "connect_timeout");
    detail::require_positive(command_timeout, "command_timeout");
    detail::require_not_negative(check_every, "check_every");
    if (servers == deployment::single && !address_map.empty()) reject_endpoint("address_map needs Sentinel or Cluster");
    if (database < 0) reject_endpoint(fmt::format("the database ({}) must not be negative", database));
    require_credentials(user, password_file.empty() ? password : password_file);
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
    const auto is_this = [&](const url_scheme& each) { return each.kind == kind && each.servers == servers; };
    const auto scheme = std::ranges::find_if(schemes, is_this);
    auto text = fmt::format("{}://", scheme == schemes.end() ? "invalid" : scheme->name);
    if (!user.empty()) text += detail::printable(user) + "@";
    if (kind == transport::unix_socket)
        return text + detail::printable(path, 4 * detail::os::max_socket_path()) +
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

}  // namespace tranca::inline v2_1
