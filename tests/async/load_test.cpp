// Many waits at the same time: what they cost the process and the server.
#include "async/event_loop.hpp"

namespace tranca::testing {
namespace {

using AsyncLoad = redis_fixture;

TEST_F(AsyncLoad, AThousandWaitsCostOneThreadAndFewCommands) {
    constexpr int count = 1'000;
    event_loop events;
    const client redis{server.url()};
    const auto name = [](int i) { return "thing-" + std::to_string(i); };
    for (int i = 0; i < count; ++i)
        raw.must({"SET", "lock:" + name(i), "theirs", "PX", "600000"});
    const auto before_waits = thread_count();
    std::vector<async::guard> held;
    for (int i = 0; i < count; ++i)
        async::acquire(mutex{redis, name(i)}, 600s, events.executor(),
                       [&](const std::exception_ptr& failure, async::guard mine) {
                           EXPECT_FALSE(failure);
                           held.push_back(std::move(mine));
                       });
    ASSERT_TRUE(asleep(count));
    EXPECT_TRUE(eventually(5s, [&] { return thread_count() <= before_waits + 2; })) << "I/O, and the notifier";

    // At rest: a long wait asks less often.
    const auto sent = [&] { return raw.calls("blpop") + raw.calls("evalsha"); };
    static_cast<void>(throughout(9s, [&] { return events.run() == 0; }));
    const auto before = sent();
    const stopwatch since;
    static_cast<void>(throughout(4s, [&] { return events.run() == 0; }));
    const auto seconds = std::chrono::duration<double>(since.elapsed()).count();
    EXPECT_LT(static_cast<double>(sent() - before) / seconds, 500);

    for (int i = 0; i < count; ++i)
        raw.must({"DEL", "lock:" + name(i)});
    for (int i = 0; i < count; ++i)
        raw.must({"LPUSH", "{lock:" + name(i) + "}:wake", "1"});
    EXPECT_TRUE(events.run_until(30s, [&] { return held.size() == count; }));
    for (const auto& each : held)
        EXPECT_TRUE(each);
}

}  // namespace
}  // namespace tranca::testing
