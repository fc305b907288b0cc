#include "verify/faults/scenarios.hpp"

#include "verify/faults/scenario_builders.hpp"

#ifdef TRANCA_TEST_MANAGED
#include "verify/faults/managed/extension.hpp"
#endif

namespace tranca::faults_test {

namespace {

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
    add(make_faulty("fenced", "pauses", {"stop_client"}, for_clients));
    add(make_faulty("atomic_semaphore", "clients", {"kill_client"}, for_clients));
    // The semaphore from Redis in Action sets no TTL on its keys.
    auto& guarded = add(make_faulty("guarded_semaphore", "clients", {"kill_client"}, for_clients));
    guarded.may_violate = {"no_leaks"};
    guarded.environment.load.hold = 80ms;  // longer than an acquire takes, or some permits stay unused
    add(make_data_loss("fenced", "flush", "flush_all", {"mutual_exclusion", "truthful_results"}));

    add_controls(table, "fenced");
    // Known failure modes of the core.
    table.push_back(make_control("naive", "abandoned", controls::abandon_lock, {"no_leaks"}));
    table.push_back(make_control("clock_semaphore", "skew", controls::acquire_with_slow_clock, {"permit_limit"}));
#ifdef TRANCA_TEST_MANAGED
    add_managed_scenarios(table);
#endif
    return table;
}

}  // namespace

const std::vector<scenario>& scenarios() {
    static const auto table = make_scenarios();
    return table;
}

}  // namespace tranca::faults_test
