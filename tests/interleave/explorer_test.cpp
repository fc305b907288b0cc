// The explorer itself: it runs every order once, and finds deliberate bugs.
#include "interleave/interleave_fixture.hpp"

namespace tranca::interleave {
namespace {

using Explorer = Interleaved;

ladder::px_lock px_lock_of(worker& me) { return {me.redis(), "thing", {.lease = {.ttl = long_ttl}}}; }

void ask_twice(worker& me) {
    me.redis().command("PING");
    me.redis().command("PING");
}

TEST_F(Explorer, RunsEveryOrderOnce) {
    const auto count = [&](std::size_t clients, bool alike, fault_budget faults = {}) {
        auto what = of_a_lock("counts", times(clients, ask_twice), faults);
        what.alike = alike;
        return explore(server(), what).schedules;
    };
    EXPECT_EQ(count(2, false), 6u);   // 4! / (2! 2!)
    EXPECT_EQ(count(3, false), 90u);  // 6! / (2! 2! 2!)
    EXPECT_EQ(count(3, true), 15u);
    EXPECT_EQ(count(1, false, {.crashes = 1}), 2u);         // never, or after the first of two steps
    EXPECT_EQ(count(1, false, {.script_flushes = 1}), 2u);  // never, or between the two
    EXPECT_EQ(count(1, false, {.script_flushes = 1, .together = 0}), 1u);
}

TEST_F(Explorer, FindsAReleaseThatWakesNobody) {
    const auto hold = [](worker& me) {
        auto held = mutex{me.redis(), "thing", {.lease = long_lease}}.try_acquire_for(long_ttl, me.stop());
        if (!held) return;
        me.holds_until_next_request({{"it"}});
        me.redis().command("DEL", "lock:thing");
        held.abandon();
    };
    expect_flaw(of_a_lock("a release that wakes nobody", times(2, hold)), "sleeps while it is free");
}

TEST_F(Explorer, FindsAFenceThatIsTakenBeforeTheLock) {
    const auto hold = [](worker& me) {
        const auto number = me.redis().command("INCR", "number").integer();
        auto held = px_lock_of(me).try_acquire();
        if (!held) return;
        me.holds_until_next_request({{"it"}, mode::exclusive, static_cast<std::uint64_t>(number)});
        held.release();
    };
    auto what = of_a_lock("a fence taken before the lock", times(2, hold));
    what.has_no_ttl = {"number"};
    expect_flaw(what, "is not above 2");
}

TEST(Holders, DuplicatePermitOrStaleFenceIsAFlaw) {
    holders permits{3, 3};
    permits.enter(0, {{"it"}, mode::counted, {}, {0}});
    permits.enter(1, {{"it"}, mode::counted, {}, {1}});
    EXPECT_EQ(permits.flaw(), std::nullopt);
    permits.enter(2, {{"it"}, mode::counted, {}, {1}});
    EXPECT_EQ(permits.flaw(), "two have the same permit of it");

    holders readers{2, 1};
    readers.enter(0, {{"it"}, mode::shared, 7});
    readers.begin_acquire(1);
    readers.enter(1, {{"it"}, mode::shared, 7});  // readers may share one
    EXPECT_EQ(readers.flaw(), std::nullopt);
    readers.enter(1, {{"it"}, mode::shared, 6});
    EXPECT_EQ(readers.flaw(), "the fence 6 is not above 7");
}

}  // namespace
}  // namespace tranca::interleave
