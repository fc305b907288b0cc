// Tests waiting for a shared_mutex. A waiting writer blocks new readers until it is served, gives up or dies.
#include "managed/features/shared_mutex_fixture.hpp"
#include "managed/support/event_loop.hpp"

namespace tranca::testing {
namespace {

// Puts a ticket at the front of the queue.
void add_dead_writer(raw_client& raw, std::int64_t expiry) {
    const auto owner = std::string(token::size, 'f') + "|w|dead";
    raw.checked_command(
        {"HSET", helper_key("lock:thing", "permit-tickets"), owner, std::to_string(expiry) + " 1 1000 "});
    raw.checked_command({"ZADD", helper_key("lock:thing", "permit-queue"), "-100", owner});
}

class WaitingWriter : public shared_fixture {};

TEST_F(WaitingWriter, KeepsNewReadersOutAndGoesFirst) {
    auto held = readers.acquire();
    auto writer = wait_for(lock_on_new_client());
    ASSERT_TRUE(wait_until_subscribed(1));
    EXPECT_TRUE(readers.try_acquire().empty());
    auto reader = wait_for(lock_on_new_client().shared());
    ASSERT_TRUE(wait_until_subscribed(2));
    held.release();
    ASSERT_TRUE(writer.is_done(shared_wake_timeout));
    EXPECT_FALSE(reader.is_done());
    EXPECT_EQ(writer.result().release(), release_result::released);
    EXPECT_TRUE(reader.is_done(shared_wake_timeout));
    EXPECT_TRUE(readers.try_acquire());  // The writer's ticket has been removed.
}

TEST_F(WaitingWriter, CancellationKeepsTheTicketOfAnotherWriter) {
    auto held = readers.acquire();
    auto first = wait_for(lock_on_new_client());
    ASSERT_TRUE(wait_until_subscribed(1));
    auto second = wait_for(lock_on_new_client());
    ASSERT_TRUE(wait_until_subscribed(2));
    first.stop();
    EXPECT_TRUE(first.result().empty());
    EXPECT_TRUE(readers.try_acquire().empty());
    held.release();
    EXPECT_TRUE(second.is_done(shared_wake_timeout));
}

// A leftover ticket would block readers for 10 seconds.
class WritersTicket : public shared_fixture {
protected:
    tcp_proxy proxy{server.tcp()};
    const shared_mutex far{lock_on_new_client(proxy.url() + "?command_timeout=10s")};
};

TEST_F(WritersTicket, IsWithdrawnIfTheWaitEndsDuringItsFirstRequests) {
    const auto other = readers.acquire();
    EXPECT_TRUE(far.try_acquire().empty());
    proxy.delay_replies(100ms);
    for (const auto wait : {50ms, 150ms, 250ms}) {
        EXPECT_TRUE(far.try_acquire_for(wait).empty());
        EXPECT_TRUE(readers.try_acquire()) << "a writer waited for " << wait.count() << " ms";
        // Each round needs a new guard, because a guard rejects further upgrades after a slow withdrawal.
        auto held = far.shared().acquire();
        EXPECT_EQ(far.try_upgrade_for(held, wait), upgrade_result::busy);
        EXPECT_TRUE(readers.try_acquire()) << "an upgrade waited for " << wait.count() << " ms";
    }
}

TEST_F(WritersTicket, IsWithdrawnAfterLostConnections) {
    auto held = far.shared().acquire();
    const auto other = readers.acquire();
    for (const bool upgrades : {false, true}) {
        std::stop_source stop;
        std::jthread waiting{[&] {
            if (upgrades) EXPECT_EQ(far.try_upgrade_for(held, long_wait, stop.get_token()), upgrade_result::busy);
            else EXPECT_TRUE(far.try_acquire_for(long_wait, stop.get_token()).empty());
        }};
        for (int i = 0; i < 3; ++i) {
            ASSERT_TRUE(wait_until_subscribed(1));
            const auto seen = proxy.connections_seen();
            proxy.reset_connections();
            ASSERT_TRUE(eventually(long_wait, [&] { return proxy.connections_seen() > seen; }));
        }
        // A ticket whose subscription was lost is ignored until its waiter has retried.
        EXPECT_TRUE(eventually(long_wait, [&] { return readers.try_acquire().empty(); }));
        stop.request_stop();
        waiting.join();
        EXPECT_TRUE(readers.try_acquire());
    }
}

TEST_F(WritersTicket, IsIgnoredAfterItsProcessDies) {
    const auto held = readers.acquire();
    const auto upgrading = shared_mutex{redis, "upgrading"};
    const auto beside = upgrading.shared().acquire();
    child_process writer{[&] { static_cast<void>(lock_on_new_client().acquire()); }};
    child_process upgrader{[&] {
        const client own{server.url()};
        const shared_mutex own_lock{own, "upgrading", shared_with_ttl(60s)};
        auto reading = own_lock.shared().acquire();
        static_cast<void>(own_lock.try_upgrade_for(reading, 60s));
    }};
    ASSERT_TRUE(wait_until_subscribed(2));
    writer.sigkill();
    upgrader.sigkill();
    ASSERT_TRUE(eventually(long_wait, [&] { return raw.checked_command({"PUBSUB", "CHANNELS"}).size() == 0; }));
    EXPECT_TRUE(readers.try_acquire());
    EXPECT_TRUE(upgrading.shared().try_acquire());
}

// Setting the clock back leaves a dead writer's ticket with an expiry that is an hour away.
TEST_F(WritersTicket, IsIgnoredAfterTheClockIsSetBack) {
    add_dead_writer(raw, wall_time() + 3'600'000);
    auto reading = readers.try_acquire();
    ASSERT_TRUE(reading);
    EXPECT_EQ(lock.try_upgrade(reading), upgrade_result::upgraded);
    EXPECT_TRUE(lock.downgrade(reading));
    auto writer = wait_for(lock_on_new_client());
    ASSERT_TRUE(wait_until_subscribed(1));
    reading.release();
    EXPECT_TRUE(writer.is_done(shared_wake_timeout));
    auto reader = wait_for(lock_on_new_client().shared());
    ASSERT_TRUE(wait_until_subscribed(1));
    EXPECT_EQ(writer.result().release(), release_result::released);
    EXPECT_TRUE(reader.is_done(shared_wake_timeout));
}

class SharedWaiting : public shared_fixture {};

TEST_F(SharedWaiting, OneReleaseWakesAllReaders) {
    constexpr int count = 40;
    auto held = lock.acquire();
    std::atomic<int> inside{0};
    std::vector<std::jthread> all;
    for (int i = 0; i < count; ++i)
        all.emplace_back([&] {
            const auto mine = readers.acquire();
            ++inside;
            EXPECT_TRUE(eventually(long_wait, [&] { return inside == count; }));
        });
    ASSERT_TRUE(wait_until_subscribed(count));
    const stopwatch since_start;
    held.release();
    all.clear();
    EXPECT_LT(since_start.elapsed(), shared_wake_timeout);
}

// Dead clients release nothing, so the last living holder must wake the next waiter.
TEST_F(SharedWaiting, IgnoresExpiredHoldersAndTickets) {
    readers.acquire().abandon();
    const auto dead = holders().front();
    auto held = readers.acquire();
    auto writer = wait_for(lock_on_new_client());
    ASSERT_TRUE(wait_until_subscribed(1));
    expire_lease(dead);
    held.release();
    ASSERT_TRUE(writer.is_done(shared_wake_timeout));
    held = writer.result();

    auto reader = wait_for(lock_on_new_client().shared());
    ASSERT_TRUE(wait_until_subscribed(1));
    add_dead_writer(raw, 1);
    held.release();
    EXPECT_TRUE(reader.is_done(shared_wake_timeout));
}

TEST_F(SharedWaiting, DowngradeAdmitsManyReadersOverSeveralScriptCalls) {
    constexpr std::size_t count = 350;
    auto writing = lock.acquire();
    std::vector<async::guard> reading;
    event_loop loop;
    const client unbounded{server.url(), {.max_queued_waiters = count}};
    const auto others = shared_mutex{unbounded, "thing", {.ttl = 60s}}.shared();
    for (std::size_t i = 0; i < count; ++i)
        async::acquire(others, 3 * long_wait, loop.executor(),
                       [&](auto, auto held) { reading.push_back(std::move(held)); });
    ASSERT_TRUE(wait_until_subscribed(count));
    monitor_reader monitor{server};
    EXPECT_TRUE(lock.downgrade(writing));
    ASSERT_TRUE(loop.run_until(long_wait, [&] { return reading.size() == count; }));
    EXPECT_TRUE(std::ranges::all_of(reading, [&](const auto& held) { return held.fence() == writing.fence(); }));
    const auto asks_to_continue = [](const monitored_command& command) {
        return command.name() == "PUBLISH" && command.arguments.back().ends_with(" 0 ");
    };
    EXPECT_TRUE(std::ranges::any_of(monitor.take(), asks_to_continue));
}

// Simulates a failover to a replica that missed the last writer.
TEST_F(SharedWaiting, FirstReaderGetsALargerFencingTokenThanAnUnreplicatedWriter) {
    const auto state = helper_key("lock:thing", "state");
    static_cast<void>(lock.acquire());
    const auto older = raw.checked_command({"HGET", state, "fence"}).text;
    const auto written_at = wall_time();
    ASSERT_TRUE(eventually(generous_timeout, [&] { return wall_time() > written_at; }));
    const auto writer_fence = lock.acquire().fence();
    raw.checked_command({"HSET", state, "fence", older});
    const auto forgotten_at = wall_time();
    ASSERT_TRUE(eventually(generous_timeout, [&] { return wall_time() > forgotten_at; }));
    EXPECT_GT(readers.acquire().fence(), writer_fence);
}

TEST_F(SharedWaiting, ReadersShareAFencingTokenHoweverLongTheyHold) {
    const client short_retention{server.url(), {.max_clock_setback = 100ms}};
    const auto own = shared_mutex{short_retention, "thing", shared_with_ttl(3s)}.shared();
    const auto first = own.acquire();
    EXPECT_TRUE(throughout(3500ms, [&] { return raw.exists(helper_key("lock:thing", "state")) == 1; }));
    EXPECT_EQ(own.acquire().fence(), first.fence());
}

}  // namespace
}  // namespace tranca::testing
