// Partitions the network while eight clients compete for a lock. Mutual exclusion holds if no client can reach the old
// master. If some still can, the lock has two holders, and their fencing tokens show which one is newer.
#include "managed/support/contenders.hpp"
#include "support/sentinel_fixture.hpp"

namespace tranca::testing {
namespace {

// One acquire can span both an outage and the recovery from it, each of which has its own timeout.
constexpr auto acquire_timeout = 3min;

class SentinelPartition : public ::testing::Test {
protected:
    SentinelPartition() {
        set.wait_until_healthy();
        set.master().checked_command({"FLUSHALL"});
        set.wait_in_sync();
        old = set.master_port();
    }

    /// Returns a URL for a client that either polls the sentinels or queries them only after a failure.
    [[nodiscard]] std::string url_of(bool polls_sentinels) const {
        return fmt::format("{0}?command_timeout={1}ms&connect_timeout={1}ms&check_every={2}ms", set.url(),
                           timeout.count(), polls_sentinels ? 50 : 0);
    }
    [[nodiscard]] tcp_proxy& proxy() { return set.proxy_at(old); }
    void heal() {
        proxy().pass();
        EXPECT_TRUE(eventually(60s, [&] { return set.role_of(old) == "slave"; }));
    }

    [[nodiscard]] static sentinel_set& set_behind_proxies() {
        static sentinel_set servers{{.through_proxies = true}};
        return servers;
    }

    sentinel_set& set{set_behind_proxies()};
    milliseconds timeout{500};  // for connecting and for commands
    std::uint16_t old = 0;      // the port of the master to be cut off
};

// A grant that a replica has acknowledged survives the failover, so it stays exclusive while its guard is true.
TEST_F(SentinelPartition, IsolatedMasterPreservesMutualExclusion) {
    mutex_options options;
    options.ttl = 6s;
    options.replicas = {.count = 1, .within = 200ms};
    contenders all{[&](const client& own) {
                       return mutex{own, "thing", options}.try_acquire_for(acquire_timeout);
                   },
                   {url_of(false), url_of(true)},
                   errc::too_few_replicas};
    EXPECT_TRUE(all.wait_for_progress());
    all.keep_holding(true);
    EXPECT_TRUE(eventually(10s, [&] { return all.holder_count() == 1; }));
    proxy().black_hole(direction::to_server);
    proxy().black_hole(direction::to_client);
    auto& next = set.wait_for_another_master(old);
    auto new_master_connection = next.raw();
    EXPECT_TRUE(eventually(30s, [&] {
        return new_master_connection.checked_command({"PUBSUB", "CHANNELS", "tranca:*"}).size() > 0;
    })) << "no waiter subscribed on the new master";
    all.keep_holding(false);
    EXPECT_TRUE(all.wait_for_progress());
    heal();
    EXPECT_TRUE(all.wait_for_progress());
    all.finish();
    EXPECT_EQ(all.overlaps(), 0u) << "exclusion is broken";
}

// The handshake of every new connection times out, as on an overloaded master that the sentinels still consider up.
TEST_F(SentinelPartition, ClientsRecoverFromASlowMasterWithoutAReconnectStorm) {
    contenders all{[&](const client& own) {
                       return mutex{own, "thing", {.ttl = 4s}}.try_acquire_for(acquire_timeout);
                   },
                   {url_of(false), url_of(true)}};
    EXPECT_TRUE(all.wait_for_progress());
    const stopwatch outage;
    proxy().forget_commands();
    proxy().delay_replies(milliseconds{1h}, named("ROLE"));
    proxy().reset_connections();
    const auto count_handshakes = [&] { return proxy().commands(named("ROLE")); };
    EXPECT_TRUE(eventually(60s, [&] { return count_handshakes() >= 8 * contenders::size; }));
    // A client may be connecting for commands, Pub/Sub and discovery at once, but has only one attempt for each.
    const auto handshakes = count_handshakes();
    const auto attempts_in_a_row = static_cast<std::size_t>(outage.elapsed() / timeout) + 1;
    EXPECT_LE(handshakes, contenders::size * 3 * attempts_in_a_row);
    proxy().pass();
    EXPECT_TRUE(all.wait_for_progress());
    all.finish();
    EXPECT_EQ(all.overlaps(), 0u);
}

// The replicas and sentinels lose contact with the master, but the clients do not. Half of them never query the
// sentinels again, so each side has its own holder. A client that requires replication gets no lock on the old master.
TEST_F(SentinelPartition, FencingTokensOrderTheHoldersOfASplitBrain) {
    timeout = 10s;  // No client is cut off, so only a busy machine could cause a timeout.
    const mutex_options long_lease{.ttl = 30s, .renew_every = 500ms};
    auto replicated = long_lease;
    replicated.replicas = {.count = 1, .within = 50ms};
    contenders all{[&](const client& own) {
                       return mutex{own, "thing", {.ttl = 4s}}.try_acquire_for(acquire_timeout);
                   },
                   {url_of(false), url_of(true)}};
    EXPECT_TRUE(all.wait_for_progress());
    const auto events = std::make_shared<counters>();
    client old_side{url_of(false), {.on_event = *events}};
    old_side.command("PING");
    proxy().black_hole_from(sentinel_set::own_address);
    auto older = mutex{old_side, "ledger", long_lease}.acquire();
    EXPECT_TRUE(fails_with(errc::too_few_replicas, [&] { return mutex(old_side, "other", replicated).try_acquire(); }));
    set.wait_for_another_master(old);
    all.keep_holding(true);
    // Wait until each side has a holder that is not about to release.
    EXPECT_TRUE(eventually(60s, [&] { return throughout(300ms, [&] { return all.holder_count() == 2; }); }));
    all.keep_holding(false);
    EXPECT_TRUE(all.wait_for_progress());
    const client new_side{url_of(true)};
    auto newer = mutex{new_side, "ledger", long_lease}.try_acquire_for(60s);
    ASSERT_TRUE(newer);
    EXPECT_TRUE(older);
    EXPECT_TRUE(fenced_write(new_side, "resource", newer.fence().value(), "new value"));
    EXPECT_FALSE(fenced_write(new_side, "resource", older.fence().value(), "stale value"));
    // Demote the old master manually. Its remaining clients can only find out through READONLY errors.
    set.server_at(old).checked_command({"REPLICAOF", "127.0.0.1", std::to_string(set.master_port())});
    EXPECT_TRUE(all.wait_for_progress());
    heal();
    EXPECT_TRUE(eventually(20s, [&] { return older.lost().stop_requested(); }));
    EXPECT_EQ(older.release(), release_result::taken);
    EXPECT_TRUE(eventually(10s, [&] { return events->count(event::kind::lease_lost) == 1; }));
    EXPECT_EQ(newer.release(), release_result::released);
    all.finish();
    EXPECT_GT(all.overlaps(), 0u);
}

}  // namespace
}  // namespace tranca::testing
