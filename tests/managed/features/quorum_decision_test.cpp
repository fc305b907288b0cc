// Tests that a quorum_mutex needs a grant from a majority of the masters, and that its fencing tokens increase.
#include <tranca/detail/protocol/fence.hpp>

#include "managed/features/quorum_fixture.hpp"

namespace tranca::testing {
namespace {

class QuorumMutex : public quorum_fixture {
protected:
    /// Stores a fencing token on one master, as a client with a fast clock would have done.
    static void store_fence(std::size_t number, std::chrono::seconds ahead) {
        node(number).checked_command({"XADD", fence_key, "MAXLEN", "0", fence_id(ahead), "f", "1"});
    }
};

TEST_F(QuorumMutex, IsAMutexOnEachMaster) {
    const auto before = clock::now();
    const auto held = held_on_all(mine.lock(), 3);
    // The lease is the TTL minus the margin, the drift allowances of the quorum and the lease, and the precision.
    EXPECT_GE(held.safe_until(), before + 10s - 1s - 102ms - 10ms - 1ms);
    for (std::size_t i = 0; i < 3; ++i) {
        EXPECT_EQ(value(i).substr(32), "-me");
        EXPECT_EQ(value(i).substr(0, 32), value(0).substr(0, 32));
        const auto left = node(i).checked_command({"PTTL", lock_key}).integer;
        EXPECT_GT(left, 5'000);
        EXPECT_LE(left, 10'000);
    }
}

class QuorumOf : public quorum_fixture, public ::testing::WithParamInterface<std::size_t> {};

// An attempt that is one master short of a majority must fail and undo its grants. A bare majority must suffice.
TEST_P(QuorumOf, GrantNeedsMoreThanHalfOfTheMasters) {
    const auto nodes = GetParam();
    const auto most_taken = nodes - (nodes / 2 + 1);
    const quorum_clients own{urls(nodes)};
    for (std::size_t i = 0; i <= most_taken; ++i)
        occupy(i);
    EXPECT_TRUE(own.lock().try_acquire().empty());
    // Only the foreign keys remain.
    EXPECT_TRUE(eventually(generous_timeout, [&] { return holding(nodes) == most_taken + 1; }));
    EXPECT_TRUE(throughout(50ms, [&] { return holding(nodes) == most_taken + 1; }));
    node(0).checked_command({"DEL", lock_key});
    const auto held = own.lock().try_acquire();
    ASSERT_TRUE(held);
    EXPECT_EQ(holding(nodes), nodes);
}
INSTANTIATE_TEST_SUITE_P(Of, QuorumOf, ::testing::Values(1, 2, 3, 4, 5));

TEST_F(QuorumMutex, IsBusyWithoutWaitingForAFrozenMaster) {
    const quorum_clients own{urls(4)};
    static_cast<void>(held_on_all(own.lock(), 4).release());  // Establishes the connections.
    occupy(0);
    occupy(1);
    const auto silence = frozen(node(3));
    const stopwatch since_start;
    // Two busy masters out of four rule out a majority.
    EXPECT_TRUE(own.lock(quorum_with_ttl(10s, 3s)).try_acquire().empty());
    EXPECT_LT(since_start.elapsed(), 1s);
}

TEST_F(QuorumMutex, CountsAKeyOfAnotherTypeAsBusy) {
    node(0).checked_command({"RPUSH", lock_key, "a list"});
    EXPECT_FALSE(mine.lock().try_acquire().empty());
    ASSERT_TRUE(eventually(generous_timeout, [&] { return holding(3) == 1; }));
    node(1).checked_command({"RPUSH", lock_key, "a list"});
    EXPECT_TRUE(mine.lock().try_acquire().empty());
}

TEST_F(QuorumMutex, IssuesIncreasingFencingTokens) {
    const quorum_clients others{{node(1).url(), node(2).url(), node(0).url()}};
    // The fencing tokens must also exceed that of a plain mutex on one of the masters.
    std::uint64_t last = *mutex(mine[0], "thing").acquire().fence();
    for (int i = 0; i < 60; ++i) {
        if (i % 20 == 10) {  // Stores a fencing token on only two of the masters.
            last = fence_of(fence_id(60s * i));
            store_fence(0, 60s * i);
            store_fence(1, 60s * i + 1s);
        }
        const auto held = (i % 2 == 0 ? mine : others).lock().acquire();
        ASSERT_GT(held.fence(), last) << i;
        last = *held.fence();
    }
}

TEST_F(QuorumMutex, FencingTokensIncreaseDespiteDataLossOnAMinority) {
    const quorum_clients own{urls(5)};
    std::uint64_t last = 0;
    for (std::size_t i = 0; i < 10; ++i) {
        auto held = own.lock().acquire();
        EXPECT_GT(held.fence(), last);
        last = *held.fence();
        held.release();
        node(i % 5).checked_command({"FLUSHALL"});
        node((i + 1) % 5).checked_command({"FLUSHALL"});
    }
}

// A fencing token from a clock that was an hour fast costs each client a second request, but not on every acquire.
TEST_F(QuorumMutex, FencingTokenAheadOfTheClockCostsFewExtraRequests) {
    const quorum_clients others{urls(3)};
    const std::array locks{mine.lock(), others.lock()};
    for (const auto& lock : locks)
        static_cast<void>(held_on_all(lock, 3).release());
    for (std::size_t i = 0; i < 3; ++i)
        store_fence(i, 3'600s);
    node(0).checked_command({"CONFIG", "RESETSTAT"});
    constexpr int grants = 60;
    for (int i = 0; i < grants; ++i)
        EXPECT_TRUE(locks[static_cast<std::size_t>(i % 2)].acquire());
    // A grant runs one XADD, or three if it needs a second request.
    EXPECT_LT(node(0).raw().calls("xadd"), 2 * grants);
}

TEST_F(QuorumMutex, StoresNoFencingTokenIfFencingIsDisabled) {
    auto options = quorum_with_ttl();
    options.fencing = fencing::off;
    EXPECT_FALSE(held_on_all(mine.lock(options), 3).fence());
    EXPECT_EQ(node(0).checked_command({"EXISTS", fence_key}).integer, 0);
}

TEST_F(QuorumMutex, RejectsBadMastersAndOptions) {
    const client a{"redis://127.0.0.1:7001"};
    const client b{"redis://localhost:7001/3"};
    const client c{"redis://127.0.0.1:7002"};
    const client by_sentinel{"redis-sentinel://127.0.0.1:1/mymaster"};
    const client cluster{"redis-cluster://127.0.0.1:1"};
    const auto rejection = [](const quorum_mutex::clients& masters, const quorum_options& options = quorum_with_ttl(),
                              const std::string& name = "thing") {
        const auto failure = thrown_by([&] { quorum_mutex{masters, name, options}; });
        return failure && failure->reason() == errc::invalid_argument ? failure->text() : "";
    };
    EXPECT_EQ(rejection({a, c}), "");
    EXPECT_THAT(rejection({a, c, b}), HasSubstr("localhost:7001"));
    EXPECT_THAT(rejection({cluster}), HasSubstr("Cluster"));
    EXPECT_THAT(rejection({by_sentinel}), HasSubstr("Sentinel"));
    EXPECT_NE(rejection({}), "");
    EXPECT_NE(rejection({a}, quorum_with_ttl(), "we}ird{"), "");
    EXPECT_NE(rejection({a}, quorum_with_ttl(1s, 0ms)), "");
    EXPECT_THAT(rejection({a}, quorum_with_ttl(3ms, 1ms)),
                HasSubstr("ttl"));  // Drift and margin use up this whole TTL.
    auto options = quorum_with_ttl();
    options.drift = 9'500ms;
    EXPECT_THAT(rejection({a}, options), HasSubstr("9500"));
    options.drift = -1ms;
    EXPECT_NE(rejection({a}, options), "");
}

}  // namespace
}  // namespace tranca::testing
