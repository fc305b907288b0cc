// The faults that a scenario can inject. As in Jepsen, the fault injector is called the nemesis.
#include <chrono>
#include <functional>
#include <map>
#include <thread>

#include "support/faults.hpp"
#include "verify/faults/environment.hpp"

namespace tranca::faults_test {

namespace {

using namespace std::chrono_literals;
using std::this_thread::sleep_for;
using testing::direction;
using testing::named;

// The commands that acquire, extend or release a lock.
constexpr const char* requests = "SET|EVAL";

// Holds back all traffic in one direction, and then either cuts the connections or delivers it late.
void lose(test_environment& env, direction flow) {
    auto& proxy = env.proxy();
    proxy.black_hole(flow);
    sleep_for(env.between(20ms, 150ms));
    if (env.below(2) == 0) proxy.reset_connections();
    proxy.pass();
}

unsigned slot_of_lock(test_environment& env) {
    return static_cast<unsigned>(env.server().checked_command({"CLUSTER", "KEYSLOT", "lock:thing"}).integer);
}

// Migrates the lock's slot to another master. The pauses let clients meet ASK and TRYAGAIN as well as MOVED.
void move_slot(test_environment& env) {
    auto& cluster = env.cluster();
    const auto slot = slot_of_lock(env);
    auto& from = cluster.owner_of(slot);
    auto& to = cluster.server((cluster.index_of(from) + 1) % testing::cluster_set::masters);
    cluster.begin_move(slot, from, to);
    sleep_for(env.between(0ms, 50ms));
    cluster.move_keys(slot, from, to);
    sleep_for(env.between(0ms, 50ms));
    cluster.end_move(slot, from, to);
}

void kill_sentinel_master(test_environment& env) {
    const auto old = env.sentinels().master_port();
    const auto since = now();
    env.sentinels().server_at(old).sigkill();
    env.sentinels().wait_for_another_master(old);
    env.record_failover(since);
}

// The old master stays writable until the sentinels demote it, several seconds later.
void fail_over_manually(test_environment& env) {
    const auto old = env.sentinels().master_port();
    const auto since = now();
    env.sentinels().fail_over();
    env.sentinels().wait_for_another_master(old);
    env.record_failover(since);
}

// A machine goes silent, with the master and the sentinel that the clients use. Their Service leads there for another
// second. A survivor is then told to fail over, because an election among two can take any number of rounds.
void freeze_sentinel_machine(test_environment& env) {
    auto& set = env.sentinels();
    set.master().freeze();
    set.sentinel_process(testing::sentinel_set::size - 1).freeze();
    sleep_for(1s);
    env.service().redirect(testing::address::tcp(set.sentinel_port(0)));
    fail_over_manually(env);
}

// The replica is told to take over, because a short node timeout would let a busy machine cause further failovers.
void kill_cluster_master(test_environment& env) {
    auto& cluster = env.cluster();
    const auto slot = slot_of_lock(env);
    auto& old = cluster.owner_of(slot);
    auto& replica = cluster.server(cluster.index_of(old) + testing::cluster_set::masters);
    const auto since = now();
    old.sigkill();
    sleep_for(env.between(10ms, 200ms));
    replica.checked_command({"CLUSTER", "FAILOVER", "TAKEOVER"});
    cluster.wait_for_failover(old, slot);
    env.record_failover(since);
}

void restart_majority(test_environment& env) {
    const auto masters = env.masters();
    for (std::size_t i = 0; i <= masters.size() / 2; ++i)
        masters[i]->restart();
}

// The requests that the two masters have received meanwhile may run after their leases have ended.
void freeze_two_masters(test_environment& env) {
    const auto masters = env.masters();
    const auto index = env.below(masters.size());
    const auto first = testing::frozen(*masters[index]);
    const auto second = testing::frozen(*masters[(index + 1) % masters.size()]);
    sleep_for(env.between(100ms, env.load().ttl * 3 / 2));
}

template <auto Fault>
void for_100ms(test_environment& env) {
    const auto state = Fault(env.server());
    sleep_for(100ms);
}

const std::map<std::string, std::function<void(test_environment&)>> faults{
    // Clients.
    {"kill_client", [](test_environment& env) { env.kill_client(env.any_client()); }},
    {"stop_client",
     [](test_environment& env) { env.stop_client(env.any_client(), env.between(10ms, env.load().ttl * 3 / 2)); }},
    // Servers. A restart loses all data unless the scenario enables persistence.
    {"restart_server", [](test_environment& env) { env.server().restart(); }},
    {"restart_majority", restart_majority},
    {"freeze_two_masters", freeze_two_masters},
    {"freeze_server",
     [](test_environment& env) {
         const auto frozen = testing::frozen(env.server());
         sleep_for(env.between(10ms, 250ms));
     }},
    {"pause_server",
     [](test_environment& env) {
         const auto which = env.below(2) == 0 ? testing::paused_commands::writes : testing::paused_commands::all;
         const auto paused = testing::paused(env.server(), 150ms, which);
         sleep_for(env.between(20ms, 120ms));
     }},
    {"busy_server", for_100ms<testing::busy_script>},
    {"fill_memory", for_100ms<testing::out_of_memory>},
    {"demote_server", for_100ms<testing::demoted>},
    {"move_slot", move_slot},
    {"close_connections", [](test_environment& env) { testing::kill_connections(env.server()); }},
    // Data loss, which takes the lock from its holder.
    {"flush_all", [](test_environment& env) { testing::run_slowly(env.server(), {"FLUSHALL"}); }},
    {"delete_locks",
     [](test_environment& env) {
         env.server().checked_command({"DEL", "lock:thing"});
     }},
    {"evict_all", [](test_environment& env) { testing::evict_keys_with_ttl(env.server()); }},
    {"promote_replica", [](test_environment& env) { env.pair().fail_over(); }},
    {"kill_sentinel_master", kill_sentinel_master},
    {"kill_cluster_master", kill_cluster_master},
    {"fail_over_manually", fail_over_manually},
    {"freeze_sentinel_machine", freeze_sentinel_machine},
    // Connections.
    {"cut_links", [](test_environment& env) { env.proxy().reset_connections(); }},
    {"delay_links",
     [](test_environment& env) {
         auto& proxy = env.proxy();
         proxy.delay_requests({0ms, 20ms});
         proxy.delay_replies({0ms, 20ms});
         sleep_for(200ms);
         proxy.pass();
     }},
    {"lose_requests", [](test_environment& env) { lose(env, direction::to_server); }},
    {"lose_replies", [](test_environment& env) { lose(env, direction::to_client); }},
    {"swallow_reply",  // the command is executed, but its reply is lost
     [](test_environment& env) {
         auto& proxy = env.proxy();
         proxy.swallow_reply(named(requests));
         static_cast<void>(proxy.wait_until_swallowed(200ms));
     }},
    {"hold_request",  // the request arrives late, possibly after its client has gone
     [](test_environment& env) {
         auto& proxy = env.proxy();
         const auto held = proxy.hold(named(requests));
         sleep_for(env.between(10ms, 500ms));
         proxy.forward_held(held);
     }}};

}  // namespace

void test_environment::inject(const std::string& fault) {
    // These two faults write their own record, which names the affected process.
    if (fault != "kill_client" && fault != "stop_client") log_.write({.attempt = fault});
    faults.at(fault)(*this);
}

}  // namespace tranca::faults_test
