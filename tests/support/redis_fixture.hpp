// The fixture for tests that need an empty Redis server.
//
//     using PxLock = redis_fixture;
//     TEST_F(PxLock, IsFreeAfterRelease) { connection redis{server.url()}; ... EXPECT_EQ(raw.exists("lock:a"), 0); }
//
// All tests in a binary share the server, which is cleared before each test.
#pragma once

#include <string>

#include "support/deadline.hpp"
#include "support/joining_thread.hpp"
#include "support/redis_server.hpp"

namespace tranca::testing {

// The key of a lock named "thing".
inline const std::string lock_key = "lock:thing";

class redis_fixture : public ::testing::Test {
protected:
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
