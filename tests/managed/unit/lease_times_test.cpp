// Tests the validation of lease options and the deadlines derived from them, over a range of TTLs and margins.
#include <tranca/managed/detail/protocol/acquisition.hpp>

namespace tranca::testing {
namespace {

using namespace std::chrono_literals;
using std::chrono::nanoseconds;
using ::testing::HasSubstr;

const clock::time_point sent{std::chrono::hours{1'000} + 7ns};
const std::vector<milliseconds> ttls{1ms,   2ms,     3ms,     7ms,     10ms,    99ms,     100ms,    101ms,   300ms,
                                     999ms, 1'000ms, 1'001ms, 3'333ms, 9'999ms, 10'000ms, 30'011ms, 86'399ms};

std::vector<std::optional<milliseconds>> margins_for(milliseconds ttl) {
    std::vector<std::optional<milliseconds>> margins{std::nullopt, 0ms};
    for (const auto margin : {1ms, ttl / 10, ttl / 3, ttl / 2})
        if (margin + 1ms < ttl) margins.emplace_back(margin);
    return margins;
}

nanoseconds margin_of(const lease_options& options) {
    return options.margin ? nanoseconds{*options.margin} : nanoseconds{options.ttl} / 10;
}

template <class Check>
void for_every_lease(Check&& check) {
    for (const auto ttl : ttls)
        for (const auto& margin : margins_for(ttl)) {
            SCOPED_TRACE("TTL " + std::to_string(ttl.count()) + " ms, margin " +
                         (margin ? std::to_string(margin->count()) + " ms" : "unset"));
            check(lease_options{.ttl = ttl, .margin = margin});
        }
}

TEST(LeaseTimes, SendsTheTtlUnchanged) {
    for_every_lease([](const lease_options& options) { EXPECT_EQ(lease_times{options}.ttl(), options.ttl); });
}

TEST(LeaseTimes, SafeUntilSubtractsPrecisionDriftAndMargin) {
    for_every_lease([](const lease_options& options) {
        const lease_times times{options};
        const auto drift = nanoseconds{options.ttl} / 1'000;
        EXPECT_EQ(times.safe_until(sent), sent + options.ttl - 1ms - drift - margin_of(options));
    });
    EXPECT_EQ(lease_times{lease_options{}}.safe_until(sent), sent + 10s - 1ms - 10ms - 1s);
}

TEST(LeaseTimes, EveryValidLeaseAboveOneMillisecondHasSafeTime) {
    for (const auto ttl : ttls)
        for (milliseconds margin = 0ms; margin < ttl; margin += std::max(1ms, ttl / 1'000)) {
            const auto times = [&]() -> std::optional<lease_times> {
                try {
                    return lease_times{lease_options{.ttl = ttl, .margin = margin}};
                } catch (const error&) {
                    return std::nullopt;
                }
            }();
            if (times && ttl > 1ms) {
                ASSERT_GT(times->safe_until(sent), sent) << ttl.count() << ' ' << margin.count();
            }
        }
}

TEST(LeaseTimes, MaximumTtlDoesNotOverflow) {
    const lease_times times{lease_options{.ttl = longest_duration, .margin = 0ms}};
    EXPECT_EQ(times.safe_until(sent), sent + longest_duration - 1ms - nanoseconds{longest_duration} / 1'000);
    EXPECT_LT(times.safe_until(clock::now()), clock::time_point::max());
}

TEST(LeaseTimes, ExpiredByAddsPrecisionAndDrift) {
    const lease_times times{lease_options{}};
    EXPECT_EQ(times.expired_by(sent), sent + 10s + 1ms + 10ms);
    EXPECT_EQ(lease_times::endless().expired_by(sent), clock::time_point::max());
}

TEST(LeaseTimes, NeverExpiresWithoutTtl) {
    const auto times = lease_times::endless();
    EXPECT_EQ(times.safe_until(sent), clock::time_point::max());
}

struct bad_lease {
    lease_options options;
    std::vector<std::string> message_parts;
};

void expect_rejected(const std::vector<bad_lease>& leases) {
    for (const auto& bad : leases) {
        const auto failure = error_of([&] { return lease_times{bad.options}; });
        EXPECT_EQ(failure.code(), errc::invalid_argument);
        for (const auto& part : bad.message_parts)
            EXPECT_THAT(failure.text(), HasSubstr(part));
    }
}

TEST(LeaseTimes, RejectsTtlOutOfRange) {
    expect_rejected({{{.ttl = 0ms}, {"ttl (0 ms)"}},
                     {{.ttl = -1ms}, {"ttl (-1 ms)"}},
                     {{.ttl = -1h}, {"ttl (-3600000 ms)"}},
                     {{.ttl = milliseconds::min()}, {"ttl (-9223372036854775808 ms)"}},
                     {{.ttl = milliseconds::max()}, {"ttl (9223372036854775807 ms)"}},
                     {{.ttl = longest_duration + 1ms}, {"ttl (3153600000001 ms)", "3153600000000 ms"}}});
}

TEST(LeaseTimes, ErrorForConflictingOptionsShowsBothValues) {
    expect_rejected(
        {{{.ttl = 500ms, .margin = 500ms}, {"margin (500 ms)", "ttl (500 ms)"}},
         {{.ttl = 500ms, .margin = 2s}, {"margin (2000 ms)", "ttl (500 ms)"}},
         {{.ttl = 500ms, .margin = milliseconds::max()}, {"margin (9223372036854775807 ms)", "ttl (500 ms)"}},
         {{.ttl = 500ms, .margin = -1ms}, {"margin (-1 ms)"}},
         {{.ttl = 500ms, .max_hold = -1ms}, {"max_hold (-1 ms)"}},
         {{.ttl = 500ms, .renew_every = -1ms}, {"renew_every (-1 ms)"}},
         {{.ttl = 30s, .renew_every = 27s}, {"renew_every (27000 ms)", "ttl - margin (27000 ms)"}},
         {{.ttl = 30s, .margin = 5s, .renew_every = 1h}, {"renew_every (3600000 ms)", "ttl - margin (25000 ms)"}}});
}

TEST(LeaseTimes, AcceptsBoundaryValues) {
    EXPECT_NO_THROW((lease_times{{.ttl = 30s, .renew_every = 26'999ms}}));
    EXPECT_NO_THROW((lease_times{{.ttl = 30s, .renew_every = 0ms}}));
    EXPECT_NO_THROW((lease_times{{.ttl = 30s, .margin = 0ms}}));
    EXPECT_NO_THROW((lease_times{{.ttl = 30s, .max_hold = milliseconds::max()}}));
    EXPECT_NO_THROW((lease_times{{.ttl = 1ms}}));
}

TEST(Renewal, IsAThirdOfTheTtlByDefault) {
    EXPECT_EQ(lease_times{{.ttl = 30s}}.renew_every(), 10s);
    EXPECT_EQ((lease_times{{.ttl = 30s, .renew_every = 0ms}}.renew_every()), 0ms);
    EXPECT_EQ((lease_times{{.ttl = 30s, .renew_every = 7s}}.renew_every()), 7s);
    EXPECT_EQ(lease_times::endless().renew_every(), 0ms);
}

TEST(Renewal, DefaultIntervalFitsALargeMargin) {
    EXPECT_EQ((lease_times{{.ttl = 30s, .margin = 25s}}.renew_every()), 2'500ms);
    EXPECT_EQ(lease_times{{.ttl = 2ms}}.renew_every(), 0ms);
}

TEST(Renewal, EndsAfterMaxHold) {
    const lease_times limited{{.ttl = 30s, .max_hold = 5min}};
    EXPECT_TRUE(limited.is_within_max_hold(5min));
    EXPECT_FALSE(limited.is_within_max_hold(5min + 1ms));
    EXPECT_TRUE(lease_times{{.ttl = 30s}}.is_within_max_hold(1'000h));
}

}  // namespace
}  // namespace tranca::testing
