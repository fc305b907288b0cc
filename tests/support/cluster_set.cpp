#include "support/cluster_set.hpp"

#include <algorithm>
#include <sstream>
#include <stdexcept>

#include "support/deadline.hpp"

namespace tranca::testing {

using namespace std::chrono_literals;

namespace {

std::vector<std::string> node_settings(milliseconds node_timeout, const tls_certificates* tls) {
    auto words = fast_replication();
    const auto add = [&](const std::string& name, const std::string& value) {
        words.insert(words.end(), {name, value});
    };
    add("--cluster-enabled", "yes");
    add("--cluster-config-file", "nodes.conf");
    add("--cluster-node-timeout", std::to_string(node_timeout.count()));
    add("--cluster-replica-validity-factor", "0");
    add("--cluster-migration-barrier", "100");  // Disables replica migration.
    if (tls == nullptr) return words;
    add("--tls-cluster", "yes");
    add("--tls-replication", "yes");
    add("--tls-client-cert-file", tls->client_certificate().native());
    add("--tls-client-key-file", tls->client_key().native());
    return words;
}

// Returns the port of the slot's owner according to `node`, or 0 if the slot is unassigned.
std::int64_t owner_port(redis_server& node, unsigned slot) {
    for (const auto& range : node.checked_command({"CLUSTER", "SLOTS"}).items)
        if (range[0].integer <= slot && slot <= range[1].integer) return range[2][1].integer;
    return 0;
}

// Returns the port by which the other nodes know `node`.
std::uint16_t announced_port(const redis_server& node) { return node.tls().port != 0 ? node.tls().port : node.port(); }

}  // namespace

cluster_set::cluster_set(milliseconds node_timeout, const tls_certificates* tls, redis_server_options common)
    : options_{std::move(common)} {
    const auto words = node_settings(node_timeout, tls);
    options_.arguments.insert(options_.arguments.end(), words.begin(), words.end());
    options_.tls = tls;
    for (auto& each : servers_)
        each = start_node();
    join();
    assign_slots();
    attach_replicas();
    wait_until_healthy();
}

void cluster_set::join() {
    for (std::size_t i = 0; i < size; ++i)
        server(i).checked_command({"CLUSTER", "SET-CONFIG-EPOCH", std::to_string(i + 1)});
    for (std::size_t i = 1; i < size; ++i)
        server(0).checked_command({"CLUSTER", "MEET", "127.0.0.1", std::to_string(announced_port(server(i)))});
    const auto all_known = [&] {
        return std::ranges::all_of(servers_, [](const auto& each) {
            return each->checked_command({"CLUSTER", "INFO"}).field("cluster_known_nodes") == std::to_string(size);
        });
    };
    wait_or_throw(30s, "the Cluster nodes did not discover each other", all_known);
}

void cluster_set::assign_slots() {
    for (std::size_t i = 0; i < masters; ++i) {
        command_args words{"CLUSTER", "ADDSLOTS"};
        for (auto slot = i * slots / masters; slot < (i + 1) * slots / masters; ++slot)
            words.push_back(std::to_string(slot));
        server(i).checked_command(words);
    }
}

void cluster_set::attach_replicas() {
    for (std::size_t i = masters; i < size; ++i) {
        const auto master = id_of(server(i - masters));
        wait_or_throw(10s, "a replica does not know its master", [&] {
            return !server(i).command({"CLUSTER", "REPLICATE", master}).is_error();
        });
    }
}

std::string cluster_set::url(std::string_view credentials) const {
    return "redis-cluster://" + std::string{credentials} + hosts(&redis_server::tcp);
}

std::string cluster_set::tls_url() const { return "rediss-cluster://" + hosts(&redis_server::tls); }

std::string cluster_set::hosts(address (redis_server::*where)() const) const {
    std::string all;
    for (std::size_t i = 0; i < masters; ++i)
        all += (all.empty() ? "" : ",") + (*servers_[i].*where)().text();
    return all;
}

std::string cluster_set::id_of(redis_server& server) { return server.checked_command({"CLUSTER", "MYID"}).text; }

std::size_t cluster_set::index_of(const redis_server& server) const {
    for (std::size_t i = 0; i < size; ++i)
        if (servers_[i].get() == &server) return i;
    throw std::runtime_error{"the server is not part of this Cluster"};
}

redis_server& cluster_set::owner_of(unsigned slot) {
    const auto live = std::ranges::find_if(servers_, [](const auto& each) { return each->running(); });
    const auto port = live == servers_.end() ? 0 : owner_port(**live, slot);
    for (auto& owner : servers_)
        if (owner->port() == port) return *owner;
    throw std::runtime_error{"no node owns slot " + std::to_string(slot)};
}

std::vector<std::size_t> cluster_set::master_indices() {
    std::vector<std::size_t> found;
    for (std::size_t i = 0; i < masters; ++i)
        found.push_back(index_of(owner_of(static_cast<unsigned>(i * slots / masters))));
    return found;
}

void cluster_set::begin_move(unsigned slot, redis_server& from, redis_server& to) {
    to.checked_command({"CLUSTER", "SETSLOT", std::to_string(slot), "IMPORTING", id_of(from)});
    from.checked_command({"CLUSTER", "SETSLOT", std::to_string(slot), "MIGRATING", id_of(to)});
}

void cluster_set::move_keys(unsigned slot, redis_server& from, redis_server& to, std::string_view prefix) {
    const auto keys = from.checked_command({"CLUSTER", "GETKEYSINSLOT", std::to_string(slot), "1000"});
    command_args words{"MIGRATE", "127.0.0.1", std::to_string(announced_port(to)), "", "0", "5000", "KEYS"};
    for (const auto& each : keys.items)
        if (each.text.starts_with(prefix)) words.push_back(each.text);
    if (words.size() > 7) from.checked_command(words);
}

void cluster_set::end_move(unsigned slot, redis_server& from, redis_server& to) {
    const auto number = std::to_string(slot);
    const auto owner = id_of(to);
    // The remaining keys must migrate before the new owner is announced, because the old owner then deletes them.
    wait_or_throw(10s, "the migrating slot did not become empty", [&] {
        move_keys(slot, from, to);
        return from.checked_command({"CLUSTER", "COUNTKEYSINSLOT", number}) == 0;
    });
    to.checked_command({"CLUSTER", "SETSLOT", number, "NODE", owner});
    from.checked_command({"CLUSTER", "SETSLOT", number, "NODE", owner});
    for (auto& each : servers_)  // Replicas reject this command and learn of the change from their masters.
        if (each->running()) static_cast<void>(each->command({"CLUSTER", "SETSLOT", number, "NODE", owner}));
}

void cluster_set::move_slot(unsigned slot, std::size_t to) {
    auto& from = owner_of(slot);
    if (&from == &server(to)) return;
    begin_move(slot, from, server(to));
    move_keys(slot, from, server(to));
    end_move(slot, from, server(to));
}

bool cluster_set::is_healthy() {
    try {
        std::size_t replicas = 0;
        for (auto& each : servers_) {
            if (!each->running()) continue;
            const auto info = each->checked_command({"CLUSTER", "INFO"});
            if (info.field("cluster_state") != "ok" || info.field("cluster_size") != std::to_string(masters))
                return false;
            const auto nodes = each->checked_command({"CLUSTER", "NODES"}).text;
            if (nodes.find("fail") != std::string::npos || nodes.find("disconnected") != std::string::npos ||
                nodes.find("handshake") != std::string::npos)
                return false;
            auto raw = each->raw();
            if (raw.info("role") == "slave") replicas += raw.info("master_link_status") == "up" ? 1U : 0U;
        }
        const auto owners = master_indices();
        for (const auto owner : owners)
            if (server(owner).raw().info("connected_slaves") == "0") return false;
        return replicas == size - masters;
    } catch (const std::runtime_error&) {
        return false;  // A node closes its connections when it changes role.
    }
}

void cluster_set::wait_until_healthy() {
    wait_or_throw(60s, "the Cluster did not become healthy", [&] { return is_healthy(); });
    wait_in_sync();
}

void cluster_set::wait_in_sync() {
    for (auto& each : servers_) {
        auto raw = each->raw();
        if (raw.info("role") != "slave") continue;
        const auto port = raw.info("master_port");
        const auto master = std::ranges::find_if(
            servers_, [&](const auto& one) { return std::to_string(announced_port(*one)) == port; });
        const auto written = std::stoll("0" + (*master)->raw().info("master_repl_offset"));
        wait_or_throw(15s, "a replica did not catch up with its master",
                      [&] { return std::stoll("0" + raw.info("slave_repl_offset")) >= written; });
    }
}

void cluster_set::wait_for_failover(const redis_server& dead, unsigned slot) {
    wait_or_throw(40s, "no replica was promoted to replace the master", [&] {
        for (auto& each : servers_) {
            if (each.get() == &dead) continue;
            if (const auto port = owner_port(*each, slot); port == 0 || port == dead.port()) return false;
            if (each->checked_command({"CLUSTER", "INFO"}).field("cluster_state") != "ok") return false;
        }
        return true;
    });
}

// Migrations that a test left unfinished show as "[866->-id]" in the node's own line of CLUSTER NODES.
void cluster_set::close_open_slots(redis_server& server) {
    const auto nodes = server.checked_command({"CLUSTER", "NODES"}).text;
    for (auto open = nodes.find('['); open != std::string::npos; open = nodes.find('[', open + 1))
        server.checked_command(
            {"CLUSTER", "SETSLOT", nodes.substr(open + 1, nodes.find('-', open) - open - 1), "STABLE"});
}

void cluster_set::clear() {
    for (auto& each : servers_) {
        if (!each->running()) each->start_again();
        each->resume();
    }
    wait_until_healthy();
    for (auto& each : servers_)
        close_open_slots(*each);
    for (const auto index : master_indices()) {
        server(index).checked_command({"FLUSHALL"});
        server(index).checked_command({"SCRIPT", "FLUSH"});
    }
    for (auto& each : servers_)
        each->checked_command({"CONFIG", "RESETSTAT"});
    wait_in_sync();
}

void cluster_set::set_user(const std::string& user, const std::string& password, const std::string& permissions) {
    command_args words{"ACL", "SETUSER", user, "reset", "on", ">" + password, "~*"};
    std::istringstream list{permissions};
    for (std::string rule; list >> rule;)
        words.push_back(rule);
    for (auto& each : servers_)
        each->checked_command(words);
}

std::int64_t cluster_set::error_count(std::string_view word) {
    std::int64_t all = 0;
    for (auto& each : servers_) {
        if (!each->running()) continue;
        const auto count = each->checked_command({"INFO", "ERRORSTATS"}).field("errorstat_" + std::string{word});
        if (!count.empty()) all += std::stoll(count.substr(count.find('=') + 1));
    }
    return all;
}

}  // namespace tranca::testing
