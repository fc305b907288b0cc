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
#include "support/redis_server.hpp"

namespace tranca::testing {

// The keys of a mutex named "thing".
inline const std::string lock_key = "lock:thing";
inline const std::string fence_key = detail::helper_key(lock_key, "fences");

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
    const auto has_channel = [](const std::string& ticket) { return !ticket.ends_with(' '); };
    return static_cast<std::size_t>(std::ranges::count_if(tickets_on(raw), has_channel));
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

/// Records whether and when the lost() stop token of a guard is triggered.
class loss_watch {
public:
    explicit loss_watch(const guard& held)
        : on_loss_(held.lost(), [this] {
              time = clock::now();
              at = wall_time();
              ++calls;
          }) {}

    [[nodiscard]] bool reported_within(milliseconds limit) const {
        return eventually(limit, [&] { return calls > 0; });
    }

    std::atomic<clock::time_point> time{clock::time_point::max()};
    std::atomic<std::int64_t> at{std::numeric_limits<std::int64_t>::max()};  // `time` as a wall_time() value.
    std::atomic<int> calls{0};

private:
    std::stop_callback<std::function<void()>> on_loss_;
};

/// Returns the stream ID behind a fencing token issued by a server whose clock is fast by `ahead`.
[[nodiscard]] inline std::string fence_id(milliseconds ahead) {
    return std::to_string(wall_time() + ahead.count()) + "-0";
}

/// Calls `action` on a new thread after a delay of `time`.
[[nodiscard]] inline std::jthread call_after(milliseconds time, std::function<void()> action) {
    return std::jthread{[time, action = std::move(action)] {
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
