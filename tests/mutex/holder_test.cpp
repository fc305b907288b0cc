// Holders that are killed, that stand still for longer than their lease, and that leave the lock taken.
#include "mutex/mutex_fixture.hpp"

namespace tranca::testing {
namespace {

using Holder = mutex_fixture;

TEST_F(Holder, CanLeaveTheLockTakenForATime) {
    const auto lock = lock_with(lasting(300ms));
    auto held = lock.acquire();
    const loss_watch loss{held};
    held.release_after(1s);
    EXPECT_TRUE(held.is_released());
    EXPECT_TRUE(throughout(700ms, [&] { return exists() && lock.try_acquire().busy(); })) << "longer than its ttl";
    EXPECT_TRUE(another()->lock.try_acquire_for(5s));
    EXPECT_EQ(loss.calls, 0);

    auto late = lock.acquire();
    ASSERT_TRUE(throughout(60ms, [&] { return !!late; }));
    late.release_after(50ms);  // that is over
    EXPECT_FALSE(exists());
}

TEST_F(Holder, LearnsThatItCannotLeaveTheLockTakenSinceItIsLost) {
    auto held = lock_with(lasting(60s)).acquire();
    const loss_watch loss{held};
    raw.del(lock_key);
    held.release_after(60s);
    EXPECT_TRUE(loss.reported_within(5s));
    EXPECT_FALSE(exists());
}

TEST_F(Holder, LearnsThatItCannotLeaveTheLockTakenSinceItsLeaseIsOver) {
    auto held = lock_with({.lease = {.ttl = 100ms, .renew_every = 0ms}}).acquire();
    ASSERT_TRUE(eventually(5s, [&] { return !held; }));
    const auto lost = held.lost();
    held.release_after(60s);
    EXPECT_TRUE(lost.stop_requested());

    const ladder::naive_lock endless{redis, "endless"};
    auto holder = endless.acquire();
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { holder.release_after(60s); }));
    EXPECT_TRUE(holder);
}

TEST_F(Holder, ThatCannotLeaveTheLockTakenHasItStill) {
    const client own{server.url() + "?command_timeout=200ms&connect_timeout=200ms"};
    auto held = mutex{own, "thing", lasting(30s)}.acquire();
    {
        const auto freeze = frozen(server);
        EXPECT_TRUE(thrown_by([&] { held.release_after(60s); }));
    }
    EXPECT_TRUE(held);
    EXPECT_TRUE(eventually(5s, [&] { return held.release() == release_result::released; }));
}

}  // namespace
}  // namespace tranca::testing
