// The several keys of multi_lock. primitives_test.cpp covers what it shares with the other locks.
#include <tranca/detail/leases/random_token.hpp>

#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

using ::testing::UnorderedElementsAre;

class MultiLock : public library_fixture {
protected:
    const multi_lock lock{proxied, {"c", "a", "b"}};
    const std::vector<std::string> keys{"lock:a", "lock:b", "lock:c"};
};

TEST_F(MultiLock, TakesNoKeyIfAnyIsBusy) {
    for (const std::string name : {"a", "b", "c"}) {
        auto single = px_lock{redis, name}.acquire();
        EXPECT_TRUE(lock.try_acquire().empty());
        EXPECT_THAT(raw.keys(), ElementsAre("lock:" + name));
        single.release();
        const auto held = lock.try_acquire();
        EXPECT_TRUE(px_lock(redis, name).try_acquire().empty());
        EXPECT_TRUE(fenced_lock(redis, name).try_acquire().empty());
    }
}

TEST_F(MultiLock, ExtendsEveryKey) {
    auto held = lock.acquire();
    std::this_thread::sleep_for(5s);
    EXPECT_TRUE(held.extend());
    for (const auto& key : keys)
        EXPECT_GT(raw.pttl(key), 6'000) << key;
}

TEST_F(MultiLock, CommitsAndReleasesInOneRequest) {
    auto held = lock.acquire();
    held.transaction({{"INCR", "n"}});
    EXPECT_EQ(raw.keys("lock:*").size(), 3U);
    proxy.forget_commands();
    EXPECT_EQ(held.commit({{"INCR", "n"}})[0].integer(), 2);
    held = {};
    EXPECT_EQ(proxy.commands().size(), 1U);
    EXPECT_THAT(raw.keys(), ElementsAre("n"));
}

TEST_F(MultiLock, WritesNothingIfAnyKeyIsLostAndStillReleasesTheOthers) {
    for (const auto& lost : keys) {
        auto held = lock.acquire();
        raw.del(lost);
        EXPECT_TRUE(fails_with(errc::lease_lost, lost, [&] { return held.commit({{"INCR", "n"}}); }));
        EXPECT_FALSE(held);
        EXPECT_EQ(held.release(), release_result::expired);
        EXPECT_THAT(raw.keys(), IsEmpty());
    }
}

TEST_F(MultiLock, LeavesAKeyThatHasAnotherHolderOrTypeAlone) {
    for (const bool has_other_type : {false, true}) {
        auto held = lock.acquire();
        if (has_other_type) make_wrong_type(server, "lock:b");
        else raw.set("lock:b", "successor");
        EXPECT_FALSE(held.extend());
        EXPECT_EQ(held.release(), release_result::taken);
        EXPECT_THAT(raw.keys(), ElementsAre("lock:b"));
        EXPECT_EQ(raw.pttl("lock:b"), -1);
        raw.flush();
    }
}

// The cleanup names every key, and has to follow on the socket of the acquire because nothing else reaches the server.
TEST_F(MultiLock, IsTakenBackAfterATimeoutHoweverManyNamesItHas) {
    std::vector<std::string> names;
    while (names.size() < 100)
        names.push_back(random_token());
    connection impatient{options_for(server.tcp(), 500ms)};
    const multi_lock many{impatient, names, {1h}};
    many.acquire().release();
    auto stall = frozen(server);
    EXPECT_TRUE(error_of([&] { return many.try_acquire(); }).in_doubt());
    stall.end();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return raw.calls("set") >= 200 && raw.keys().empty(); }));
}

TEST_F(MultiLock, IgnoresDuplicatesAndAppliesThePrefixToEachName) {
    const std::vector<std::string> names{"b", "a", "b"};
    auto held = multi_lock{redis, names, {.prefix = "app:"}}.acquire();
    EXPECT_THAT(raw.keys(), UnorderedElementsAre("app:a", "app:b"));
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(MultiLock, RejectsTooFewOrTooManyNamesBeforeConnecting) {
    EXPECT_TRUE(fails_with(errc::invalid_argument, "1 to 100", [&] { return multi_lock{proxied, {}}; }));
    std::vector<std::string> names;
    EXPECT_TRUE(fails_with(errc::invalid_argument, "1 to 100", [&] { return multi_lock{proxied, names}; }));
    while (names.size() < 100)
        names.push_back(std::to_string(names.size()));
    EXPECT_EQ(multi_lock(redis, names).acquire().commit({{"INCR", "n"}})[0].integer(), 1);
    names.emplace_back("one more");
    EXPECT_TRUE(fails_with(errc::invalid_argument, "1 to 100", [&] { return multi_lock{proxied, names}; }));
    const std::string too_long(1024 * 1024, 'z');
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return multi_lock{proxied, {"a", too_long}}; }));
    EXPECT_EQ(proxy.connections_seen(), 0U);
}

}  // namespace
}  // namespace tranca::testing
