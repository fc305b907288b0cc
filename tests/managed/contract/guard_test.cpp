// Tests how a guard owns its lock across moves, assignment, abandon(), destruction and exceptions.
#include <deque>

#include "managed/contract/contract.hpp"
#include "managed/support/script_calls.hpp"

namespace tranca::testing {
namespace {

static_assert(!std::is_copy_constructible_v<guard> && !std::is_copy_assignable_v<guard>);
static_assert(std::is_nothrow_move_constructible_v<guard> && std::is_nothrow_move_assignable_v<guard>);
static_assert(std::is_nothrow_default_constructible_v<guard> && std::is_nothrow_destructible_v<guard>);
static_assert(!std::is_convertible_v<guard, bool>, "the conversion to bool must be explicit");
static_assert(noexcept(std::declval<guard&>().release()) && noexcept(std::declval<guard&>().abandon()));

bool is_release(const std::vector<std::string>& arguments) {
    if (arguments.front() != "EVALSHA") return false;
    return is_release_script(arguments[1]);
}

class Guard : public contract {
protected:
    [[nodiscard]] acquirable make_named(const std::string& other) const { return make({.name = other}); }

    /// Returns the first key of each release sent since the previous call or record_commands().
    [[nodiscard]] std::vector<std::string> releases() {
        std::vector<std::string> keys;
        for (const auto& command : commands_sent())
            if (is_release(command.arguments)) keys.push_back(command.arguments.at(3));
        // Ignores the second key of a multi_mutex.
        std::erase_if(keys, [](const std::string& key) { return key.ends_with('~'); });
        return keys;
    }
};

TEST(EmptyGuard, HoldsNothing) {
    guard empty;
    EXPECT_FALSE(empty);
    EXPECT_EQ(empty.safe_until(), clock::time_point::min());
    EXPECT_FALSE(empty.lost().stop_possible());
    EXPECT_FALSE(empty.fence());
    EXPECT_FALSE(empty.extend());
    EXPECT_EQ(empty.release(), release_result::not_held);
    empty.abandon();
    EXPECT_EQ(empty.release(), release_result::not_held);
}

TEST_P(Guard, IsCountedInMetricsWhileHeld) {
    const auto metrics = std::make_shared<counters>();
    const auto own = connect("", {.on_event = *metrics});
    const auto lock = make_on(own, {.ttl = 60s});
    for (const bool is_abandoned : {false, true}) {
        auto held = lock.acquire();
        EXPECT_EQ(metrics->held(), 1U);
        EXPECT_EQ(metrics->waiting(), 0U);
        if (is_abandoned) held.abandon();
        else held.release();
        held.release();
        EXPECT_EQ(metrics->held(), 0U);
    }
}

TEST_P(Guard, IsEmptyOnlyIfItNeverHeldALock) {
    auto held = make().try_acquire();
    EXPECT_FALSE(held.empty());
    EXPECT_TRUE(rival().try_acquire().empty());
    held.release();
    EXPECT_FALSE(held);
    EXPECT_FALSE(held.empty());
    EXPECT_TRUE(guard{}.empty());
}

TEST_P(Guard, HoldsNothingAfterAMove) {
    auto first = make().acquire();
    auto second = std::move(first);
    record_commands();
    EXPECT_FALSE(first);                                   // NOLINT: the use after move is deliberate.
    EXPECT_FALSE(first.extend());                          // NOLINT
    EXPECT_EQ(first.release(), release_result::not_held);  // NOLINT
    first.abandon();
    EXPECT_THAT(commands_sent(), IsEmpty());
    EXPECT_TRUE(second);
    EXPECT_EQ(holders(), 1);
    EXPECT_EQ(second.release(), release_result::released);
}

TEST_P(Guard, AssignmentReleasesThePreviousLockExactlyOnce) {
    auto held = make_named("first").acquire();
    auto next = make_named("second").acquire();
    record_commands();
    held = std::move(next);
    EXPECT_EQ(holders_of("first"), 0);
    EXPECT_EQ(holders_of("second"), 1);
    EXPECT_TRUE(held);
    EXPECT_THAT(releases(), ElementsAre(subject.key_of("first")));
    held = guard{};
    EXPECT_EQ(holders_of("second"), 0);
    EXPECT_THAT(releases(), ElementsAre(subject.key_of("second")));
    EXPECT_EQ(events.size(), 0u) << events.text();
}

TEST_P(Guard, SelfMoveKeepsTheLock) {
    auto held = make().acquire();
    auto& same = held;
    held = std::move(same);
    EXPECT_TRUE(held);
    EXPECT_EQ(holders(), 1);
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_P(Guard, PropagatesTheCallersExceptionInAnyLockState) {
    for (const bool taken : {false, true}) {
        try {
            const auto held = make().acquire();
            drain(redis);
            if (taken) occupy();
            else flush();
            throw std::runtime_error{"the caller's own"};
        } catch (const std::runtime_error& failure) {
            EXPECT_STREQ(failure.what(), "the caller's own");
        }
        EXPECT_EQ(events.size(), taken ? 2u : 1u) << events.text();
    }
    EXPECT_TRUE(is_foreign());
}

TEST_P(Guard, AbandonKeepsTheKeyAndSendsNothing) {
    const milliseconds ttl = 10s;
    {
        auto held = make({.ttl = ttl}).acquire();
        record_commands();
        held.abandon();
        EXPECT_FALSE(held);
        EXPECT_FALSE(held.extend());
        EXPECT_EQ(held.release(), release_result::not_held);
    }
    EXPECT_THAT(commands_sent(), IsEmpty());
    EXPECT_EQ(holders(), 1);
    EXPECT_GT(milliseconds_left(), 5'000);
    EXPECT_TRUE(rival().try_acquire().empty());
    EXPECT_EQ(events.size(), 0u) << events.text();
}

INSTANTIATE_FOR_SAMPLE(Guard);

class GuardExpiry : public contract {};
INSTANTIATE_FOR_SAMPLE(GuardExpiry);

TEST_P(GuardExpiry, TurnsFalseWhenTheLeaseExpires) {
    auto held = make(expiring()).acquire();
    EXPECT_TRUE(held);
    EXPECT_TRUE(eventually(generous_timeout, [&] { return !held; }));
    EXPECT_GE(clock::now(), held.safe_until());
}

TEST_P(GuardExpiry, DestructorAfterExpirySendsNothingAndReportsIt) {
    {
        auto held = make(expiring()).acquire();
        const auto over = clock::now() + expiring().ttl + 5ms;  // The client allows for clock drift.
        EXPECT_TRUE(eventually(generous_timeout, [&] { return clock::now() > over; }));
        record_commands();
    }
    EXPECT_THAT(commands_sent(), IsEmpty());
    EXPECT_EQ(events.count(event::kind::release_expired), 1);
    EXPECT_EQ(events.size(), 1u) << events.text();
}

class SafeUntil : public contract {};
INSTANTIATE_FOR_SAMPLE(SafeUntil);

TEST_P(SafeUntil, StopsAtTheMomentTheGuardTurnsFalse) {
    const std::vector<std::function<void(guard&)>> endings{&guard::release, &guard::abandon,
                                                           [](guard& held) { held.release_after(1h); },
                                                           [&](guard& held) {
                                                               drain(redis);
                                                               flush();
                                                               held.extend();
                                                           }};
    for (const auto& ending : endings) {
        auto held = make().acquire();
        const auto before = clock::now();
        ending(held);
        EXPECT_THAT(held.safe_until(), AllOf(::testing::Ge(before), ::testing::Le(clock::now())));
        drain(redis);
        flush();
    }
}

TEST_P(SafeUntil, StopsAtTheForkInAChild) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    const auto held = make().acquire();
    const auto before = clock::now();
    child_process child{
        [&] { EXPECT_THAT(held.safe_until(), AllOf(::testing::Ge(before), ::testing::Le(clock::now()))); }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
}

}  // namespace
}  // namespace tranca::testing
