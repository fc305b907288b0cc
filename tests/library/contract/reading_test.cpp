// px_lock::reading().
#include "library/fixtures/connection_fixture.hpp"

namespace tranca::testing {
namespace {

using Reading = connection_fixture;
INSTANTIATE_FOR_EACH_CONNECTION(Reading);

TEST_P(Reading, MakesAnUpdateTakeTwoCommands) {
    inspect({"ZADD", "market", "25", "lamp"});
    lock.acquire().release();
    proxy.forget_commands();
    auto held = lock.reading({{"GET", "missing"}}).reading({{"zscore", "market", "lamp"}}).acquire();
    EXPECT_TRUE(held.replies()[0].is_nil());
    held.commit({{"INCRBY", "funds", held.replies()[1].text()}});
    EXPECT_EQ(proxy.commands("EVAL|SET"), 2U);
    EXPECT_EQ(inspect({"GET", "funds"}), "25");
    EXPECT_FALSE(is_locked(lock));
}

TEST_P(Reading, SeesTheLastHoldersWrite) {
    auto first = lock.acquire();
    const auto reader = lock.reading({{"GET", "a"}});
    EXPECT_TRUE(reader.try_acquire().empty());
    const auto writer = call_after(100ms, [&] { first.commit({{"SET", "a", "new"}}); });
    const auto second = reader.acquire();
    EXPECT_EQ(second.replies()[0].text(), "new");
    EXPECT_GT(inspect({"PTTL", lock.main_key()}).integer, 50'000);
    EXPECT_TRUE(lock.try_acquire().empty());
}

using ReadingWithReconnect = Reading;
INSTANTIATE_FOR_CONNECTIONS_WITH(ReadingWithReconnect, can_reconnect);

TEST_P(ReadingWithReconnect, KeepsItsRepliesAfterACommitOrARelease) {
    const auto reader = lock.reading({{"GET", "a"}});
    const auto check = [&](const auto& acquire) {
        inspect({"SET", "a", "old"});
        auto committed = acquire();
        committed.commit({{"SET", "a", "new"}});
        EXPECT_EQ(committed.replies()[0].text(), "old");
        auto released = acquire();
        released.release();
        EXPECT_EQ(released.replies()[0].text(), "new");
    };
    check([&] { return reader.acquire(); });
    check([&] { return renewing_guard{reader.acquire()}; });
}

TEST_P(ReadingWithReconnect, IsRepeatedAfterALostReply) {
    inspect({"SET", "a", "1"});
    proxy.swallow_reply(matching_regex(" GET a$"));
    const auto held = lock.reading({{"GET", "a"}}).try_acquire();
    EXPECT_EQ(held.replies()[0].text(), "1");
    EXPECT_TRUE(proxy.wait_until_swallowed(0ms));
}

TEST_P(Reading, LeavesNoLockIfAReadFails) {
    inspect({"SET", "a", "1"});
    lock.acquire().release();
    const auto deletions = server.raw().calls("del");
    const auto failure = error_of([&] { return lock.reading({{"GET", "a"}, {"LLEN", "a"}}).acquire(); });
    EXPECT_EQ(failure.reason(), errc::wrong_type);
    EXPECT_THAT(failure.what(), AllOf(HasSubstr("index 1 (LLEN)"), HasSubstr("lock:thing")));
    EXPECT_FALSE(failure.in_doubt());
    EXPECT_EQ(server.raw().calls("del"), deletions + 2) << "the script itself releases, ahead of the usual cleanup";
    EXPECT_EQ(inspect({"GET", "a"}), "1");
    EXPECT_FALSE(is_locked(lock));
}

TEST_P(Reading, RejectsACommandThatMayWrite) {
    const command_list rejected{{},
                                {"INCR", "a"},
                                {"GETDEL", "a"},
                                {"SORT", "a"},
                                {"EVAL", "return 1", 0},
                                {"MODULE.READ", "a"},
                                {"XREAD", "BLOCK", 0, "STREAMS", "a", "$"}};
    for (const auto& each : rejected)
        EXPECT_TRUE(fails_with(errc::invalid_argument, "lock:thing", [&] {
            return lock.reading({{"GET", "a"}, each});
        }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return lock.reading({}); }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, "reading()", [&] { return lock.acquire().replies(); }));
}

}  // namespace
}  // namespace tranca::testing
