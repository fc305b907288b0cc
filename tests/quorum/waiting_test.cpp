// Waiting without a wake-up: an end in time, split votes, and nothing that grows meanwhile.
#include "quorum/quorum_fixture.hpp"

namespace tranca::testing {
namespace {

using QuorumWait = quorum_fixture;

// Not after its time limit.
TEST_F(QuorumWait, EndsAtOnceOnAStopRequestAndWithItsClient) {
    auto mine = std::make_unique<voters>(urls(3));
    const auto lock = mine->lock(by_hand(30s, 20s));
    static_cast<void>(held_on_all(lock, 3).release());
    const std::array silence{frozen(node(0)), frozen(node(1))};
    std::stop_source stop;
    const stopwatch since_start;
    {
        const std::jthread stopping{[&] {
            std::this_thread::sleep_for(100ms);  // it waits by now, or is stopped before it begins
            stop.request_stop();
        }};
        EXPECT_TRUE(lock.try_acquire_for(60s, stop.get_token()).busy());
    }
    const std::jthread closing{[&] {
        std::this_thread::sleep_for(100ms);
        mine.reset();
    }};
    EXPECT_TRUE(fails_with(errc::stopped, [&] { return lock.acquire(); }));
    EXPECT_LT(since_start.elapsed(), 5s);
}

// Eight that begin together get it one after another: no round of split votes goes on for ever.
TEST_F(QuorumWait, OutlivesSplitVotes) {
    constexpr int contenders = 8;
    constexpr int rounds = 10;
    std::atomic<int> inside{0};
    std::atomic<int> most_inside{0};
    std::atomic<int> granted{0};
    std::vector<std::jthread> threads;
    for (int i = 0; i < contenders; ++i)
        threads.emplace_back([&] {
            const voters mine{urls(4)};  // an even number splits more often
            for (int round = 0; round < rounds; ++round) {
                const auto held = mine.lock(by_hand(30s)).try_acquire_for(60s);
                if (!held) return;
                most_inside = std::max(most_inside.load(), ++inside);
                ++granted;
                std::this_thread::sleep_for(1ms);
                --inside;
            }
        });
    threads.clear();
    EXPECT_EQ(granted, contenders * rounds);
    EXPECT_EQ(most_inside, 1);
}

TEST_F(QuorumWait, LeavesNothingOfManyCyclesWithAFrozenMaster) {
    const auto descriptors_before = open_descriptors();
    {
        const voters mine{urls(3)};
        const auto cycle = [lock = mine.lock()] { EXPECT_TRUE(lock.try_acquire_for(patience)); };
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

}  // namespace
}  // namespace tranca::testing
