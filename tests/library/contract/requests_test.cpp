// Locks and commands on a healthy server.
#include "library/fixtures/connection_fixture.hpp"
#include "library/fixtures/spellings.hpp"

namespace tranca::testing {
namespace {

using Requests = connection_fixture;
INSTANTIATE_FOR_EACH_CONNECTION(Requests);

TEST_P(Requests, RunEachPrimitiveInTheSelectedDatabase) {
    const auto check = [&](const acquirable& primitive) {
        SCOPED_TRACE(primitive.main_key());
        auto held = primitive.try_acquire();
        EXPECT_TRUE(is_locked(primitive));
        EXPECT_TRUE(held.extend());
        EXPECT_TRUE(primitive.try_acquire().empty());
        EXPECT_EQ(held.release(), release_result::released);
        EXPECT_FALSE(is_locked(primitive));
    };
    redis.connect();
    check(naive_lock{redis, "naive"});
    check(timeout_lock{redis, "timeout"});
    check(px_lock{redis, "px"});
    check(fenced_lock{redis, "fenced"});
    check(multi_lock{redis, {"first", "second"}});
    check(fifo_lock{redis, "fifo"});
    check(read_write_lock{redis, "shared"}.write());
    check(clock_semaphore{redis, "clock", 1});
    check(fair_semaphore{redis, "{fair}", 1});
    check(guarded_semaphore{redis, "{guarded}", 1});
    check(atomic_semaphore{redis, "atomic", 1});
}

TEST_P(Requests, TakeOneCommandToAcquireAndOneToRelease) {
    const auto commands_for = [&](const acquirable& primitive) {
        primitive.acquire().release();
        proxy.forget_commands();
        primitive.acquire().release();
        return proxy.commands().size() - proxy.commands("ECHO|AUTH|SELECT");
    };
    EXPECT_EQ(commands_for(lock), 2U);
    EXPECT_EQ(commands_for(fenced_lock{redis, "fenced"}), 2U);
    EXPECT_EQ(commands_for(multi_lock{redis, {"a", "b", "c"}}), 2U);
}

TEST_P(Requests, LoseNoUpdateAmongThreads) {
    const auto shared = connect_directly();
    const px_lock plain{*shared, "counter"};
    const fenced_lock fenced{*shared, "counter"};
    const multi_lock multi{*shared, {"counter", "another"}};
    shared->command({"SET", "count", 0});
    run_on_threads(24, [&] {
        for (const auto* const counter : std::array<const acquirable*, 3>{&plain, &fenced, &multi}) {
            auto held = counter->acquire();
            held.commit({{"SET", "count", std::stoi(shared->command({"GET", "count"}).text()) + 1}});
        }
    });
    EXPECT_EQ(inspect({"GET", "count"}), "72");
}

TEST_P(Requests, GiveEachThreadItsOwnReplies) {
    const auto shared = connect_directly();
    run_on_threads(24, [&] {
        for (int round = 0; round < 10; ++round) {
            const auto marker = random_token();
            EXPECT_EQ(shared->transaction({{"ECHO", marker}})[0].text(), marker);
            EXPECT_EQ(shared->command({"ECHO", marker}).text(), marker);
        }
    });
}

TEST_P(Requests, CommitAListThatWasBuiltInALoop) {
    std::vector<arguments> writes;
    const std::string prefix = "a prefix that is too long for a short string:";
    for (int item = 1; item <= 3; ++item)
        writes.push_back({"INCRBY", prefix + std::to_string(item), item * 10});
    lock.acquire().commit(writes);
    EXPECT_EQ(inspect({"GET", prefix + "1"}), "10");
    EXPECT_EQ(inspect({"GET", prefix + "3"}), "30");
}

TEST_P(Requests, AcceptEachSpellingInCxx17) { expect_each_spelling_to_work(redis); }

TEST_P(Requests, FailWithTheNameOfTheCommandButNoValue) {
    const auto names_only = [](const char* name) { return AllOf(HasSubstr(name), Not(HasSubstr("s3cret"))); };
    redis.command("SET", "text", "x");
    EXPECT_THAT(error_of([&] { return redis.command("LPUSH", "text", "s3cret"); }).what(), names_only("LPUSH"));
    EXPECT_THAT(error_of([&] { return redis.transaction({{"LPUSH", "text", "s3cret"}}); }).what(), names_only("LPUSH"));
    EXPECT_THAT(error_of([&] { return redis.command("ACL", "SETUSER", "app", "<s3cret"); }).what(), names_only("ACL"));
    const auto acl_in_transaction = [&] { return redis.transaction({{"PING"}, {"ACL", "SETUSER", "app", "<s3cret"}}); };
    EXPECT_THAT(error_of(acl_in_transaction).what(), names_only("ACL"));
    EXPECT_THAT(error_of([&] { return redis.command("CONFIG", "SET requirepass s3cret"); }).what(),
                names_only("CONFIG"));
    EXPECT_THAT(error_of([&] { return redis.command("EXPIRE", "text", 1, "s3cret"); }).what(), names_only("EXPIRE"));
    const command_list bad_option{{"EXPIRE", "text", 1, "s3cret"}};
    EXPECT_THAT(error_of([&] { return lock.acquire().commit(bad_option); }).what(), names_only("EXPIRE"));
    EXPECT_THAT(error_of([&] { return redis.command("AUTH s3cret"); }).what(), names_only("one word"));
    EXPECT_THAT(error_of([&] { return redis.command("LPOP", "text"); }).text(), ::testing::StartsWith("WRONGTYPE"));
    inspect({"ACL", "SETUSER", "default", "-config"});
    EXPECT_THAT(error_of([&] { return redis.command("CONFIG", "GET", "dir"); }).what(), HasSubstr("'config"));
    server.sigkill();
    EXPECT_THAT(error_of([&] { return redis.pipeline({{"GET", "a"}, {"INCR", "b"}}); }).what(), HasSubstr("GET, INCR"));
}

TEST_P(Requests, AreRejectedBeforeSendingIfTheyLeaveStateBehind) {
    redis.connect();
    proxy.forget_commands();
    const command_list rejected{{},
                                {"WATCH", "a"},
                                {"multi"},
                                {"EXEC"},
                                {"SELECT", 1},
                                {"AUTH", "s3cret"},
                                {"HELLO", 3},
                                {"RESET"},
                                {"SUBSCRIBE", "a", "b"},
                                {"MONITOR"},
                                {"CLIENT", "REPLY", "SKIP"}};
    for (const auto& each : rejected) {
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return redis.pipeline({{"PING"}, each}); }));
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return redis.transaction({{"PING"}, each}); }));
        const auto failure = error_of([&] { return redis.command(each); });
        EXPECT_EQ(failure.reason(), errc::invalid_argument);
        EXPECT_THAT(failure.what(), Not(HasSubstr("s3cret")));
    }
    EXPECT_THAT(proxy.commands(), IsEmpty());
}

TEST_P(Requests, RunATransactionWithMultiWhereverThereIsAContext) {
    const auto replies = redis.transaction({{"GET", "a"}, {"SET", "a", "x"}, {"STRLEN", "a"}});
    EXPECT_TRUE(replies[0].is_nil());
    EXPECT_TRUE(replies[1].succeeded());
    EXPECT_EQ(replies[2].integer(), 1);
    EXPECT_EQ(proxy.commands("MULTI"), kind.has_contexts ? 1U : 0U);
    EXPECT_TRUE(error_of([&] { return redis.transaction({{"INCR", "{a}b"}, {"INCR", "a"}}); }).in_doubt());
}

TEST_P(Requests, ContinueAfterAnErrorReply) {
    redis.command({"SET", "a", "x"});
    const auto failure = error_of([&] { return redis.command({"LPOP", "a"}); });
    EXPECT_EQ(failure.reason(), errc::wrong_type);
    EXPECT_FALSE(failure.in_doubt());
    const auto replies = redis.pipeline({{"LPOP", "a"}, {"GET", "a"}});
    EXPECT_TRUE(replies.at(0).is_error());
    EXPECT_EQ(replies.at(1).text(), "x");
}

TEST_P(Requests, AreNeverResent) {
    proxy.swallow_reply("INCR");
    EXPECT_TRUE(error_of([&] { return redis.command({"INCR", "a"}); }).in_doubt());
    EXPECT_EQ(inspect({"GET", "a"}), "1");
}

TEST_P(Requests, SayThatTheyMayHaveTakenEffectExactlyIfTheyAreInDoubt) {
    const command_list increment{{"INCR", "a"}};
    const auto says_so = HasSubstr("may have taken effect");
    const auto message_of = [&](bool is_in_doubt, const std::function<void(const connection&)>& request) {
        const auto fresh = kind.connect(proxied_address, timeout);  // A borrowed context does not survive a lost reply.
        inspect({"DEL", lock.main_key()});
        const auto failure = error_of([&] { request(*fresh); });
        EXPECT_EQ(failure.in_doubt(), is_in_doubt) << failure.what();
        return std::string{failure.what()};
    };
    const auto after_lost_reply = [&](const std::function<void(const connection&)>& request) {
        proxy.swallow_reply(matching_regex("INCR a"));
        return message_of(true, request);
    };
    const auto acquire = [](const connection& on) { return px_lock{on, "thing"}.acquire(); };
    EXPECT_THAT(after_lost_reply([&](auto& on) { on.command(increment[0]); }), says_so);
    EXPECT_THAT(after_lost_reply([&](auto& on) { static_cast<void>(on.pipeline(increment)); }), says_so);
    EXPECT_THAT(after_lost_reply([&](auto& on) { on.transaction(increment); }), says_so);
    EXPECT_THAT(after_lost_reply([&](auto& on) { acquire(on).transaction(increment); }), says_so);
    EXPECT_THAT(after_lost_reply([&](auto& on) { acquire(on).commit(increment); }),
                AllOf(says_so, HasSubstr("commit"), HasSubstr("lock:thing")));

    const command_list failing_halfway{{"INCR", "a"}, {"LPOP", "a"}};
    EXPECT_THAT(message_of(true, [&](auto& on) { on.transaction(failing_halfway); }), says_so);
    EXPECT_THAT(message_of(true, [&](auto& on) { acquire(on).commit(failing_halfway); }), says_so);
    EXPECT_THAT(message_of(false, [&](auto& on) { on.command("LPOP", "a"); }), Not(says_so));
    EXPECT_THAT(message_of(false, [&](auto& on) { acquire(on).commit({{"LPOP", "a"}}); }), Not(says_so));
}

TEST_P(Requests, AreNotRepeatedIfAnErrorQuotesThatOfAReplica) {
    const command_list writes{{"INCR", "a"}, {"XCLAIM", "READONLY You can't {a}", "group", "consumer", 0, "1-1"}};
    EXPECT_TRUE(error_of([&] { return lock.acquire().commit(writes); }).in_doubt());
    EXPECT_EQ(inspect({"GET", "a"}), "1");
    EXPECT_TRUE(error_of([&] { return redis.transaction(writes); }).in_doubt());
    EXPECT_EQ(inspect({"GET", "a"}), "2");
}

TEST_P(Requests, NeverReceiveTheLateReplyToAnEarlierOne) {
    inspect({"SET", lock.main_key(), "another program"});
    EXPECT_TRUE(lock.try_acquire().empty());
    proxy.hold_reply(matching_regex("heartbeat"));
    EXPECT_TRUE(error_of([&] { return redis.command({"SET", "heartbeat", 1}); }).in_doubt());
    proxy.forward_held();
    if (kind.can_reconnect) EXPECT_TRUE(lock.try_acquire().empty());
    else EXPECT_TRUE(fails_with(errc::connect_failed, [&] { return lock.try_acquire(); }));
}

TEST_P(Requests, AreCheckedByConnect) {
    server.sigkill();
    proxy.refuse_connections();
    EXPECT_TRUE(error_of([&] { redis.connect(); }).temporary());
}

}  // namespace
}  // namespace tranca::testing
