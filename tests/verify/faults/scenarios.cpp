#include "verify/faults/scenarios.hpp"

#include <thread>
#include <utility>

#include "support/deadline.hpp"
#include "verify/faults/controls.hpp"
#include "verify/faults/maintenance.hpp"

namespace tranca::faults_test {

namespace {

using namespace std::chrono_literals;
using names = std::vector<std::string>;

constexpr std::size_t quorum_size = 5;
constexpr auto ticket_lifetime = 1'500ms;  // for which a waiter that has died or failed keeps the lock idle

const names connection_faults{"cut_links",    "delay_links",   "lose_requests",
                              "lose_replies", "swallow_reply", "hold_request"};
const names server_faults{"fill_memory", "pause_server",      "demote_server",
                          "busy_server", "close_connections", "freeze_server"};

// A paused client may be granted a free lock and keep it for a whole lease. Connection and server faults add one or two
// command timeouts.
const rules for_clients{.lateness = 1'000ms, .idle = 800ms};
const rules for_servers{.lateness = 2'000ms, .idle = 1'200ms};
// Split votes can also leave a redlock free while clients wait.
const rules for_quorums{.lateness = 2'000ms, .idle = 2'000ms};

scenario make(const std::string& kind, const std::string& title, names faults, const rules& by) {
    scenario result{.name = kind + "_" + title, .faults = std::move(faults), .by = by};
    result.environment.load.kind = kind;
    if (kind.ends_with("semaphore")) result.environment.load.limit = result.by.limit = 3;
    if (kind.ends_with("redlock")) result.environment.servers = quorum_size;
    return result;
}

// A scenario whose faults must not cause any violation.
scenario make_faulty(const std::string& kind, const std::string& title, names faults, const rules& by) {
    auto result = make(kind, title, std::move(faults), by);
    result.time = 1'000ms;
    result.cool_down = result.environment.load.ttl + by.idle + 100ms;
    return result;
}

// The fault destroys locks at random moments. Holders may then overlap, but fencing must still protect the register.
scenario make_data_loss(const std::string& kind, const std::string& title, const std::string& fault,
                        names may_violate) {
    auto result = make(kind, title + "_random", {fault}, for_servers);
    result.may_violate = std::move(may_violate);
    result.by.exclusion_may_break = true;
    result.environment.load.hold = 250ms;
    result.environment.load.wait = 20ms;  // a waiter would only find the lock gone at its next poll
    result.pause = 250ms;
    return result;
}

// The TTL and the timeouts are so long that the speed of the machine cannot affect the result.
scenario make_control(const std::string& kind, const std::string& title, std::function<void(test_environment&)> script,
                      names must_violate) {
    scenario result{.name = kind + "_" + title,
                    .by = {.lateness = 10min, .idle = 10min},
                    .must_violate = std::move(must_violate),
                    .script = std::move(script)};
    result.environment.clients = 0;
    result.environment.load = {.kind = kind, .ttl = 10min, .wait = 30s, .command_timeout = 30s};
    return result;
}

scenario make_lost_lock(const std::string& kind, const std::string& title, const std::string& fault) {
    const auto script = [fault](test_environment& env) { controls::lose_held_lock(env, fault); };
    auto result = make_control(kind, title, script, {"mutual_exclusion", "truthful_results"});
    result.by.exclusion_may_break = true;
    return result;
}

// Shows that the basic checkers can fail, with a kind of lock that has fencing tokens.
void add_controls(std::vector<scenario>& table, const std::string& kind) {
    table.push_back(make_lost_lock(kind, "flush", "flush_all"));

    // A register loses updates unless it checks the fencing token on both reads and writes.
    const auto add_lost_update = [&](const std::string& title, fencing_checks checks) {
        auto& added = table.emplace_back(make_lost_lock(kind, title, "flush_all"));
        added.environment.checks = checks;
        added.must_violate.insert(added.must_violate.end(), {"fenced_access", "no_lost_updates"});
    };
    add_lost_update("flush_writes_fenced", fencing_checks::writes);
    add_lost_update("flush_unfenced", fencing_checks::off);

    const auto add_bug = [&](injected_bug which, const std::string& title, void (*script)(test_environment&),
                             names must_violate) -> scenario& {
        auto& added = table.emplace_back(make_control(kind, title, script, std::move(must_violate)));
        added.environment.load.bug = which;
        return added;
    };
    add_bug(injected_bug::ignores_expiry, "ignores_expiry", controls::outlive_lease, {"mutual_exclusion"});
    add_bug(injected_bug::deletes_the_key, "deletes_the_key", controls::outlive_lease,
            {"mutual_exclusion", "truthful_results"});
    add_bug(injected_bug::hides_the_loss, "hides_the_loss", controls::outlive_lease, {"truthful_results"});
    add_bug(injected_bug::decreases_tokens, "decreases_tokens", controls::acquire_twice, {"increasing_tokens"});
    add_bug(injected_bug::returns_late, "returns_late", controls::acquire_twice, {"bounded_waits"}).by.lateness = 1s;
    add_bug(injected_bug::removes_the_ttl, "removes_the_ttl", controls::abandon_lock, {"no_leaks"});
}

// The clients arrive in bursts and take the lock in turn. No lease expires, so only a release lets a waiter in.
scenario make_sparse(const std::string& kind) {
    auto result = make(kind, "sparse", {}, {.idle = 400ms});
    result.environment.clients = 4;
    result.environment.load.pace = pace::sparse;
    result.environment.load.ttl = 16s;
    result.environment.load.wait = 3s;
    result.environment.load.hold = 30ms;
    return result;
}

// No lease expires and the lock name keeps changing, so that each history suits the linearizability check.
scenario make_brief(const std::string& kind, const std::string& title, names faults) {
    auto result = make(kind, title, std::move(faults), {.lateness = 2'000ms, .idle = 60s, .search = true});
    result.environment.clients = 4;
    result.environment.load.pace = pace::brief;
    result.environment.load.ttl = 2s;
    return result;
}

// Each way to lose data gives the lock two holders, but fencing must still protect the register.
void add_lost_locks(std::vector<scenario>& table, const std::string& kind) {
    table.push_back(make_lost_lock(kind, "evict", "evict_all"));
    table.push_back(make_lost_lock(kind, "restart_empty", "restart_server"));
    auto& failover = table.emplace_back(make_lost_lock(kind, "fail_over", "promote_replica"));
    failover.environment.kind = deployment::replica_pair;
    failover.script = [lose_lock = failover.script](test_environment& env) {
        env.pair().stop_replication();
        lose_lock(env);
    };
}

// The control breaks the rule that a master without its data stays down for a TTL.
void add_redlock(std::vector<scenario>& table, const std::string& kind, names control_must_violate) {
    const auto add = [&](const std::string& title, names faults) -> scenario& {
        auto& added = table.emplace_back(make_faulty(kind, title, std::move(faults), for_quorums));
        // Without a fencing token, nothing stops the write of a client that was delayed beyond its lease.
        if (kind == "redlock") added.may_violate = {"no_lost_updates"};
        return added;
    };
    add("clients", {"kill_client", "stop_client"});
    add("links", connection_faults);
    add("states", server_faults);
    add("minority", {"freeze_two_masters"});
    auto& restarted = add("restart_on_disk", {"restart_majority"});
    restarted.environment.on_disk = true;
    restarted.pause = 300ms;

    auto& control = table.emplace_back(make_lost_lock(kind, "restart_empty", "restart_majority"));
    control.environment.servers = quorum_size;
    control.must_violate = std::move(control_must_violate);
}

// The order is checked only where requests arrive promptly, because a waiter has no place until its ticket does.
void add_fifo(std::vector<scenario>& table, const std::string& kind) {
    constexpr auto overtaking = 50ms;
    const auto add = [&](const std::string& title, names faults, rules by, milliseconds more_idle) -> scenario& {
        by.idle += more_idle;
        auto& added = table.emplace_back(make_faulty(kind, title, std::move(faults), by));
        added.environment.load.wait = 4s;  // a short wait would never block
        return added;
    };
    const auto check_order = [&](scenario& added) {
        added.by.overtaking = overtaking;
        added.environment.load.hold = 60ms;  // makes the waits long enough to be overtaken
        added.pause = 400ms;
    };
    check_order(add("clients", {"kill_client"}, for_clients, ticket_lifetime));
    check_order(add("pauses", {"stop_client"}, for_clients, 0ms));
    add("links", connection_faults, for_servers, ticket_lifetime);
    add("states", server_faults, for_servers, ticket_lifetime);
    auto& threads = add("threads_links", connection_faults, for_servers, ticket_lifetime);
    threads.environment.clients = 2;
    threads.environment.load.threads = 6;
    table.emplace_back(make_sparse(kind)).by.overtaking = overtaking;
}

constexpr auto check_every = 250ms;
constexpr auto stale_route = check_every + 100ms;  // a check may be under way when the master changes

// The servers decide how long a failover takes, so idle time has no useful limit. Grants must resume after it.
scenario make_failover(const std::string& title, deployment where, const std::string& fault) {
    auto result = make("fenced", title, {},
                       {.lateness = 4s, .idle = 10min, .exclusion_may_break = true, .stale_route = stale_route});
    result.may_violate = {"mutual_exclusion", "truthful_results"};
    result.environment.kind = where;
    result.environment.clients = 4;
    result.environment.load.hold = 60ms;
    result.environment.load.check_every = check_every;
    result.environment.load.command_timeout = 4s;  // a check that times out keeps the old route
    result.script = [fault](test_environment& env) {
        std::this_thread::sleep_for(500ms);
        env.inject(fault);
        std::this_thread::sleep_for(2s);
    };
    return result;
}

// The locks have long been replicated, so none may be lost. The TTL and the timeouts are the library's defaults.
scenario make_machine_failure() {
    static constexpr auto ttl = 10'000ms;
    scenario result{.name = "renewed_sentinel_machine", .by = {.lateness = ttl, .idle = ttl, .gap = ttl}};
    result.environment = {.kind = deployment::sentinel, .clients = 4, .has_service = true};
    result.environment.load = {
        .kind = "renewed", .threads = 4, .locks = 4, .ttl = ttl, .pace = pace::steady, .command_timeout = 2s};
    result.script = [](test_environment& env) {
        auto master = env.server().raw();
        testing::wait_or_throw(30s, "a lock found no holder", [&] { return master.keys().size() == env.load().locks; });
        env.sentinels().wait_in_sync();
        env.inject("freeze_sentinel_machine");
        std::this_thread::sleep_for(ttl);
    };
    return result;
}

void add_failovers(std::vector<scenario>& table) {
    table.push_back(make_machine_failure());
    table.push_back(make_failover("sentinel_killed", deployment::sentinel, "kill_sentinel_master"));
    table.push_back(make_failover("cluster_killed", deployment::cluster, "kill_cluster_master"));
    // Two masters that are writable at once issue the same fencing token if they grant in the same millisecond.
    auto& manual = table.emplace_back(make_failover("sentinel_manual", deployment::sentinel, "fail_over_manually"));
    manual.may_violate.insert(manual.may_violate.end(), {"increasing_tokens", "no_lost_updates"});

    const auto add_scripted = [&](const std::string& title, void (*script)(test_environment&), milliseconds interval,
                                  names must_violate) {
        auto& added = table.emplace_back(make_control("px", title, script, std::move(must_violate)));
        added.environment.kind = deployment::sentinel;
        added.environment.load.check_every = interval;
        added.by.stale_route = stale_route;
    };
    add_scripted("sentinel_unreplicated", controls::acquire_before_failover, check_every, {"mutual_exclusion"});
    add_scripted("sentinel_fresh_route", controls::acquire_after_failover, check_every, {});
    add_scripted("sentinel_stale_route", controls::acquire_after_failover, 1h,
                 {"mutual_exclusion", "no_preventable_overlap"});
}

// A migration loses no data, so it excuses no violation.
scenario make_resharding(const std::string& kind, milliseconds more_idle) {
    auto by = for_servers;
    by.idle += more_idle;
    auto result = make_faulty(kind, "cluster_resharding", {"move_slot"}, by);
    result.environment.kind = deployment::cluster;
    result.environment.load.wait = 4s;
    result.time = 2s;
    result.pause = 300ms;
    return result;
}

// A renewed lock survives an outage of two thirds of its TTL. No lock may go unused for longer either, which is how a
// lost release would show. The timeouts are the library's defaults, so that the errors are those that users would see.
scenario make_maintenance(const std::string& procedure, deployment where) {
    static constexpr auto ttl = 15'000ms;
    static constexpr auto gap = ttl * 2 / 3;
    scenario result{.name = "maintenance_" + procedure, .by = {.limit = 2, .lateness = gap, .idle = gap, .gap = gap}};
    result.by.errors_must_be_in_doubt = where == deployment::cluster;
    result.environment = {.kind = where, .clients = 3, .like_production = true};
    result.environment.load = {.kind = "mixed",
                               .threads = mixed_kinds.size() * mixed_tags.size(),
                               .ttl = ttl,
                               .wait = 5s,
                               .hold = 20ms,
                               .limit = result.by.limit,
                               .pace = pace::steady,
                               .command_timeout = 2s};
    result.script = [procedure](test_environment& env) {
        std::this_thread::sleep_for(ttl / 3 - 500ms);  // so that the first renewal is due during a failover
        maintenance::run(env, procedure);
        std::this_thread::sleep_for(gap + 1s);
    };
    return result;
}

// The claims of the waiters keep occupying a master that has come back empty, so they compete with the holder that
// restores its key there. The latency makes each claim last as long as it would on a real network.
scenario make_redlock_maintenance() {
    static constexpr auto ttl = 5'000ms;  // the procedure takes six times as long
    static constexpr auto gap = ttl * 2 / 3;
    scenario result{.name = "maintenance_redlock_restart", .by = {.lateness = gap, .idle = gap, .gap = gap}};
    result.environment = {.servers = 3, .clients = 9, .like_production = true, .latency = 5ms};
    result.environment.load = {.kind = "mixed_redlock",
                               .threads = 14,
                               .ttl = ttl,
                               .wait = 1s,
                               .hold = 20ms,
                               .pace = pace::steady,
                               .command_timeout = 2s};
    result.script = [](test_environment& env) {
        std::this_thread::sleep_for(1s);  // until the renewed locks have their holders
        maintenance::run(env, "redlock_restart");
        std::this_thread::sleep_for(ttl);
    };
    return result;
}

void add_maintenance(std::vector<scenario>& table) {
    const auto add = [&](const std::string& procedure, deployment where) -> scenario& {
        return table.emplace_back(make_maintenance(procedure, where));
    };
    add("add_shard", deployment::cluster).environment.spare_nodes = 2;
    add("remove_shard", deployment::cluster).environment.spare_nodes = 2;
    add("cluster_restart", deployment::cluster);
    add("cluster_failover", deployment::cluster);
    add("sentinel_restart", deployment::sentinel);
    add("sentinel_failover", deployment::sentinel);
    add("sentinel_lagging", deployment::sentinel);
    // The sentinels decide how long their own failover takes.
    add("sentinel_overtaken", deployment::sentinel).may_violate = {"bounded_waits", "bounded_gaps", "no_lost_leases"};
    add("sentinel_coordinated", deployment::sentinel).is_supported = maintenance::has_coordinated_failover;
    table.push_back(make_redlock_maintenance());

    auto& control = add("sentinel_plain", deployment::sentinel);
    control.by.exclusion_may_break = true;
    control.must_violate = {"no_lost_commits"};
    control.may_violate = {"mutual_exclusion", "permit_limit", "increasing_tokens", "no_lost_updates", "bounded_waits",
                           "truthful_results", "no_leaks",     "no_lost_leases",    "bounded_gaps"};
}

std::vector<scenario> make_scenarios() {
    std::vector<scenario> table;
    const auto add = [&](scenario result) -> scenario& { return table.emplace_back(std::move(result)); };

    add(make_faulty("px", "clients", {"kill_client"}, for_clients));
    for (const std::string kind : {"fenced", "multi_lock"}) {
        add(make_faulty(kind, "clients", {"kill_client"}, for_clients));
        add(make_faulty(kind, "links", connection_faults, for_servers));
        add(make_faulty(kind, "states", server_faults, for_servers));
    }
    // The threads of one connection wait in a local queue.
    for (const std::string kind : {"fenced", "multi_lock", "atomic_semaphore"}) {
        for (const auto& [title, faults] :
             {std::pair{"threads_links", connection_faults}, {"threads_states", server_faults}}) {
            auto& threads = add(make_faulty(kind, title, faults, for_servers));
            threads.environment.clients = 2;
            threads.environment.load.threads = 6;
        }
    }
    // Threads with separate locks keep two contexts so busy that their claims and releases share pipelines.
    for (const auto& [title, faults] :
         {std::pair{"batches_links", connection_faults}, {"batches_states", server_faults}}) {
        auto& batches = add(make_faulty("fenced", title, faults, for_servers));
        batches.environment.clients = 2;
        batches.environment.load.threads = 24;
        batches.environment.load.locks = 24;
        batches.environment.load.max_connections = 2;
    }
    add(make_faulty("fenced", "pauses", {"stop_client"}, for_clients));
    add(make_faulty("atomic_semaphore", "clients", {"kill_client"}, for_clients));
    // The semaphore from Redis in Action sets no TTL on its keys.
    auto& guarded = add(make_faulty("guarded_semaphore", "clients", {"kill_client"}, for_clients));
    guarded.may_violate = {"no_leaks"};
    // It counts as idle until all permits are held at once, and acquires run one at a time. A hold must therefore
    // outlast several of them, even on a busy machine.
    guarded.environment.load.hold = 300ms;
    add(make_data_loss("fenced", "flush", "flush_all", {"mutual_exclusion", "truthful_results"}));
    auto& restarted = add(make_faulty("fenced", "restart_on_disk", {"restart_server"}, for_servers));
    restarted.environment.on_disk = true;
    restarted.pause = 300ms;
    add(make_sparse("fenced"));
    add(make_brief("fenced", "brief", {"kill_client"}));
    add(make_brief("fenced", "brief_links", {"swallow_reply", "cut_links"})).by.resends = true;
    add_fifo(table, "fifo");
    add_fifo(table, "read_write");
    add(make_lost_lock("fifo", "flush", "flush_all"));
    add_redlock(table, "redlock", {"mutual_exclusion", "no_lost_updates"});
    add_redlock(table, "fenced_redlock", {"mutual_exclusion", "truthful_results"});
    add_failovers(table);
    add(make_resharding("fenced", 0ms));
    add(make_resharding("fifo", ticket_lifetime));

    add_controls(table, "fenced");
    add_lost_locks(table, "fenced");
    // Documented failure modes.
    table.push_back(make_control("naive", "abandoned", controls::abandon_lock, {"no_leaks"}));
    table.push_back(make_control("clock_semaphore", "skew", controls::acquire_with_slow_clock, {"permit_limit"}));
    add_maintenance(table);
    return table;
}

}  // namespace

const std::vector<scenario>& scenarios() {
    static const auto table = make_scenarios();
    return table;
}

}  // namespace tranca::faults_test
