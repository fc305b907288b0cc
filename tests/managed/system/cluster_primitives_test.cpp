// Tests every primitive on every master of a Cluster.
#include <tranca/managed/detail/runtime/client_state.hpp>

#include "managed/contract/primitives.hpp"
#include "managed/support/cluster_client.hpp"

namespace tranca::testing {
namespace {

class ClusterPrimitives : public cluster_fixture {
protected:
    client redis{url};
    const client other{url};
};

TEST_F(ClusterPrimitives, WorkAtEveryNode) {
    for (std::size_t node = 0; node < cluster_set::masters; ++node)
        for (const auto& primitive : all_primitives()) {
            if (primitive.master_count > 1) continue;
            const auto name = name_at(node) + primitive.title;
            SCOPED_TRACE(name);
            auto held = primitive.make({&redis, 1}, {.name = name, .ttl = 60s}).try_acquire();
            ASSERT_TRUE(held);
            const auto rival = primitive.make_rival({&other, 1}, {.name = name, .ttl = 60s});
            EXPECT_TRUE(rival.try_acquire().empty());
            EXPECT_TRUE(held.extend());
            guard next;
            std::jthread waiter{[&] { next = rival.try_acquire_for(60s); }};
            EXPECT_TRUE(eventually(10s, [&] { return has_a_waiter(owner_of(name)); }));
            EXPECT_EQ(held.release(), release_result::released);
            waiter.join();
            EXPECT_TRUE(next);
        }
    EXPECT_EQ(set.error_count("MOVED"), 0);
}

TEST_F(ClusterPrimitives, AreFoundAtEveryNode) {
    std::vector<guard> held;
    std::vector<std::string> keys;
    for (std::size_t node = 0; node < cluster_set::masters; ++node) {
        const mutex lock{redis, name_at(node)};
        held.push_back(lock.acquire());
        keys.push_back("lock:" + name_at(node));
        EXPECT_TRUE(lock.inspect().held());
        EXPECT_TRUE(fenced_write(redis, name_at(node), 5, "five"));
        EXPECT_FALSE(fenced_write(redis, name_at(node), 4, "four"));
        EXPECT_EQ(fenced_read(redis, name_at(node), 6).value, "five");
    }
    std::vector<std::string> names;
    for (const auto& state : find_locks(redis))
        names.push_back(state.name);
    EXPECT_THAT(names, ::testing::UnorderedElementsAreArray(keys));
    EXPECT_TRUE(mutex(redis, name_at(0)).force_release());
    EXPECT_EQ(held.front().release(), release_result::expired);
}

// The node is frozen for less than the node timeout, so there is no failover.
TEST_F(ClusterPrimitives, AreRenewedWhileOneNodeIsUnresponsive) {
    const client with_long_timeout{set.url() + "?command_timeout=3s"};
    std::vector<guard> held;
    for (std::size_t node = 0; node < cluster_set::masters; ++node)
        held.push_back(mutex{with_long_timeout, name_at(node), {LEASE_FIELDS(renewed_often)}}.acquire());
    {
        const auto freeze_fault = frozen(owner_of(name_at(0)));
        EXPECT_TRUE(is_renewed(held[1]));
        EXPECT_TRUE(is_renewed(held[2]));
    }
    EXPECT_TRUE(is_renewed(held[0]));
}

// A wait that never gets a reply must end on time, and must throw instead of reporting the lock as busy.
TEST_F(ClusterPrimitives, TimeOutIfAllNodesAreUnresponsive) {
    const client short_timeout_client{set.url() + short_timeouts};
    const mutex lock{short_timeout_client, name_at(0), {.ttl = 60s}};
    EXPECT_TRUE(lock.try_acquire());
    {
        std::vector<fault> freeze_fault;
        for (std::size_t i = 0; i < cluster_set::size; ++i)
            freeze_fault.push_back(frozen(set.server(i)));
        const stopwatch since_start;
        const auto failure = thrown_by([&] { return lock.try_acquire_for(700ms); });
        EXPECT_TRUE(failure && failure->in_doubt());
        EXPECT_GE(since_start.elapsed(), 700ms);
        EXPECT_LT(since_start.elapsed(), 4s);
    }
    EXPECT_TRUE(eventually(20s, [&] { return owner_of(name_at(0)).raw().exists("lock:" + name_at(0)) == 0; }));
    EXPECT_TRUE(lock.try_acquire_for(20s));
}

// The process forks while other threads are locking the router, refreshing the slot map and using the transport.
TEST_F(ClusterPrimitives, WorkInTheChildOfABusyParent) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    std::vector<std::string> names;
    std::vector<guard> held;
    for (std::size_t node = 0; node < cluster_set::masters; ++node) {
        names.push_back(name_at(node));
        held.push_back(mutex{redis, names.back(), {LEASE_FIELDS(renewed_often)}}.acquire());
    }
    {
        std::vector<std::jthread> threads;
        const auto busy_with = [&](const auto& what) {
            threads.emplace_back([what](const std::stop_token& stop) {
                while (!stop.stop_requested())
                    what();
            });
        };
        busy_with([&] { state_of(redis)->transport().servers().refresh_by(clock::now()); });
        busy_with([&] { static_cast<void>(state_of(redis)->transport().servers().masters()); });
        busy_with([&] { static_cast<void>(mutex(redis, names[0] + "parent").try_acquire()); });
        for (int i = 0; i < 10; ++i) {
            child_process child{[&] {
                EXPECT_TRUE(redis.server("lock:" + names[0]).host.empty());  // the child has no slot map yet
                held.clear();
                for (const auto& name : names) {
                    EXPECT_TRUE(mutex(redis, name).try_acquire().empty());
                    EXPECT_TRUE(mutex(redis, name + "child").try_acquire());
                }
            }};
            ASSERT_EQ(child.wait(20s), exited(0));
        }
    }
    for (auto& lease : held) {
        EXPECT_TRUE(is_renewed(lease));
        EXPECT_EQ(lease.release(), release_result::released);
    }
}

// NUMSUB counts only local subscribers, so the client subscribes on every node. PUBLISH reaches all nodes, so a shared
// channel name would deliver each notification several times.
TEST_F(ClusterPrimitives, ClientUsesADifferentChannelOnEachNode) {
    std::vector<std::jthread> waiters;
    std::vector<guard> held;
    std::set<std::string> channels;
    for (std::size_t node = 0; node < cluster_set::masters; ++node) {
        const auto name = name_at(node);
        auto raw = owner_of(name).raw();
        EXPECT_TRUE(eventually(generous_timeout, [&] {
            return raw.checked_command({"PUBSUB", "CHANNELS"}).size() == 0;
        }));
        held.push_back(mutex{redis, name}.acquire());
        waiters.emplace_back([this, name] { EXPECT_TRUE(mutex(other, name).try_acquire_for(60s)); });
        ASSERT_TRUE(eventually(generous_timeout, [&] { return subscribed_waiters(raw) == 1; }));
        const auto subscribed = raw.checked_command({"PUBSUB", "CHANNELS"});
        ASSERT_EQ(subscribed.size(), 1U);
        EXPECT_THAT(tickets_on(raw), ElementsAre(::testing::EndsWith(subscribed[0].text)));
        channels.insert(subscribed[0].text);
    }
    EXPECT_EQ(channels.size(), cluster_set::masters);
}

}  // namespace
}  // namespace tranca::testing
