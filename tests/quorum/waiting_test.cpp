// Waiting without a wake-up: an end in time, split votes, and nothing that grows meanwhile.
#include "quorum/quorum_fixture.hpp"

namespace tranca::testing {
namespace {

using QuorumWait = quorum_fixture;

// Not after its time limit.
TEST_F(QuorumWait, EndsAtOnceOnAStopRequestAndWithItsClient) {
    auto own = std::make_unique<voters>(urls(3));
    const auto lock = own->lock(by_hand(30s, 20s));
    static_cast<void>(held_on_all(lock, 3).release());
    const std::array silence{frozen(node(0)), frozen(node(1))};
    std::stop_source stop;
    const stopwatch since_start;
    {
        const auto stopping = call_after(100ms, [&] { stop.request_stop(); });  // it waits by now, or has not begun
        EXPECT_TRUE(lock.try_acquire_for(60s, stop.get_token()).busy());
    }
    const auto closing = call_after(100ms, [&] { own.reset(); });
    EXPECT_TRUE(fails_with(errc::stopped, [&] { return lock.acquire(); }));
    EXPECT_LT(since_start.elapsed(), 5s);
}

// Eight that begin together get it one after another: no round of split votes goes on for ever.
TEST_F(QuorumWait, OutlivesSplitVotes) {
    constexpr int contenders = 8;
    constexpr int rounds = 10;
    overlap_counter overlap{1};
    std::vector<std::jthread> threads;
    for (int i = 0; i < contenders; ++i)
        threads.emplace_back([&] {
            const voters own{urls(4)};  // an even number splits more often
            for (int round = 0; round < rounds; ++round) {
                const auto held = own.lock(by_hand(30s)).try_acquire_for(60s);
                if (!held) return;
                const overlap_scope inside{overlap};
                std::this_thread::sleep_for(1ms);
            }
        });
    threads.clear();
    EXPECT_EQ(overlap.entries(), std::uint64_t{contenders * rounds});
    EXPECT_EQ(overlap.overruns(), 0u);
}

TEST_F(QuorumWait, LeavesNothingOfManyCyclesWithAFrozenMaster) {
    const auto descriptors_before = open_descriptors();
    {
        const voters own{urls(3)};
        const auto cycle = [lock = own.lock()] { EXPECT_TRUE(lock.try_acquire_for(patience)); };
        for (int i = 0; i < 10; ++i)
            cycle();
        const auto silence = frozen(node(0));
        const auto descriptors = open_descriptors();
        const auto threads = thread_count();
        for (int i = 0; i < 500; ++i)
            cycle();
        EXPECT_LE(open_descriptors(), descriptors + 20);
        EXPECT_LE(thread_count(), threads + 2);
    }
    EXPECT_TRUE(eventually(patience, [&] { return open_descriptors() <= descriptors_before; }));
}

TEST_F(QuorumWait, FirstWaitOfAClientSurvivesAShortSilence) {
    auto all = urls(3);
    for (auto& url : all)
        url += "?command_timeout=20s";
    const voters own{all};
    std::optional silence{std::array{frozen(node(0)), frozen(node(1))}};
    const auto thawing = call_after(400ms, [&] { silence.reset(); });
    EXPECT_TRUE(own.lock(by_hand(30s, 50ms)).acquire());
}

}  // namespace
}  // namespace tranca::testing
