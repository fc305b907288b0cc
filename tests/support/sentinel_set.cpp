#include "support/sentinel_set.hpp"

#include <fstream>
#include <map>
#include <sstream>
#include <stdexcept>

#include "support/deadline.hpp"
#include "support/socket.hpp"

namespace tranca::testing {

using namespace std::chrono_literals;

namespace {

constexpr std::string_view quorum = "2";
constexpr milliseconds no_failure_detection = 1h;

std::string on_loopback(std::uint16_t port) { return " 127.0.0.1 " + std::to_string(port); }

// Returns the directive that makes outgoing connections come from own_address. Redis 6.2 has no bind-source-addr and
// uses its first bind address instead.
std::vector<std::string> source_address_directive() {
    static const bool is_supported =
        !redis_server{}.checked_command({"CONFIG", "GET", "bind-source-addr"}).items.empty();
    if (is_supported) return {"bind-source-addr", sentinel_set::own_address};
    return {"bind", sentinel_set::own_address, "127.0.0.1"};
}

}  // namespace

sentinel_set::sentinel_set(options settings) : settings_{std::move(settings)} {
    start_servers();
    for (std::size_t i = 0; i < size; ++i) {
        sentinels_[i].port = free_port();
        if (settings_.tls != nullptr) sentinels_[i].tls_port = free_port();
        sentinels_[i].id = std::string(40, static_cast<char>('a' + i));
    }
    for (std::size_t i = 0; i < size; ++i)
        start_sentinel(i);
    wait_until_healthy();
}

void sentinel_set::start_servers() {
    auto words = fast_replication();
    words.insert(words.end(), {"--masterauth", settings_.server_password});
    if (settings_.through_proxies) {
        auto directive = source_address_directive();
        directive.front().insert(0, "--");
        words.insert(words.end(), directive.begin(), directive.end());
    }
    if (settings_.like_production)
        words.insert(words.end(), {"--min-replicas-to-write", "1", "--min-replicas-max-lag", "3"});
    if (settings_.tls != nullptr) words.insert(words.end(), {"--tls-replication", "yes"});
    const redis_server_options server_options{.arguments = words,
                                              .password = settings_.server_password,
                                              .tls = settings_.tls,
                                              .has_config_file = settings_.like_production};
    for (auto& each : servers_)
        each = std::make_unique<redis_server>(server_options);
    if (settings_.through_proxies) put_behind_proxies();
    for (std::size_t i = 1; i < size; ++i)
        servers_[i]->checked_command({"REPLICAOF", "127.0.0.1", std::to_string(port(0))});
}

void sentinel_set::put_behind_proxies() {
    for (std::size_t i = 0; i < size; ++i) {
        proxies_[i] = std::make_unique<tcp_proxy>(servers_[i]->tcp());
        servers_[i]->checked_command({"CONFIG", "SET", "replica-announce-ip", "127.0.0.1"});
        servers_[i]->checked_command({"CONFIG", "SET", "replica-announce-port", std::to_string(port(i))});
    }
}

std::uint16_t sentinel_set::port(std::size_t index) const {
    if (proxies_.at(index)) return proxies_[index]->where().port;
    return settings_.tls != nullptr ? servers_.at(index)->tls().port : servers_.at(index)->port();
}

std::string sentinel_set::settings_of(std::size_t index) const {
    const std::string master_name{name};
    std::ostringstream text;
    text << "port " << sentinels_[index].port << "\nbind 127.0.0.1\ndir " << home_.path().native() << "\nsentinel myid "
         << sentinels_[index].id << "\nsentinel monitor " << master_name << on_loopback(port(0)) << ' ' << quorum
         << "\nsentinel down-after-milliseconds " << master_name << ' ' << no_failure_detection.count()
         << "\nsentinel failover-timeout " << master_name << (settings_.like_production ? " 180000" : " 2000")
         << "\nsentinel parallel-syncs " << master_name << " 2\n";
    if (!settings_.server_password.empty())
        text << "sentinel auth-pass " << master_name << ' ' << settings_.server_password << '\n';
    if (!settings_.sentinel_password.empty())
        text << "requirepass " << settings_.sentinel_password << "\nsentinel sentinel-pass "
             << settings_.sentinel_password << '\n';
    if (settings_.through_proxies) {
        for (const auto& word : source_address_directive())
            text << word << ' ';
        text << "\nsentinel announce-ip 127.0.0.1\n";
    }
    if (settings_.tls != nullptr) text << tls_settings(index);
    for (std::size_t i = 1; i < size; ++i)
        text << "sentinel known-replica " << master_name << on_loopback(port(i)) << '\n';
    for (std::size_t i = 0; i < size; ++i)
        if (i != index)
            text << "sentinel known-sentinel " << master_name << on_loopback(sentinels_[i].announced_port()) << ' '
                 << sentinels_[i].id << '\n';
    return text.str();
}

std::string sentinel_set::tls_settings(std::size_t index) const {
    std::ostringstream text;
    text << "tls-port " << sentinels_[index].tls_port << "\ntls-replication yes\ntls-auth-clients no\ntls-ca-cert-file "
         << settings_.tls->ca().native() << "\ntls-cert-file " << settings_.tls->server_certificate().native()
         << "\ntls-key-file " << settings_.tls->server_key().native() << '\n';
    return text.str();
}

std::filesystem::path sentinel_set::config_file(std::size_t index) const {
    return home_ / ("sentinel-" + std::to_string(index) + ".conf");
}

void sentinel_set::start_sentinel(std::size_t index) {
    std::ofstream{config_file(index)} << settings_of(index);
    start_sentinel_again(index);
}

void sentinel_set::start_sentinel_again(std::size_t index) {
    auto& instance = sentinels_[index];
    instance.running =
        process::start({chosen_server(), config_file(index).native(), "--sentinel"},
                       {.output = home_ / ("sentinel-" + std::to_string(index) + ".log"), .directory = home_.path()});
    wait_or_throw(10s, "a sentinel did not start", [&] { return master_reported_by(index) != 0; });
    // TILT mode suspends a sentinel for 30 s after every pause of 2 s. Redis 6.2 rejects SENTINEL DEBUG.
    sentinel_command(index, {"SENTINEL", "DEBUG", "TILT-TRIGGER", "3600000"});
    if (settings_.like_production) return;
    // Shorter periods speed up a failover. Four publish periods must still exceed failover-timeout, because after that
    // time the other sentinels undo a promotion that has not been announced.
    sentinel_command(index, {"SENTINEL", "DEBUG", "INFO-PERIOD", "200", "ASK-PERIOD", "200", "PUBLISH-PERIOD", "1000"});
}

std::string sentinel_set::url(std::string_view credentials) const {
    std::string hosts;
    for (const auto& each : sentinels_)
        hosts += (hosts.empty() ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(each.port);
    return "redis-sentinel://" + std::string{credentials} + hosts + "/" + std::string{name};
}

std::size_t sentinel_set::index_of(std::uint16_t known) const {
    for (std::size_t i = 0; i < size; ++i)
        if (port(i) == known) return i;
    throw std::runtime_error{"no server of this set has the port " + std::to_string(known)};
}

std::string sentinel_set::tls_url() const {
    std::string hosts;
    for (const auto& each : sentinels_)
        hosts += (hosts.empty() ? "127.0.0.1:" : ",127.0.0.1:") + std::to_string(each.tls_port);
    return "rediss-sentinel://" + hosts + "/" + std::string{name};
}

redis_value sentinel_set::sentinel_command(std::size_t index, const command_args& words) {
    raw_client raw{address::tcp(sentinels_.at(index).port),
                   {.password = settings_.sentinel_password, .timeout = 30s, .name = {}}};
    return raw.command(words);
}

std::uint16_t sentinel_set::master_reported_by(std::size_t index) {
    try {
        const auto reply = sentinel_command(index, {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", std::string{name}});
        return reply.items.size() == 2 ? static_cast<std::uint16_t>(std::stoi(reply.items[1].text)) : std::uint16_t{0};
    } catch (const raw_error&) {
        return 0;
    }
}

std::vector<std::size_t> sentinel_set::live_sentinels() {
    std::vector<std::size_t> indexes;
    for (std::size_t i = 0; i < size; ++i)
        if (sentinel_process(i).running() && !sentinel_process(i).frozen()) indexes.push_back(i);
    return indexes;
}

std::uint16_t sentinel_set::master_port() {
    std::map<std::uint16_t, int> votes;
    for (const auto i : live_sentinels())
        ++votes[master_reported_by(i)];
    votes.erase(0);
    std::uint16_t winner = 0;
    for (const auto& [port, count] : votes)
        if (winner == 0 || count > votes[winner]) winner = port;
    return winner;
}

std::string sentinel_set::role_of(std::uint16_t port) {
    try {
        return server_at(port).raw().info("role");
    } catch (const raw_error&) {
        return {};
    }
}

redis_server& sentinel_set::wait_for_another_master(std::uint16_t old) {
    if (replacing_ != old) enable_failure_detection();
    std::uint16_t next = 0;
    const bool found = eventually(40s, [&] {
        // Sentinel does not retry a manual failover that was aborted, which can happen on a busy machine. Repeating the
        // command is harmless because it is rejected while a failover is in progress.
        if (replacing_ == old && master_reported_by(0) == old)
            sentinel_command(0, {"SENTINEL", "FAILOVER", std::string{name}});
        next = master_port();
        return next != 0 && next != old && role_of(next) == "master";
    });
    replacing_ = 0;
    // If the new master stalled after the old one returned, the sentinels would fail back. Setting replica-priority to
    // 0 does not prevent that, because a server reports its priority only while it is a replica.
    set_down_after(no_failure_detection);
    if (!found) throw std::runtime_error{"the sentinels did not agree on a new master"};
    wait_or_throw(60s, "the sentinels did not finish the failover", [&] { return is_settled(); });
    return master();
}

// Returns true if all live sentinels name the same master, and none considers it down or is still running a failover.
bool sentinel_set::is_settled() {
    try {
        const auto port = master_port();
        for (const auto i : live_sentinels()) {
            if (master_reported_by(i) != port) return false;
            const auto fields = sentinel_command(i, {"SENTINEL", "MASTER", std::string{name}}).items;
            for (std::size_t field = 0; field + 1 < fields.size(); field += 2)
                if (fields[field].text == "flags" && fields[field + 1].text != "master") return false;
        }
        return true;
    } catch (const raw_error&) {
        return false;
    }
}

bool sentinel_set::sees_replicas(std::size_t index) {
    const auto replicas = sentinel_command(index, {"SENTINEL", "REPLICAS", std::string{name}});
    if (replicas.items.size() != size - 1) return false;
    for (const auto& each : replicas.items)
        for (std::size_t field = 0; field + 1 < each.items.size(); field += 2) {
            const auto& value = each.items[field + 1].text;
            if (each.items[field].text == "flags" && value != "slave") return false;  // Down or disconnected.
            if (each.items[field].text == "master-link-status" && value != "ok") return false;
        }
    return true;
}

bool sentinel_set::is_healthy() {
    try {
        const auto port = master_port();
        if (port == 0 || server_at(port).raw().info("connected_slaves") != std::to_string(size - 1)) return false;
        for (std::size_t i = 0; i < size; ++i)
            if (master_reported_by(i) != port || !sees_replicas(i)) return false;
        return true;
    } catch (const raw_error&) {
        return false;  // A server closes its connections when it changes role.
    }
}

void sentinel_set::wait_until_healthy() {
    wait_or_throw(60s, "the Sentinel deployment did not become healthy", [&] { return is_healthy(); });
    wait_in_sync();
}

// Each attempt reads the master's offset again, because after a failover the replicas may never reach the old one.
void sentinel_set::wait_in_sync() {
    const auto in_sync = [&] {
        try {
            const auto& master = this->master();
            const auto written = std::stoll(master.raw().info("master_repl_offset"));
            for (const auto& each : servers_)
                if (each.get() != &master && std::stoll("0" + each->raw().info("slave_repl_offset")) < written)
                    return false;
            return true;
        } catch (const std::runtime_error&) {
            return false;  // A server is changing role, or no sentinel reports a master yet.
        }
    };
    wait_or_throw(60s, "a replica did not catch up with its master", in_sync);
}

void sentinel_set::set_down_after(milliseconds silence) {
    for (const auto i : live_sentinels())
        sentinel_command(
            i, {"SENTINEL", "SET", std::string{name}, "down-after-milliseconds", std::to_string(silence.count())});
}

void sentinel_set::enable_failure_detection() { set_down_after(300ms); }

void sentinel_set::fail_over() {
    const auto old = master_port();
    wait_or_throw(20s, "the sentinel did not start a failover", [&] {
        return !sentinel_command(0, {"SENTINEL", "FAILOVER", std::string{name}}).is_error() ||
               master_reported_by(0) != old;
    });
    replacing_ = old;
}

}  // namespace tranca::testing
