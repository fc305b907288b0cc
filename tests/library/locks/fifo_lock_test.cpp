// The queue of fifo_lock. primitives_test.cpp covers what it shares with the other locks.
#include "library/fixtures/fifo_fixture.hpp"
#include "support/documented_acl.hpp"

namespace tranca::testing {
namespace {

class FifoLock : public fifo_fixture {
protected:
    const fifo_lock lock{proxied, "thing", {1min}}, rival{redis, "thing", {1min}};
    guard held = rival.acquire();
};

TEST_F(FifoLock, SharesItsSequenceOfTokensWithFencedLock) {
    held.release();
    raw.checked_command({"XADD", fences, "4000000000000-0", "ahead of", "the clock"});
    const auto first = fenced_lock{redis, "thing"}.acquire().fence().value();
    const auto second = lock.acquire().fence().value();
    EXPECT_LT(first, second);
    EXPECT_LT(second, fenced_lock(redis, "thing").acquire().fence().value());
}

TEST_F(FifoLock, HasATokenIfItsRequestWasOvertakenByItsResend) {
    const auto previous = held.fence().value();
    const connection resending{function_adapter([&](const auto& command, auto) {
        auto result = redis.command(command);
        const bool is_busy = result.native_handle().type == REDIS_REPLY_ARRAY;
        if (!is_busy) return result;
        held.release();
        redis.command(command);
        return result;
    })};
    const auto next = fifo_lock{resending, "thing"}.try_acquire();
    EXPECT_GT(next.fence().value(), previous);
}

TEST_F(FifoLock, WakesTheNextWaiterByAReleaseOrACommitOfOneRequest) {
    auto first = enqueue(lock), second = enqueue(fifo_lock{another_process(), "thing", {.poll = 1h}}, 2);
    held.release();
    held = promptly(first);
    proxy.forget_commands();
    held.commit({{"INCR", "done"}});
    EXPECT_EQ(proxy.commands().size(), 1U);
    EXPECT_TRUE(is_granted(promptly(second)));
    EXPECT_THAT(raw.keys(), ElementsAre("done", fences));
}

TEST_F(FifoLock, RestoresTheOrderAfterLosingItsQueue) {
    for (const auto& lost : {queue, seen}) {
        auto first = enqueue(lock), second = enqueue(fifo_lock{another_process(), "thing"}, 2);
        proxy.hold_reply("BLPOP");
        EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
        raw.del(lost);
        EXPECT_TRUE(comes_to_have_tickets(1));
        proxy.forward_held();
        EXPECT_TRUE(comes_to_have_tickets(2));
        EXPECT_EQ(held.release(), release_result::released);
        EXPECT_TRUE(is_granted(promptly(first)));
        held = promptly(second);
    }
}

TEST_F(FifoLock, ReportsAQueueOfTheWrongTypeButIsStillReleased) {
    for (const auto& key : {queue, seen}) {
        make_wrong_type(server, key);
        EXPECT_TRUE(fails_with(errc::wrong_type, "lock:thing", [&] { return lock.try_acquire_for(5s); }));
        EXPECT_TRUE(held.extend());
        EXPECT_EQ(held.release(), release_result::released);
        EXPECT_EQ(raw.pttl(key), -1);
        raw.flush();
        held = rival.acquire();
    }
}

TEST_F(FifoLock, WithdrawsItsTicketAtADeadlineOrOnRequest) {
    for (const auto time : {1ms, 101ms, 111ms, 700ms}) {
        EXPECT_TRUE(takes_between(time, time + 300ms, [&] { EXPECT_TRUE(lock.try_acquire_for(time).empty()); }));
        EXPECT_THAT(raw.keys(), ElementsAre("lock:thing", fences));
    }
    std::stop_source stop;
    auto wait = in_background([&] { return lock.try_acquire_for(1h, stop.get_token()); });
    EXPECT_TRUE(comes_to_have_tickets(1));
    stop.request_stop();
    EXPECT_TRUE(promptly(wait).empty());
    EXPECT_THAT(raw.keys(), ElementsAre("lock:thing", fences));
}

TEST_F(FifoLock, EndsAWaitAlthoughItCannotWithdrawItsTicket) {
    const fifo_lock limited{connection{options_for(proxy.where(), 200ms)}, "thing"};
    proxy.hold(matching_regex(" 2 [^ ]*:waiters "));  // Only the withdrawal has the queue as its first key.
    EXPECT_TRUE(limited.try_acquire_for(300ms).empty());
    EXPECT_TRUE(proxy.wait_until_held(0ms));
    EXPECT_TRUE(comes_to_have_tickets(0)) << "the ticket expires";
}

TEST_F(FifoLock, LeavesNothingOfAVanishedWaiter) {
    auto wait = enqueue(lock);
    proxy.hold("EVAL");
    EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
    held.release();
    std::this_thread::sleep_for(1'700ms);
    EXPECT_THAT(raw.keys(), ElementsAre(fences));
    proxy.forward_held();
}

TEST_F(FifoLock, SurvivesALostWakeUpOrGrant) {
    for (const auto* const command : {"BLPOP", "EVAL"}) {
        auto wait = enqueue(lock);
        const auto previous = held.fence().value();
        proxy.hold_reply(command);
        held.release();
        EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
        proxy.reset_held();
        EXPECT_GT(wait.get().fence().value(), previous);
        EXPECT_THAT(raw.keys(), ElementsAre(fences));
        held = rival.acquire();
    }
}

TEST_F(FifoLock, KeepsThePlaceOfAWaiterThatRarelyPolls) {
    context_pool pool{server.tcp(), 1};
    auto wait = enqueue(fifo_lock{connection{pool.adapter()}, "thing", {.poll = 1h}});
    std::this_thread::sleep_for(4s);
    held.release();
    EXPECT_TRUE(rival.try_acquire().empty());
    EXPECT_EQ(wait.wait_for(1s), std::future_status::ready);
    EXPECT_TRUE(is_granted(wait.get()));
    EXPECT_EQ(raw.calls("blpop"), 0);
}

TEST_F(FifoLock, HandsOverPromptlyWithTheDocumentedPermissionsOrWithoutWakeUps) {
    held.release();
    for (const auto* const change : {"+eval", "-rpush", "-blpop"}) {
        SCOPED_TRACE(change);
        const auto earlier_blocks = raw.calls("blpop");
        auto rules = documented_commands("fifo_lock");
        rules.insert(rules.end(), {"~lock:*", change});
        const acl_user user{server, "app", rules};
        auto first = fifo_lock{connection{user.url()}, "thing"}.acquire();
        auto wait = enqueue(fifo_lock{connection{user.url()}, "thing"});
        EXPECT_TRUE(first.extend());
        EXPECT_EQ(first.release(), release_result::released);
        EXPECT_TRUE(is_granted(promptly(wait)));
        EXPECT_EQ(raw.calls("blpop") > earlier_blocks, change == "+eval"sv);
    }
}

TEST_F(FifoLock, StopsBlockingBehindAProxyThatHangsUp) {
    proxy.hold("BLPOP");
    auto wait = enqueue(lock);
    EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
    proxy.reset_held();
    std::this_thread::sleep_for(2s);
    held.release();
    EXPECT_TRUE(is_granted(promptly(wait)));
    EXPECT_EQ(proxy.commands(named("BLPOP")), 1U);
}

TEST_F(FifoLock, BlocksAgainTenSecondsAfterARejection) {
    const acl_user user{server, "app", {"~*", "+@all", "-blpop"}};
    raw.checked_command({"ACL", "LOG", "RESET"});
    auto wait = in_background([&] { return fifo_lock{connection{user.url()}, "thing"}.try_acquire_for(1min); });
    EXPECT_TRUE(eventually(generous_timeout, [&] { return !raw.checked_command({"ACL", "LOG"}).items.empty(); }));
    raw.checked_command({"ACL", "SETUSER", "app", "+blpop"});
    std::this_thread::sleep_for(9s);
    EXPECT_EQ(raw.calls("blpop"), 0);
    std::this_thread::sleep_for(3s);
    EXPECT_GT(raw.calls("blpop"), 0);
    held.release();
    EXPECT_TRUE(is_granted(promptly(wait)));
}

TEST_F(FifoLock, PausesBlockingOnlyAfterTwoFailuresInARow) {
    auto wait = enqueue(lock);
    const auto blocks_after = [&](int failures) {
        for (int i = 0; i < failures; ++i) {
            proxy.hold("BLPOP");
            EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
            proxy.reset_held();
        }
        proxy.forget_commands();
        std::this_thread::sleep_for(2s);
        return proxy.commands(named("BLPOP"));
    };
    EXPECT_GT(blocks_after(0), 1U);
    EXPECT_GT(blocks_after(1), 1U);
    EXPECT_EQ(blocks_after(2), 0U);
    held.release();
    EXPECT_TRUE(is_granted(promptly(wait)));
}

TEST_F(FifoLock, EndsATimedWaitWithinThreeTimeoutsOfItsDeadline) {
    const fifo_lock with_defaults{connection{server.url()}, "thing"};
    const auto start = clock::now();
    auto wait = in_background([&] { return with_defaults.try_acquire_for(600ms); });
    ASSERT_TRUE(comes_to_have_tickets(1));
    std::this_thread::sleep_for(100ms);
    const auto stall = frozen(server);
    EXPECT_TRUE(fails_with(errc::timeout, [&] { return wait.get(); }));
    EXPECT_GT(clock::now() - start, 3 * default_timeout) << "the server did not freeze during BLPOP";
    EXPECT_LT(clock::now() - start, 600ms + 3 * default_timeout + 500ms);
}

TEST_F(FifoLock, StopsBlockingIfTheServerRefusesAnotherContext) {
    const auto full = too_many_clients(server);
    auto wait = enqueue(rival);
    EXPECT_TRUE(held.extend());
    std::this_thread::sleep_for(100ms);
    EXPECT_TRUE(takes_between(0ms, 300ms, [&] { held.release(); }));
    EXPECT_TRUE(is_granted(promptly(wait)));
}

TEST_F(FifoLock, IsExtendedAndReleasedWhileHundredsOfKeysAreAwaited) {
    constexpr std::size_t count = 200;
    std::vector<checked_future<bool>> waits;
    std::vector<guard> guards;
    for (std::size_t i = 0; i < count; ++i) {
        const fifo_lock each{redis, std::to_string(i), {.ttl = 1h, .poll = 500ms}};
        guards.push_back(each.acquire());
        waits.push_back(in_background([each] { return !each.acquire().empty(); }));
    }
    EXPECT_TRUE(eventually(generous_timeout, [&] { return raw.keys("*:waiters").size() == count; }));
    for (auto& each : guards)
        EXPECT_TRUE(takes_between(0ms, 300ms, [&] {
            EXPECT_TRUE(each.extend());
            EXPECT_EQ(each.release(), release_result::released);
        }));
    for (auto& each : waits)
        EXPECT_TRUE(each.get());
    EXPECT_THAT(raw.keys("*waiters*"), IsEmpty());
}

TEST_F(FifoLock, LosesNoUpdateAmongHundredsOfThreads) {
    held.commit({{"SET", "count", 0}});
    std::atomic<int> started{0};
    run_on_threads(200, [&] {
        const int number = ++started;
        auto turn = (number % 2 == 0 ? lock : rival).acquire();
        turn.commit({{"SET", "count", redis.command("GET", "count").integer() + 1}});
    });
    EXPECT_EQ(raw.get("count"), "200");
    EXPECT_THAT(raw.keys(), ElementsAre("count", fences));
}

}  // namespace
}  // namespace tranca::testing
