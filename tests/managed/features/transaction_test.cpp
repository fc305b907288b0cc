// guard::transaction() and guard::commit(), which mean the same in the core and the managed locks.
#include "core/core_fixture.hpp"
#include "core/spellings.hpp"
#include "managed/features/mutex_fixture.hpp"

namespace tranca::testing {
namespace {

[[nodiscard]] command_match transaction_call() { return matching_regex(" INCR "); }

struct on_core_connection {
    explicit on_core_connection(const address& server) : redis(options_for(server, 1s)) {}

    tranca::connection redis;
    tranca::px_lock lock{redis, "thing"};
};

struct on_core_pool {
    explicit on_core_pool(const address& server) : pool(server, 2) {}

    context_pool pool;
    tranca::connection redis{pool.adapter()};
    tranca::naive_lock lock{redis, "thing"};
};

template <class Lock>
struct on_client {
    explicit on_client(const address& server) : redis(server.url()) {}
    [[nodiscard]] Lock make() const {
        if constexpr (std::is_same_v<Lock, multi_mutex>) return {redis, {"thing", "thing2"}};
        else return {redis, "thing"};
    }

    client redis;
    Lock lock = make();
};

template <class Holder>
class GuardTransaction : public redis_fixture {
protected:
    // The first transaction opens the connection and loads the script.
    GuardTransaction() {
        transaction({{"PING"}});
        proxy.forget_commands();
    }

    auto transaction(const command_list& commands) { return held.transaction(commands); }
    auto commit(const command_list& commands = {{"INCR", "a"}}) { return held.commit(commands); }
    [[nodiscard]] bool is_held() { return held && raw.exists(lock_key) == 1; }

    tcp_proxy proxy{server.tcp()};
    Holder holder{proxy.where()};
    decltype(holder.lock.acquire()) held = holder.lock.acquire();
};
using transaction_holders = ::testing::Types<on_core_connection, on_core_pool, on_client<mutex>,
                                             on_client<recursive_mutex>, on_client<multi_mutex>>;
TYPED_TEST_SUITE(GuardTransaction, transaction_holders);

TYPED_TEST(GuardTransaction, ReturnsTheRepliesAndKeepsTheLock) {
    const auto replies = this->transaction({{"GET", "a"}, {"SET", "a", "x\0y"sv}, {"MGET", "b", "a"}, {"GET", "b"}});
    EXPECT_TRUE(replies[0].is_nil());
    EXPECT_EQ(replies[1].text(), "OK");
    EXPECT_EQ(replies[2][1].text(), "x\0y"sv);
    EXPECT_TRUE(replies[3].is_nil());
    EXPECT_TRUE(this->is_held());
}

TYPED_TEST(GuardTransaction, AcceptsEachSpelling) { expect_each_list_spelling_to_work(std::move(this->held)); }

TYPED_TEST(GuardTransaction, CommitsOnceAndReleases) {
    EXPECT_EQ(this->commit()[0].integer(), 1);
    EXPECT_FALSE(this->held);
    EXPECT_EQ(this->raw.exists(lock_key) + this->raw.exists("lock:thing2"), 0);
    EXPECT_EQ(this->held.release(), release_result::not_held);
    EXPECT_THROW(this->commit(), lease_lost);
    EXPECT_EQ(this->proxy.commands(transaction_call()), 1U);
    const bool releases_separately =
        std::is_same_v<TypeParam, on_client<recursive_mutex>> || std::is_same_v<TypeParam, on_client<multi_mutex>>;
    EXPECT_EQ(this->proxy.commands(named("EVAL|EVALSHA")) > 1, releases_separately);
    this->held = {};
    EXPECT_THROW(this->commit(), lease_lost);
}

TYPED_TEST(GuardTransaction, WritesNothingIfTheLockIsGone) {
    const auto last_key = std::is_same_v<TypeParam, on_client<multi_mutex>> ? "lock:thing2"s : lock_key;
    this->raw.set(last_key, occupant);
    EXPECT_THROW(this->commit(), lease_lost);
    EXPECT_FALSE(this->held);
    EXPECT_EQ(this->raw.exists("a"), 0);
    EXPECT_EQ(this->raw.get(last_key), occupant);
}

TYPED_TEST(GuardTransaction, RejectsUnsupportedCommandsBeforeSending) {
    std::vector<std::string_view> longest(7'900, "RPUSH");
    auto too_long = longest;
    too_long.push_back("x");
    for (const auto& bad : command_list{{},
                                        {"select", "1"},
                                        {"MULTI"},
                                        {"XREAD", "BLOCK", "0", "STREAMS", "b", "$"},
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
    rejecting_writes.end();
    this->held = {};
    EXPECT_TRUE(eventually(2s, [&] { return this->raw.exists(lock_key) == 0; }));
}

TYPED_TEST(GuardTransaction, SendsNothingInAForkedChild) {
    child_process child{[&] { EXPECT_THROW(this->commit(), lease_lost); }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
    EXPECT_EQ(this->proxy.commands(transaction_call()), 0U);
}

class MutexTransaction : public mutex_fixture {
protected:
    MutexTransaction() { lock.acquire().commit({{"PING"}}); }

    tcp_proxy proxy{server.tcp()};
    client proxied{proxy.url(), {.on_event = *events}};
    const mutex lock{proxied, "thing"};
    const command_list increment{{"INCR", "a"}};
};

TEST_F(MutexTransaction, IsRejectedByOtherGuards) {
    const auto expect_rejected = [](auto held, const auto& commands) {
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return held.commit(commands); }));
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return held.transaction(commands); }));
        EXPECT_EQ(held.release(), release_result::released);
    };
    expect_rejected(semaphore{redis, "permits", 1}.acquire(), increment);
    expect_rejected(shared_mutex{redis, "shared"}.acquire(), increment);
    tranca::connection plain{server.url()};
    tranca::connection resending{
        tranca::function_adapter([&](const auto& command, auto) { return plain.command(command); })};
    expect_rejected(tranca::atomic_semaphore{plain, "permits", 1}.acquire(), command_list{{"INCR", "a"}});
    expect_rejected(tranca::px_lock{resending, "thing"}.acquire(), command_list{{"INCR", "a"}});
    EXPECT_EQ(raw.exists("a"), 0);
}

TEST_F(MutexTransaction, HandsOverToAnotherProcessInOneRequest) {
    auto held = lock.acquire();
    waiter next{lock_with()};
    ASSERT_TRUE(wait_until_subscribed(1));
    proxy.forget_commands();
    held.commit(increment);
    ASSERT_TRUE(next.granted_within(wake_timeout));
    EXPECT_GT(next.held.fence(), held.fence());
    EXPECT_EQ(proxy.commands().size(), 1U);
}

TEST_F(MutexTransaction, HandsOverToAnotherThreadInOneRequest) {
    auto held = lock.acquire();
    waiter next{lock};
    ASSERT_TRUE(next.wait_until_blocked());
    proxy.forget_commands();
    held.commit(increment);
    ASSERT_TRUE(next.granted_within(wake_timeout));
    EXPECT_THROW(held.transaction(increment), lease_lost);
    EXPECT_EQ(proxy.commands().size(), 1U);
}

TEST_F(MutexTransaction, ContinuesALongHandoverWithPlainReleases) {
    auto held = lock.acquire();
    for (int dead = 0; dead < 250; ++dead)
        redis.command("ZADD", helper_key(lock_key, "queue"), dead, dead);
    held.commit(increment);
    EXPECT_TRUE(eventually(1s, [&] { return !exists(); }));
    EXPECT_EQ(proxy.commands(transaction_call()), 1U);
}

TEST_F(MutexTransaction, IsNotPassedToAnotherThreadWhileInFlight) {
    auto held = lock.acquire();
    waiter next{lock};
    ASSERT_TRUE(next.wait_until_blocked());
    proxy.hold(transaction_call());
    auto writer = std::async(std::launch::async, [&] { return held.transaction(increment); });
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    held.release();
    EXPECT_TRUE(next.granted_within(wake_timeout));
    proxy.forward_held();
    EXPECT_THROW(writer.get(), lease_lost);
}

TEST_F(MutexTransaction, IsNotPassedToAnotherThreadWhileInDoubt) {
    auto held = lock.acquire();
    const auto owner = raw.get(lock_key);
    waiter next{lock};
    ASSERT_TRUE(next.wait_until_blocked());
    proxy.swallow_reply(transaction_call());
    EXPECT_THROW(held.commit(increment), error);
    EXPECT_TRUE(held.lost().stop_requested());
    held.release();
    EXPECT_TRUE(next.granted_within(wake_timeout));
    EXPECT_NE(raw.get(lock_key), owner);
}

TEST_F(MutexTransaction, IsFalseButNotLostWhileItsCommitIsUnanswered) {
    auto held = mutex{proxied, "thing", with_ttl(10s, 100ms)}.acquire();
    proxy.hold_reply(transaction_call());
    auto writer = std::async(std::launch::async, [&] { return held.commit(increment); });
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    EXPECT_FALSE(held);
    std::this_thread::sleep_for(400ms);  // Renewals find the key gone.
    proxy.forward_held();
    EXPECT_NO_THROW(writer.get());
    EXPECT_FALSE(held.lost().stop_requested());
    EXPECT_EQ(events->count(event::kind::released), 2U);
}

TEST_F(MutexTransaction, StaysFalseIfARenewalWasRejectedDuringAFailedCommit) {
    auto held = mutex{proxied, "thing", with_ttl(10s, 100ms)}.acquire();
    raw.set("a", "not a number");
    proxy.hold_reply(transaction_call());
    auto writer = std::async(std::launch::async, [&] { return held.commit(increment); });
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    occupy();
    std::this_thread::sleep_for(400ms);
    proxy.forward_held();
    EXPECT_THROW(writer.get(), error);
    EXPECT_TRUE(held.lost().stop_requested());
}

TEST_F(MutexTransaction, IsCommittedByOnlyOneOfTwoThreads) {
    auto held = multi_mutex{proxied, {"thing", "other"}}.acquire();
    proxy.hold(transaction_call());
    auto writer = std::async(std::launch::async, [&] { return held.commit(increment); });
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    EXPECT_THROW(held.commit(increment), lease_lost);
    proxy.forward_held();
    EXPECT_EQ(writer.get()[0].integer(), 1);
}

TEST_F(MutexTransaction, StartsOverIfItsNewOwnerTokenIsUnconfirmed) {
    redis.command("SCRIPT", "LOAD", scripts::mutex_transfer.text);
    proxy.swallow_reply("SET");
    proxy.swallow_reply(script_call(scripts::mutex_transfer));
    lock.try_acquire_for(2s).commit(increment);
    EXPECT_EQ(proxy.commands(script_call(scripts::mutex_transfer)), 1U);
    EXPECT_FALSE(exists());
}

TEST_F(MutexTransaction, IsNotFooledByALateDuplicateOfItsAcquire) {
    proxy.hold("SET");
    auto held = lock.acquire();
    raw.del(lock_key);
    lock_with().acquire().commit(increment);
    proxy.forward_held();
    ASSERT_TRUE(eventually(1s, [&] { return exists(); }));
    EXPECT_THROW(held.commit(increment), lease_lost);
    held.release();
    EXPECT_TRUE(eventually(2s, [&] { return !exists(); }));
}

TEST_F(MutexTransaction, DropsOnlyTheShareOfANestedGuard) {
    const recursive_mutex recursive{redis, "thing"};
    auto outer = recursive.acquire();
    auto inner = recursive.acquire();
    inner.commit(increment);
    EXPECT_THROW(inner.commit(increment), lease_lost);
    EXPECT_EQ(outer.commit(increment)[0].integer(), 2);
    EXPECT_FALSE(exists());
}

}  // namespace
}  // namespace tranca::testing
