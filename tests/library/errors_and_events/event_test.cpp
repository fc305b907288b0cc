// The kinds of events. contract/event_handler_test.cpp covers when they are reported.
#include "library/fixtures/event_recorder.hpp"
#include "support/seed.hpp"

namespace tranca::testing {
namespace {

TEST(EventKind, IsAFailureOnlyIfNoExceptionReportsIt) {
    using enum event::kind;
    for (const auto type : {release_expired, release_taken, release_unknown, lease_lost})
        EXPECT_TRUE(is_failure(type)) << to_string(type);
    for (const auto type : {asked, acquired, busy, failed, in_doubt, released})
        EXPECT_FALSE(is_failure(type)) << to_string(type);
}

using EventBalance = library_fixture;

// Gauges of waiters and holders rely on each acquire and each hold ending with exactly one event.
TEST_F(EventBalance, LeavesNoWaiterAndNoHolderAfterARunWithFaults) {
    const connection faulty{options_for(proxy.where(), 300ms)};
    const event_recorder events{faulty};
    std::atomic<std::uint64_t> next_seed{seed("events")};
    const deadline end{5s};
    const auto work = [&] {
        std::mt19937_64 random{++next_seed};
        const auto hold = [&](auto held) {
            std::this_thread::sleep_for(random() % 10 == 0 ? 400ms : 5ms);
            const auto way = random() % 4;
            if (way == 0) held.commit({{"INCR", "done"}});
            if (way == 1) held.extend();
            if (way == 2) static_cast<void>(held.detach());
        };
        while (!end.expired()) {
            static_cast<void>(thrown_by([&] {
                auto held = px_lock{faulty, std::to_string(random() % 16), {300ms}}.try_acquire_for(100ms);
                if (random() % 2 == 0) hold(std::move(held));
                else hold(renewing_guard{std::move(held)});
            }));
            std::this_thread::sleep_for(5ms);
        }
    };
    {
        const joining_thread workers{[&] { run_on_threads(8, work); }};
        while (!end.expired()) {
            proxy.swallow_reply();
            std::this_thread::sleep_for(200ms);
            raw.flush();
            proxy.refuse_connections();
            proxy.reset_connections();
            std::this_thread::sleep_for(200ms);
            proxy.pass();
        }
    }
    std::map<event::kind, unsigned> count;
    for (const auto& each : events.entries())
        ++count[each.type];
    using enum event::kind;
    EXPECT_GT(count[failed], 0U);
    EXPECT_GT(count[lease_lost], 0U);
    EXPECT_EQ(count[asked], count[acquired] + count[busy] + count[failed] + count[in_doubt]);
    EXPECT_EQ(count[acquired],
              count[released] + count[release_expired] + count[release_taken] + count[release_unknown]);
}

}  // namespace
}  // namespace tranca::testing
