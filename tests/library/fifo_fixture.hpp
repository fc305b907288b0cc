// The fixture for locks that have a queue on the server.
#pragma once

#include "library/library_fixture.hpp"

namespace tranca::testing {

class fifo_fixture : public library_fixture {
protected:
    /// Returns a connection that shares no local queue with the others, like that of another process.
    [[nodiscard]] connection another_process() { return connection{options_for(server.tcp())}; }

    [[nodiscard]] bool comes_to_have_tickets(int count) {
        return eventually(generous_timeout, [&] { return raw.checked_command({"ZCARD", queue}) == count; });
    }

    /// Starts a wait, and returns when the queue has that many tickets.
    template <class Lock>
    [[nodiscard]] std::future<guard> enqueue(const Lock& wanted, int tickets = 1) {
        auto wait = std::async(std::launch::async, [wanted] { return wanted.try_acquire_for(generous_timeout); });
        EXPECT_TRUE(comes_to_have_tickets(tickets));
        std::this_thread::sleep_for(50ms);  // A place in the queue is only as exact as the latency of a request.
        return wait;
    }

    /// Returns the guard of a wait, which has to end well before it would renew its ticket.
    [[nodiscard]] static guard promptly(std::future<guard>& wait) {
        EXPECT_EQ(wait.wait_for(300ms), std::future_status::ready);
        return wait.get();
    }

    const std::string helpers = "lock:thing:{lock:thing}:";
    const std::string queue = helpers + "waiters", seen = helpers + "waiters-seen", fences = helpers + "fences";
};

}  // namespace tranca::testing
