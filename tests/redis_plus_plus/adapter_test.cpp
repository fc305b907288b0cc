// The locks on sw::redis::Redis and sw::redis::RedisCluster.
#include <sw/redis++/patterns/redlock.h>

#include <tranca/adapters/redis_plus_plus.hpp>

#include "library/fixtures/library_fixture.hpp"
#include "support/cluster_fixture.hpp"
#include "support/sentinel_fixture.hpp"

namespace tranca::testing {
namespace {

using primitive_list = std::vector<std::shared_ptr<acquirable>>;

[[nodiscard]] primitive_list single_key_primitives(connection& redis, const std::string& tag) {
    return {std::make_shared<naive_lock>(redis, tag + "naive"), std::make_shared<timeout_lock>(redis, tag + "timeout"),
            std::make_shared<px_lock>(redis, tag + "px"), std::make_shared<clock_semaphore>(redis, tag + "clock", 1),
            std::make_shared<atomic_semaphore>(redis, tag + "atomic", 1)};
}

[[nodiscard]] primitive_list all_primitives(connection& redis, const std::string& tag) {
    auto all = single_key_primitives(redis, tag);
    all.push_back(std::make_shared<fenced_lock>(redis, tag + "fenced"));
    all.push_back(std::make_shared<fifo_lock>(redis, tag + "fifo"));
    all.push_back(std::make_shared<multi_lock>(redis, std::vector{tag + "first", tag + "second"}));
    all.push_back(std::make_shared<fair_semaphore>(redis, tag + "fair", 1));
    all.push_back(std::make_shared<guarded_semaphore>(redis, tag + "guarded", 1));
    return all;
}

/// Acquires each primitive, calls `while_held`, and checks that the locks still exclude, extend and release.
void expect_working(
    const primitive_list& primitives, const std::function<void()>& while_held = [] {}) {
    std::vector<guard> guards;
    for (const auto& each : primitives)
        guards.push_back(each->try_acquire());
    while_held();
    for (std::size_t i = 0; i < primitives.size(); ++i) {
        SCOPED_TRACE(primitives[i]->main_key());
        EXPECT_TRUE(guards[i].extend());
        EXPECT_TRUE(primitives[i]->try_acquire().empty());
        EXPECT_EQ(guards[i].release(), release_result::released);
        EXPECT_EQ(primitives[i]->try_acquire().release(), release_result::released);
    }
}

[[nodiscard]] sw::redis::ConnectionOptions options_for_port(int port) {
    sw::redis::ConnectionOptions options;
    options.host = "127.0.0.1";
    options.port = port;
    options.connect_timeout = options.socket_timeout = generous_timeout;
    return options;
}

class OneServer : public library_fixture {
protected:
    const std::shared_ptr<sw::redis::Redis> theirs =
        std::make_shared<sw::redis::Redis>(options_for_port(proxy.where().port));
    connection adapted{redis_plus_plus_adapter(*theirs)};
};

TEST_F(OneServer, RunsAllPrimitivesDespiteAClosedConnection) {
    expect_working(all_primitives(adapted, "a\0 b"s), [&] { proxy.reset_connections(); });
}

TEST_F(OneServer, ReleasesAlthoughTheWholePoolIsStale) {
    sw::redis::Redis pool{options_for_port(proxy.where().port), {.size = 8}};
    connection pooled{redis_plus_plus_adapter(pool)};
    const px_lock lock{pooled, "thing"};
    const auto use_all_connections = [&] { run_on_threads(8, [&] { pooled.command({"BLPOP", "empty", "0.3"}); }); };
    auto held = lock.acquire();
    use_all_connections();
    proxy.reset_connections();
    EXPECT_EQ(held.release(), release_result::released);

    use_all_connections();
    const auto replica = demoted(server);
    proxy.redirect(empty_server(1).tcp());
    EXPECT_TRUE(is_granted(lock.try_acquire()));
}

TEST_F(OneServer, IsRejectedAfterFork) {
    child_process child{[&] { EXPECT_TRUE(fails_with(errc::forked, [&] { return adapted.command({"PING"}); })); }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
}

TEST_F(OneServer, SharesALockWithRedMutex) {
    const px_lock ours{adapted, "thing"};
    sw::redis::RedMutex old{theirs, "lock:thing"};
    auto held = ours.acquire();
    EXPECT_FALSE(old.try_lock());
    held.release();
    const std::lock_guard old_held{old};
    EXPECT_TRUE(ours.try_acquire().empty());
}

TEST_F(OneServer, TranslatesExceptions) {
    raw.set("string", "x");
    EXPECT_TRUE(fails_with(errc::wrong_type, [&] { return adapted.command({"LLEN", "string"}); }));
    proxy.black_hole(direction::to_client);
    proxy.refuse_connections();
    const auto unanswered = error_of([&] { return adapted.command({"PING"}); });
    EXPECT_EQ(unanswered.reason(), errc::timeout);
    EXPECT_TRUE(unanswered.in_doubt());
    const auto unsent = error_of([&] { return adapted.command({"PING"}); });
    EXPECT_EQ(unsent.reason(), errc::connect_failed);
    EXPECT_FALSE(unsent.in_doubt());
}

using Sentinel = sentinel_fixture;

TEST_F(Sentinel, KeepsALockAcrossAFailover) {
    sw::redis::SentinelOptions sentinels;
    sentinels.connect_timeout = sentinels.socket_timeout = generous_timeout;
    for (std::size_t i = 0; i < sentinel_set::size; ++i)
        sentinels.nodes.emplace_back("127.0.0.1", set.sentinel_port(i));
    sw::redis::Redis theirs{std::make_shared<sw::redis::Sentinel>(sentinels), std::string{sentinel_set::name},
                            sw::redis::Role::MASTER, options_for_port(0)};
    connection adapted{redis_plus_plus_adapter(theirs)};
    expect_working({std::make_shared<px_lock>(adapted, "thing", lock_options{5min})}, [&] {
        set.wait_in_sync();
        set.enable_failure_detection();
        const auto old = set.master_port();
        set.master().sigkill();
        set.wait_for_another_master(old);
    });
    expect_working(all_primitives(adapted, ""));
    EXPECT_EQ(px_lock(adapted, "thing").acquire().commit({{"INCR", "a"}})[0].integer(), 1);
}

class Cluster : public slot_fixture {
protected:
    sw::redis::RedisCluster theirs{options_for_port(from->port())};
    connection adapted{redis_plus_plus_adapter(theirs)};
};

TEST_F(Cluster, RoutesEachCommandToItsNode) {
    for (std::size_t master = 0; master < cluster_set::masters; ++master)
        expect_working(all_primitives(adapted, name_at(master)));
    EXPECT_EQ(set.error_count("MOVED"), 0);
}

TEST_F(Cluster, ExplainsAMissingHashTag) {
    EXPECT_TRUE(fails_with(errc::server, "hash tag", [&] { return fair_semaphore(adapted, "a", 1).acquire(); }));
    EXPECT_TRUE(fails_with(errc::server, "hash tag", [&] { return multi_lock(adapted, {"a", "b"}).acquire(); }));
}

TEST_F(Cluster, IssuesFencingTokensWithoutAHashTag) {
    const fenced_lock lock{adapted, "plain"};
    const auto first = lock.acquire().fence().value();
    EXPECT_GT(lock.acquire().fence().value(), first);
}

TEST_F(Cluster, CommitsUnderAMultiLock) {
    auto held = multi_lock{adapted, {name + "a", name + "b"}}.acquire();
    EXPECT_EQ(held.commit({{"INCR", name + "a"}, {"INCR", name + "a"}, {"DECR", name + "b"}})[1].integer(), 2);
    EXPECT_EQ(adapted.command("EXISTS", "lock:" + name + "a", "lock:" + name + "b").integer(), 0);
}

TEST_F(Cluster, KeepsSingleKeyPrimitivesAvailableDuringAMigration) {
    const auto primitives = single_key_primitives(adapted, name);
    expect_working(single_key_primitives(adapted, name + "moved"), [&] {
        expect_working(primitives, [&] { set.begin_move(slot, *from, *to); });
        set.move_keys(slot, *from, *to);
    });
    expect_working(primitives, [&] { set.end_move(slot, *from, *to); });
}

TEST_F(Cluster, WaitsWhileAMigrationSplitsTheKeysOfASemaphore) {
    std::jthread finisher;
    expect_working(all_primitives(adapted, name), [&] {
        set.begin_move(slot, *from, *to);
        set.move_keys(slot, *from, *to, name + "fair:owner");
        finisher = std::jthread{[&] {
            EXPECT_TRUE(eventually(generous_timeout, [&] { return set.error_count("TRYAGAIN") > 0; }));
            set.move_keys(slot, *from, *to);
            set.end_move(slot, *from, *to);
        }};
    });
}

TEST_F(Cluster, CommitsOnceAcrossAMigration) {
    adapted.command({"SET", name, "0"});
    auto held = px_lock{adapted, name}.acquire();
    EXPECT_TRUE(fails_with(errc::server, "hash tag", [&] { return held.commit({{"INCR", name_at(1)}}); }));
    set.begin_move(slot, *from, *to);
    EXPECT_TRUE(fails_with(errc::try_again, [&] { return held.commit({{"DEL", name}, {"INCR", name}}); }));
    set.move_keys(slot, *from, *to, "lock:");
    EXPECT_TRUE(fails_with(errc::try_again, [&] { return held.commit({{"INCR", name}}); }));
    set.move_keys(slot, *from, *to);
    EXPECT_EQ(held.transaction({{"INCR", name}})[0].integer(), 1);
    set.end_move(slot, *from, *to);
    EXPECT_EQ(held.commit({{"INCR", name}})[0].integer(), 2);
    EXPECT_EQ(adapted.command({"EXISTS", "lock:" + name}).integer(), 0);
}

TEST_F(Cluster, NeverResendsACommandWhoseReplyWasLost) {
    const std::jthread killer{[&] {
        EXPECT_TRUE(eventually(generous_timeout, [&] {
            return from->checked_command({"CLIENT", "LIST"}).text.find("cmd=blpop") != std::string::npos;
        }));
        kill_connections(*from);
    }};
    // A second execution would return nil.
    EXPECT_TRUE(error_of([&] { return adapted.command({"BLPOP", name, "7"}); }).in_doubt());
}

}  // namespace
}  // namespace tranca::testing
