// A scenario describes what the clients do, which faults can occur and which invariants must hold.
//
//     scenario two{.name = "px_lock", .clients = {try_px_lock, try_px_lock}, .locks = {"lock:thing"}};
//     const auto result = explore(server, two);
#pragma once

#include "support/raw_client.hpp"

namespace tranca::interleave {

class worker;
using body = std::function<void(worker&)>;  // ordinary code that uses the library

// One event in a schedule. Each has a symbol, so that a schedule can be printed and replayed, as in "A B A~ x".
enum class action {
    // Normal events.
    step,         // A    the server executes the client's request, and the client runs until it waits again
    old_request,  // A@   the server executes the request of an earlier late_request

    lost_reply,    // A~   the server executes the request, and then the connection breaks
    lost_request,  // A^   the connection breaks before that
    late_request,  // A<   the connection breaks, but the request is still in flight
    late_reply,    // A>   the server executes the request; the client receives the reply with its next step
    stop,          // A?   a waiter gets a stop request
    crash,         // A!

    timer,     // t    time passes until the first waiter wants to retry
    pause,     // p    1.5 seconds pass
    expiry,    // x    time passes until the first lease ends
    eviction,  // e    the first key of scenario::locks is deleted; not a part of any_faults()
};

// The kinds of fault that can occur, and the maximum number of faults per schedule.
struct fault_budget {
    std::vector<action> kinds{};
    int count = 1;
};

struct scenario {
    // Returns whether the client could acquire the lock now.
    using free_check = std::function<bool(testing::raw_client&, std::size_t client)>;

    std::string name;
    std::vector<body> clients;
    bool symmetric = false;  // the clients are identical, so only one order of their first steps is searched
    fault_budget faults{};
    std::int64_t limit = 1;

    // The keys that store leases: locks with a TTL, and a sorted set of holders scored by expiry.
    std::vector<std::string> locks{};
    std::string permits{};
    std::vector<std::string> has_no_ttl{};  // keys that have no TTL by design

    // The sorted sets of a queue, which are scored by time. If there are any, the search includes the waiters' polls.
    std::vector<std::string> tickets{};

    free_check is_free{};
    bool busy_only_if_held = false;  // reporting a free lock as busy is a violation
    bool ignores_expiry = false;     // holders do not check their guards
    std::function<std::string(testing::raw_client&)> violation_at_end{};  // returns an empty string if there is none
};

}  // namespace tranca::interleave
