// Tests that commands reach the node that owns their key, with few redirects and slot map requests even if slots move.
#include "managed/support/cluster_client.hpp"

namespace tranca::testing {
namespace {

class ClusterRouting : public slot_fixture {
protected:
    client redis{url + "&client_name=mine"};
};

TEST_F(ClusterRouting, SendsToTheNodeOfTheKeyAndReusesConnections) {
    const tcp_proxy seed_node{set.server(0).tcp()};
    redis = client{"redis-cluster://" + seed_node.where().text() + "?client_name=mine"};
    std::vector<std::jthread> threads;
    for (int i = 0; i < 16; ++i)
        threads.emplace_back([&] { redis.command("SET", name, "1"); });
    threads.clear();
    EXPECT_EQ(seed_node.commands(matching_regex("CLUSTER SLOTS")), 1U);  // the threads share one request
    for (int i = 0; i < 10; ++i)
        for (std::size_t node = 0; node < cluster_set::masters; ++node) {
            const auto key = name_at(node, i);
            EXPECT_EQ(redis.command("SET", key, "1").text(), "OK");
            EXPECT_EQ(redis.command("EVAL", "return redis.call('GET', KEYS[1])", 1, key).text(), "1");
            EXPECT_EQ(redis.server(key).port, owner_of(key).port());
        }
    EXPECT_EQ(set.error_count("MOVED"), 0);
    EXPECT_LE(set.clients_named("mine"), 16 + 1 + 3);
    EXPECT_EQ(redis.command("PING").text(), "PONG");
}

TEST_F(ClusterRouting, StartsFromAnySeed) {
    for (std::size_t seed = 0; seed < cluster_set::size; ++seed) {
        client seeded{"redis-cluster://127.0.0.1:" + std::to_string(free_port()) + "," + set.server(seed).tcp().text()};
        for (std::size_t node = 0; node < cluster_set::masters; ++node)
            EXPECT_EQ(seeded.command("SET", name_at(node), "1").text(), "OK") << seed << " " << node;
    }
}

// Each seed takes half of the timeout to reply, as a TLS handshake with another continent might.
TEST_F(ClusterRouting, StartsFromDistantSeeds) {
    std::list<tcp_proxy> seeds;
    endpoint where{.connect_timeout = 6s, .command_timeout = 6s, .servers = endpoint::deployment::cluster};
    for (std::size_t i = 0; i < cluster_set::size; ++i) {
        seeds.emplace_back(set.server(i).tcp()).delay_replies(3'000ms);
        where.seeds.push_back({"127.0.0.1", seeds.back().where().port});
    }
    const client distant{where};
    EXPECT_TRUE(multi_mutex(distant, {name_at(0), name_at(1)}).try_acquire());
}

TEST_F(ClusterRouting, RefreshesTheWholeSlotMapAfterOneRedirect) {
    redis = client{url + "&check_every=0ms"};  // A periodic refresh could find the moves before any redirect does.
    std::vector<std::string> names;
    for (int salt = 0; salt < 20; ++salt)
        names.push_back(name_at(0, salt));
    redis.command("SET", names[0], "1");
    for (const auto& moved : names)
        set.move_slot(hash_slot(moved), set.index_of(*to));
    std::this_thread::sleep_for(50ms);  // the minimum interval between slot map refreshes
    // The first redirect triggers a background refresh of the whole slot map.
    EXPECT_TRUE(eventually(generous_timeout, [&] {
        redis.command("SET", names.front(), "1");
        return redis.server(names.back()).port == to->port();
    }));
    for (const auto& moved : names)
        redis.command("SET", moved, "1");
    EXPECT_EQ(set.error_count("MOVED"), 1);
    for (const auto& moved : names)
        set.move_slot(hash_slot(moved), set.index_of(*from));
}

TEST_F(ClusterRouting, FollowsAMigratingSlot) {
    const auto gone = name + "gone";
    const auto here = name + "here";
    redis.command("SET", gone, "gone");
    redis.command("SET", here, "here");
    ASSERT_TRUE(fenced_write(redis, gone + "too", 5, "five"));
    set.begin_move(slot, *from, *to);
    set.move_keys(slot, *from, *to, gone);
    for (int i = 0; i < 5; ++i) {
        EXPECT_EQ(redis.command("GET", gone).text(), "gone");
        EXPECT_EQ(redis.command("GET", here).text(), "here");
    }
    EXPECT_EQ(set.error_count("ASK"), 5);  // ASK does not update the slot map
    to->checked_command({"SCRIPT", "FLUSH"});
    EXPECT_FALSE(fenced_write(redis, gone + "too", 4, "four"));  // the script is loaded on the target node too
    // A multi-key command fails while its keys are on different nodes.
    EXPECT_TRUE(fails_with(errc::try_again, [&] { redis.command("MGET", here, gone); }));
    const auto before = set.error_count("TRYAGAIN");
    EXPECT_GT(before, 2) << "the command should be retried until command_timeout";
    client with_long_timeout{set.url() + "?command_timeout=60s"};
    std::jthread requester{[&] { EXPECT_EQ(with_long_timeout.command("MGET", here, gone)[1].text(), "gone"); }};
    EXPECT_TRUE(eventually(generous_timeout, [&] { return set.error_count("TRYAGAIN") > before + 2; }));
    set.end_move(slot, *from, *to);
    requester.join();
    EXPECT_EQ(redis.command("GET", here).text(), "here");
    EXPECT_EQ(redis.server(name).port, to->port());
}

// ACLs can differ between nodes, and a client must not acquire a lock on a node where it could not release it.
TEST_F(ClusterRouting, ChecksPermissionsOnEachNode) {
    set.set_user("worker", "secret",
                 "+cluster|slots +asking +eval +evalsha +set +xadd +get +mget +del +time +pttl +pexpire +zrange +hdel");
    const client restricted{set.url("worker:secret@")};
    const mutex lock{restricted, name, {LEASE_FIELDS(renewed_often)}};
    EXPECT_TRUE(mutex(restricted, name_at(1)).try_acquire());
    from->checked_command({"ACL", "SETUSER", "worker", "-del"});
    EXPECT_TRUE(fails_with(errc::no_permission, [&] { return lock.try_acquire(); }));
    EXPECT_EQ(from->raw().exists("lock:" + name), 0);
    from->checked_command({"ACL", "SETUSER", "worker", "+del"});
    auto held = lock.acquire();
    set.begin_move(slot, *from, *to);
    set.move_keys(slot, *from, *to);
    EXPECT_TRUE(is_renewed(held));
    set.end_move(slot, *from, *to);
    EXPECT_EQ(held.release(), release_result::released);
    const auto wrong = error_of([&] { client{set.url("worker:wrong@")}.command("GET", "a"); });
    EXPECT_EQ(wrong.reason(), errc::authentication);
    EXPECT_THAT(wrong.text(), Not(HasSubstr("wrong@")));
}

TEST_F(ClusterRouting, ReplacesCredentialsOnEveryNode) {
    for (const auto* user : {"early", "late"})
        set.set_user(user, "token", "+@all");
    const auto is_late = std::make_shared<std::atomic<bool>>();
    const auto provider = [is_late] {
        if (*is_late) return credentials{.user = "late", .password = "token"};
        return credentials{
            .user = "early", .password = "token", .expires_at = std::chrono::system_clock::now() + 300ms};
    };
    const client rotating{url, {.credentials = provider}};
    auto held = multi_mutex(rotating, {name_at(0), name_at(1), name_at(2)}).acquire();
    *is_late = true;
    for (const auto index : set.master_indices()) {
        auto& master = set.server(index);
        const auto has_late_user = [&] {
            return master.checked_command({"CLIENT", "LIST"}).text.find(" user=late ") != std::string::npos;
        };
        EXPECT_TRUE(eventually(generous_timeout, has_late_user)) << index;
        master.checked_command({"ACL", "DELUSER", "early"});
    }
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(ClusterRouting, StandaloneUrlFailsFastAndSuggestsTheClusterScheme) {
    auto& owner = set.owner_of(hash_slot("lock:a"));
    client plain{master_other_than(owner).url()};
    const auto names_scheme = [](const auto& body) { return fails_with(errc::server, "redis-cluster://", body); };
    const stopwatch since_start;
    EXPECT_TRUE(names_scheme([&] { return mutex(plain, "a").try_acquire_for(generous_timeout); }));
    EXPECT_TRUE(names_scheme([&] { return shared_mutex(plain, "a").try_acquire_for(generous_timeout); }));
    EXPECT_TRUE(names_scheme([&] { return multi_mutex(plain, {"a", "b"}).try_acquire_for(generous_timeout); }));
    EXPECT_TRUE(names_scheme([&] { return plain.command("GET", "lock:a"); }));
    EXPECT_LT(since_start.elapsed(), generous_timeout);
    EXPECT_EQ(owner.raw().dbsize(), 0);
}

TEST(ClusterUrl, StandaloneServerIsAPermanentError) {
    redis_server standalone;
    const client redis{"redis-cluster://" + standalone.tcp().text()};
    const stopwatch since;
    const auto failure = error_of([&] { return mutex{redis, "a"}.try_acquire_for(60s); });
    EXPECT_LT(since.elapsed(), 20s);
    EXPECT_EQ(failure.reason(), errc::server);
    EXPECT_THAT(failure.text(), HasSubstr("not a Cluster node"));
}

TEST(ClusterDiscovery, EndsAtTheDeadlineOfItsCaller) {
    std::vector<std::unique_ptr<fake_server>> frozen;
    endpoint where{.connect_timeout = 2s, .servers = endpoint::deployment::cluster};
    for (int i = 0; i < 6; ++i) {
        frozen.push_back(std::make_unique<fake_server>(never_replying()));
        where.seeds.push_back({"127.0.0.1", frozen.back()->where().port});
    }
    const client redis{where};
    const stopwatch since;
    EXPECT_TRUE(thrown_by([&] { return mutex{redis, "a"}.try_acquire_for(100ms); }));
    EXPECT_LT(since.elapsed(), 3s);  // trying all six seeds would take longer
}

/// A fake node that assigns all slots to one owner and answers other commands with a fixed reply.
class ClusterBadReplies : public ::testing::Test {
protected:
    void reply_with(const std::string& word, std::uint16_t owner) {
        const auto map = "*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n$9\r\n127.0.0.1\r\n:" + std::to_string(owner) + "\r\n";
        server.reply_with(
            after_handshake([=](const seen_command& seen) { return fake_reply{named("CLUSTER")(seen) ? map : word}; }));
    }
    /// Returns how many times a new client sends a GET before it fails.
    [[nodiscard]] std::size_t count_get_attempts() {
        client redis{url};
        const auto before = server.commands(named("GET"));
        EXPECT_TRUE(thrown_by([&] { redis.command("GET", "a"); }));
        return server.commands(named("GET")) - before;
    }

    fake_server server{never_replying()};
    const std::uint16_t port = server.where().port;
    const std::string url = "redis-cluster://127.0.0.1:" + std::to_string(port);
};

TEST_F(ClusterBadReplies, RedirectLoopsAndInvalidRepliesFail) {
    for (const std::string word : {"MOVED", "ASK"}) {
        reply_with("-" + word + " 15495 127.0.0.1:" + std::to_string(port) + "\r\n", port);
        EXPECT_EQ(count_get_attempts(), 1u + 5u) << word << " loop";
    }
    for (const auto* const word :
         {"-MOVED\r\n", "-MOVED 1\r\n", "-MOVED 99999 127.0.0.1:1\r\n", "-MOVED 1 127.0.0.1:0\r\n", "-ASK x y:z\r\n"}) {
        reply_with(word, port);
        EXPECT_EQ(count_get_attempts(), 1u) << word;
    }
    for (const auto* const map :
         {"*0\r\n", "*1\r\n*0\r\n", "+OK\r\n", "$-1\r\n", "*1\r\n*3\r\n:0\r\n:99999\r\n:1\r\n"}) {
        server.reply_with(after_handshake(always(map)));
        EXPECT_EQ(count_get_attempts(), 0u) << map;
    }
}

TEST_F(ClusterBadReplies, SlotMapRequestsAreRateLimited) {
    reply_with("", free_port());  // the slot map points to a closed port
    client redis{url};
    const stopwatch since;
    EXPECT_TRUE(eventually(20s, [&] {
        EXPECT_TRUE(thrown_by([&] { redis.command("GET", "a"); }));
        return since.elapsed() > 300ms && server.commands(matching_regex("CLUSTER SLOTS")) >= 3;
    }));
    EXPECT_LE(server.commands(matching_regex("CLUSTER SLOTS")),
              static_cast<std::size_t>(since.elapsed_ms().count()) / 50 + 2);
}

}  // namespace
}  // namespace tranca::testing
