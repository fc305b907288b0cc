// What a few clients do, which faults there may be, and what must hold.
//
//     scenario two{.name = "mutex, tried", .clients = {try_mutex, try_mutex}, .alike = true, .locks = {"lock:thing"}};
//     const auto result = explore(server, two);
#pragma once

#include "support/raw_client.hpp"

namespace tranca::interleave {

class worker;
using body = std::function<void(worker&)>;  // ordinary code that uses the library

// What happens next. Each has a short name, by which a schedule can be written down and repeated: "A B A~ x".
enum class action {
    // No faults. A notice is late if other steps are chosen before it.
    step,         // A    the server executes the client's request, and the client runs until it waits again
    notice,       // A+   the client receives its next notice
    old_request,  // A@   the server executes the request of an earlier late_request

    lost_reply,         // A~   the server executes the request, and then the connection breaks
    lost_request,       // A^   the connection breaks before that
    late_request,       // A<   the connection breaks, but the request is still under way
    late_reply,         // A>   the server executes the request; the client receives the reply with its next step
    lost_notice,        // A-
    repeated_notice,    // A=   the client receives the notice, and will receive it again
    lost_subscription,  // A/   the client polls from now on
    stop,               // A?   a waiter gets a stop request
    crash,              // A!
    freeze,             // A*   the client never runs again, and its subscription stays

    timer,         // t    time passes until the first waiter wants to ask again
    pause,         // p    1.5 seconds pass
    expiry,        // x    time passes until the first lease ends
    script_flush,  // f    SCRIPT FLUSH
};

// Which faults there may be in one schedule, and how many of them together.
struct fault_budget {
    std::vector<action> kinds{};
    int count = 1;
};

struct scenario {
    // Could this client have it? `holds`: it is a reader that waits to become the writer.
    using free_check = std::function<bool(testing::raw_client&, std::size_t client, bool holds)>;

    std::string name;
    std::vector<body> clients;
    bool alike = false;  // the clients do the same: one order of their first steps stands for all
    fault_budget faults{};
    std::int64_t limit = 1;

    // Where leases are on the server: keys with a ttl, and a sorted set of holders by the end of their leases.
    std::vector<std::string> locks{};
    std::string permits{};
    std::vector<std::string> has_no_ttl{};  // by design

    free_check is_free{};
    bool refuses_only_if_held = false;  // "busy" is a flaw while it is free
    bool has_notices = true;            // false: no client may subscribe
    bool ignores_its_end = false;       // holders do not ask their guards
    std::function<void()> prepare{};
    std::function<std::string(testing::raw_client&)> flaw_at_end{};  // empty: none
};

}  // namespace tranca::interleave
