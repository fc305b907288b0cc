// What a connection does during an outage, and which releases it repeats afterward.
#include "library/fixtures/connection_fixture.hpp"

namespace tranca::testing {
namespace {

class Outage : public connection_fixture {
protected:
    Outage() { lock.acquire().release(); }

    /// Makes Redis reject all writes, which is an outage that even a borrowed context survives.
    [[nodiscard]] fault rejecting_writes() { return disk_error(server); }

    [[nodiscard]] guard acquire(const std::string& name, milliseconds ttl = 1min) {
        return px_lock{redis, name, {ttl}}.acquire();
    }

    [[nodiscard]] std::size_t releases_of(const std::string& name) {
        return proxy.commands(matching_regex("^EVAL[^]* lock:" + name));
    }
};
INSTANTIATE_FOR_EACH_CONNECTION(Outage);

using OutageOfContexts = Outage;
INSTANTIATE_FOR_CONNECTIONS_WITH(OutageOfContexts, has_contexts);

using OutageWithReconnect = Outage;
INSTANTIATE_FOR_CONNECTIONS_WITH(OutageWithReconnect, can_reconnect);

TEST_P(Outage, IsFollowedByTheReleasesThatItHasPrevented) {
    std::vector<guard> guards;
    for (int i = 0; i < 20; ++i)
        guards.push_back(acquire("job" + std::to_string(i)));
    auto in_use = lock.acquire();
    auto outage = rejecting_writes();
    guards.clear();
    EXPECT_EQ(inspect({"DBSIZE"}), 21);
    outage.end();
    EXPECT_TRUE(in_use.extend());
    EXPECT_EQ(inspect({"DBSIZE"}), 1);
}

TEST_P(Outage, DoesNotMakeALockBusyForItsLastHolder) {
    auto held = lock.acquire();
    auto outage = rejecting_writes();
    held = {};
    outage.end();
    EXPECT_FALSE(lock.try_acquire().empty());
}

TEST_P(Outage, DoesNotLeadToTheReleaseOfADetachedToken) {
    const auto token = lock.acquire().detach();
    auto outage = rejecting_writes();
    EXPECT_EQ(lock.release(token), release_result::unknown);
    outage.end();
    acquire("other").release();
    EXPECT_TRUE(lock.extend(token));
}

TEST_P(Outage, LeavesAReleaseOnlyUntilItsTtlEnds) {
    auto held = acquire("brief", 1s);
    auto outage = rejecting_writes();
    held = {};
    outage.end();
    std::this_thread::sleep_for(1'100ms);
    proxy.forget_commands();
    lock.acquire().release();
    EXPECT_EQ(releases_of("brief"), 0U);
    EXPECT_EQ(releases_of("thing"), 1U);
}

TEST_P(Outage, LeavesReleasesThatNeverFailAnotherOperation) {
    std::array guards{acquire("job1"), acquire("job2"), acquire("job3")};
    auto held = lock.acquire();
    auto outage = rejecting_writes();
    guards = {};
    outage.end();
    proxy.delay_replies(60'000ms, matching_regex("lock:job"));
    EXPECT_TRUE(takes_between(timeout / 2, 2 * timeout, [&] { EXPECT_TRUE(held.extend()); }));
    held.abandon();
}

TEST_P(Outage, LeavesNothingForAForkedChildOrTheDestructor) {
    auto own = connect_directly();
    auto held = px_lock{*own, "thing"}.acquire();
    auto outage = rejecting_writes();
    held = {};
    outage.end();
    if (kind.name == "owned"sv || kind.discovers()) {
        child_process child{[&] { px_lock{*own, "other"}.acquire().release(); }};
        EXPECT_EQ(child.wait(generous_timeout), exited(0));
    }
    own.reset();
    EXPECT_TRUE(is_locked(lock));
}

TEST_P(Outage, FailsTheFirstAttemptOfAWaitAtOnce) {
    const auto outage = rejecting_writes();
    EXPECT_TRUE(takes_between(0ms, timeout, [&] {
        EXPECT_TRUE(fails_with(errc::misconf, "lock:thing", [&] { return lock.try_acquire_for(1min); }));
    }));
}

TEST_P(Outage, IsPolledWithBackoffAndThrownAtTheDeadline) {
    inspect({"SET", lock.main_key(), "another program"});
    auto waiter = in_background([&] { return lock.try_acquire_for(5s); });
    std::this_thread::sleep_for(300ms);
    const auto outage = rejecting_writes();
    proxy.forget_commands();
    EXPECT_EQ(waiter.wait_for(4s), std::future_status::timeout);
    EXPECT_TRUE(fails_with(errc::misconf, "lock:thing", [&] { return waiter.get(); }));
    EXPECT_GE(proxy.commands("SET"), 5U);
    EXPECT_LE(proxy.commands("SET"), 20U);
}

TEST_P(Outage, DoesNotDelayAWaitThatIsStopped) {
    struct {
        bool stop_requested() const { return clock::now() > at; }
        clock::time_point at = clock::now() + 5s;
    } const stop{};
    inspect({"SET", lock.main_key(), "another program"});
    auto waiter = in_background([&] { return lock.try_acquire_for(1h, stop); });
    std::this_thread::sleep_for(300ms);
    const auto outage = rejecting_writes();
    EXPECT_TRUE(waiter.get().empty());
    EXPECT_LT(clock::now(), stop.at + 200ms);
}

TEST_P(Outage, EndsAWaitIfItIsPermanent) {
    inspect({"SET", lock.main_key(), "another program"});
    auto waiter = in_background([&] { return lock.try_acquire_for(1min); });
    std::this_thread::sleep_for(300ms);
    server.checked_command({"ACL", "SETUSER", "default", "-set"});
    EXPECT_EQ(waiter.wait_for(1s), std::future_status::ready);
    EXPECT_TRUE(fails_with(errc::no_permission, [&] { return waiter.get(); }));
}

TEST_P(Outage, CausesNoStormOfConnections) {
    // The application's pool may try to replace each of its contexts, and one of them twice.
    const std::size_t bound = kind.name == "pool"sv ? contract_pool_size + 1 : 4;
    const auto connections_for_an_attempt = [&] {
        const auto before = proxy.connections_seen();
        EXPECT_TRUE(error_of([&] { return lock.try_acquire(); }).temporary());
        return proxy.connections_seen() - before;
    };
    {
        const auto replica = demoted(server);
        EXPECT_LE(connections_for_an_attempt(), bound);
        EXPECT_LE(connections_for_an_attempt(), bound);
    }
    server.sigkill();  // The proxy still accepts connections, and then closes them.
    EXPECT_LE(connections_for_an_attempt(), bound);
    EXPECT_LE(connections_for_an_attempt(), bound);
}

// A new connection waits for AUTH, so only the socket of the acquire can take its cleanup to the server.
TEST_P(OutageOfContexts, OrphansNoPermitEvenWithoutAnotherOperation) {
    const atomic_semaphore permits{redis, "calls", 5, {1min}};
    permits.acquire().release();
    auto stall = frozen(server);
    EXPECT_TRUE(error_of([&] { return permits.try_acquire(); }).in_doubt());
    stall.end();
    std::this_thread::sleep_for(200ms);
    EXPECT_GE(server.raw().calls("zadd"), 2) << "the server has run the acquire";
    EXPECT_FALSE(is_locked(permits));
}

TEST_P(OutageWithReconnect, RepeatsACommitWhoseFirstCommandAReplicaHasRejected) {
    redis_server promoted{{{}, contract_password}};
    auto held = lock.acquire();
    inspect(promoted, {"SET", lock.main_key(), held.owner_token()});
    const auto replica = demoted(server);
    proxy.redirect(promoted.tcp());
    EXPECT_EQ(held.commit({{"INCR", "a"}, {"INCR", "a"}})[1].integer(), 2);
}

TEST_P(Outage, NeverRepeatsACommitThatHasPublished) {
    auto held = lock.acquire();
    const auto replica = demoted(server);
    EXPECT_TRUE(error_of([&] { return held.commit({{"publish", "news", "x"}, {"INCR", "a"}}); }).in_doubt());
    EXPECT_EQ(server.raw().calls("publish"), 1);
}

}  // namespace
}  // namespace tranca::testing
