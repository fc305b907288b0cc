// Tests that a forked child owns none of its parent's locks, sends no commands for them and never hangs.
#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

class Fork : public contract {};
INSTANTIATE_FOR_SAMPLE(Fork);

TEST_P(Fork, LeavesTheChildAnEmptyGuardThatSendsNothing) {
    auto held = make().acquire();
    const auto watched = held.lost();
    record_commands();
    child_process child{[&] {
        EXPECT_FALSE(held);
        EXPECT_FALSE(held.extend());
        EXPECT_EQ(held.release(), release_result::not_held);
        EXPECT_TRUE(held.lost().stop_requested());
        held.abandon();
        { const guard mine = std::move(held); }
        held = guard{};
    }};
    EXPECT_EQ(child.wait(10s), exited(0));
    EXPECT_THAT(commands_sent(), IsEmpty());
    EXPECT_TRUE(held);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(events.size(), 0u) << events.text();
}

TEST_P(Fork, LetsTheChildDestroyWhatItInherited) {
    auto owned = std::make_unique<clients>(connect());
    auto primitive = std::make_unique<acquirable>(make_on(*owned));
    auto held = std::make_unique<guard>(primitive->acquire());
    const auto watched = held->lost();  // Starts the I/O thread, which the child does not inherit.
    drain(*owned);
    record_commands();
    child_process child{[&] {
        held.reset();
        primitive.reset();
        owned.reset();
    }};
    EXPECT_EQ(child.wait(10s), exited(0));
    EXPECT_THAT(commands_sent(), IsEmpty());
    EXPECT_EQ(held->release(), release_result::released);
}

TEST_P(Fork, LetsTheChildUseTheInheritedClient) {
    auto held = make().acquire();
    child_process child{[&] {
        EXPECT_TRUE(rival().try_acquire().empty());
        EXPECT_TRUE(rival().try_acquire_for(10ms).empty());
        auto own = make({.name = "of the child"}).acquire();
        EXPECT_TRUE(own);
        EXPECT_TRUE(own.extend());
        EXPECT_FALSE(own.lost().stop_requested());
        EXPECT_EQ(own.release(), release_result::released);
    }};
    EXPECT_EQ(child.wait(10s), exited(0));
    EXPECT_TRUE(held);
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_P(Fork, DoesNotDisturbAWaitingThread) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    auto held = make().acquire();
    reset_stats();
    const auto other = connect();  // A separate client waits on the server instead of in our local queue.
    std::jthread waiter{[&] {
        auto next = rival_on(other).try_acquire_for(20s);
        EXPECT_TRUE(next);
    }};
    EXPECT_TRUE(wait_for_busy_reply());
    for (int i = 0; i < 5; ++i) {
        child_process child{[&] {
            EXPECT_FALSE(held);
            EXPECT_TRUE(rival().try_acquire().empty());
        }};
        EXPECT_EQ(child.wait(20s), exited(0));
    }
    EXPECT_EQ(held.release(), release_result::released);
}

}  // namespace
}  // namespace tranca::testing
