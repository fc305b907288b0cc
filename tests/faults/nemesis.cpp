// The faults of the fault programme.
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <functional>
#include <map>
#include <thread>

#include "faults/arena.hpp"
#include "support/faults.hpp"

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

// The last of what it wrote to its disk is lost.
void cut_power(arena& in) {
    auto& victim = in.server();
    victim.kill_hard();
    std::filesystem::path last;
    for (const auto& entry : std::filesystem::recursive_directory_iterator{victim.directory()})
        if (entry.path().string().ends_with(".incr.aof")) last = std::max(last, entry.path());
    const auto size = std::filesystem::file_size(last);
    std::filesystem::resize_file(last, size - std::min<std::uintmax_t>(size, 2'000 + in.below(10'000)));
    victim.start_again();
}

// Longer than the wait of a client that sleeps on the server: it must not end that sleep from outside (redis#14164).
void pause_waiter(arena& in) {
    auto& proxy = in.proxy();
    const auto sleeping = proxy.hold(named("BLPOP"));
    static_cast<void>(proxy.wait_until_held(300ms));
    const auto longer = in.load().wait + 100ms;
    const auto paused = testing::paused(in.server(), 2 * longer, testing::paused_commands::writes);
    proxy.let_go(sleeping);
    sleep_for(longer);
}

// To a replica that lags; only the first call does something. It must not know the lock: so those it knows end first.
void fail_over(arena& in) {
    if (!in.pair().master().running()) return;
    in.pair().stop_replication();
    sleep_for(in.load().ttl + 50ms);
    in.pair().fail_over();
}

template <auto Fault>
void for_100ms(arena& in) {
    const auto state = Fault(in.server());
    sleep_for(100ms);
}

const std::map<std::string, std::function<void(arena&)>> faults{
    // Clients.
    {"kill_client", [](arena& in) { in.kill_client(); }},
    {"stop_client", [](arena& in) { in.stop_client(in.between(10ms, in.load().ttl * 3 / 2)); }},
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
    {"pause_waiter", pause_waiter},
    {"flush_scripts", [](arena& in) { testing::flush_scripts(in.server()); }},
    {"close_connections", [](arena& in) { testing::kill_connections(in.server()); }},
    // What takes the lock from its holder.
    {"flush_all", [](arena& in) { testing::run_slowly(in.server(), {"FLUSHALL"}); }},
    {"delete_locks",
     [](arena& in) {
         in.server().must({"DEL", "lock:thing"});
     }},
    {"evict_all", [](arena& in) { testing::evict_keys_with_ttl(in.server()); }},
    {"cut_power", cut_power},
    {"fail_over", fail_over},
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
