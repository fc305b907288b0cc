// The rules of examples/gateway/locking_loop.hpp that gateway_test.py cannot observe. These tests run in real time, so
// they order their events through the proxy.
#include "locking_loop.hpp"

#include "library/library_fixture.hpp"

namespace tranca::testing {
namespace {

static_assert(works_by_polling<redlock> && !works_by_polling<fifo_lock> && !works_by_polling<read_lock>);

class LockingLoop : public library_fixture {
protected:
    template <class Result>
    Result run(asio::awaitable<Result> coroutine) {
        auto result = asio::co_spawn(loop->context(), std::move(coroutine), asio::use_future);
        loop->context().restart();
        loop->context().run();
        return result.get();
    }

    const connection patient{options_for(proxy.where(), 1h)};
    const px_lock lock{patient, "thing", {1h}};
    std::optional<locking_loop> loop{std::in_place};
};

TEST_F(LockingLoop, ReturnsNullWhileTheLockIsHeldAndReleasesItBeforeItEnds) {
    auto held = run(loop->try_acquire_for<renewing_guard>(lock, 1h));
    EXPECT_TRUE(held && *held);
    EXPECT_EQ(run(loop->try_acquire_for(lock, 10ms)), nullptr);
    held.reset();
    loop.reset();
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(LockingLoop, PassesOnTheResultOrExceptionOfACall) {
    const auto held = run(loop->try_acquire_for(lock, 1h));
    const auto commit = [held] { return held->commit({{"INCR", "count"}})[0].integer(); };
    EXPECT_EQ(run(loop->call(commit)), 1);
    EXPECT_THROW(run(loop->call(commit)), lease_lost);
}

TEST_F(LockingLoop, SendsNoReleaseForALeaseThatHasEnded) {
    auto held = run(loop->try_acquire_for(lock, 1h));
    raw.del(lock.main_key());
    EXPECT_FALSE(held->extend());
    proxy.forget_commands();
    held.reset();
    loop.reset();
    EXPECT_EQ(proxy.commands("EVAL"), 0U);
}

TEST_F(LockingLoop, ReleasesWhileAllAttemptsHang) {
    auto held = run(loop->try_acquire_for(lock, 1h));
    const px_lock other{connection{options_for(proxy.where(), 1h)}, "other", {1h}};
    for (int i = 0; i < 50; ++i) {
        proxy.hold("SET");
        asio::co_spawn(loop->context(), loop->try_acquire_for(other, 1h), asio::detached);
    }
    loop->context().restart();
    loop->context().poll();
    held.reset();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return raw.keys().empty(); }));

    proxy.pass();
    loop.reset();
    EXPECT_THAT(raw.keys(), IsEmpty()) << "a grant that no coroutine has received";
}

}  // namespace
}  // namespace tranca::testing
