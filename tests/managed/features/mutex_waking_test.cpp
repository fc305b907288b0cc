// Tests that a release wakes exactly one waiter, and that no waiter starves.
#include "managed/features/mutex_fixture.hpp"

namespace tranca::testing {
namespace {

class Waking : public mutex_fixture {
protected:
    [[nodiscard]] std::vector<std::unique_ptr<other_process>> make_processes(std::size_t count) {
        std::vector<std::unique_ptr<other_process>> all;
        while (all.size() < count)
            all.push_back(simulated_process());
        return all;
    }
};

TEST_F(Waking, ReleaseWakesExactlyOneWaiter) {
    const auto others = make_processes(5);
    auto held = lock_with(with_ttl(60s)).acquire();
    std::vector<std::unique_ptr<waiter>> waiters;
    for (const auto& each : others) {
        waiters.push_back(std::make_unique<waiter>(each->lock));
        ASSERT_TRUE(wait_until_subscribed(waiters.size()));
    }
    held.release();
    while (!waiters.empty()) {
        const auto is_awake = [](const auto& each) { return each->is_done(); };
        EXPECT_TRUE(eventually(wake_timeout, [&] { return std::ranges::any_of(waiters, is_awake); }));
        EXPECT_TRUE(wait_until_subscribed(waiters.size() - 1));
        EXPECT_EQ(std::ranges::count_if(waiters, is_awake), 1);
        std::erase_if(waiters, is_awake);  // Destroying the waiter releases the lock.
    }
}

TEST_F(Waking, ClientsThatAcquireInALoopDoNotStarveAWaiter) {
    std::vector<std::jthread> greedy;
    for (int i = 0; i < 3; ++i)
        greedy.emplace_back([own = simulated_process()](const std::stop_token& stop) {
            while (!stop.stop_requested()) {
                const auto held = own->lock.acquire();
                std::this_thread::sleep_for(2ms);  // Simulates work.
            }
        });
    const auto polite = simulated_process();
    for (int i = 0; i < 20; ++i)
        EXPECT_TRUE(polite->lock.try_acquire_for(10s)) << i;
}

}  // namespace
}  // namespace tranca::testing
