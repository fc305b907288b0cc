// guard::transaction() and guard::commit().
#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

[[nodiscard]] command_match transaction_call() { return matching_regex(" INCR "); }

struct on_own_contexts {
    explicit on_own_contexts(const address& server) : redis(options_for(server, 1s)) {}

    connection redis;
    px_lock lock{redis, "thing"};
};

struct on_application_pool {
    explicit on_application_pool(const address& server) : pool(server, 2) {}

    context_pool pool;
    connection redis{pool.adapter()};
    naive_lock lock{redis, "thing"};
};

struct with_two_keys {
    explicit with_two_keys(const address& server) : redis(options_for(server, 1s)) {}

    connection redis;
    multi_lock lock{redis, {"other", "thing"}};
};

template <class Holder>
class GuardTransaction : public redis_fixture {
protected:
    // The tests count only the commands that follow a first transaction.
    GuardTransaction() {
        transaction({{"PING"}});
        proxy.forget_commands();
    }

    reply transaction(const command_list& commands) { return held.transaction(commands); }
    reply commit(const command_list& commands = {{"INCR", "a"}}) { return held.commit(commands); }
    [[nodiscard]] bool is_held() { return held && raw.exists(lock_key) == 1; }

    tcp_proxy proxy{server.tcp()};
    Holder holder{proxy.where()};
    guard held = holder.lock.acquire();
};
using transaction_holders = ::testing::Types<on_own_contexts, on_application_pool, with_two_keys>;
TYPED_TEST_SUITE(GuardTransaction, transaction_holders);

TYPED_TEST(GuardTransaction, ReturnsTheRepliesAndKeepsTheLock) {
    const auto replies = this->transaction({{"GET", "a"}, {"SET", "a", "x\0y"sv}, {"MGET", "b", "a"}, {"GET", "b"}});
    EXPECT_TRUE(replies[0].is_nil());
    EXPECT_EQ(replies[1].text(), "OK");
    EXPECT_EQ(replies[2][1].text(), "x\0y"sv);
    EXPECT_TRUE(replies[3].is_nil());
    EXPECT_TRUE(this->is_held());
}

TYPED_TEST(GuardTransaction, CommitsOnceAndReleases) {
    EXPECT_EQ(this->commit()[0].integer(), 1);
    EXPECT_FALSE(this->held);
    EXPECT_THAT(this->raw.keys(), ElementsAre("a"));
    EXPECT_EQ(this->held.release(), release_result::not_held);
    EXPECT_THROW(this->commit(), lease_lost);
    EXPECT_EQ(this->proxy.commands(transaction_call()), 1U);
    EXPECT_EQ(this->proxy.commands(named("EVAL")), 1U);
    this->held = {};
    EXPECT_THROW(this->commit(), lease_lost);
}

TYPED_TEST(GuardTransaction, SaysThatItHasAlreadyCommitted) {
    this->transaction({{"INCR", "a"}});
    this->commit();
    guard moved = std::move(this->held);
    moved.release();
    EXPECT_TRUE(fails_with(errc::lease_lost, "already committed", [&] { return moved.commit({{"INCR", "a"}}); }));
    EXPECT_TRUE(fails_with(errc::lease_lost, lock_key, [&] { return moved.transaction({{"INCR", "a"}}); }));

    moved = this->holder.lock.acquire();
    moved.transaction({{"PING"}});
    moved.release();
    EXPECT_TRUE(fails_with(errc::lease_lost, "no longer held", [&] { return moved.commit({{"INCR", "a"}}); }));
}

TYPED_TEST(GuardTransaction, DoesNotDenyAnEarlierCommitThatHasLostItsReply) {
    this->proxy.swallow_reply(transaction_call());
    EXPECT_TRUE(error_of([&] { return this->commit(); }).in_doubt());
    const auto repeated = error_of([&] { return this->commit(); });
    EXPECT_EQ(repeated.reason(), errc::lease_lost);
    EXPECT_THAT(repeated.what(), AllOf(HasSubstr("this call"), Not(HasSubstr("nothing was written"))));
    EXPECT_EQ(this->raw.get("a"), "1");
}

TYPED_TEST(GuardTransaction, RejectsACommitThatWritesToTheLocksOwnKey) {
    for (const auto& write : command_list{{"set", lock_key, 1},
                                          {"MSET", "b", 1, lock_key, 2},
                                          {"RENAME", "a", lock_key},
                                          {"SUNIONSTORE", lock_key, "b"}}) {
        const command_list commands{{"INCR", "a"}, write};
        EXPECT_TRUE(fails_with(errc::invalid_argument, "staging:lock:", [&] { return this->commit(commands); }));
    }
    EXPECT_EQ(this->proxy.commands(named("EVAL")), 0U);
    EXPECT_TRUE(this->is_held());
}

TYPED_TEST(GuardTransaction, CommitsCommandsThatStoreNothingInTheLocksOwnKey) {
    const auto replies = this->commit({{"GET", lock_key},
                                       {"BITOP", "OR", "a", lock_key},
                                       {"SET", "a", lock_key},
                                       {"PEXPIRE", lock_key, 5'000},
                                       {"DEL", lock_key}});
    EXPECT_EQ(replies[0].text(), this->held.owner_token());
    EXPECT_THAT(this->raw.keys(), ElementsAre("a"));
}

TYPED_TEST(GuardTransaction, MayHandTheLockOverInATransaction) {
    this->transaction({{"SET", lock_key, "successor"}, {"PEXPIREAT", lock_key, "4000000000000"}});
    EXPECT_EQ(this->held.release(), release_result::taken);
    EXPECT_EQ(this->raw.get(lock_key), "successor");
}

TYPED_TEST(GuardTransaction, WritesNothingIfTheLockIsGone) {
    this->raw.set(lock_key, "another holder");
    EXPECT_THROW(this->commit(), lease_lost);
    EXPECT_FALSE(this->held);
    EXPECT_EQ(this->raw.exists("a"), 0);
    EXPECT_EQ(this->raw.get(lock_key), "another holder");
}

TYPED_TEST(GuardTransaction, RejectsUnsupportedCommandsBeforeSending) {
    std::vector<std::string_view> longest(7'900, "RPUSH");
    auto too_long = longest;
    too_long.push_back("x");
    for (const auto& bad :
         command_list{{},
                      {"select", "1"},
                      {"MULTI"},
                      {"FLUSHDB"},
                      {"CONFIG", "GET", "dir"},
                      {"XREAD", "BLOCK", "0", "STREAMS", "b", "$"},
                      {"XREADGROUP", "NOACK", "GROUP", "streams", "c", "BLOCK", "0", "STREAMS", "b", ">"},
                      {"BLPOP", "b", "0"},
                      {"EVAL", "", "0"},
                      too_long})
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return this->commit({{"INCR", "a"}, bad}); }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, lock_key, [&] { return this->commit({}); }));
    EXPECT_THAT(this->proxy.commands(), IsEmpty());
    EXPECT_EQ(this->commit({longest, longest})[1].integer(), 2 * 7'898);
}

TYPED_TEST(GuardTransaction, StopsAtTheFirstErrorAndKeepsTheLock) {
    const auto failure = error_of([&] { return this->commit({{"INCR", "a"}, {"LPOP", "a"}, {"DEL", "a"}}); });
    EXPECT_EQ(failure.reason(), errc::wrong_type);
    EXPECT_THAT(failure.what(), AllOf(HasSubstr("index 1 (LPOP)"), HasSubstr(lock_key)));
    EXPECT_TRUE(failure.in_doubt());
    EXPECT_EQ(this->raw.get("a"), "1");
    EXPECT_FALSE(error_of([&] { return this->commit({{"RENAME", "missing", "b"}}); }).temporary());
    EXPECT_TRUE(this->is_held());
}

TYPED_TEST(GuardTransaction, IsAllOrNothingAtMaxmemory) {
    this->raw.set("b", "x");
    const auto full = out_of_memory(this->server);
    const auto failure = error_of([&] { return this->commit({{"INCR", "a"}, {"DEL", "b"}}); });
    EXPECT_EQ(failure.reason(), errc::out_of_memory);
    EXPECT_FALSE(failure.in_doubt());
    EXPECT_EQ(this->commit({{"DEL", "b"}, {"INCR", "a"}})[0].integer(), 1);
}

TYPED_TEST(GuardTransaction, IsNotResentAfterALostReply) {
    this->proxy.swallow_reply(transaction_call());
    EXPECT_TRUE(error_of([&] { return this->transaction({{"INCR", "a"}}); }).in_doubt());
    EXPECT_FALSE(this->held);
    EXPECT_THROW(this->commit(), lease_lost);
    this->held = {};
    EXPECT_TRUE(eventually(1s, [&] { return this->raw.exists(lock_key) == 0; }));
    EXPECT_EQ(this->proxy.commands(transaction_call()), 1U);
}

TYPED_TEST(GuardTransaction, HasNoEffectIfItArrivesAfterTheRelease) {
    this->proxy.hold(transaction_call());
    EXPECT_TRUE(error_of([&] { return this->commit(); }).in_doubt());
    this->held = {};
    this->held = this->holder.lock.acquire();
    this->proxy.forward_held();
    EXPECT_TRUE(throughout(300ms, [&] { return this->raw.exists("a") == 0 && this->is_held(); }));
}

TYPED_TEST(GuardTransaction, KeepsTheLockUnlessTheScriptMayHaveRun) {
    for (const std::string message : {"BUSY Redis is busy", "upstream failure"}) {
        const fake_server gateway{[&](const seen_command& seen) {
            if (seen.arguments[0] == "ECHO")
                return fake_reply{"$" + std::to_string(seen.arguments[1].size()) + "\r\n" + seen.arguments[1] + "\r\n"};
            return fake_reply{transaction_call()(seen) ? "-" + message + "\r\n" : "+OK\r\n"};
        }};
        this->proxy.redirect(gateway.where());
        this->proxy.reset_connections();
        std::this_thread::sleep_for(200ms);
        const auto failure = error_of([&] { return this->commit(); });
        EXPECT_THAT(failure.what(), HasSubstr(message));
        EXPECT_EQ(failure.in_doubt(), message == "upstream failure");
        EXPECT_EQ(!this->held, failure.in_doubt());
    }
}

TYPED_TEST(GuardTransaction, DoesNotRestartTheLeaseWhetherItSucceedsOrIsRejected) {
    const auto end = this->held.safe_until();
    std::this_thread::sleep_for(1s);
    this->transaction({{"PING"}});
    const auto replica = demoted(this->server);
    EXPECT_TRUE(fails_with(errc::read_only, [&] { return this->commit(); }));
    EXPECT_TRUE(this->held);
    EXPECT_LE(this->held.safe_until() - 500ms, end);
}

TYPED_TEST(GuardTransaction, ReconnectsAfterReadOnly) {
    const auto connections = this->proxy.connections_seen();
    auto replica = demoted(this->server);
    EXPECT_TRUE(fails_with(errc::read_only, [&] { return this->commit(); }));
    replica.end();
    this->transaction({{"PING"}});
    EXPECT_EQ(this->commit()[0].integer(), 1);
    EXPECT_GT(this->proxy.connections_seen(), connections);
}

TYPED_TEST(GuardTransaction, DoesNotMistakeAQuotedKeyForReadOnly) {
    const auto connections = this->proxy.connections_seen();
    const arguments failing{"XCLAIM", "READONLY You can't", "group", "consumer", 0, "1-1"};
    EXPECT_TRUE(fails_with(errc::server, "index 0 (XCLAIM)", [&] { return this->commit({failing}); }));
    EXPECT_TRUE(fails_with(errc::server, "index 1 (XCLAIM)", [&] { return this->commit({{"INCR", "a"}, failing}); }));
    EXPECT_EQ(this->raw.get("a"), "1");
    EXPECT_EQ(this->proxy.connections_seen(), connections);
}

TYPED_TEST(GuardTransaction, RepeatsAReleaseThatTheServerRejects) {
    auto rejecting_writes = disk_error(this->server);
    EXPECT_FALSE(error_of([&] { return this->commit({{"PUBLISH", "a", "x"}, {"INCR", "a"}}); }).temporary());
    this->commit({{"GET", "a"}});
    EXPECT_FALSE(this->held);
    EXPECT_TRUE(fails_with(errc::lease_lost, "already committed", [&] { return this->commit(); }));
    rejecting_writes.end();
    this->held = {};
    EXPECT_TRUE(eventually(2s, [&] { return this->raw.exists(lock_key) == 0; }));
}

TYPED_TEST(GuardTransaction, SendsNothingInAForkedChild) {
    child_process child{[&] { EXPECT_THROW(this->commit(), lease_lost); }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
    EXPECT_EQ(this->proxy.commands(transaction_call()), 0U);
}

class UnsupportedTransaction : public library_fixture {
protected:
    void expect_rejected(guard held) {
        const command_list increment{{"INCR", "a"}};
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return held.commit(increment); }));
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return held.transaction(increment); }));
        EXPECT_EQ(held.release(), release_result::released);
        EXPECT_EQ(raw.exists("a"), 0);
    }
};

TEST_F(UnsupportedTransaction, IsRejectedForAPermit) {
    expect_rejected(atomic_semaphore{redis, "permits", 1}.acquire());
}

TEST_F(UnsupportedTransaction, IsRejectedOnAClientThatMayResend) {
    const connection resending{function_adapter([&](const auto& command, auto) { return redis.command(command); })};
    expect_rejected(px_lock{resending, "thing"}.acquire());
}

}  // namespace
}  // namespace tranca::testing
