// Many waiters of one process.
#include "semaphore/semaphore_fixture.hpp"

namespace tranca::testing {
namespace {

using Waiters = semaphore_fixture;

TEST_F(Waiters, OfOneProcessCostOneOnTheServerAndAreAllServed) {
    const auto calls = limited_to(4);
    auto all = calls.weighted(4).acquire();
    std::atomic<int> inside{0};
    std::atomic<int> most{0};
    std::atomic<int> served{0};
    {
        std::vector<std::jthread> waiters;
        for (int i = 0; i < 64; ++i)
            waiters.emplace_back([&] {
                const auto held = calls.acquire();
                const int now = ++inside;
                for (int seen = most; seen < now && !most.compare_exchange_weak(seen, now);) {
                }
                std::this_thread::sleep_for(1ms);  // its work
                --inside;
                ++served;
            });
        ASSERT_TRUE(asleep(1));
        const stopwatch since_the_release;
        all.release();
        EXPECT_TRUE(eventually(patience, [&] { return served == 64; }));
        EXPECT_LT(since_the_release.elapsed(), 3s);
    }
    EXPECT_LE(most, 4);
    EXPECT_GT(most, 1);
}

}  // namespace
}  // namespace tranca::testing
