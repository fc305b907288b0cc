// A release wakes exactly one waiter, and no waiter starves.
#include "mutex/mutex_fixture.hpp"

namespace tranca::testing {
namespace {

class Waking : public mutex_fixture {
protected:
    /// The first acquisition of a client tries its rights by a release, which would wake a waiter.
    [[nodiscard]] std::vector<std::unique_ptr<other_process>> several(std::size_t count) {
        static_cast<void>(lock_with().try_acquire());
        std::vector<std::unique_ptr<other_process>> all;
        while (all.size() < count) {
            all.push_back(another());
            static_cast<void>(all.back()->lock.try_acquire());
        }
        raw.del(wake_key);
        return all;
    }
};

TEST_F(Waking, ReleaseWakesExactlyOneWaiter) {
    const auto others = several(5);
    auto held = lock_with(lasting(60s)).acquire();
    std::vector<std::unique_ptr<waiter>> waiters;
    for (const auto& each : others) {
        waiters.push_back(std::make_unique<waiter>(each->lock));
        ASSERT_TRUE(asleep(waiters.size()));
    }
    held.release();
    while (!waiters.empty()) {
        const auto is_awake = [](const auto& each) { return each->is_done(); };
        EXPECT_TRUE(eventually(woken, [&] { return std::ranges::any_of(waiters, is_awake); }));
        EXPECT_TRUE(asleep(waiters.size() - 1));
        EXPECT_EQ(std::ranges::count_if(waiters, is_awake), 1);
        std::erase_if(waiters, is_awake);  // and releases
    }
    for (const auto& each : others)
        EXPECT_EQ(each->events->count(event::kind::spurious_wakeup), 0u);
}

// Neighbours that ask again at once may be faster a few times, not for ever.
TEST_F(Waking, ClientsThatAcquireInALoopDoNotStarveAWaiter) {
    std::vector<std::jthread> greedy;
    for (int i = 0; i < 3; ++i)
        greedy.emplace_back([own = another()](const std::stop_token& stop) {
            while (!stop.stop_requested()) {
                const auto held = own->lock.acquire();
                std::this_thread::sleep_for(2ms);  // its work
            }
        });
    const auto polite = another();
    for (int i = 0; i < 20; ++i)
        EXPECT_TRUE(polite->lock.try_acquire_for(10s)) << i;
}

}  // namespace
}  // namespace tranca::testing
