#include <algorithm>
#include <iterator>

#include "verify/faults/managed/extension.hpp"
#include "verify/faults/scenario_builders.hpp"

namespace tranca::faults_test {

namespace {

const names notification_faults{"lose_notifications", "delay_notifications", "repeat_notifications",
                                "end_subscriptions"};

// Tests all primitives except the quorum in one run, because these deployments are slow to start.
scenario make_mixed(const std::string& title, deployment servers, names faults) {
    auto result = make_faulty("mixed", title, std::move(faults), for_servers);
    result.environment.kind = servers;
    result.environment.clients = 4;
    result.environment.load.threads = 4;
    result.time = 1'500ms;
    return result;
}

// Most threads wait in their client, because only one of them may have a ticket.
scenario with_backlog(scenario result) {
    result.environment.clients = 3;
    result.environment.load.threads = 5;
    result.environment.load.max_queued_waiters = 1;
    return result;
}

// The clients arrive in bursts and take the lock in turn. No lease expires, so a lost notification costs seconds.
scenario make_sparse(const std::string& kind) {
    auto result = make(kind, "sparse", {}, {.idle = 400ms});
    result.time = 1'800ms;
    result.environment.clients = 4;
    result.environment.load.pace = pace::sparse;
    result.environment.load.ttl = 16s;
    result.environment.load.wait = 3s;
    result.environment.load.hold = 30ms;
    return result;
}

// No lease expires and the lock name keeps changing, so that each history suits the linearizability check.
scenario make_brief(const std::string& kind, const std::string& title, names faults, bool resends) {
    auto result =
        make(kind, title, std::move(faults), {.lateness = 2'000ms, .idle = 60s, .search = true, .resends = resends});
    if (result.by.limit > 1) result.environment.load.limit = result.by.limit = 2;
    result.environment.clients = 4;
    result.environment.load.pace = pace::brief;
    result.environment.load.ttl = 2s;
    return result;
}

void add_lost_locks(std::vector<scenario>& table) {
    const auto add_loss = [&](const std::string& kind, const std::string& title,
                              const std::string& fault) -> scenario& {
        return table.emplace_back(make_lost_lock(kind, title, fault));
    };
    for (const std::string kind : {"shared", "multi", "numbered"})
        add_loss(kind, "flush", "flush_all");
    add_loss("mutex", "evict", "evict_all");
    add_loss("mutex", "delete", "delete_locks");
    add_loss("mutex", "restart_empty", "restart_server");
    add_loss("mutex", "power_cut", "cut_power_before_sync").environment.on_disk = true;
    auto& failover = add_loss("mutex", "fail_over", "promote_replica");
    failover.environment.kind = deployment::replica_pair;
    failover.script = [lose_lock = failover.script](test_environment& env) {
        env.pair().stop_replication();
        lose_lock(env);
    };
}

// Uses every primitive at once with random options, while the first client suffers one gray failure.
scenario make_gray(const std::string& gray_failure, milliseconds failure_duration, milliseconds ttl = 900ms) {
    scenario result{.name = "gray_" + gray_failure,
                    .faults = {gray_failure},
                    .warm_up = 500ms,
                    .time = 1'500ms,
                    .cool_down = 300ms};
    result.environment = {.servers = 3, .clients = 3, .has_degraded_client = true};
    result.environment.load = {.kind = "mixed",
                               .threads = 7,
                               .ttl = ttl,
                               .wait = 10s,
                               .hold = 60ms,
                               .limit = 2,
                               .pace = pace::steady,
                               .command_timeout = 500ms,
                               .time_limit = 300ms,
                               .long_holders = 7,
                               .failure_duration = failure_duration};
    result.by = {.limit = 2, .lateness = 2'000ms, .idle = 60s, .isolation = {{.ttl = ttl, .time_limit = 300ms}}};
    result.by.ahead = 5s;  // a quorum's token may lead the clock by twice the slowest round trip
    return result;
}

// Thousands of waiters put real load on their client and the server, so the timeouts are longer.
scenario make_crowded(const std::string& gray_failure, const std::string& lock, milliseconds ttl) {
    auto result = make_gray(gray_failure, 0ms, ttl);
    result.name += "_" + lock;
    result.time = 500ms;
    result.cool_down = ttl * 2 / 3;
    result.environment.load.crowded_lock = lock;
    result.environment.load.command_timeout = ttl * 5 / 6;
    result.environment.load.time_limit = result.by.isolation->time_limit = ttl / 2;
    result.by.isolation->delay = ttl;
    result.by.lateness += result.environment.load.command_timeout;
    return result;
}

std::vector<scenario> make_gray_scenarios() {
    std::vector<scenario> table;
    const auto add = [&](scenario result) -> scenario& { return table.emplace_back(std::move(result)); };

    // These last four TTLs, because a degraded waiter is allowed to block the others for two.
    add(make_gray("slow_link", 3'600ms));
    add(make_gray("slow_quorum_link", 3'600ms));
    add(make_gray("stalled_threads", 3'600ms)).environment.load.threads = 14;
    add(make_gray("late_requests", 2s));
    add(make_gray("paused_process", 1'500ms));
    add(make_gray("large_value", 1'500ms));
    // The TTL is long because a waiter without notifications polls every third of it, and that interval must exceed the
    // delay that no_starvation allows.
    add(make_gray("half_open_subscription", 3s, 6s));
    add(make_gray("slow_lost_callbacks", 2'500ms)).environment.load.long_holders = 21;
    // These failures may delay asynchronous completions, whose guards would then look like orphaned locks.
    for (const std::string gray_failure : {"slow_sink", "slow_executor"})
        add(make_gray(gray_failure, 1'800ms)).environment.load.uses_async = false;
    add(make_crowded("crowd_dies", "fair", 2s));
    add(make_crowded("crowd_dies", "semaphore", 2s));
    add(make_crowded("crowd_stops", "shared", 3s));
    auto& migrating = add(make_gray("paused_migration", 1'500ms));
    migrating.environment.kind = deployment::cluster;
    migrating.environment.load.long_holders = 18;
    migrating.cool_down = 1s;
    // A holder that acquired only two masters loses its majority when one of them restarts.
    auto& restarting = add(make_gray("restarted_masters", 0ms));
    restarting.environment.load.kind = "quorum";
    restarting.environment.load.threads = restarting.environment.load.long_holders = 1;
    restarting.environment.load.hold = 3s;
    restarting.may_violate = {"mutual_exclusion", "fenced_access", "truthful_results"};
    // The baseline has no failure, and shows that the checkers raise no false alarms.
    auto& healthy = add(make_gray("baseline", 0ms));
    healthy.faults = {};
    healthy.time = 2'500ms;
    healthy.environment.load.threads = 14;
    return table;
}

// The control runs the same script without replicas::renewals.
void add_isolated_master(std::vector<scenario>& table, const std::string& kind) {
    const auto add = [&](const std::string& title, bool replicates_renewals, names must_violate) {
        const auto script = [=](test_environment& env) { controls::isolate_holder(env, replicates_renewals); };
        auto& added = table.emplace_back(make_control(kind, title, script, std::move(must_violate)));
        added.environment.kind = deployment::replica_pair;
    };
    add("isolated_master", true, {});
    add("unacknowledged_renewals", false,
        {kind == "numbered" ? "permit_limit" : "mutual_exclusion", "truthful_results"});
}

}  // namespace

void add_managed_scenarios(std::vector<scenario>& table) {
    std::ranges::move(make_gray_scenarios(), std::back_inserter(table));
    const auto add = [&](scenario result) -> scenario& { return table.emplace_back(std::move(result)); };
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
        add(make_faulty(kind, "notifications", notification_faults, for_servers));
    auto& polling = add(make_sparse("mutex"));
    polling.name += "_polling";
    polling.environment.has_channels = false;
    add(make_faulty("quorum", "polling", client_faults, for_clients)).environment.has_channels = false;
    add(make_mixed("polling", deployment::separate, {"kill_client", "swallow_reply", "cut_links"}))
        .environment.has_channels = false;
    add(make_mixed("sentinel_notifications", deployment::sentinel, notification_faults));
    add(make_mixed("sentinel_polling", deployment::sentinel, {"kill_client", "close_connections"}))
        .environment.has_channels = false;
    add(make_mixed("cluster_notifications", deployment::cluster,
                   {"lose_notifications", "repeat_notifications", "end_subscriptions", "move_slot"}));
    add(make_mixed("cluster_polling", deployment::cluster, {"kill_client", "move_slot"})).environment.has_channels =
        false;
    add(make_mixed("sharded", deployment::sharded,
                   {"kill_client", "swallow_reply", "cut_links", "close_connections", "flush_scripts"}));
    add(make_faulty("multi", "sharded", connection_faults, for_servers)).environment.kind = deployment::sharded;
    // The threads of one process queue locally, and hand over the lock without a request to the server.
    add(make_faulty("mutex", "threads", client_faults, for_clients)).environment.load.threads = 3;
    auto& mixed = add(make_faulty("mixed", "threads", server_faults, for_servers));
    mixed.environment.clients = 2;
    mixed.environment.load.threads = 20;
    mixed.time = 4'000ms;
    for (const std::string kind : {"semaphore", "shared"}) {
        add(with_backlog(make_faulty(kind, "backlog_clients", client_faults, for_clients)));
        add(with_backlog(make_faulty(kind, "backlog_links", connection_faults, for_servers)));
        add(with_backlog(make_faulty(kind, "backlog_states", server_faults, for_servers)));
    }
    add(make_faulty("quorum", "clients", client_faults, for_clients));
    add(make_faulty("quorum", "links", connection_faults, for_servers));
    for (const std::string kind : {"mutex", "semaphore", "numbered", "quorum"}) {
        auto& restarted = add(make_faulty(kind, "restart_on_disk", {"restart_server"}, for_servers));
        restarted.environment.on_disk = true;
        restarted.pause = 300ms;
    }

    const names exclusion{"mutual_exclusion", "truthful_results"};
    for (const std::string kind : {"mutex", "shared", "multi"})
        add(make_data_loss(kind, "flush", "flush_all", exclusion));
    add(make_data_loss("numbered", "flush", "flush_all", {"permit_limit", "truthful_results"}));
    add(make_data_loss("mutex", "evict", "evict_all", exclusion));
    add(make_data_loss("mutex", "delete", "delete_locks", exclusion));
    // A hold must outlast the outage, and the time that the other clients need to connect again.
    const auto add_outage = [&](const std::string& title, const std::string& fault) -> environment_settings& {
        auto& outage = add(make_data_loss("mutex", title, fault, exclusion));
        outage.environment.load.ttl = 1s;
        outage.environment.load.hold = 900ms;
        outage.pause = 800ms;
        outage.time = 2'500ms;
        return outage.environment;
    };
    add_outage("restart_empty", "restart_server");
    add_outage("fail_over", "fail_over").kind = deployment::replica_pair;
    add_outage("power_cut", "cut_power").on_disk = true;
    // A master that restarts empty may vote for a second holder.
    add(make_data_loss("quorum", "restart_empty", "restart_server", exclusion));

    for (const std::string kind : {"mutex", "shared", "multi", "numbered"})
        add_isolated_master(table, kind);
    add_controls(table, "mutex");
    add_lost_locks(table);
}

}  // namespace tranca::faults_test
