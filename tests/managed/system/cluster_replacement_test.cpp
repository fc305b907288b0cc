// Tests Cluster nodes that are replaced, are reached through other addresses, or lose their address to another Cluster.
#include "managed/support/cluster_client.hpp"
#include "managed/support/contenders.hpp"

namespace tranca::testing {
namespace {

// Adds a replica to a master and promotes it, which loses no writes.
void take_over(redis_server& successor, redis_server& master, const std::vector<redis_server*>& voters) {
    const auto master_id = master.checked_command({"CLUSTER", "MYID"}).text;
    for (const auto* const voter : voters)
        successor.checked_command({"CLUSTER", "MEET", "127.0.0.1", std::to_string(voter->port())});
    wait_or_throw(60s, "the node did not join", [&] {
        return !successor.command({"CLUSTER", "REPLICATE", master_id}).is_error();
    });
    wait_or_throw(60s, "the node did not sync", [&] { return successor.raw().info("master_link_status") == "up"; });
    for (auto* const voter : voters)
        wait_or_throw(60s, "a master does not know the node", [&] {
            return voter->command({"CLUSTER", "REPLICAS", master_id}).size() == 2;
        });
    successor.checked_command({"CLUSTER", "FAILOVER"});
    wait_or_throw(60s, "the master was not demoted", [&] { return master.raw().info("role") == "slave"; });

    // A master that still attributes the slots to the old node would declare the Cluster down once that is killed.
    const auto is_at_successor = [&](const auto& range) { return range[2][1].integer == successor.port(); };
    for (auto* const voter : voters)
        wait_or_throw(60s, "a master has not learned of the failover", [&] {
            return std::ranges::any_of(voter->command({"CLUSTER", "SLOTS"}).items, is_at_successor);
        });
}

TEST(ClusterReplacement, HoldersAndWaitersSurviveARollingUpdate) {
    cluster_set set{6s};
    std::list<redis_server> successors;
    std::vector masters{&set.server(0), &set.server(1), &set.server(2)};
    const std::vector<std::string> names{"{b}", "{c}", "{a}"};  // One for each master.
    const client redis{set.url()};
    auto held = multi_mutex{redis, {"{a}held", "{b}held", "{c}held"}, {.ttl = 60s, .renew_every = 1s}}.acquire();
    contenders all{[&](const client& own) { return multi_mutex{own, names}.try_acquire_for(120s); }, {set.url()}};

    // Without the barrier, a new replica may migrate to an earlier successor, which has no replicas left.
    const redis_server_options node_options{.arguments = {"--cluster-enabled", "yes", "--cluster-node-timeout", "6000",
                                                          "--cluster-migration-barrier", "100"}};
    for (std::size_t i = 0; i < cluster_set::masters; ++i) {
        auto& successor = successors.emplace_back(node_options);
        take_over(successor, *masters[i], masters);
        std::exchange(masters[i], &successor)->sigkill();
        set.server(i + cluster_set::masters).sigkill();
        ASSERT_TRUE(all.wait_for_progress()) << i;
        EXPECT_TRUE(eventually(30s, [&] { return redis.server(names[i]).port == successor.port(); }));
    }
    all.finish();
    EXPECT_EQ(all.overlaps(), 0U);
    EXPECT_EQ(held.release(), release_result::released);
}

using ClusterAddresses = slot_fixture;

TEST_F(ClusterAddresses, RedirectIsTranslated) {
    const tcp_proxy forwarded{to->tcp()};
    const client redis{url + "&check_every=0&address_map=" + to->tcp().text() + "=" + forwarded.where().text()};
    auto held = mutex{redis, name, {.ttl = 60s}}.acquire();
    set.move_slot(slot, set.index_of(*to));
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_GT(forwarded.commands(named("EVAL(SHA)?")), 0U);
}

// The Cluster still lists the address, because it has not detected the failure yet.
TEST_F(ClusterAddresses, NodeOfAnotherClusterIsNeverUsed) {
    cluster_set foreign{6s};
    for (auto* const cluster : {&set, &foreign})
        cluster->set_user("restricted", "secret", "+@all -cluster +cluster|slots");
    redis_server standalone;
    standalone.checked_command({"ACL", "SETUSER", "restricted", "on", ">secret", "~*", "+@all"});
    for (auto* const foreign_node : {&foreign.owner_of(slot), &standalone})
        for (const auto* const login : {"", "restricted:secret@"}) {
            const client redis{set.url(login) + "?address_map=" + from->tcp().text() + "=" +
                               foreign_node->tcp().text()};
            EXPECT_TRUE(fails_with(errc::connect_failed, "no longer belongs", [&] {
                return mutex{redis, name}.try_acquire();
            })) << login;
            EXPECT_EQ(foreign_node->raw().dbsize(), 0);
            EXPECT_TRUE(mutex(redis, name_at(1)).try_acquire());
        }
}

TEST_F(ClusterAddresses, NodesAtMaxclientsAreNotAbandonedForAnotherCluster) {
    cluster_set foreign{6s};
    const client holder{url};
    const auto held = mutex{holder, name, {.ttl = 1h}}.acquire();
    tcp_proxy seed_node{from->tcp()};
    const client redis{"redis-cluster://" + seed_node.where().text() + "?check_every=100ms"};
    const mutex lock{redis, name};
    ASSERT_TRUE(lock.try_acquire().empty());

    const auto set_maxclients = [&](const std::string& limit) {
        for (std::size_t i = 0; i < cluster_set::size; ++i)
            set.server(i).checked_command({"CONFIG", "SET", "maxclients", limit});
    };
    const auto usual_limit = from->checked_command({"CONFIG", "GET", "maxclients"})[1].text;
    set_maxclients("1");
    const fault overload{[&] { set_maxclients(usual_limit); }};
    seed_node.redirect(foreign.server(0).tcp());
    seed_node.reset_connections();
    seed_node.forget_commands();

    // The lock may be reported as busy or as unavailable. It must not be granted even after the 15 seconds for which
    // the client would wait for unreachable nodes.
    EXPECT_FALSE(eventually(20s, [&] {
        guard second;
        static_cast<void>(thrown_by([&] { second = lock.try_acquire(); }));
        return !second.empty();
    }));
    EXPECT_GT(seed_node.commands(matching_regex("CLUSTER SLOTS")), 0U);
    EXPECT_NE(from->checked_command({"INFO", "STATS"}).field("rejected_connections"), "0");
}

}  // namespace
}  // namespace tranca::testing
