// Tests the load that many concurrent waits put on the process and the server.
#include "managed/support/event_loop.hpp"

namespace tranca::testing {
namespace {

using AsyncLoad = redis_fixture;

TEST_F(AsyncLoad, AThousandWaitsCostOneThreadAndFewCommands) {
    constexpr int count = 1'000;
    event_loop events;
    const client redis{server.url()};
    const auto name = [](int i) { return "thing-" + std::to_string(i); };
    const client other{server.url()};
    std::vector<guard> blockers;
    for (int i = 0; i < count; ++i)
        blockers.push_back(mutex{other, name(i), {.ttl = 600s}}.acquire());
    const auto before_waits = thread_count();
    std::vector<async::guard> held;
    for (int i = 0; i < count; ++i)
        async::acquire(mutex{redis, name(i)}, 600s, events.executor(),
                       [&](const std::exception_ptr& failure, async::guard mine) {
                           EXPECT_FALSE(failure);
                           held.push_back(std::move(mine));
                       });
    ASSERT_TRUE(wait_until_subscribed(count));
    EXPECT_TRUE(eventually(5s, [&] { return thread_count() <= before_waits + 2; })) << "I/O and callback threads";

    EXPECT_LE(server.foreign_connections(), 3);

    // An idle waiter retries every 3 s.
    const auto sent = [&] { return raw.calls("evalsha"); };
    const auto before = sent();
    const stopwatch since;
    static_cast<void>(throughout(6s, [&] { return events.run() == 0; }));
    const auto seconds = std::chrono::duration<double>(since.elapsed()).count();
    EXPECT_LT(static_cast<double>(sent() - before) / seconds, 500);

    blockers.clear();
    EXPECT_TRUE(events.run_until(30s, [&] { return held.size() == count; }));
    for (const auto& each : held)
        EXPECT_TRUE(each);
}

using IdleWaiters = redis_fixture;

// Once a second thread or a coroutine waits, the I/O thread polls the sockets for all of them.
TEST_F(IdleWaiters, UseAlmostNoCpu) {
    const client redis{server.url()};
    const auto blocker = semaphore{redis, "thing", 1}.acquire();
    const auto wait = [&](const std::stop_token& stop) {
        EXPECT_TRUE(semaphore(redis, "thing", 1).try_acquire_for(60s, stop).empty());
    };
    const auto expect_idle = [] {
        const auto before = std::clock();
        std::this_thread::sleep_for(500ms);
        EXPECT_LT(std::clock() - before, CLOCKS_PER_SEC / 20);
    };
    const auto has_waiters = [&](std::int64_t count) {
        return eventually(generous_timeout, [&] {
            return raw.checked_command({"ZCARD", helper_key("semaphore:thing", "permit-queue")}).integer == count;
        });
    };
    const std::jthread first{wait}, second{wait};
    ASSERT_TRUE(has_waiters(2));
    expect_idle();
    async::event_queue events;
    async::acquire(semaphore{redis, "thing", 1}, 60s, events.executor(), [](auto, auto) {});
    ASSERT_TRUE(has_waiters(3));
    expect_idle();
}

}  // namespace
}  // namespace tranca::testing
