// Connections that forward to the application's pool or client. primitives_test.cpp runs each primitive on them.
#include "library/fixtures/library_fixture.hpp"
#include "support/signals.hpp"

namespace tranca::testing {
namespace {

class PoolAdapter : public library_fixture {
protected:
    context_pool pool{proxy.where(), 4};
    connection pooled{pool.adapter()};
    const px_lock lock{pooled, "thing"};
};

TEST_F(PoolAdapter, SkipsContextsThatTheServerHasClosed) {
    auto held = lock.acquire();
    proxy.reset_connections();
    EXPECT_EQ(pooled.command({"INCR", "a"}).integer(), 1);
    proxy.reset_connections();
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(PoolAdapter, NeverMistakesAnUnreadReplyForAGrant) {
    const auto held = lock.acquire();
    for (int i = 0; i < 4; ++i) {
        auto* const context = pool.take();
        ::redisAppendCommand(context, "SET a 1");
        ::redisBufferWrite(context, nullptr);
        pool.give_back(context);
    }
    EXPECT_TRUE(fails_with(errc::invalid_argument, "unread replies", [&] { return lock.try_acquire(); }));
}

TEST_F(PoolAdapter, DoesNotMistakeAnUnreadReplyForAClosedSocket) {
    auto* const context = pool.take();
    ::redisAppendCommand(context, "SET a 1");
    ::redisBufferWrite(context, nullptr);
    EXPECT_TRUE(os::wait_until_readable(context->fd, generous_timeout));
    pool.give_back(context);
    for (int i = 0; i < 3; ++i)
        pool.give_back(pool.take());  // Makes that context the next one, with healthy ones behind it.
    EXPECT_TRUE(fails_with(errc::invalid_argument, "unread replies", [&] { return lock.try_acquire(); }));
}

TEST_F(PoolAdapter, ReportsAnEmptyPoolAsNotSent) {
    using handle = std::shared_ptr<redisContext>;
    connection empty{pool_adapter([] { return handle{}; })};
    connection throwing{pool_adapter([]() -> handle { throw std::runtime_error{"exhausted"}; })};
    for (auto* const through : {&empty, &throwing}) {
        const auto failure = error_of([&] { return through->command({"PING"}); });
        EXPECT_EQ(failure.reason(), errc::connect_failed);
        EXPECT_FALSE(failure.in_doubt());
    }
    EXPECT_THAT(error_of([&] { throwing.connect(); }).what(), HasSubstr("exhausted"));
}

TEST_F(PoolAdapter, SkipsClosedContextsWhateverThePoolLeavesInErrno) {
    const auto take = [&] {
        auto* const context = pool.take();
        errno = ENOENT;
        return context;
    };
    connection noisy{pool_adapter(take, [&](redisContext* context) { pool.give_back(context); })};
    auto held = px_lock{noisy, "thing"}.acquire();
    proxy.reset_connections();
    EXPECT_EQ(held.commit({{"INCR", "a"}})[0].integer(), 1);
}

TEST_F(PoolAdapter, SkipsClosedContextsAfterWaitingForAnExhaustedPool) {
    const auto free_at = clock::now() + 3s;
    const auto take = [&] {
        std::this_thread::sleep_until(free_at);
        return pool.take();
    };
    connection busy{pool_adapter(take, [&](redisContext* context) { pool.give_back(context); })};
    proxy.reset_connections();
    EXPECT_EQ(busy.command({"INCR", "a"}).integer(), 1);
}

TEST_F(PoolAdapter, AsksAPoolThatReturnsNullOnlyOnce) {
    int attempts = 0;
    connection empty{pool_adapter([&] {
        ++attempts;
        return unique_context{};
    })};
    EXPECT_TRUE(fails_with(errc::connect_failed, [&] { return px_lock(empty, "thing").try_acquire(); }));
    EXPECT_EQ(attempts, 1);
}

TEST_F(PoolAdapter, TriesEachContextOfAPoolThatCannotConnectOnlyOnce) {
    constexpr int size = 4;
    int attempts = 0;
    const auto connect = [&] {
        ++attempts;
        return plain_context(proxy.where()).release();
    };
    proxy.refuse_connections();
    context_pool failing{connect, size};
    connection down{failing.adapter()};
    attempts = 0;
    EXPECT_TRUE(fails_with(errc::connect_failed, "refused", [&] { return px_lock(down, "a").try_acquire(); }));
    EXPECT_LE(attempts, size + 1) << "the last attempt shows that the pool has come full circle";
}

TEST_F(PoolAdapter, GivesUpOnAPoolThatKeepsCreatingFailedContexts) {
    proxy.refuse_connections();
    std::vector<unique_context> created;  // None is freed, so no address is reused.
    const auto take = [&] { return created.emplace_back(plain_context(proxy.where())).get(); };
    connection down{pool_adapter(take, [](redisContext*) {})};
    EXPECT_TRUE(fails_with(errc::connect_failed, "refused", [&] { return px_lock(down, "a").try_acquire(); }));
    EXPECT_LE(created.size(), 33U);
}

TEST_F(PoolAdapter, StopsReplacingTheContextsOfAPoolThatFreesThemLater) {
    std::vector<unique_context> created;  // None is freed, so neither an address nor a descriptor is reused.
    const auto take = [&] { return created.emplace_back(plain_context(server.tcp())).get(); };
    connection growing{pool_adapter(take, [](redisContext*) {})};
    const auto replica = demoted(server);
    EXPECT_TRUE(fails_with(errc::read_only, [&] { return px_lock(growing, "a").try_acquire(); }));
    EXPECT_LE(created.size(), 135U);
}

TEST_F(PoolAdapter, WaitsForOnlyOneConnectTimeout) {
    proxy.refuse_connections();
    connection down{pool_adapter([&] {
        std::this_thread::sleep_for(2s);
        return plain_context(proxy.where());
    })};
    EXPECT_TRUE(takes_between(2s, 3s, [&] { EXPECT_TRUE(fails_with(errc::connect_failed, [&] { down.connect(); })); }));
}

TEST_F(PoolAdapter, SkipsContextsThatThePoolHasFailedToRepairDuringAnOutage) {
    std::deque<unique_context> idle;
    const auto repair_and_give_back = [&](redisContext* context) {
        if (context->err != 0) ::redisReconnect(context);
        idle.emplace_back(context);
    };
    const auto take = [&] {
        auto* const context = idle.front().release();
        idle.pop_front();
        return context;
    };
    for (int i = 0; i < 8; ++i)
        idle.push_back(plain_context(server.tcp()));
    connection repairing{pool_adapter(take, repair_and_give_back)};
    server.sigkill();
    EXPECT_TRUE(fails_with(errc::connect_failed, [&] { repairing.connect(); }));
    server.start_again();
    EXPECT_NO_THROW(repairing.connect());
}

TEST_F(PoolAdapter, LetsThePoolReplaceAContextWhoseServerWasDemoted) {
    context_pool single{proxy.where(), 1};
    const connection own{single.adapter()};
    own.connect();
    const auto replica = demoted(server);
    proxy.redirect(empty_server(1).tcp());
    EXPECT_TRUE(fails_with(errc::read_only, [&] { return own.command({"INCR", "a"}); }));
    EXPECT_EQ(own.command({"INCR", "a"}).integer(), 1);
}

TEST_F(PoolAdapter, CanBeDeclaredSingleThreaded) {
    const auto give_back = [&](redisContext* context) { pool.give_back(context); };
    connection single{pool_adapter([&] { return pool.take(); }, give_back, thread_safety::single_threaded)};
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return renewing_guard{px_lock{single, "a"}.acquire()}; }));
}

TEST_F(PoolAdapter, IsNotInDoubtIfTheServerIsDown) {
    lock.acquire().release();
    proxy.refuse_connections();
    proxy.reset_connections();
    EXPECT_FALSE(error_of([&] { return lock.try_acquire(); }).in_doubt());
}

TEST_F(PoolAdapter, SurvivesAPauseOnContextsWithoutATimeout) {
    auto held = lock.acquire();
    proxy.delay_replies(3'000ms);
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(proxy.connections_seen(), 4U);
}

// A pool of 20 that reconnects a failed context as soon as it gets it back, which takes 300 ms.
class SlowPool : public library_fixture {
protected:
    void repair_and_give_back(redisContext* context) {
        if (context->err != 0) {
            ++repairs;
            std::this_thread::sleep_for(300ms);
            ::redisReconnect(context);
        }
        pool.give_back(context);
    }

    int repairs = 0;
    context_pool pool{proxy.where(), 20};
    connection pooled{
        pool_adapter([this] { return pool.take(); }, [this](redisContext* context) { repair_and_give_back(context); })};
    guard held = px_lock{pooled, "thing", {1min}}.acquire();
};

TEST_F(SlowPool, IsReconnectedForOnlyASecondByADestructor) {
    proxy.swallow_reply("EVAL");
    EXPECT_TRUE(takes_between(0s, 2s, [&] { held = {}; }));
    EXPECT_GE(repairs, 2);
    EXPECT_LE(repairs, 6);
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(SlowPool, LeavesACommitUnsentIfItLendsOnlyClosedContextsForASecond) {
    proxy.reset_connections();
    const auto failure = error_of([&] { return held.commit({{"INCR", "a"}}); });
    EXPECT_TRUE(failure.temporary());
    EXPECT_FALSE(failure.in_doubt());
    EXPECT_TRUE(held);
    EXPECT_LE(repairs, 5);
}

class CommandFunction : public library_fixture {
protected:
    std::function<void(std::string_view name, std::string_view key)> after_command = [](auto, auto) {};
    const command_function run = [this](const auto& command, std::string_view key) {
        auto result = redis.pipeline({command}).front();
        after_command(command.front(), key);
        return result;
    };
    connection forwarding{function_adapter(run, delivery::at_most_once)};
    const px_lock lock{forwarding, "thing"};
};

TEST_F(CommandFunction, MayReturnAnyPointerToAReply) {
    const auto context = plain_context(server.tcp());
    const auto untyped = [&](const auto&, auto) { return ::redisCommand(context.get(), "PING"); };
    const auto plain = [&](const arguments& command, auto key) {
        return static_cast<redisReply*>(untyped(command, key));
    };
    const auto smart = [&](const auto& command, auto key) {
        return std::unique_ptr<redisReply, void (*)(void*)>{plain(command, key), ::freeReplyObject};
    };
    for (const auto& each : std::vector<command_function>{untyped, plain, smart})
        EXPECT_EQ(connection{function_adapter(each)}.command({"PING"}).text(), "PONG");
    EXPECT_EQ(connection{function_adapter(plain)}.command({"PING"}).text(), "PONG");
    EXPECT_TRUE(fails_with(errc::invalid_argument, [] { return function_adapter(nullptr); }));
}

TEST_F(CommandFunction, ReceivesTheRoutingKey) {
    std::set<std::string> keys;
    after_command = [&](auto, auto key) { keys.emplace(key); };
    EXPECT_TRUE(guarded_semaphore(forwarding, "{a}", 1).acquire().extend());
    EXPECT_THAT(keys, ElementsAre("lock:{a}", "{a}"));
}

TEST_F(CommandFunction, HasItsFailuresTranslatedAndCleanedUp) {
    const std::vector<std::pair<std::function<void()>, errc>> failures{
        {[] { throw std::runtime_error{"the store is disabled"}; }, errc::connection_lost},
        {[] { throw 42; }, errc::connection_lost},
        {[] { static_cast<void>(reply{nullptr}); }, errc::connection_lost},
        {[] { throw std::runtime_error{"NOPERM this user has no permissions"}; }, errc::no_permission},
    };
    for (const auto& failure : failures) {
        connection resending{function_adapter([&](const auto& command, auto) {
            auto result = redis.command(command);
            after_command(command.front(), "");
            return result;
        })};
        const px_lock own{resending, "thing"};
        after_command = [&](auto name, auto) {
            if (name == "SET") failure.first();
        };
        EXPECT_TRUE(fails_with(failure.second, "lock:thing", [&] { return own.try_acquire(); }));
        after_command = [](auto, auto) {};
        EXPECT_EQ(own.try_acquire().release(), release_result::released);
    }
}

TEST_F(CommandFunction, IsInDoubtIfAPipelineFailsAfterItsFirstCommand) {
    const auto refusing_ping = [&](const auto& command, std::string_view key) {
        if (command.front() == "PING") throw error{errc::connect_failed, "refused"};
        return run(command, key);
    };
    const connection own{function_adapter(refusing_ping, delivery::at_most_once)};
    EXPECT_FALSE(error_of([&] { return own.pipeline({{"PING"}, {"INCR", "a"}}); }).in_doubt());
    EXPECT_TRUE(error_of([&] { return own.pipeline({{"INCR", "a"}, {"PING"}}); }).in_doubt());
    EXPECT_EQ(raw.get("a"), "1");
}

TEST_F(CommandFunction, DoesNotRaiseSigpipe) {
    child_process child{[&] {
        std::signal(SIGPIPE, SIG_DFL);
        after_command = [](auto, auto) { std::raise(SIGPIPE); };  // As hiredis does on a closed socket.
        EXPECT_EQ(lock.acquire().release(), release_result::released);
    }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
}

TEST_F(CommandFunction, IsInDoubtAfterAnErrorReplyIfItMayResend) {
    const connection resending{function_adapter([&](const auto& command, auto) {
        return redis.pipeline({command, command}).back();
    })};
    raw.set("a", "1");
    EXPECT_TRUE(error_of([&] { return resending.command({"RENAME", "a", "b"}); }).in_doubt());
    EXPECT_EQ(raw.get("b"), "1");
}

TEST_F(CommandFunction, DoesNotLeaveSigpipeBlocked) {
    const recorded_signal sigpipe{SIGPIPE};
    forwarding.command({"PING"});
    std::raise(SIGPIPE);
    EXPECT_TRUE(sigpipe.has_arrived());
}

TEST_F(CommandFunction, KeepsASigpipePendingOnlyIfItIsTheApplications) {
    const auto is_pending_after_a_command = [&] {
        forwarding.command({"PING"});
        sigset_t pending;
        ::sigpending(&pending);
        return ::sigismember(&pending, SIGPIPE) == 1;
    };
    const signals_blocked blocked;
    after_command = [](auto, auto) { std::raise(SIGPIPE); };
    EXPECT_FALSE(is_pending_after_a_command());
    std::raise(SIGPIPE);
    EXPECT_TRUE(is_pending_after_a_command());
}

TEST_F(CommandFunction, IsProbedBeforeATransactionOnlyAfter100MsOfIdleness) {
    std::vector<std::string> sent;
    auto held = lock.acquire();
    after_command = [&](auto name, auto) { sent.emplace_back(name); };
    held.transaction({{"INCR", "a"}});
    std::this_thread::sleep_for(200ms);
    held.commit({{"INCR", "a"}});
    EXPECT_THAT(sent, ElementsAre("EVAL", "GET", "EVAL"));
}

TEST_F(CommandFunction, DoesNotBlockOtherThreads) {
    after_command = [&](auto name, auto) {
        if (name == "PING") std::thread{[&] { EXPECT_TRUE(is_granted(lock.try_acquire())); }}.join();
    };
    forwarding.command({"PING"});
}

TEST_F(CommandFunction, IsRepeatedForAWhileDuringASlotMigration) {
    auto migration_ends_at = clock::now() + 300ms;
    after_command = [&](auto, auto) {
        if (clock::now() < migration_ends_at) throw std::runtime_error{"TRYAGAIN Multiple keys request"};
    };
    EXPECT_NO_THROW(forwarding.command({"PING"}));
    migration_ends_at = clock::time_point::max();
    EXPECT_TRUE(fails_with(errc::try_again, [&] { return forwarding.command({"PING"}); }));
}

TEST_F(CommandFunction, HasToDeclareWhatRenewingAndReadingNeed) {
    auto held = lock.acquire();
    EXPECT_TRUE(fails_with(errc::invalid_argument, "thread-safe", [&] { return renewing_guard{std::move(held)}; }));
    EXPECT_EQ(held.release(), release_result::released);

    connection resending{function_adapter(run)};
    const px_lock other{resending, "thing"};
    EXPECT_TRUE(fails_with(errc::invalid_argument, "at_most_once", [&] { return other.reading({{"GET", "a"}}); }));
}

// The compiled library cannot see the header with which an adapter was compiled, so the adapter has to pass it on.
TEST(Adapter, IsRejectedIfItWasCompiledWithAnotherVersionOfHiredis) {
    struct mismatched_session : session {
        mismatched_session() : session(HIREDIS_MAJOR == 0 ? 1 : 0) {}
        std::vector<reply> pipeline(const std::vector<detail::command_words>&, const send_options&) override {
            return {};
        }
        bool is_thread_safe() const noexcept override { return true; }
    };
    EXPECT_TRUE(fails_with(errc::invalid_argument, "the header of hiredis", [] { mismatched_session{}; }));
}

}  // namespace
}  // namespace tranca::testing
