// Tests that a majority can renew a quorum's lease, that a loss is reported in time, and that a release reaches every
// master.
#include <tranca/managed/detail/runtime/lease.hpp>

#include "managed/features/quorum_fixture.hpp"
#include "managed/support/script_calls.hpp"

namespace tranca::testing {
namespace {

using QuorumHolder = quorum_fixture;

TEST_F(QuorumHolder, IsRenewedByAMajority) {
    auto held = held_on_all(mine.lock(quorum_with_ttl(2s)), 3);
    node(0).sigkill();
    const auto end = held.safe_until();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return clock::now() > end + 1s; }));
    EXPECT_TRUE(held);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
}

// The masters lose their data one at a time. A renewal restores each in between, so no other client can get a majority.
TEST_F(QuorumHolder, RenewalRestoresTheKeyOnAFlushedMaster) {
    const quorum_clients others{urls(3)};
    auto held = held_on_all(mine.lock(quorum_with_ttl(3s)), 3);
    for (std::size_t i = 0; i < 3; ++i) {
        node(i).checked_command({"FLUSHALL"});
        EXPECT_TRUE(others.lock().try_acquire().empty());
        EXPECT_TRUE(
            eventually(generous_timeout, [&] { return value(i).substr(0, 32) == value((i + 1) % 3).substr(0, 32); }));
    }
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(eventually(generous_timeout, [&] { return holding(3) == 0; }));
}

// The holder won without the master on which it was queued. Its release must not grant that master to its own ticket.
TEST_F(QuorumHolder, LeavesNoTicketOnAMasterThatARenewalHasRestored) {
    occupy(0);
    auto held = mine.lock().acquire();
    const auto owner = lease_of(held)->owner(0);
    const auto& commands = dynamic_cast<const protocol&>(lease_of(held)->context().commands_of());
    client first{node(0).url()};
    run_idempotent(state_of(first), commands.acquire(owner, ticket{1, ""}));
    node(0).checked_command({"DEL", lock_key});
    lease_of(held)->restore_key(0);
    EXPECT_TRUE(eventually(generous_timeout, [&] { return value(0).starts_with(owner.text()); }));
    EXPECT_EQ(node(0).checked_command({"EXISTS", helper_key(lock_key, "queue")}).integer, 0);
}

TEST_F(QuorumHolder, ExtensionCountsFromTheRequestsThatSucceeded) {
    auto held = held_on_all(mine.lock(quorum_with_ttl(60s, 20s)), 3);
    node(0).checked_command({"DEL", lock_key});  // The extension fails immediately on this master.
    std::array states{disk_error(node(1)), disk_error(node(2))};
    auto recovered_at = clock::time_point::max();
    auto ending = call_after(1s, [&] {
        recovered_at = clock::now();
        std::ranges::for_each(states, &fault::end);
    });
    EXPECT_TRUE(held.extend());
    ending.join();
    EXPECT_GE(held.safe_until(), lease_of(held)->context().times.safe_until(recovered_at - 500ms));
}

TEST_F(QuorumHolder, IsLostIfAMajorityLosesTheKey) {
    auto held = held_on_all(mine.lock(), 3);
    const auto lost = held.lost();
    node(0).checked_command({"FLUSHALL"});
    EXPECT_TRUE(held.extend());  // Two of the three masters still have the key.
    node(1).checked_command({"FLUSHALL"});
    EXPECT_FALSE(held.extend());
    EXPECT_FALSE(held);
    EXPECT_TRUE(eventually(generous_timeout, [&] { return lost.stop_requested(); }));
    EXPECT_EQ(held.release(), release_result::expired);
    EXPECT_TRUE(eventually(generous_timeout, [&] { return holding(3) == 0; }));
    auto next = held_on_all(mine.lock(), 3);
    occupy(0);
    occupy(1);
    EXPECT_EQ(next.release(), release_result::taken);
    EXPECT_TRUE(exists(0));
}

// Frozen masters of a quorum do not keep another lock of the same client from being renewed.
TEST_F(QuorumHolder, DoesNotDelayOtherLeasesOfItsClient) {
    auto options = quorum_with_ttl(10s);
    options.renew_every = 10ms;
    const auto slow = mine.lock(options).acquire();
    const auto watched = mutex{mine[0], "other", {.ttl = 1'500ms}}.acquire();
    const auto end = watched.safe_until();
    const std::array silence{frozen(node(1)), frozen(node(2))};
    EXPECT_TRUE(eventually(generous_timeout, [&] { return clock::now() > end + 500ms; }));
    EXPECT_TRUE(watched);
}

TEST_F(QuorumHolder, IsReleasedOnAMasterOnceItIsReachable) {
    tcp_proxy proxy{node(0).tcp()};
    const quorum_clients own{{proxy.url(), node(1).url(), node(2).url()}};
    struct outage {
        const char* name;
        std::function<void()> begin;
        std::function<void()> end;
    };
    for (const auto& [name, begin, end] : {
             outage{"frozen", [&] { node(0).freeze(); }, [&] { node(0).resume(); }},
             outage{"unreachable", [&] { proxy.refuse_connections(), proxy.reset_connections(); },
                    [&] { proxy.accept_connections(); }},
             outage{"request is lost", [&] { proxy.hold("EVALSHA|EVAL"); },
                    [&] { EXPECT_TRUE(proxy.wait_until_held(generous_timeout)), proxy.reset_held(); }},
         }) {
        auto held = held_on_all(own.lock(quorum_with_ttl(60s)), 3);
        begin();
        EXPECT_EQ(held.release(), release_result::released);
        end();
        EXPECT_TRUE(eventually(generous_timeout, [&] { return holding(3) == 0; })) << name;
    }
}

TEST_F(QuorumHolder, ReleaseIsUnknownIfAMajorityIsFrozen) {
    auto held = mine.lock().acquire();
    {
        const std::array silence{frozen(node(0)), frozen(node(1))};
        const stopwatch since_start;
        EXPECT_EQ(held.release(), release_result::unknown);
        EXPECT_LT(since_start.elapsed(), 3s);  // The command timeout is one second.
    }
    EXPECT_TRUE(eventually(generous_timeout, [&] { return holding(3) == 0; }));
}

// A lease may be passed between threads only if both use the same lease options.
TEST_F(QuorumHolder, NextLocalHolderGetsItsOwnMargin) {
    const quorum_clients own{urls(1)};
    auto careful = quorum_with_ttl(30s);
    careful.renew_every = 5s;
    const auto usual = careful;
    careful.margin = 20s;
    auto held = own.lock(usual).acquire();
    std::atomic<bool> is_granted{false};
    guard next;
    std::jthread waiter{[&] {
        next = own.lock(careful).acquire();
        is_granted = true;
    }};
    EXPECT_TRUE(throughout(50ms, [&] { return !is_granted; }));
    held.release();
    waiter.join();
    EXPECT_LT(next.safe_until(), clock::now() + 10s);
}

TEST_F(QuorumHolder, ReleaseSucceedsThoughOneMasterFailsFirst) {
    tcp_proxy slow{node(1).tcp()};
    const quorum_clients own{{node(0).url(), slow.url(), node(2).url()}};
    async::guard held{held_on_all(own.lock(), 3)};
    const auto busy = busy_script(node(0));
    slow.delay_replies(50ms);
    std::promise<release_result> result;
    held.release([](const std::function<void()>& report) { report(); },
                 [&](release_result found) { result.set_value(found); });
    EXPECT_EQ(result.get_future().get(), release_result::released);
}

// The slowest master has cached the release script, but not the acquire script.
TEST_F(QuorumHolder, AcquireIsNotResentAfterTheRelease) {
    tcp_proxy link{node(2).tcp()};
    const quorum_clients own{{node(0).url(), node(1).url(), link.url() + "?command_timeout=60s"}};
    const auto lock = own.lock(quorum_with_ttl(60s));
    static_cast<void>(held_on_all(lock, 3).release());
    ASSERT_TRUE(eventually(generous_timeout, [&] { return holding(3) == 0; }));
    flush_scripts(node(2));
    node(2).checked_command({"SCRIPT", "LOAD", std::string{scripts::mutex_release.text}});
    // The first attempt is a plain SET and finds the lock busy. Later attempts use the script.
    occupy(0);
    occupy(1);
    link.hold_reply(script_call(scripts::mutex_acquire));
    auto released = std::async(std::launch::async, [&] { return lock.acquire().release(); });
    EXPECT_TRUE(link.wait_until_held(generous_timeout));
    node(0).checked_command({"DEL", lock_key});
    node(1).checked_command({"DEL", lock_key});
    EXPECT_EQ(released.get(), release_result::released);
    link.forward_held();
    const stopwatch since_the_reply;
    state_of(own[2])->drain();
    EXPECT_LT(since_the_reply.elapsed(), 30s) << "drain() waited for the canceled acquire";
    EXPECT_TRUE(throughout(200ms, [&] { return !exists(2); }));
}

TEST_F(QuorumHolder, RestoresAMasterWithTheRestOfALongerTtl) {
    auto held = held_on_all(mine.lock(), 3);
    ASSERT_TRUE(held.extend(1h));
    node(2).checked_command({"FLUSHALL"});
    ASSERT_TRUE(eventually(generous_timeout, [&] { return exists(2); }));
    EXPECT_GT(milliseconds{node(2).raw().pttl(lock_key)}, 59min);
}

}  // namespace
}  // namespace tranca::testing
