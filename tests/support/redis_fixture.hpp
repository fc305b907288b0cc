// redis_fixture: the base of tests that need an empty server.
//
//     using Mutex = redis_fixture;
//     TEST_F(Mutex, IsFreeAfterRelease) { client redis{server.url()}; ... EXPECT_EQ(raw.exists("lock:a"), 0); }
//
// The server is the one of the test binary, emptied before each test.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "support/deadline.hpp"
#include "support/redis_server.hpp"

namespace tranca::testing {

// Of a mutex named "thing".
inline const std::string lock_key = "lock:thing";
inline const std::string fence_key = detail::helper_key(lock_key, "fences");

/// The tickets in all queues of a server: "<expiry> <stamp> <life of the fence key> <channel>".
[[nodiscard]] inline std::vector<std::string> tickets_on(raw_client& raw) {
    std::vector<std::string> tickets;
    for (const auto& key : raw.keys("*}:*tickets"))
        for (const auto& ticket : raw.must({"HVALS", key}).items)
            tickets.push_back(ticket.text);
    return tickets;
}

/// How many waiters sleep until a notification comes. The others poll.
[[nodiscard]] inline std::size_t sleepers_on(raw_client& raw) {
    const auto has_channel = [](const std::string& ticket) { return !ticket.ends_with(' '); };
    return static_cast<std::size_t>(std::ranges::count_if(tickets_on(raw), has_channel));
}

class redis_fixture : public ::testing::Test {
protected:
    /// Waits until so many waiters have a ticket.
    [[nodiscard]] bool queued(std::size_t count) {
        return eventually(std::chrono::seconds{20}, [&] { return tickets_on(raw).size() == count; });
    }

    /// Waits until so many waiters sleep. Waiters for another program's lock never do.
    [[nodiscard]] bool asleep(std::size_t count) {
        return eventually(std::chrono::seconds{20}, [&] { return sleepers_on(raw) == count; });
    }

    redis_server& server{fresh()};
    raw_client raw{server.raw()};
};

/// In milliseconds, as the server gives the time at which a key expires.
[[nodiscard]] inline std::int64_t wall_time() {
    return std::chrono::floor<milliseconds>(std::chrono::system_clock::now().time_since_epoch()).count();
}

/// Whether the loss of a lease was reported, and when.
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
    std::atomic<std::int64_t> at{std::numeric_limits<std::int64_t>::max()};  // the same as a wall_time()
    std::atomic<int> calls{0};

private:
    std::stop_callback<std::function<void()>> on_loss_;
};

/// The id of a fence from a server whose clock is ahead.
[[nodiscard]] inline std::string fence_id(milliseconds ahead) {
    return std::to_string(wall_time() + ahead.count()) + "-0";
}

/// Calls `what` after `time`, on a thread of its own.
[[nodiscard]] inline std::jthread call_after(milliseconds time, std::function<void()> what) {
    return std::jthread{[time, what = std::move(what)] {
        std::this_thread::sleep_for(time);
        what();
    }};
}

/// Runs `body` once. It must take at least `least`, and less than `most`.
[[nodiscard]] inline ::testing::AssertionResult takes_between(milliseconds least, milliseconds most,
                                                              const std::function<void()>& body) {
    const stopwatch since_start;
    body();
    const auto took = since_start.elapsed_ms();
    if (least <= took && took < most) return ::testing::AssertionSuccess();
    return ::testing::AssertionFailure() << "it took " << took.count() << " ms";
}

}  // namespace tranca::testing
