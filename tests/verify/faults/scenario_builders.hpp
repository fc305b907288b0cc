// The kinds of scenario that the core and the managed locks share.
#pragma once

#include <utility>

#include "verify/faults/controls.hpp"
#include "verify/faults/scenarios.hpp"

namespace tranca::faults_test {

using namespace std::chrono_literals;
using names = std::vector<std::string>;

inline const names client_faults{"kill_client", "stop_client"};
inline const names connection_faults{"cut_links",    "delay_links",   "lose_requests",
                                     "lose_replies", "swallow_reply", "hold_request"};
inline const names server_faults{"flush_scripts", "fill_memory",       "pause_server", "demote_server",
                                 "busy_server",   "close_connections", "freeze_server"};

// A paused client may be granted a free lock and keep it for a whole lease. Connection and server faults add one or two
// command timeouts.
inline const rules for_clients{.lateness = 1'000ms, .idle = 800ms};
inline const rules for_servers{.lateness = 2'000ms, .idle = 1'200ms};

inline scenario make(const std::string& kind, const std::string& title, names faults, const rules& by) {
    scenario result{.name = kind + "_" + title, .faults = std::move(faults), .by = by};
    result.environment.load.kind = kind;
    if (kind == "numbered" || kind.ends_with("semaphore")) result.environment.load.limit = result.by.limit = 3;
    if (kind == "quorum") {
        result.environment.servers = 3;
        result.environment.clients = 4;
    }
    return result;
}

// A scenario whose faults must not cause any violation.
inline scenario make_faulty(const std::string& kind, const std::string& title, names faults, const rules& by) {
    auto result = make(kind, title, std::move(faults), by);
    result.time = 1'000ms;
    result.cool_down = result.environment.load.ttl + by.idle + 100ms;
    return result;
}

// The fault destroys locks at random moments. Holders may then overlap, but fencing must still protect the register.
inline scenario make_data_loss(const std::string& kind, const std::string& title, const std::string& fault,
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
inline scenario make_control(const std::string& kind, const std::string& title,
                             std::function<void(test_environment&)> script, names must_violate) {
    scenario result{.name = kind + "_" + title,
                    .by = {.lateness = 10min, .idle = 10min},
                    .must_violate = std::move(must_violate),
                    .script = std::move(script)};
    result.environment.clients = 0;
    result.environment.load = {.kind = kind, .ttl = 10min, .wait = 30s, .command_timeout = 30s};
    return result;
}

inline scenario make_lost_lock(const std::string& kind, const std::string& title, const std::string& fault) {
    const auto script = [fault](test_environment& env) { controls::lose_held_lock(env, fault); };
    auto result = make_control(kind, title, script,
                               {kind == "numbered" ? "permit_limit" : "mutual_exclusion", "truthful_results"});
    result.by.exclusion_may_break = true;
    return result;
}

// Shows that each checker can fail, with a kind of lock that has fencing tokens.
inline void add_controls(std::vector<scenario>& table, const std::string& kind) {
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

}  // namespace tranca::faults_test
