// Tests the helpers that applications can use in their own unit tests.
#include <csignal>

#include <tranca/managed/testing.hpp>

namespace tranca::testing {
namespace {

TEST(FakeLock, HasOneHolderAtATime) {
    const fake_lock lock;
    guard first = lock.acquire();
    EXPECT_TRUE(first);
    EXPECT_TRUE(lock.try_acquire().empty());
    EXPECT_TRUE(lock.try_acquire_for(5ms).empty());
    EXPECT_TRUE(first.extend());
    EXPECT_EQ(first.release(), release_result::released);
    EXPECT_EQ(lock.acquire().fence(), 2u);

    auto job = lock.acquire();
    job.release_after(1min);
    EXPECT_TRUE(job.is_released());
    EXPECT_TRUE(lock.try_acquire().fence());
}

TEST(FakeLock, ReportsASimulatedLossImmediately) {
    const fake_lock lock;
    const auto lose = [&](auto&& how, release_result expected) {
        guard held = lock.acquire();
        const auto lost = held.lost();
        EXPECT_FALSE(lost.stop_requested());
        how();
        EXPECT_TRUE(lost.stop_requested());
        EXPECT_FALSE(held);
        EXPECT_FALSE(held.extend());
        EXPECT_EQ(held.release(), expected);
        lock.set(fake_lock::state::working);
    };
    lose([&] { lock.expire(); }, release_result::expired);
    lose([&] { lock.set(fake_lock::state::taken); }, release_result::taken);
    lose([&] { lock.set(fake_lock::state::silent); }, release_result::unknown);
}

TEST(FakeLock, SimulatesBusyAndInDoubt) {
    const fake_lock lock;
    lock.set(fake_lock::state::taken);
    EXPECT_TRUE(lock.try_acquire_for(5ms).empty());
    lock.set(fake_lock::state::silent);
    const auto failure = error_of([&] { return lock.try_acquire(); });
    EXPECT_EQ(failure.reason(), errc::timeout);
    EXPECT_TRUE(failure.in_doubt());
}

TEST(FakeLock, SupportsAsynchronousAcquire) {
    const fake_lock lock;
    async::event_queue events;
    async::guard held;
    async::acquire(lock, 5s, events.executor(),
                   [&](const std::exception_ptr&, async::guard granted) { held = std::move(granted); });
    EXPECT_TRUE(eventually(5s, [&] {
        events.run();
        return static_cast<bool>(held);
    }));
}

TEST(TemporaryRedis, RunsUntilDestroyed) {
    std::string url;
    {
        const temporary_redis server;
        url = server.url();
        const client redis{url};
        const mutex lock{redis, "thing"};
        const guard held = lock.acquire();
        EXPECT_TRUE(held);
        ::kill(server.pid(), SIGSTOP);
        EXPECT_THROW(static_cast<void>(mutex{redis, "other"}.try_acquire()), error);
    }
    EXPECT_THROW(client{url}.command("PING"), error);
    EXPECT_THROW(temporary_redis{"no-such-program"}, std::runtime_error);
}

}  // namespace
}  // namespace tranca::testing
