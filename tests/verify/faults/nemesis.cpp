// The faults that a scenario can inject. As in Jepsen, the fault injector is called the nemesis.
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <set>
#include <thread>

#include "support/deadline.hpp"
#include "support/faults.hpp"
#include "verify/faults/environment.hpp"

namespace tranca::faults_test {

namespace {

using namespace std::chrono_literals;
using std::this_thread::sleep_for;
using testing::direction;
using testing::named;

// The commands that acquire, extend or release a lock.
constexpr const char* requests = "SET|EVAL|EVALSHA";

// Holds back all traffic in one direction, and then either cuts the connections or delivers it late.
void lose(test_environment& env, direction flow) {
    auto& proxy = env.proxy();
    proxy.black_hole(flow);
    sleep_for(env.between(20ms, 150ms));
    if (env.below(2) == 0) proxy.reset_connections();
    proxy.pass();
}

// Returns where the last command of an append-only file begins, at or before `offset`.
std::size_t start_of_command(const std::string& commands, std::size_t offset) {
    std::size_t start = 0;
    while (const auto length = testing::frame_length(std::string_view{commands}.substr(start, offset - start)))
        start += length;
    return start;
}

// Kills the server and drops the end of its append-only file. The cut is never inside a command, because Redis 7.0
// would keep half of a script and run it at the second restart, leaving keys without a TTL (Valkey pull request 4342).
void cut_power(test_environment& env, std::size_t percent_kept) {
    auto& victim = env.server();
    victim.sigkill();
    std::filesystem::path last;
    for (const auto& entry : std::filesystem::recursive_directory_iterator{victim.directory()})
        if (entry.path().extension() == ".aof") last = std::max(last, entry.path());
    std::ifstream file{last, std::ios::binary};
    const std::string commands{std::istreambuf_iterator<char>{file}, {}};
    const auto kept = commands.size() * percent_kept / 100;
    std::filesystem::resize_file(last, start_of_command(commands, kept));
    victim.start_again();
}

// Denies PUBLISH for a while. The subscriptions stay open, so locks are handed over without a notification.
void lose_notifications(test_environment& env) {
    for (auto* const master : env.masters())
        master->checked_command({"ACL", "SETUSER", test_environment::acl_user, "-publish"});
    sleep_for(env.between(20ms, 150ms));
    for (auto* const master : env.masters())
        master->checked_command({"ACL", "SETUSER", test_environment::acl_user, "+publish"});
}

// Some notifications are delayed until the lease that they announce has expired.
void delay_notifications(test_environment& env) {
    auto& proxy = env.proxy();
    const testing::command_match is_notification{
        [](const testing::seen_command& cause) { return cause.arguments.empty(); }};
    proxy.delay_replies({0ms, env.below(2) == 0 ? 30ms : env.load().ttl * 3 / 2}, is_notification);
    sleep_for(100ms);
    proxy.pass();
}

// Republishes each notification immediately and once more later. It subscribes by pattern, which NUMSUB does not count.
void repeat_notifications(test_environment& env) {
    auto& master = env.server();
    auto subscriber = master.raw();
    subscriber.checked_command({"PSUBSCRIBE", "tranca:*"});
    std::set<testing::command_args> copies;
    for (const testing::deadline end{100ms}; !end.expired(); sleep_for(1ms)) {
        for (auto message = subscriber.command({"PING"}); message[0] == "pmessage"; message = subscriber.receive()) {
            const auto [copy, is_new] = copies.insert({"PUBLISH", message[2].text, message[3].text});
            if (is_new) master.checked_command(*copy);
        }
    }
    sleep_for(env.between(0ms, 100ms));
    for (const auto& copy : copies)
        master.checked_command(copy);
}

// Migrates a hash slot that is in use, together with its locks and queues.
void move_slot(test_environment& env) {
    auto& owner = env.server();
    const auto key = owner.checked_command({"RANDOMKEY"});
    if (key.is_nil()) return;
    const auto slot = static_cast<unsigned>(owner.checked_command({"CLUSTER", "KEYSLOT", key.text}).integer);
    env.cluster().move_slot(slot, env.below(testing::cluster_set::masters));
}

// Promotes a lagging replica once the locks that it knows have expired. Only the first call has an effect.
void fail_over(test_environment& env) {
    if (!env.pair().master().running()) return;
    env.pair().stop_replication();
    sleep_for(env.load().ttl + 50ms);
    env.pair().fail_over();
}

// Applies a fault to every link of the degraded client for the duration of the failure.
template <auto Degrade>
void on_degraded_links(test_environment& env) {
    env.record_health("degraded");
    for (const auto& proxy : env.proxies())
        Degrade(env, *proxy);
    sleep_for(env.load().failure_duration);
    for (const auto& proxy : env.proxies())
        proxy->pass();
    env.record_health("recovered");
}

// Requests arrive, but their replies come too late.
void exceed_command_timeout(test_environment& env, testing::tcp_proxy& link) {
    link.delay_replies(env.load().command_timeout + 100ms, named(std::string{requests} + "|XADD"));
}

void exceed_quorum_timeout(test_environment& env, testing::tcp_proxy& link) {
    link.delay_replies((env.load().time_limit + env.load().command_timeout) / 2);
}

// Delays each request until its client has given up on the connection and opened a new one.
void deliver_requests_late(test_environment& env) {
    env.record_health("degraded");
    for (const testing::deadline end{env.load().failure_duration}; !end.expired(); sleep_for(100ms)) {
        for (const auto& proxy : env.proxies())
            proxy->hold(named(requests));
        sleep_for(env.load().command_timeout + env.between(50ms, env.load().ttl));
        for (const auto& proxy : env.proxies())
            proxy->forward_held();
    }
    env.record_health("recovered");
}

void pause_beyond_timeout(test_environment& env) {
    env.record_health("degraded");
    for (const testing::deadline end{env.load().failure_duration}; !end.expired(); sleep_for(150ms))
        env.stop_client(test_environment::degraded_client, env.load().command_timeout + env.between(10ms, 100ms));
    env.record_health("recovered");
}

// The subscriptions stay open but never carry data again. The client misses a notification, discovers its grant when it
// polls, and then tests the subscription. From that point it counts as healthy.
void make_subscriptions_half_open(test_environment& env) {
    const auto is_subscribe = [](const auto& command) { return command.arguments.front().ends_with("SUBSCRIBE"); };
    testing::wait_or_throw(testing::generous_timeout, "the client never subscribed",
                           [&] { return std::ranges::any_of(env.proxies().front()->commands(), is_subscribe); });
    env.record_health("degraded");
    for (const auto& proxy : env.proxies())
        for (const auto& command : proxy->commands())
            if (is_subscribe(command))
                for (const auto flow : {direction::to_server, direction::to_client})
                    proxy->black_hole(flow, command.connection);
    sleep_for(env.load().ttl / 3 + env.load().command_timeout);
    env.record_health("recovered");
    sleep_for(env.load().failure_duration);
}

// Reading the value takes more than a second on this link, while small replies pass at once and keep the client
// healthy. A larger value would stall the server, which quotes it for MONITOR one character at a time.
void read_large_value(test_environment& env) {
    env.masters().front()->checked_command({"HSET", large_value_key, "fence", "1", "value", std::string(100'000, 'x')});
    auto& link = *env.proxies().front();
    link.fragment_replies(400, 5ms);
    env.request_gray_failure("large_value");
    link.pass();
    env.masters().front()->checked_command({"DEL", large_value_key});
}

// The outage lasts until the lock that the killed client held has expired.
void kill_crowd(test_environment& env) {
    env.request_gray_failure("crowd_dies");
    env.record_health("degraded");
    env.kill_client(test_environment::degraded_client);
    sleep_for(env.load().ttl);
    env.record_service("restored", env.load().crowded_lock);
}

// Pauses a slot migration after the main keys of one node have moved, but before their helper keys have.
void pause_migration(test_environment& env) {
    auto& cluster = env.cluster();
    const auto source_index = env.below(testing::cluster_set::masters);
    auto& source = cluster.server(source_index);
    auto& target = cluster.server((source_index + 1) % testing::cluster_set::masters);
    auto connection = source.raw();
    std::set<unsigned> slots;
    env.record_service("outage");
    for (const auto& key : main_keys(connection)) {
        const auto slot = static_cast<unsigned>(source.checked_command({"CLUSTER", "KEYSLOT", key}).integer);
        if (slots.insert(slot).second) cluster.begin_move(slot, source, target);
        source.checked_command({"MIGRATE", "127.0.0.1", std::to_string(target.port()), key, "0", "5000"});
    }
    sleep_for(env.load().failure_duration);
    for (const auto slot : slots)
        cluster.end_move(slot, source, target);
    env.record_service("restored");
}

// The restarts are one TTL apart, so that every holder has time to restore its lock on the previous master.
void restart_masters_in_turn(test_environment& env) {
    for (auto* const master : env.masters()) {
        env.record_service("outage");
        env.record_service("restart");
        master->restart();
        env.record_service("restored");
        sleep_for(env.load().ttl);
    }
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
    {"flush_scripts", [](test_environment& env) { testing::flush_scripts(env.server()); }},
    {"close_connections", [](test_environment& env) { testing::kill_connections(env.server()); }},
    // Data loss, which takes the lock from its holder.
    {"flush_all", [](test_environment& env) { testing::run_slowly(env.server(), {"FLUSHALL"}); }},
    {"delete_locks",
     [](test_environment& env) {
         env.server().checked_command({"DEL", "lock:thing"});
     }},
    {"evict_all", [](test_environment& env) { testing::evict_keys_with_ttl(env.server()); }},
    {"cut_power", [](test_environment& env) { cut_power(env, env.below(25)); }},  // the file is mostly tickets
    {"cut_power_before_sync", [](test_environment& env) { cut_power(env, 0); }},
    {"promote_replica", [](test_environment& env) { env.pair().fail_over(); }},
    {"fail_over", fail_over},
    {"isolate_master", [](test_environment& env) { env.pair().isolate_master(); }},
    // Notifications.
    {"lose_notifications", lose_notifications},
    {"delay_notifications", delay_notifications},
    {"repeat_notifications", repeat_notifications},
    {"end_subscriptions",
     [](test_environment& env) {
         env.server().checked_command({"CLIENT", "KILL", "TYPE", "pubsub", "USER", test_environment::acl_user});
     }},
    // Gray failures, which must not harm the healthy participants.
    {"slow_link", on_degraded_links<exceed_command_timeout>},
    {"slow_quorum_link", on_degraded_links<exceed_quorum_timeout>},
    {"late_requests", deliver_requests_late},
    {"paused_process", pause_beyond_timeout},
    {"half_open_subscription", make_subscriptions_half_open},
    {"large_value", read_large_value},
    {"stalled_threads", [](test_environment& env) { env.request_gray_failure("stalled_threads"); }},
    {"slow_lost_callbacks", [](test_environment& env) { env.request_gray_failure("slow_lost_callbacks"); }},
    {"slow_sink", [](test_environment& env) { env.request_gray_failure("slow_sink"); }},
    {"slow_executor", [](test_environment& env) { env.request_gray_failure("slow_executor"); }},
    {"crowd_stops", [](test_environment& env) { env.request_gray_failure("crowd_stops"); }},
    {"crowd_dies", kill_crowd},
    {"paused_migration", pause_migration},
    {"restarted_masters", restart_masters_in_turn},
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
