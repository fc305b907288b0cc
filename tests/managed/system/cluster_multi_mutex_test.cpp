// Tests a multi_mutex that has one lock on each master of a Cluster.

#include <tranca/detail/protocol/fence.hpp>
#include <tranca/managed/detail/topology/slot_map.hpp>

#include "managed/features/multi_mutex_fixture.hpp"
#include "managed/support/cluster_client.hpp"
#include "support/sleeping_thread.hpp"

namespace tranca::testing {
namespace {

class Slots : public cluster_fixture {
protected:
    [[nodiscard]] acquirable all(const lease_options& lease = {.ttl = 30s}) { return lock_on(redis, wanted, lease); }
    [[nodiscard]] acquirable others(const names& some) const { return lock_on(other_client, some); }
    [[nodiscard]] bool is_locked(const std::string& name) { return owner_of(name).raw().exists("lock:" + name) == 1; }
    /// Waits for the locks to become free, because a failed attempt releases them in the background.
    [[nodiscard]] bool are_free(const names& some) {
        return eventually(generous_timeout,
                          [&] { return std::ranges::none_of(some, [&](auto& name) { return is_locked(name); }); });
    }

    [[nodiscard]] names without(const std::string& name) const {
        auto others = wanted;
        std::erase(others, name);
        return others;
    }

    client redis{url};
    client other_client{url};
    const names wanted{name_at(0), name_at(1), name_at(2)};
};

TEST_F(Slots, AreAcquiredAllOrNoneWithAFencingTokenEach) {
    std::map<std::string, std::uint64_t> last;
    for (const auto& busy : wanted) {
        const auto held = others({busy}).acquire();
        last[busy] = held.fence().value();
        EXPECT_TRUE(all().try_acquire().empty());
        EXPECT_TRUE(all().try_acquire_for(20ms).empty());
        EXPECT_TRUE(are_free(without(busy)));
    }
    // Simulate a node whose clock is ahead.
    const auto id = fence_id(1h);
    owner_of(wanted[1]).checked_command({"XADD", helper_key("lock:" + wanted[1], "fences"), id, "f", "1"});
    last[wanted[1]] = fence_of(id);
    auto held = all().acquire();
    for (const auto& name : wanted) {
        EXPECT_GT(held.fence(name), last[name]);
        EXPECT_TRUE(others({name}).try_acquire().empty());
    }
    EXPECT_EQ(held.release(), release_result::released);
    for (const auto& name : wanted)
        EXPECT_GT(others({name}).try_acquire().fence(), held.fence(name));
}

TEST_F(Slots, AreWaitedForWithoutHoldingLaterNames) {
    for (const auto& busy : wanted) {
        auto held = others({busy}).acquire();
        guard got;
        const sleeping_thread waiter{[&] { got = all().try_acquire_for(30s); }};
        auto raw = owner_of(busy).raw();
        EXPECT_TRUE(eventually(generous_timeout, [&] { return subscribed_waiters(raw) == 1; }));
        auto later = wanted;
        std::erase_if(later, [&](const std::string& name) { return name <= busy; });
        EXPECT_TRUE(are_free(later));
        held.release();
        EXPECT_TRUE(waiter.done_within(1500ms)) << "the waiter was not woken";
        EXPECT_TRUE(got);
    }
}

TEST_F(Slots, AreRenewedAndLostTogether) {
    for (const auto& gone : wanted) {
        auto held = all({.ttl = 30s, .renew_every = 50ms}).acquire();
        const auto lost = held.lost();
        for (const auto& name : wanted) {
            owner_of(name).checked_command({"PEXPIRE", "lock:" + name, "15000"});
            EXPECT_TRUE(
                eventually(generous_timeout, [&] { return owner_of(name).raw().pttl("lock:" + name) > 20'000; }));
        }
        move_elsewhere(gone);
        EXPECT_TRUE(held.extend());
        owner_of(gone).checked_command({"DEL", "lock:" + gone});
        EXPECT_TRUE(eventually(generous_timeout, [&] { return lost.stop_requested(); }));
        EXPECT_EQ(held.release(), release_result::expired);
        EXPECT_TRUE(are_free(wanted));
    }
}

TEST_F(Slots, FrozenNodeDoesNotBlockTheReleaseOfOtherNames) {
    auto held = all().acquire();
    for (const bool is_held : {true, false}) {
        auto& silent = owner_of(wanted[1]);
        silent.freeze();
        if (is_held) EXPECT_EQ(held.release(), release_result::unknown);
        else EXPECT_TRUE(thrown_by([&] { return all().try_acquire(); }));
        EXPECT_TRUE(are_free(without(wanted[1])));
        silent.resume();
        EXPECT_TRUE(are_free(wanted));
    }
    EXPECT_TRUE(all().try_acquire());
}

TEST_F(Slots, NeverDeadlockRegardlessOfNameOrder) {
    constexpr std::uint64_t rounds = 40;
    critical_section section{set.server(0)};
    const auto work = [&](std::size_t one, std::size_t other) {
        const client own{url};
        const auto lock = lock_on(own, {wanted[one], wanted[other]});
        for (std::uint64_t i = 0; i < rounds; ++i) {
            const auto held = lock.try_acquire_for(60s);
            ASSERT_TRUE(held);
            section.enter_and_leave({wanted[one], wanted[other]});
        }
    };
    {
        const std::jthread one{work, 0, 1};
        const std::jthread two{work, 1, 2};
        const std::jthread three{work, 2, 0};
        const std::jthread four{work, 1, 0};
    }
    EXPECT_EQ(section.entries(), 4 * rounds);
}

TEST_F(Slots, TooFewReplicasEndAWait) {
    const multi_mutex lock{redis, wanted, {.replicas = {.count = 9, .within = 1ms}}};
    EXPECT_TRUE(fails_with(errc::too_few_replicas, [&] { return lock.try_acquire_for(1s); }));
}

}  // namespace
}  // namespace tranca::testing
