// Every server and sentinel is replaced by a new process at a new address, as in a rolling update on Kubernetes.
#include <fstream>

#include "managed/support/contenders.hpp"
#include "support/sentinel_fixture.hpp"

namespace tranca::testing {
namespace {

// A sentinel with failure detection effectively disabled, so that a busy machine cannot trigger a failover.
class sentinel_pod {
public:
    explicit sentinel_pod(const redis_server& master) {
        const auto config = home_.path() / "sentinel.conf";
        std::ofstream{config} << "bind 127.0.0.1\nport " << where.port << "\nsentinel monitor main 127.0.0.1 "
                              << master.port() << " 2\nsentinel down-after-milliseconds main 3600000\n";
        process_ =
            process::start({chosen_server(), config.native(), "--sentinel"}, {home_.path() / "log", home_.path()});
    }

    // Repeats a command until its reply contains a string.
    void await(const command_args& command, const std::string& expected) const {
        wait_or_throw(60s, ("a sentinel did not reply with " + expected).c_str(), [&] {
            try {
                return ::testing::PrintToString(raw_client{where}.command(command)).find(expected) != std::string::npos;
            } catch (const raw_error&) {
                return false;
            }
        });
    }

    [[nodiscard]] std::string id() const { return raw_client{where}.checked_command({"SENTINEL", "MYID"}).text; }

    const address where = address::tcp(free_port());

private:
    temporary_directory home_;
    process process_;
};

class SentinelReplacement : public ::testing::Test {
protected:
    void add_replica() {
        auto& added = servers.emplace_back(redis_server_options{.arguments = fast_replication()});
        added.checked_command({"REPLICAOF", "127.0.0.1", std::to_string(servers.front().port())});
        wait_or_throw(60s, "the replica did not connect",
                      [&] { return added.raw().info("master_link_status") == "up"; });
    }

    void add_sentinel() {
        const auto& added = sentinels.emplace_back(servers.front());
        added.await({"PING"}, "PONG");
        for (const auto& other : sentinels) {
            if (&other == &added) continue;
            other.await({"SENTINEL", "SENTINELS", "main"}, added.id());
            added.await({"SENTINEL", "SENTINELS", "main"}, other.id());
        }
    }

    void replace_master() {
        servers.pop_front();
        sentinels.back().await({"SENTINEL", "FAILOVER", "main"}, "OK");
        for (const auto& sentinel : sentinels)
            sentinel.await({"SENTINEL", "GET-MASTER-ADDR-BY-NAME", "main"}, std::to_string(servers.front().port()));
        add_replica();
    }

    std::list<redis_server> servers;  // The master comes first.
    std::list<sentinel_pod> sentinels;
};

TEST_F(SentinelReplacement, HoldersAndWaitersSurviveARollingUpdate) {
    servers.emplace_back(redis_server_options{.arguments = fast_replication()});
    add_replica();
    std::string seeds;
    for (int i = 0; i < 3; ++i) {
        add_sentinel();
        seeds += (i == 0 ? "" : ",") + sentinels.back().where.text();
    }
    const auto url = "redis-sentinel://" + seeds + "/main";
    mutex_options options{.ttl = 60s};
    options.replicas = {.count = 1, .within = 200ms};
    const client redis{url};
    auto held = mutex{redis, "held throughout", options}.acquire();
    contenders all{[&](const client& own) { return mutex{own, "thing", options}.try_acquire_for(120s); }, {url}};

    for (int step = 0; step < 3; ++step) {
        add_sentinel();
        sentinels.pop_front();
        ASSERT_TRUE(all.wait_for_progress()) << step;
        replace_master();
        ASSERT_TRUE(all.wait_for_progress()) << step;
    }
    all.finish();
    EXPECT_EQ(all.overlaps(), 0U);
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(redis.server().port, servers.front().port());
}

}  // namespace
}  // namespace tranca::testing
