// How the primitives after stage 6 fail. Stages 1 to 6 cover this in their own files.
#include "library/fixtures/failure_mode_fixture.hpp"

namespace tranca::testing {
namespace {

TEST_F(FailureMode, FencedLockGivesThatHolderASmallerTokenThanTheNext) {
    const fenced_lock lock{redis, "thing"};
    const auto paused = lock.acquire();
    let_expire(10s);
    const auto next = lock.try_acquire();
    EXPECT_TRUE(paused && next);
    EXPECT_LT(paused.fence().value(), next.fence().value());
}

// Each client has its first lock and waits for the other's. Once those expire, both commit through their second one.
TEST_F(FailureMode, TwoLocksInOppositeOrderLoseAnUpdate) {
    const fenced_lock a{redis, "a"}, b{redis, "b"};
    const auto first_of_one = a.acquire(), first_of_other = b.acquire();
    EXPECT_TRUE(b.try_acquire().empty() && a.try_acquire().empty());
    let_expire(10s);
    auto second_of_one = b.acquire(), second_of_other = a.acquire();
    const auto count = redis.command("INCRBY", "count", 0).integer();  // Both read before either writes.
    second_of_one.commit({{"SET", "count", count + 1}});
    second_of_other.commit({{"SET", "count", count + 1}});
    EXPECT_EQ(raw.get("count"), "1");

    const auto one = multi_lock{redis, {"a", "b"}}.acquire();
    EXPECT_TRUE(multi_lock(redis, {"b", "a"}).try_acquire().empty());
}

// One of the two single locks is held at any time, although each is released again and again.
TEST_F(FailureMode, MultiLockIsStarvedByOverlappingSingleLocks) {
    const multi_lock both{redis, {"a", "b"}};
    guard single;
    for (const auto* const name : {"a", "b", "a", "b"}) {
        single = px_lock{redis, name}.acquire();
        EXPECT_TRUE(both.try_acquire().empty());
    }
}

TEST_F(FailureMode, FifoLockIsStalledByAPausedWaiter) {
    const fifo_lock lock{redis, "thing"};
    auto held = lock.acquire();
    proxy.hold_reply("BLPOP");
    auto wait = in_background([&] { return fifo_lock{proxied, "thing"}.acquire(); });
    EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
    held.release();
    EXPECT_TRUE(lock.try_acquire().empty());
    EXPECT_FALSE(lock.holder());
    EXPECT_TRUE(is_granted(lock.try_acquire_for(2'500ms)));
    proxy.forward_held();
    EXPECT_TRUE(is_granted(wait.get()));
}

TEST_F(FailureMode, ReaderThatAsksToWriteWaitsForItself) {
    const read_write_lock lock{redis, "thing"};
    const auto reading = lock.read().acquire();
    EXPECT_TRUE(lock.write().try_acquire_for(1s).empty());
}

// The first client has two of three masters. One of those forgets it, and forms a majority with the third.
TEST_F(FailureMode, RedlockIsGrantedTwiceAfterAnImmediateRestart) {
    redis_server forgetful, third;
    const std::vector urls{server.url(), forgetful.url(), third.url()};
    tcp_proxy partition{third.tcp()};
    partition.refuse_connections();
    const auto first = redlock{quorum{{urls[0], urls[1], partition.url()}}, "thing", {1min}}.acquire();
    const auto try_as_another = [&] { return redlock{quorum{urls}, "thing"}.try_acquire(); };
    forgetful.sigkill();
    EXPECT_TRUE(try_as_another().empty()) << "a master that stays down does no harm";
    forgetful.start_again();
    const auto second = try_as_another();
    EXPECT_TRUE(first && second);
}

TEST_F(FailureMode, AtomicSemaphoreIsGrantedWhileAPausedHolderIsAboutToAct) {
    const atomic_semaphore permits{redis, "thing", 1};
    const auto paused = permits.acquire();
    const bool decided_to_act = static_cast<bool>(paused);
    let_expire();
    const auto next = permits.try_acquire();
    EXPECT_TRUE(decided_to_act && next);
}

}  // namespace
}  // namespace tranca::testing
