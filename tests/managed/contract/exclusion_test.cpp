// Tests that a lock never has more holders than allowed, that a failed attempt changes nothing, and that leases expire.
#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

class Exclusion : public contract {};
INSTANTIATE_FOR_ALL(Exclusion);

TEST_P(Exclusion, ExcludesASecondClient) {
    const auto held = make().try_acquire();
    ASSERT_TRUE(held);
    const auto other = connect();
    EXPECT_TRUE(rival_on(other).try_acquire().empty());
    EXPECT_TRUE(rival().try_acquire().empty());
    EXPECT_EQ(holders(), 1);
}

TEST_P(Exclusion, DifferentNamesAreIndependent) {
    const auto held = make({.name = "thing"}).try_acquire();
    const auto other = make({.name = "thing2"}).try_acquire();
    EXPECT_TRUE(held && other);
}

TEST_P(Exclusion, FailedAttemptChangesNeitherOwnerNorTtl) {
    const milliseconds ttl = 10min;  // No renewal is due during the test.
    const auto held = make({.ttl = ttl}).try_acquire();
    ASSERT_TRUE(held);
    drain(redis);
    const auto token = owner();
    std::int64_t left = milliseconds_left();
    for (int i = 0; i < 10; ++i) {
        EXPECT_TRUE(rival({.ttl = 1h}).try_acquire().empty());
        EXPECT_EQ(owner(), token);
        EXPECT_EQ(holders(), 1);
        const auto now_left = milliseconds_left();
        EXPECT_LE(now_left, left);
        left = now_left;
    }
    EXPECT_TRUE(held);
}

TEST_P(Exclusion, UsesAUniqueOwnerTokenForEachAcquisition) {
    std::set<std::string> tokens;
    const auto primitive = make();
    for (int i = 0; i < 3; ++i) {
        const auto held = primitive.try_acquire();
        ASSERT_TRUE(held);
        const auto token = owner();
        EXPECT_EQ(token.size(), 32u);
        EXPECT_TRUE(tokens.insert(token).second) << token;
    }
}

class Limit : public contract {};
INSTANTIATE_FOR_ALL_WHERE(subject.has_limit, Limit);

TEST_P(Limit, AdmitsExactlyThatManyHolders) {
    for (const std::int64_t limit : {1, 2, 3, 7}) {
        flush();
        const auto primitive = make({.limit = limit});
        std::vector<guard> held;
        for (std::int64_t i = 0; i < limit; ++i)
            held.push_back(primitive.acquire());
        EXPECT_TRUE(primitive.try_acquire().empty()) << limit;
        EXPECT_EQ(holders(), limit);
        held.pop_back();
        EXPECT_TRUE(primitive.try_acquire()) << limit;
        held.clear();
        EXPECT_THAT(keys_left(), IsEmpty());
    }
}

TEST_P(Limit, IsRejectedAboveTheMaximum) {
    const auto largest = std::int64_t{1} << 31;
    for (const std::int64_t limit :
         {std::int64_t{1} << 31, std::int64_t{1} << 53, std::numeric_limits<std::int64_t>::max()}) {
        flush();
        if (limit <= largest) EXPECT_TRUE(make({.limit = limit}).try_acquire()) << limit;
        else EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return make({.limit = limit}); }));
    }
}

class Expiry : public contract {};
INSTANTIATE_FOR_SAMPLE(Expiry);

TEST_P(Expiry, LateReleaseDoesNotAffectTheNextHolder) {
    auto late = make().try_acquire();
    ASSERT_TRUE(late);
    expire();
    // The first client still believes that it holds the lock and may block its own threads, so another client is
    // needed.
    const auto other = connect();
    const auto next = make_on(other).try_acquire();
    ASSERT_TRUE(next);
    const auto token = owner();
    EXPECT_NE(late.release(), release_result::released);
    EXPECT_EQ(owner(), token);
    EXPECT_TRUE(rival().try_acquire().empty());
}

TEST_P(Expiry, MatchesTheTtl) {
    for (const auto ttl : {1ms, 5ms, 999ms, 1500ms}) {
        flush();
        const bool is_very_short = ttl <= 5ms;
        const lock_settings settings{.ttl = ttl, .margin = 0ms, .renew_every = 0ms};
        guard held;
        // A very short lease may expire before the reply arrives, in which case the acquire must throw.
        if (const auto late = thrown_by([&] { held = make(settings).try_acquire(); })) {
            EXPECT_EQ(late->reason(), errc::timeout);
            EXPECT_TRUE(is_very_short) << late->what();
            continue;
        }
        ASSERT_FALSE(held.empty()) << ttl.count();
        ASSERT_TRUE(held || is_very_short) << ttl.count();  // The lease may have expired since the call returned.
        EXPECT_LE(milliseconds_left(), ttl.count());
        guard other;
        const auto too_late = thrown_by([&] { other = rival(settings).try_acquire(); });
        EXPECT_TRUE(!other || !held) << ttl.count();
        EXPECT_TRUE(!too_late || is_very_short) << too_late->what();
        EXPECT_TRUE(is_very_short || milliseconds_left() > 0) << ttl.count();
    }
}

// Redis counts whole milliseconds, and may expire a key at the start of its last millisecond.
TEST_P(Expiry, GuardIsFalseBeforeAnotherClientAcquires) {
    const auto other = connect();
    const lock_settings brief{.ttl = 10ms, .margin = 0ms, .renew_every = 0ms};
    // With such a short lease, an attempt may time out because its reply arrives after the expiry.
    const auto acquire_soon = [](const acquirable& primitive) {
        guard held;
        for (const deadline end{generous_timeout}; held.empty() && !end.expired();) {
            const auto late = thrown_by([&] { held = primitive.try_acquire(); });
            EXPECT_TRUE(!late || late->reason() == errc::timeout) << late->what();
        }
        return held;
    };
    for (int round = 0; round < 5; ++round) {
        const auto first = acquire_soon(make(brief));
        const auto next = acquire_soon(rival_on(other, brief));
        ASSERT_FALSE(first.empty() || next.empty());
        EXPECT_FALSE(first);
    }
}

TEST_P(Expiry, FreesTheLockOfACrashedHolder) {
    const milliseconds ttl = 1s;
    const stopwatch since_start;
    make({.ttl = ttl}).acquire().abandon();
    EXPECT_TRUE(rival({.ttl = ttl}).try_acquire_for(generous_timeout));
    EXPECT_GE(since_start.elapsed(), ttl);
    EXPECT_LT(since_start.elapsed(), ttl + 1s) << "the waiter should retry as soon as the lease expires";
}

TEST_P(Expiry, LongTtlsAreSetExactly) {
    for (const milliseconds ttl : {milliseconds{24h * 24}, milliseconds{24h * 3650}, longest_duration}) {
        flush();
        const auto held = make({.ttl = ttl}).try_acquire();
        ASSERT_TRUE(held);
        EXPECT_THAT(milliseconds_left(), AllOf(::testing::Gt(ttl.count() - 1'000), ::testing::Le(ttl.count())));
        EXPECT_TRUE(rival({.ttl = ttl}).try_acquire().empty());
    }
}

}  // namespace
}  // namespace tranca::testing
