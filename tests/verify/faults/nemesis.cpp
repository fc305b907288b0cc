// The faults of the fault programme.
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
#include "verify/faults/arena.hpp"

namespace tranca::faults_test {

namespace {

using namespace std::chrono_literals;
using std::this_thread::sleep_for;
using testing::direction;
using testing::named;

// What acquires, extends or releases.
constexpr const char* requests = "SET|EVAL|EVALSHA";

// Both the requests and the end of the stream; then it is cut, or delivers them late.
void lose(arena& in, direction flow) {
    auto& proxy = in.proxy();
    proxy.black_hole(flow);
    sleep_for(in.between(20ms, 150ms));
    if (in.below(2) == 0) proxy.cut();
    proxy.pass();
}

// Returns where the last command of an append-only file begins, at or before `offset`.
std::size_t start_of_command(const std::string& commands, std::size_t offset) {
    std::size_t start = 0;
    while (const auto length = testing::frame_length(std::string_view{commands}.substr(start, offset - start)))
        start += length;
    return start;
}

// The last commands that it wrote to its disk are lost. The cut is never inside a command: there Redis 7.0 keeps half of a
// script in its file, and runs that half at the second restart. It left keys without a ttl (Valkey's pull request 4342).
void cut_power(arena& in, std::size_t percent_kept) {
    auto& victim = in.server();
    victim.kill_hard();
    std::filesystem::path last;
    for (const auto& entry : std::filesystem::recursive_directory_iterator{victim.directory()})
        if (entry.path().string().ends_with(".incr.aof")) last = std::max(last, entry.path());
    std::ifstream file{last, std::ios::binary};
    const std::string commands{std::istreambuf_iterator<char>{file}, {}};
    const auto kept = commands.size() * percent_kept / 100;
    std::filesystem::resize_file(last, start_of_command(commands, kept));
    victim.start_again();
}

// The scripts may not publish for a while. The subscriptions stay, so locks are handed over in silence.
void lose_notices(arena& in) {
    for (auto* const master : in.masters())
        master->must({"ACL", "SETUSER", arena::account, "-publish"});
    sleep_for(in.between(20ms, 150ms));
    for (auto* const master : in.masters())
        master->must({"ACL", "SETUSER", arena::account, "+publish"});
}

// Some arrive after the lease that they announce has ended.
void delay_notices(arena& in) {
    auto& proxy = in.proxy();
    const testing::command_match is_notice{[](const testing::seen_command& cause) { return cause.arguments.empty(); }};
    proxy.delay_replies({0ms, in.below(2) == 0 ? 30ms : in.load().ttl * 3 / 2}, is_notice);
    sleep_for(100ms);
    proxy.pass();
}

// Publishes each notice again at once, and all of them once more later. NUMSUB does not count a pattern's subscriber.
void repeat_notices(arena& in) {
    auto& master = in.server();
    auto subscriber = master.raw();
    subscriber.must({"PSUBSCRIBE", "tranca:*"});
    std::set<testing::command_text> copies;
    for (const testing::deadline end{100ms}; !end.expired(); sleep_for(1ms)) {
        for (auto message = subscriber.command({"PING"}); message[0] == "pmessage"; message = subscriber.receive()) {
            const auto [copy, is_new] = copies.insert({"PUBLISH", message[2].text, message[3].text});
            if (is_new) master.must(*copy);
        }
    }
    sleep_for(in.between(0ms, 100ms));
    for (const auto& copy : copies)
        master.must(copy);
}

// With the locks and the queues that are in it.
void move_slot(arena& in) {
    auto& owner = in.server();
    const auto key = owner.must({"RANDOMKEY"});
    if (key.is_nil()) return;
    const auto slot = static_cast<unsigned>(owner.must({"CLUSTER", "KEYSLOT", key.text}).integer);
    in.cluster().move_slot(slot, in.below(testing::cluster_set::masters));
}

// To a replica that lags; only the first call does something. It must not know the lock: so those it knows end first.
void fail_over(arena& in) {
    if (!in.pair().master().running()) return;
    in.pair().stop_replication();
    sleep_for(in.load().ttl + 50ms);
    in.pair().fail_over();
}

// Makes each link of the sick client sick, and later cures them.
template <auto Sickness>
void on_sick_links(arena& in) {
    in.record_health("sick");
    for (const auto& proxy : in.proxies())
        Sickness(in, *proxy);
    sleep_for(in.load().sick_time);
    for (const auto& proxy : in.proxies())
        proxy->pass();
    in.record_health("cured");
}

// Requests arrive, but their replies come too late.
void exceed_command_timeout(arena& in, testing::tcp_proxy& link) {
    link.delay_replies(in.load().command_timeout + 100ms, named(std::string{requests} + "|XADD"));
}

void exceed_time_limit(arena& in, testing::tcp_proxy& link) {
    link.delay_replies((in.load().time_limit + in.load().command_timeout) / 2);
}

// Each request arrives after its client has given up on the connection, and has gone on with a new one.
void deliver_requests_late(arena& in) {
    in.record_health("sick");
    for (const testing::deadline end{in.load().sick_time}; !end.expired(); sleep_for(100ms)) {
        for (const auto& proxy : in.proxies())
            proxy->hold(named(requests));
        sleep_for(in.load().command_timeout + in.between(50ms, in.load().ttl));
        for (const auto& proxy : in.proxies())
            proxy->let_go();
    }
    in.record_health("cured");
}

void pause_beyond_timeout(arena& in) {
    in.record_health("sick");
    for (const testing::deadline end{in.load().sick_time}; !end.expired(); sleep_for(150ms))
        in.stop_client(arena::sick_client, in.load().command_timeout + in.between(10ms, 100ms));
    in.record_health("cured");
}

// The subscriptions stay open and carry nothing, for ever. The client misses a notice, finds its grant when it asks
// again, and tests the subscription. From then on it counts as healthy.
void deafen_subscriptions(arena& in) {
    const auto is_subscribe = [](const auto& command) { return command.arguments.front().ends_with("SUBSCRIBE"); };
    testing::wait_or_throw(testing::patience, "the client never subscribed",
                           [&] { return std::ranges::any_of(in.proxies().front()->commands(), is_subscribe); });
    in.record_health("sick");
    for (const auto& proxy : in.proxies())
        for (const auto& command : proxy->commands())
            if (is_subscribe(command))
                for (const auto flow : {direction::to_server, direction::to_client})
                    proxy->black_hole(flow, command.connection);
    sleep_for(in.load().ttl / 3 + in.load().command_timeout);
    in.record_health("cured");
    sleep_for(in.load().sick_time);
}

// The value takes more than a second on this link. Small replies pass at once, so the client stays healthy.
// A larger value would stall the server, which quotes it for MONITOR one character at a time.
void read_large_value(arena& in) {
    in.masters().front()->must({"HSET", large_value_key, "fence", "1", "value", std::string(100'000, 'x')});
    auto& link = *in.proxies().front();
    link.fragment_replies(400, 5ms);
    in.order_sickness("large_value");
    link.pass();
    in.masters().front()->must({"DEL", large_value_key});
}

// The lock that the dead client held for its crowd ends with its ttl.
void kill_crowd(arena& in) {
    in.order_sickness("crowd_dies");
    in.record_health("sick");
    in.kill_client(arena::sick_client);
    sleep_for(in.load().ttl);
    in.record_service("restored", in.load().crowded_lock);
}

// The main keys of one node have moved, and their helper keys have not.
void pause_migration(arena& in) {
    auto& cluster = in.cluster();
    const auto source_index = in.below(testing::cluster_set::masters);
    auto& source = cluster.server(source_index);
    auto& target = cluster.server((source_index + 1) % testing::cluster_set::masters);
    auto connection = source.raw();
    std::set<unsigned> slots;
    in.record_service("outage");
    for (const auto& key : main_keys(connection)) {
        const auto slot = static_cast<unsigned>(source.must({"CLUSTER", "KEYSLOT", key}).integer);
        if (slots.insert(slot).second) cluster.begin_move(slot, source, target);
        source.must({"MIGRATE", "127.0.0.1", std::to_string(target.port()), key, "0", "5000"});
    }
    sleep_for(in.load().sick_time);
    for (const auto slot : slots)
        cluster.end_move(slot, source, target);
    in.record_service("restored");
}

// A ttl apart, so that each holder has had the time to put its lock back on the master that restarted before.
void restart_masters_in_turn(arena& in) {
    for (auto* const master : in.masters()) {
        in.record_service("outage");
        in.record_service("restart");
        master->restart();
        in.record_service("restored");
        sleep_for(in.load().ttl);
    }
}

template <auto Fault>
void for_100ms(arena& in) {
    const auto state = Fault(in.server());
    sleep_for(100ms);
}

const std::map<std::string, std::function<void(arena&)>> faults{
    // Clients.
    {"kill_client", [](arena& in) { in.kill_client(in.any_client()); }},
    {"stop_client", [](arena& in) { in.stop_client(in.any_client(), in.between(10ms, in.load().ttl * 3 / 2)); }},
    // Servers. One that restarts has what it had on its disk: nothing, or everything.
    {"restart_server", [](arena& in) { in.server().restart(); }},
    {"freeze_server",
     [](arena& in) {
         const auto frozen = testing::frozen(in.server());
         sleep_for(in.between(10ms, 250ms));
     }},
    {"pause_server",
     [](arena& in) {
         const auto which = in.below(2) == 0 ? testing::paused_commands::writes : testing::paused_commands::all;
         const auto paused = testing::paused(in.server(), 150ms, which);
         sleep_for(in.between(20ms, 120ms));
     }},
    {"busy_server", for_100ms<testing::busy_script>},
    {"fill_memory", for_100ms<testing::out_of_memory>},
    {"demote_server", for_100ms<testing::demoted>},
    {"move_slot", move_slot},
    {"flush_scripts", [](arena& in) { testing::flush_scripts(in.server()); }},
    {"close_connections", [](arena& in) { testing::kill_connections(in.server()); }},
    // What takes the lock from its holder.
    {"flush_all", [](arena& in) { testing::run_slowly(in.server(), {"FLUSHALL"}); }},
    {"delete_locks",
     [](arena& in) {
         in.server().must({"DEL", "lock:thing"});
     }},
    {"evict_all", [](arena& in) { testing::evict_keys_with_ttl(in.server()); }},
    {"cut_power", [](arena& in) { cut_power(in, in.below(25)); }},  // most of the file is waiters' tickets
    {"cut_power_before_sync", [](arena& in) { cut_power(in, 0); }},
    {"promote_replica", [](arena& in) { in.pair().fail_over(); }},
    {"fail_over", fail_over},
    // Notices.
    {"lose_notices", lose_notices},
    {"delay_notices", delay_notices},
    {"repeat_notices", repeat_notices},
    {"end_subscriptions",
     [](arena& in) {
         in.server().must({"CLIENT", "KILL", "TYPE", "pubsub", "USER", arena::account});
     }},
    // Sick participants. The healthy ones must not be harmed.
    {"slow_link", on_sick_links<exceed_command_timeout>},
    {"slow_quorum_link", on_sick_links<exceed_time_limit>},
    {"late_requests", deliver_requests_late},
    {"paused_process", pause_beyond_timeout},
    {"deaf_subscription", deafen_subscriptions},
    {"large_value", read_large_value},
    {"stalled_threads", [](arena& in) { in.order_sickness("stalled_threads"); }},
    {"slow_lost_callbacks", [](arena& in) { in.order_sickness("slow_lost_callbacks"); }},
    {"slow_sink", [](arena& in) { in.order_sickness("slow_sink"); }},
    {"slow_executor", [](arena& in) { in.order_sickness("slow_executor"); }},
    {"crowd_stops", [](arena& in) { in.order_sickness("crowd_stops"); }},
    {"crowd_dies", kill_crowd},
    {"paused_migration", pause_migration},
    {"restarted_masters", restart_masters_in_turn},
    // Connections.
    {"cut_links", [](arena& in) { in.proxy().cut(); }},
    {"delay_links",
     [](arena& in) {
         auto& proxy = in.proxy();
         proxy.delay_requests({0ms, 20ms});
         proxy.delay_replies({0ms, 20ms});
         sleep_for(200ms);
         proxy.pass();
     }},
    {"lose_requests", [](arena& in) { lose(in, direction::to_server); }},
    {"lose_replies", [](arena& in) { lose(in, direction::to_client); }},
    {"swallow_reply",  // of one command that was executed
     [](arena& in) {
         auto& proxy = in.proxy();
         proxy.swallow_reply(named(requests));
         static_cast<void>(proxy.wait_until_swallowed(200ms));
     }},
    {"hold_request",  // it arrives late, when its client may be gone
     [](arena& in) {
         auto& proxy = in.proxy();
         const auto held = proxy.hold(named(requests));
         sleep_for(in.between(10ms, 500ms));
         proxy.let_go(held);
     }}};

}  // namespace

void arena::inject(const std::string& fault) {
    // These two name the process that they hit.
    if (fault != "kill_client" && fault != "stop_client") log_.write({.attempt = fault});
    faults.at(fault)(*this);
}

}  // namespace tranca::faults_test
