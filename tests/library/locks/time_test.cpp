// Tests the rounding and validation of durations, and the calculation of deadlines and leases.

#include <gmock/gmock.h>

#include <tranca/detail/leases/holder_store.hpp>
#include <tranca/detail/system/blocking_socket.hpp>

#include "support/common.hpp"

namespace tranca::testing {
namespace {

using float_seconds = std::chrono::duration<double>;
using float_milliseconds = std::chrono::duration<double, std::milli>;
using long_double_days = std::chrono::duration<long double, std::ratio<86'400>>;
using limits = std::numeric_limits<double>;

static_assert(std::is_same_v<clock, std::chrono::steady_clock>);
static_assert(ceil_milliseconds(1'001us) == 2ms, "rounding must work at compile time");

TEST(CeilMilliseconds, RoundsUp) {
    for (std::int64_t count = -3'000; count <= 3'000; ++count) {
        const std::chrono::microseconds exact{count};
        const auto rounded = ceil_milliseconds(exact);
        ASSERT_GE(rounded, exact) << count;
        ASSERT_LT(rounded - exact, 1ms) << count;
        ASSERT_EQ(ceil_milliseconds(std::chrono::duration<double, std::micro>{exact}), rounded) << count;
    }
    struct rounded_time {
        milliseconds rounded;
        milliseconds expected;
    };
    constexpr auto maximum = milliseconds::max(), minimum = milliseconds::min();
    const std::vector<rounded_time> all{
        {ceil_milliseconds(3h), 10'800'000ms},
        {ceil_milliseconds(1ns), 1ms},
        {ceil_milliseconds(1'000'001ns), 2ms},
        {ceil_milliseconds(float_seconds{0.25}), 250ms},
        {ceil_milliseconds(float_milliseconds{-1.5}), -1ms},
        {ceil_milliseconds(float_seconds{limits::denorm_min()}), 1ms},
        {ceil_milliseconds(maximum - 1ms), maximum - 1ms},
        {ceil_milliseconds(minimum + 1ms), minimum + 1ms},
        {ceil_milliseconds(std::chrono::nanoseconds::max()), 9'223'372'036'855ms},
        {ceil_milliseconds(std::chrono::nanoseconds::min()), -9'223'372'036'854ms},
        // Values outside the range of milliseconds saturate.
        {ceil_milliseconds(std::chrono::hours::max()), maximum},
        {ceil_milliseconds(std::chrono::hours::min()), minimum},
        {ceil_milliseconds(std::chrono::duration<std::int64_t>::max()), maximum},
        {ceil_milliseconds(long_double_days::max()), maximum},
        {ceil_milliseconds(float_seconds{limits::infinity()}), maximum},
        {ceil_milliseconds(float_seconds{-limits::infinity()}), minimum},
    };
    for (const auto& [rounded, expected] : all)
        EXPECT_EQ(rounded, expected);
    EXPECT_EQ(error_of([] { return ceil_milliseconds(float_seconds{limits::quiet_NaN()}); }).code(),
              errc::invalid_argument);
}

TEST(RequirePositive, AcceptsOneMillisecondToOneHundredYears) {
    EXPECT_EQ(longest_duration, 100 * 365 * 24h);
    EXPECT_NO_THROW(require_positive(1ms, "ttl"));
    EXPECT_NO_THROW(require_positive(longest_duration, "ttl"));
    EXPECT_NO_THROW(require_not_negative(0ms, "ttl"));
    for (const auto value : {0ms, -1ms, milliseconds::min(), longest_duration + 1ms, milliseconds::max()}) {
        const auto failure = error_of([&] { require_positive(value, "ttl"); });
        EXPECT_EQ(failure.code(), errc::invalid_argument);
        EXPECT_THAT(failure.text(), HasSubstr("ttl (" + std::to_string(value.count()) + " ms)"));
    }
    EXPECT_THAT(error_of([] { require_not_negative(-1ms, "wait"); }).text(), HasSubstr("wait (-1 ms)"));
}

TEST(Timespan, SaturatesOnOverflow) {
    EXPECT_EQ(timespan{std::chrono::seconds::max()}.count(), milliseconds::max().count());
    EXPECT_EQ(timespan{std::chrono::seconds::min()}.count(), milliseconds::min().count());
}

TEST(DeadlineAfter, SaturatesOnOverflow) {
    constexpr auto end = clock::time_point::max(), minimum = clock::time_point::min();
    const clock::time_point start{123'456ns};
    struct time_sum {
        milliseconds after;
        clock::time_point from;
        clock::time_point deadline;
    };
    const std::vector<time_sum> all{
        {0ms, start, start},
        {7ms, start, start + 7ms},
        {-7ms, start, start - 7ms},
        {longest_duration, start, start + longest_duration},
        {milliseconds::max(), start, end},
        {milliseconds::max(), minimum, end},
        {milliseconds::min(), start, minimum},
        {milliseconds::min(), end, minimum},
        {0ms, end, end},
        {1ms, end - 1ns, end},
        {1ms, minimum, minimum + 1ms},
        {-1ms, minimum, minimum},
    };
    for (const auto& [after, from, deadline] : all)
        EXPECT_EQ(deadline_after(after, from), deadline) << after.count();
    const auto before = clock::now();
    const auto deadline = deadline_after(1h);
    EXPECT_GE(deadline, before + 1h);
    EXPECT_LE(deadline, clock::now() + 1h);
}

TEST(LeaseTerms, DeductAMillisecondTheDriftAndTheMargin) {
    EXPECT_EQ(lease_terms(10s, std::nullopt).usable, 10s - 1ms - 10ms - 1s);
    EXPECT_EQ(lease_terms(1s, 997ms).usable, 1ms);
}

TEST(LeaseTerms, NameTheOptionThatLeavesNoLease) {
    const auto is_rejected = [](milliseconds ttl, milliseconds margin, const char* reason) {
        return fails_with(errc::invalid_argument, reason, [&] { return lease_terms{ttl, margin}; });
    };
    EXPECT_TRUE(is_rejected(1s, 998ms, "leaves no time"));
    EXPECT_TRUE(is_rejected(1s, 1s, "must be less than the TTL"));
    EXPECT_TRUE(is_rejected(longest_duration + 1ms, 0ms, "ttl"));
}

TEST(Timeval, HasSecondsAndMicroseconds) {
    const auto converted = os::to_timeval(2'999ms);
    EXPECT_EQ(converted.tv_sec, 2);
    EXPECT_EQ(converted.tv_usec, 999'000);
}

}  // namespace
}  // namespace tranca::testing
