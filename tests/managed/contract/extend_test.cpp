// Tests that extend() resets the TTL, never adds to it or recreates a key, and keeps failing once the lock is lost.
#include <tranca/managed/detail/runtime/lease.hpp>

#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

class Extending : public contract {};
INSTANTIATE_FOR_ALL(Extending);

TEST_P(Extending, ReturnsTrueWhileHeld) {
    auto held = make().acquire();
    const auto token = owner();
    for (int i = 0; i < 10; ++i)
        ASSERT_TRUE(held.extend());
    EXPECT_TRUE(held);
    EXPECT_EQ(owner(), token);
    EXPECT_EQ(holders(), 1);
}

TEST_P(Extending, FailsAndChangesNothingIfAnotherClientHolds) {
    auto held = make().acquire();
    occupy();
    const auto left = milliseconds_left();
    EXPECT_FALSE(held.extend());
    EXPECT_FALSE(held);
    EXPECT_TRUE(is_foreign());
    EXPECT_LE(milliseconds_left(), left);
}

TEST_P(Extending, DoesNotRecreateADeletedLock) {
    const auto other = connect();
    auto held = make().acquire();
    const auto lost = held.lost();
    drain(redis);
    flush();
    { const auto between = make_on(other).acquire(); }
    EXPECT_FALSE(lost.stop_requested());
    EXPECT_FALSE(held.extend());
    EXPECT_THAT(keys_left(), IsEmpty());
    EXPECT_TRUE(lost.stop_requested());
    EXPECT_FALSE(held.extend());
    EXPECT_EQ(events.count(event::kind::lease_lost), 1) << events.text();
}

TEST_P(Extending, AfterAReleaseReturnsFalseAndReportsNoLoss) {
    auto held = make().acquire();
    const auto lost = held.lost();
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_FALSE(held.extend());
    EXPECT_FALSE(lost.stop_requested());
    EXPECT_THAT(keys_left(), IsEmpty());
    EXPECT_EQ(events.size(), 0u) << events.text();
}

TEST_P(Extending, FailsIfTheKeyHasAnotherType) {
    auto held = make().acquire();
    set_wrong_type();
    EXPECT_FALSE(held.extend());
    EXPECT_FALSE(held);
    EXPECT_TRUE(held.lost().stop_requested());
    EXPECT_TRUE(has_wrong_type());
}

class ExtendingOnAFrozenServer : public contract {};
INSTANTIATE_FOR_SAMPLE(ExtendingOnAFrozenServer);

TEST_P(ExtendingOnAFrozenServer, ThrowsAndChangesNothing) {
    const auto impatient = connect(short_timeouts);
    auto held = make_on(impatient, {.ttl = 30s}).acquire();
    const auto until = held.safe_until();
    {
        const auto freeze = inject(frozen);
        EXPECT_TRUE(fails_with(errc::timeout, [&] { held.extend(); }));
        EXPECT_TRUE(held);
        EXPECT_EQ(held.safe_until(), until);
        EXPECT_FALSE(held.lost().stop_requested());
    }
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
}

class ExtendingTtl : public contract {};
INSTANTIATE_FOR_SAMPLE(ExtendingTtl);

TEST_P(ExtendingTtl, ResetsTheTtlInsteadOfAddingToIt) {
    auto held = make({.ttl = 10s}).acquire();
    for (int i = 0; i < 10; ++i) {
        ASSERT_TRUE(held.extend());
        EXPECT_LE(milliseconds_left(), 10'000);
        EXPECT_LE(held.safe_until(), clock::now() + 9s);
    }
}

TEST_P(ExtendingTtl, CountsTheLeaseFromTheRequestThatSucceeded) {
    const auto patient = connect("?command_timeout=5s");
    auto held = make_on(patient).acquire();
    auto state = inject(disk_error);
    auto recovered_at = clock::time_point::max();
    auto other = call_after(1s, [&] {
        recovered_at = clock::now();
        state.end();
    });
    EXPECT_TRUE(held.extend());
    other.join();
    EXPECT_GE(held.safe_until(), recovered_at + 8'400ms);  // Counting from the first request would leave less than 8 s.
    EXPECT_LE(held.safe_until(), clock::now() + 9s);
}

TEST_P(ExtendingTtl, FailsAfterTheLeaseExpires) {
    auto held = make({.ttl = 3s, .margin = 2s, .renew_every = 0ms}).acquire();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return !held; }));
    EXPECT_FALSE(held.extend());
    EXPECT_TRUE(held.lost().stop_requested());
    EXPECT_TRUE(eventually(generous_timeout, [&] { return events.count(event::kind::lease_lost) == 1; }))
        << events.text();
}

class ExtendingByALongerTtl : public contract {};
INSTANTIATE_FOR_ALL(ExtendingByALongerTtl);

TEST_P(ExtendingByALongerTtl, IsNotShortenedByLaterExtensions) {
    auto held = make().acquire();
    ASSERT_TRUE(held.extend(1h));
    ASSERT_TRUE(held.extend());
    ASSERT_TRUE(held.extend(1ms));
    EXPECT_GT(milliseconds{milliseconds_left()}, 59min);
    EXPECT_THAT(held.safe_until() - clock::now(), AllOf(::testing::Gt(50min), ::testing::Le(54min)));
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { held.extend(0ms); }));
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_P(ExtendingByALongerTtl, DoesNotExtendALostLease) {
    auto held = make().acquire();
    occupy();
    EXPECT_FALSE(held.extend(1h));
    EXPECT_FALSE(held);
}

// A renewal that arrives late must not undo a longer extension.
class LongerLease : public contract {};
INSTANTIATE_FOR_ALL_WHERE(subject.key_count == 1 && subject.acquires_on_calling_thread, LongerLease);

TEST_P(LongerLease, IsNotShortenedByARenewalOrARetriedAcquire) {
    const auto held = make().acquire();
    const auto& commands = dynamic_cast<const protocol&>(lease_of(held)->context().commands_of());
    const auto send = [&](const request& command) {
        for (auto& connected : redis)
            send_request(connected, command);
    };
    drain(redis);
    send(commands.extend(lease_of(held)->holder(), 1h));
    send(commands.extend(lease_of(held)->holder(), 10s));
    send(commands.acquire(lease_of(held)->owner(), std::nullopt));
    EXPECT_GT(milliseconds{milliseconds_left()}, 50min);
}

TEST_P(ExtendingByALongerTtl, IsRestoredByTheNextRenewalIfTheServersLoseIt) {
    auto held = make({.ttl = 3s}).acquire();
    drain(redis);
    const auto own_key = subject.key_of(name);
    std::vector<std::string> snapshots;
    for (auto& each : masters)
        snapshots.push_back(each.raw.checked_command({"DUMP", own_key}).text);
    ASSERT_TRUE(held.extend(1h));
    drain(redis);
    for (std::size_t i = 0; i < masters.size(); ++i)
        masters[i].raw.checked_command({"RESTORE", own_key, "3000", snapshots[i], "REPLACE"});
    EXPECT_TRUE(eventually(2s, [&] { return milliseconds{milliseconds_left()} > 59min; }));
}

}  // namespace
}  // namespace tranca::testing
