// Helpers for polling with a timeout and for measuring time, so that tests need no fixed sleeps.
//
//     EXPECT_TRUE(eventually(2s, [&] { return raw.exists("lock:a") == 0; }));
//     const stopwatch since_start;
//     EXPECT_LT(since_start.elapsed(), 300ms);
//
// Everything here reads the steady clock.
#pragma once

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <thread>

namespace tranca::testing {

using steady = std::chrono::steady_clock;
using std::chrono::milliseconds;

// How long to wait for something that happens promptly unless there is a bug.
inline constexpr milliseconds generous_timeout{10'000};

class stopwatch {
public:
    [[nodiscard]] steady::duration elapsed() const { return steady::now() - start_; }
    [[nodiscard]] milliseconds elapsed_ms() const { return std::chrono::duration_cast<milliseconds>(elapsed()); }

private:
    steady::time_point start_{steady::now()};
};

class deadline {
public:
    explicit deadline(steady::duration limit) : end_{steady::now() + limit} {}

    [[nodiscard]] bool expired() const { return steady::now() >= end_; }

    [[nodiscard]] steady::duration remaining() const {
        return std::max(end_ - steady::now(), steady::duration::zero());
    }

private:
    steady::time_point end_;
};

// Polls `predicate` until it is true or `limit` has passed, and returns its last result. The interval grows with the
// time waited, which keeps long waits cheap.
template <typename Predicate>
[[nodiscard]] bool eventually(steady::duration limit, Predicate&& predicate) {
    const deadline end{limit};
    const stopwatch since_start;
    while (true) {
        const bool last_try = end.expired();
        if (predicate()) return true;
        if (last_try) return false;
        std::this_thread::sleep_for(std::clamp(since_start.elapsed_ms() / 8, milliseconds{1}, milliseconds{20}));
    }
}

// Polls like eventually(), but throws with the message `failure` on timeout. This is meant for test setup.
template <typename Predicate>
void wait_or_throw(steady::duration limit, const char* failure, Predicate&& predicate) {
    if (!eventually(limit, predicate)) throw std::runtime_error{failure};
}

// Returns true if `predicate` stays true for all of `span`. A passing check takes that long, so keep the span short.
template <typename Predicate>
[[nodiscard]] bool throughout(steady::duration span, Predicate&& predicate) {
    return !eventually(span, [&] { return !predicate(); });
}

}  // namespace tranca::testing
