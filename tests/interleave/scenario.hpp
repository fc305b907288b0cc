// What a few clients do, which faults there may be, and what must hold.
//
//     scenario two{.name = "mutex, tried", .clients = {try_mutex, try_mutex}, .alike = true, .locks = {"lock:thing"}};
//     const auto found = explore(server, two);
#pragma once

#include "support/raw_client.hpp"

namespace tranca::interleave {

class worker;
using body = std::function<void(worker&)>;  // ordinary code that uses the library

// How many of each kind there may be in one schedule, and of all kinds together.
struct fault_budget {
    int crashes = 0;        // of a client
    int lost_replies = 0;   // the server executes the request
    int lost_requests = 0;  // it does not
    int late_replies = 0;   // the lease ends before the reply comes
    int expiries = 0;       // a lease ends
    int script_flushes = 0;
    int timers = 0;   // a sleep ends without a wake-up
    int stops = 0;    // a sleeping client gets a stop request
    int freezes = 0;  // a sleeping client never runs again, and its connection stays
    int pairs = 0;    // no fault: the server finds two requests at once, or a request and the end of a connection
    int together = 1;
};

struct scenario {
    // Could this client have it? `holds`: it is a reader that waits to become the writer.
    using free_check = std::function<bool(testing::raw_client&, std::size_t client, bool holds)>;

    std::string name;
    std::vector<body> clients;
    bool alike = false;  // the clients do the same: one order of their first steps stands for all
    fault_budget faults{};
    std::int64_t limit = 1;

    // Where leases are on the server: keys with a ttl, and sorted sets of tokens by the end of each lease. Reservations are keys by which
    // waiters keep others out.
    std::vector<std::string> locks{};
    std::vector<std::string> permits{};
    std::vector<std::string> reservations{};
    std::vector<std::string> has_no_ttl{};  // by design

    free_check is_free{};
    bool refuses_only_if_held = false;  // "busy" is a flaw while it is free

    std::chrono::milliseconds span{std::chrono::hours{1}};  // how much time an expiry or a late reply takes
    std::vector<std::chrono::milliseconds> ttls{};          // of each client; empty: all are within the span
    bool ignores_its_end = false;                           // holders do not ask their guards
    bool checks_releases = true;                            // a release must say "released" if nothing ended the lease
    bool cannot_kill = false;                               // accounts may not use CLIENT
    bool stops_when_woken = false;                          // a stop request may come together with a wake-up
    std::function<void()> prepare{};
    std::function<std::string(testing::raw_client&)> flaw_at_end{};  // empty: none
};

}  // namespace tranca::interleave
