#include "verify/faults/cells.hpp"

#include <utility>

#include "verify/faults/controls.hpp"

namespace tranca::faults_test {

namespace {

using namespace std::chrono_literals;
using names = std::vector<std::string>;

const names client_faults{"kill_client", "stop_client"};
const names connection_faults{"cut_links",    "delay_links",   "lose_requests",
                              "lose_replies", "swallow_reply", "hold_request"};
const names server_faults{"flush_scripts", "fill_memory",       "pause_server", "demote_server",
                          "busy_server",   "close_connections", "freeze_server"};
const names notice_faults{"lose_notices", "delay_notices", "repeat_notices", "end_subscriptions"};

// A client that is stopped may be granted what is free, and keep it for its lease. Where connections or servers fail,
// one or two time limits of a command come on top.
const rules for_clients{.lateness = 1'000ms, .idle = 800ms};
const rules for_servers{.lateness = 2'000ms, .idle = 1'200ms};

cell make(const std::string& kind, const std::string& title, names faults, const rules& by) {
    cell result{.name = kind + "_" + title, .faults = std::move(faults), .by = by};
    result.arena.load.kind = kind;
    if (kind == "numbered" || kind.ends_with("semaphore")) result.arena.load.limit = result.by.limit = 3;
    if (kind == "quorum") {
        result.arena.servers = 3;
        result.arena.clients = 4;
    }
    return result;
}

// What should be safe.
cell make_faulty(const std::string& kind, const std::string& title, names faults, const rules& by) {
    auto result = make(kind, title, std::move(faults), by);
    result.time = 1'000ms;
    result.calm = result.arena.load.ttl + by.idle + 100ms;
    return result;
}

// All primitives but the quorum in one run, since these servers take long to start.
cell make_mixed(const std::string& title, deployment servers, names faults) {
    auto result = make_faulty("mixed", title, std::move(faults), for_servers);
    result.arena.kind = servers;
    result.arena.clients = 4;
    result.arena.load.threads = 4;
    result.time = 1'500ms;
    return result;
}

// All clients come at once, get the lock one after another, and go. No lease ends, so a lost notice costs seconds.
cell make_sparse(const std::string& kind) {
    auto result = make(kind, "sparse", {}, {.idle = 400ms});
    result.time = 1'800ms;
    result.arena.clients = 4;
    result.arena.load.pace = pace::sparse;
    result.arena.load.ttl = 16s;
    result.arena.load.wait = 3s;
    result.arena.load.hold = 30ms;
    return result;
}

// No lease ends, and the names change, so that each history is short enough for the search.
cell make_brief(const std::string& kind, const std::string& title, names faults, bool resends) {
    auto result =
        make(kind, title, std::move(faults), {.lateness = 2'000ms, .idle = 60s, .search = true, .resends = resends});
    if (result.by.limit > 1) result.arena.load.limit = result.by.limit = 2;
    result.arena.clients = 4;
    result.arena.load.pace = pace::brief;
    result.arena.load.ttl = 2s;
    return result;
}

// The fault takes the lock from its holder, who works for long enough to meet the next one.
cell make_taken(const std::string& kind, const std::string& title, const std::string& fault, names may_break) {
    auto result = make(kind, title + "_random", {fault}, for_servers);
    result.may_break = std::move(may_break);
    result.by.exclusion_may_break = true;
    result.arena.load.hold = 250ms;
    result.arena.load.wait = 20ms;  // a waiter would notice the fault only when it asks again
    result.pause = 250ms;
    return result;
}

// The TTL and the timeouts are so long that the speed of the machine cannot affect the result.
cell make_control(const std::string& kind, const std::string& title, std::function<void(arena&)> script, names breaks) {
    cell result{.name = kind + "_" + title,
                .by = {.lateness = 10min, .idle = 10min},
                .breaks = std::move(breaks),
                .script = std::move(script)};
    result.arena.clients = 0;
    result.arena.load = {.kind = kind, .ttl = 10min, .wait = 30s, .command_timeout = 30s};
    return result;
}

void add_controls(std::vector<cell>& table) {
    const auto add_loss = [&](const std::string& kind, const std::string& title, const std::string& fault) -> cell& {
        const auto script = [fault](arena& in) { controls::lose_held_lock(in, fault); };
        auto& added = table.emplace_back(make_control(kind, title, script, {kind == "numbered" ? "C2" : "C1", "C7"}));
        added.by.exclusion_may_break = true;
        return added;
    };
    for (const std::string kind : {"mutex", "shared", "multi", "numbered"})
        add_loss(kind, "flush", "flush_all");
    add_loss("mutex", "evict", "evict_all");
    add_loss("mutex", "delete", "delete_locks");
    add_loss("mutex", "restart_empty", "restart_server");
    add_loss("mutex", "power_cut", "cut_power_before_sync").arena.on_disk = true;
    auto& failover = add_loss("mutex", "fail_over", "promote_replica");
    failover.arena.kind = deployment::replica_pair;
    failover.script = [lose_lock = failover.script](arena& in) {
        in.pair().stop_replication();
        lose_lock(in);
    };

    // A register loses updates unless it checks the fencing token on both reads and writes.
    const auto add_lost_update = [&](const std::string& title, fencing_checks checks) {
        auto& added = add_loss("mutex", title, "flush_all");
        added.arena.checks = checks;
        added.breaks.insert(added.breaks.end(), {"C5", "no_lost_updates"});
    };
    add_lost_update("flush_writes_fenced", fencing_checks::writes);
    add_lost_update("flush_unfenced", fencing_checks::off);

    // Known failure modes of the ladder.
    table.push_back(make_control("naive", "abandoned", controls::abandon_lock, {"C8"}));
    table.push_back(make_control("clock_semaphore", "skew", controls::acquire_with_slow_clock, {"C2"}));

    const auto add_mistake = [&](mistake which, const std::string& title, void (*script)(arena&),
                                 names breaks) -> cell& {
        auto& added = table.emplace_back(make_control("mutex", title, script, std::move(breaks)));
        added.arena.load.mistake = which;
        return added;
    };
    add_mistake(mistake::ignores_the_end, "ignores_the_end", controls::outlive_lease, {"C1"});
    add_mistake(mistake::deletes_the_key, "deletes_the_key", controls::outlive_lease, {"C1", "C7"});
    add_mistake(mistake::hides_the_loss, "hides_the_loss", controls::outlive_lease, {"C7"});
    add_mistake(mistake::exchanges_fences, "exchanges_fences", controls::acquire_twice, {"C3"});
    add_mistake(mistake::returns_late, "returns_late", controls::acquire_twice, {"C6"}).by.lateness = 1s;
    add_mistake(mistake::removes_the_ttl, "removes_the_ttl", controls::abandon_lock, {"C8"});
}

// Every primitive at once, with random options. The first client meets one sickness, which lasts for `sick_time`.
cell make_sick(const std::string& sickness, milliseconds sick_time, milliseconds ttl = 900ms) {
    cell result{.name = "sick_" + sickness, .faults = {sickness}, .warm_up = 500ms, .time = 1'500ms, .calm = 300ms};
    result.arena = {.servers = 3, .clients = 3, .has_sick_client = true};
    result.arena.load = {.kind = "mixed",
                         .threads = 7,
                         .ttl = ttl,
                         .wait = 10s,
                         .hold = 60ms,
                         .limit = 2,
                         .pace = pace::steady,
                         .command_timeout = 500ms,
                         .time_limit = 300ms,
                         .keepers = 7,
                         .sick_time = sick_time};
    result.by = {.limit = 2, .lateness = 2'000ms, .idle = 60s, .promises = {{.ttl = ttl, .time_limit = 300ms}}};
    result.by.ahead = 5s;  // a quorum's fence may lead the clock by twice the slowest round trip
    return result;
}

// A crowd is real work for its client and the server, so the time limits are longer.
cell make_crowded(const std::string& sickness, const std::string& lock, milliseconds ttl) {
    auto result = make_sick(sickness, 0ms, ttl);
    result.name += "_" + lock;
    result.time = 500ms;
    result.calm = ttl * 2 / 3;
    result.arena.load.crowded_lock = lock;
    result.arena.load.command_timeout = ttl * 5 / 6;
    result.arena.load.time_limit = result.by.promises->time_limit = ttl / 2;
    result.by.promises->delay = ttl;
    result.by.lateness += result.arena.load.command_timeout;
    return result;
}

std::vector<cell> make_sick_cells() {
    std::vector<cell> table;
    const auto add = [&](cell result) -> cell& { return table.emplace_back(std::move(result)); };

    // Four ttls: a sick waiter may block the others for two.
    add(make_sick("slow_link", 3'600ms));
    add(make_sick("slow_quorum_link", 3'600ms));
    add(make_sick("stalled_threads", 3'600ms)).arena.load.threads = 14;
    add(make_sick("late_requests", 2s));
    add(make_sick("paused_process", 1'500ms));
    add(make_sick("large_value", 1'500ms));
    // A waiter without notices asks every third of its ttl, which must be longer than the delay that P4 allows.
    add(make_sick("deaf_subscription", 3s, 6s));
    add(make_sick("slow_lost_callbacks", 2'500ms)).arena.load.keepers = 21;
    // These may delay the completions of their own client, and so keep the guards in them.
    for (const std::string sickness : {"slow_sink", "slow_executor"})
        add(make_sick(sickness, 1'800ms)).arena.load.uses_async = false;
    add(make_crowded("crowd_dies", "fair", 2s));
    add(make_crowded("crowd_dies", "semaphore", 2s));
    add(make_crowded("crowd_stops", "shared", 3s));
    auto& migrating = add(make_sick("paused_migration", 1'500ms));
    migrating.arena.kind = deployment::cluster;
    migrating.arena.load.keepers = 18;
    migrating.calm = 1s;
    // A holder that has only two masters loses its majority with one of them.
    auto& restarting = add(make_sick("restarted_masters", 0ms));
    restarting.arena.load.kind = "quorum";
    restarting.arena.load.threads = restarting.arena.load.keepers = 1;
    restarting.arena.load.hold = 3s;
    restarting.may_break = {"C1", "C5", "C7"};
    // The control: the checkers must be silent.
    auto& healthy = add(make_sick("nobody", 0ms));
    healthy.faults = {};
    healthy.time = 2'500ms;
    healthy.arena.load.threads = 14;
    return table;
}

std::vector<cell> make_cells() {
    auto table = make_sick_cells();
    const auto add = [&](cell result) -> cell& { return table.emplace_back(std::move(result)); };
    const names kinds{"mutex", "fair", "semaphore", "numbered", "shared", "multi"};

    for (const auto& kind : kinds) {
        add(make_faulty(kind, "clients", client_faults, for_clients));
        add(make_faulty(kind, "links", connection_faults, for_servers));
        add(make_faulty(kind, "states", server_faults, for_servers));
        add(make_sparse(kind));
        if (kind == "multi" || kind == "fair") continue;
        add(make_brief(kind, "brief", {"kill_client", "flush_scripts"}, false));
        add(make_brief(kind, "brief_links", {"swallow_reply", "cut_links"}, true));
    }
    for (const std::string kind : {"mutex", "semaphore", "shared", "quorum"})
        add(make_faulty(kind, "notices", notice_faults, for_servers));
    auto& polling = add(make_sparse("mutex"));
    polling.name += "_polling";
    polling.arena.has_channels = false;
    add(make_faulty("quorum", "polling", client_faults, for_clients)).arena.has_channels = false;
    add(make_mixed("polling", deployment::separate, {"kill_client", "swallow_reply", "cut_links"})).arena.has_channels =
        false;
    add(make_mixed("sentinel_notices", deployment::sentinel, notice_faults));
    add(make_mixed("sentinel_polling", deployment::sentinel, {"kill_client", "close_connections"})).arena.has_channels =
        false;
    add(make_mixed("cluster_notices", deployment::cluster,
                   {"lose_notices", "repeat_notices", "end_subscriptions", "move_slot"}));
    add(make_mixed("cluster_polling", deployment::cluster, {"kill_client", "move_slot"})).arena.has_channels = false;
    add(make_mixed("sharded", deployment::sharded,
                   {"kill_client", "swallow_reply", "cut_links", "close_connections", "flush_scripts"}));
    add(make_faulty("multi", "sharded", connection_faults, for_servers)).arena.kind = deployment::sharded;
    // Threads of one process queue inside it, and pass the lock on without asking the server.
    add(make_faulty("mutex", "threads", client_faults, for_clients)).arena.load.threads = 3;
    auto& mixed = add(make_faulty("mixed", "threads", server_faults, for_servers));
    mixed.arena.clients = 2;
    mixed.arena.load.threads = 20;
    mixed.time = 4'000ms;
    add(make_faulty("quorum", "clients", client_faults, for_clients));
    add(make_faulty("quorum", "links", connection_faults, for_servers));
    add(make_faulty("px", "clients", {"kill_client"}, for_clients));
    // The keys of the book have no ttl.
    auto& guarded = add(make_faulty("guarded_semaphore", "clients", {"kill_client"}, for_clients));
    guarded.may_break = {"C8"};
    guarded.arena.load.hold = 80ms;  // longer than the way through its entrance, or some permits stay unused
    for (const std::string kind : {"mutex", "semaphore", "numbered", "quorum"}) {
        auto& restarted = add(make_faulty(kind, "restart_on_disk", {"restart_server"}, for_servers));
        restarted.arena.on_disk = true;
        restarted.pause = 300ms;
    }

    const names exclusion{"C1", "C7"};
    for (const std::string kind : {"mutex", "shared", "multi"})
        add(make_taken(kind, "flush", "flush_all", exclusion));
    add(make_taken("numbered", "flush", "flush_all", {"C2", "C7"}));
    add(make_taken("mutex", "evict", "evict_all", exclusion));
    add(make_taken("mutex", "delete", "delete_locks", exclusion));
    // A hold must outlast the outage, and the time that the other clients need to connect again.
    const auto add_outage = [&](const std::string& title, const std::string& fault) -> arena_settings& {
        auto& outage = add(make_taken("mutex", title, fault, exclusion));
        outage.arena.load.ttl = 1s;
        outage.arena.load.hold = 900ms;
        outage.pause = 800ms;
        outage.time = 2'500ms;
        return outage.arena;
    };
    add_outage("restart_empty", "restart_server");
    add_outage("fail_over", "fail_over").kind = deployment::replica_pair;
    add_outage("power_cut", "cut_power").on_disk = true;
    // One of three votes may be given twice.
    add(make_taken("quorum", "restart_empty", "restart_server", exclusion));

    add_controls(table);
    return table;
}

}  // namespace

const std::vector<cell>& cells() {
    static const auto table = make_cells();
    return table;
}

}  // namespace tranca::faults_test
