// The fixture for tests that need an empty Redis server.
//
//     using Mutex = redis_fixture;
//     TEST_F(Mutex, IsFreeAfterRelease) { client redis{server.url()}; ... EXPECT_EQ(raw.exists("lock:a"), 0); }
//
// All tests in a binary share the server, which is cleared before each test.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "support/deadline.hpp"
#include "support/joining_thread.hpp"
#include "support/redis_server.hpp"

namespace tranca::testing {

// The key of a lock named "thing".
inline const std::string lock_key = "lock:thing";

/// Returns the tickets (the entries of waiting clients) in all queues on a server. Each has the form
/// "<expiry> <stamp> <TTL of the fencing key> <channel>".
[[nodiscard]] inline std::vector<std::string> tickets_on(raw_client& raw) {
    std::vector<std::string> tickets;
    for (const auto& key : raw.keys("*}:*tickets"))
        for (const auto& ticket : raw.checked_command({"HVALS", key}).items)
            tickets.push_back(ticket.text);
    return tickets;
}

/// Counts the waiters that sleep until a Pub/Sub notification arrives, as opposed to polling.
[[nodiscard]] inline std::size_t subscribed_waiters(raw_client& raw) {
    const auto has_channel = [](const std::string& ticket) { return ticket.empty() || ticket.back() != ' '; };
    const auto tickets = tickets_on(raw);
    return static_cast<std::size_t>(std::count_if(tickets.begin(), tickets.end(), has_channel));
}

class redis_fixture : public ::testing::Test {
protected:
    /// Waits until exactly `count` waiters have a ticket.
    [[nodiscard]] bool wait_until_queued(std::size_t count) {
        return eventually(std::chrono::seconds{20}, [&] { return tickets_on(raw).size() == count; });
    }

    /// Waits until exactly `count` waiters expect a notification. Waiters for another library's lock always poll.
    [[nodiscard]] bool wait_until_subscribed(std::size_t count) {
        return eventually(std::chrono::seconds{20}, [&] { return subscribed_waiters(raw) == count; });
    }

    redis_server& server{empty_server()};
    raw_client raw{server.raw()};
};

/// Returns the Unix time in milliseconds, for comparison with the expiry time of a key.
[[nodiscard]] inline std::int64_t wall_time() {
    return std::chrono::floor<milliseconds>(std::chrono::system_clock::now().time_since_epoch()).count();
}

/// Calls `action` on a new thread after a delay of `time`.
[[nodiscard]] inline joining_thread call_after(milliseconds time, std::function<void()> action) {
    return joining_thread{[time, action = std::move(action)] {
        std::this_thread::sleep_for(time);
        action();
    }};
}

/// Runs `body` once, and succeeds if its duration is in the range [minimum, maximum).
[[nodiscard]] inline ::testing::AssertionResult takes_between(milliseconds minimum, milliseconds maximum,
                                                              const std::function<void()>& body) {
    const stopwatch since_start;
    body();
    const auto took = since_start.elapsed_ms();
    if (minimum <= took && took < maximum) return ::testing::AssertionSuccess();
    return ::testing::AssertionFailure() << "the call took " << took.count() << " ms";
}

}  // namespace tranca::testing
