// guard::transaction() and guard::commit() on a Cluster.
#include "managed/support/cluster_client.hpp"

namespace tranca::testing {
namespace {

class ClusterTransaction : public slot_fixture {
protected:
    client redis{url};
    const arguments increment{"INCR", name};
};

TEST_F(ClusterTransaction, RejectsKeysOfAnotherSlot) {
    auto held = multi_mutex{redis, {name + "a", name + "b"}}.acquire();
    const command_list commands{increment, {"SMOVE", name + "set", name_at(1), "item"}};
    EXPECT_TRUE(fails_with(errc::invalid_argument, "hash tag", [&] { return held.commit(commands); }));
    EXPECT_EQ(held.commit({increment, {"PUBLISH", "news", "x"}})[0].integer(), 1);

    held = multi_mutex{redis, {name, name_at(1)}}.acquire();
    EXPECT_TRUE(fails_with(errc::invalid_argument, "hash tag", [&] { return held.commit({increment}); }));
}

TEST_F(ClusterTransaction, WritesNothingAndKeepsTheLockWhileItsKeysAreSplit) {
    redis.command("SET", name, 0);
    auto held = mutex{redis, name}.acquire();
    set.begin_move(slot, *from, *to);
    set.move_keys(slot, *from, *to, "lock:");
    const auto failure = error_of([&] { return held.commit({increment}); });
    EXPECT_EQ(failure.reason(), errc::try_again);
    EXPECT_FALSE(failure.in_doubt());
    set.move_keys(slot, *from, *to);
    EXPECT_EQ(held.transaction({increment})[0].integer(), 1);
    set.end_move(slot, *from, *to);
    EXPECT_EQ(held.commit({increment})[0].integer(), 2);
}

TEST_F(ClusterTransaction, IsNotInterruptedHalfwayByAMigration) {
    redis.command("MSET", name, 0, name + "other", 0);
    auto held = mutex{redis, name}.acquire();
    set.begin_move(slot, *from, *to);
    const command_list commands{increment, {"DEL", name + "other"}, {"SET", name + "other", 1}};
    EXPECT_TRUE(fails_with(errc::try_again, [&] { return held.transaction(commands); }));
    set.move_keys(slot, *from, *to);
    set.end_move(slot, *from, *to);
    EXPECT_EQ(held.commit(commands)[0].integer(), 1);
}

TEST_F(ClusterTransaction, DoesNotRepeatAScriptAfterItsOwnError) {
    int runs = 0;
    for (const char* const text :
         {"TRYAGAIN worker is busy running a job", "CLUSTERDOWN soon", "MOVED 3 127.0.0.1:1 items"}) {
        const auto script = "redis.call('INCR', KEYS[1]) return {err = ARGV[1]}";
        EXPECT_TRUE(fails_with(errc::server, text, [&] { return redis.command("EVAL", script, 1, name, text); }));
        EXPECT_EQ(redis.command("GET", name).text(), std::to_string(++runs));
    }
}

}  // namespace
}  // namespace tranca::testing
