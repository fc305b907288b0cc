// Tests the pipelined connection that all locks of a client share, by driving it through the public API.
#include <tranca/managed/detail/protocol/scripts.hpp>

namespace tranca::testing {
namespace {

constexpr lease_options long_lease{.ttl = 10min};  // Long enough that no renewal happens during a test.

// Starts asynchronous acquisitions and keeps their guards.
class async_acquisitions {
public:
    void start(const acquirable& lock) {
        async::acquire(lock, 0ms, events_.executor(), [this](const std::exception_ptr& failure, async::guard held) {
            EXPECT_TRUE(!failure && held);
            guards_.push_back(std::move(held));
        });
    }

    /// Waits until `count` acquisitions have completed.
    [[nodiscard]] bool have_completed(std::size_t count) {
        return eventually(30s, [&] { return events_.run(), guards_.size() == count; });
    }

private:
    async::event_queue events_;
    std::vector<async::guard> guards_;
};

class Transport : public redis_fixture {
protected:
    /// Makes the client connect and run its one-time permission check for mutexes.
    static void warm_up(const client& redis) { EXPECT_TRUE(mutex(redis, "warm-up").try_acquire_for(generous_timeout)); }

    [[nodiscard]] bool is_free_soon(const std::string& key) {
        return eventually(generous_timeout, [&] { return raw.exists(key) == 0; });
    }

    tcp_proxy proxy{server.tcp()};
    const std::string long_timeout_url = proxy.url() + "?command_timeout=30s";
};

TEST_F(Transport, ManyThreadsAndWaitersShareTwoConnections) {
    constexpr std::size_t count = 40;
    const client holder{server.url()};
    const client redis{long_timeout_url};
    std::vector<guard> held;
    std::vector<std::jthread> waiters;
    for (std::size_t i = 0; i < count; ++i) {
        const auto make = [i](const client& owner) -> acquirable {
            if (i % 2 == 0) return mutex{owner, std::to_string(i)};
            return semaphore{owner, std::to_string(i), 1};
        };
        held.push_back(make(holder).acquire());
        waiters.emplace_back([lock = make(redis)] { EXPECT_TRUE(lock.try_acquire_for(60s)); });
    }
    EXPECT_TRUE(wait_until_subscribed(count));
    held.clear();
    waiters.clear();
    EXPECT_EQ(proxy.connections_seen(), 2U);
}

// Holding back the handshake reply makes the requests accumulate until the connection is ready.
TEST_F(Transport, RequestsThatArriveTogetherShareAWrite) {
    constexpr std::size_t count = 100;
    const client redis{long_timeout_url + "&connect_timeout=30s&client_name=worker", {.max_idle_time = 0ms}};
    warm_up(redis);
    proxy.hold_reply("CLIENT");
    async_acquisitions acquisitions;
    for (std::size_t i = 0; i < count; ++i)
        acquisitions.start(mutex{redis, std::to_string(i), {LEASE_FIELDS(long_lease)}});
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    const auto reads = [&] { return std::stoul(raw.info("total_reads_processed")); };
    const auto before = reads();
    proxy.forward_held();
    EXPECT_TRUE(acquisitions.have_completed(count));
    EXPECT_LT(reads() - before, count / 4);
    EXPECT_EQ(raw.keys("lock:*[0-9]").size(), count);
}

// If the acquire were resent after NOSCRIPT, it would run after the release and leave an orphaned permit.
TEST_F(Transport, ResendsOnlyReleaseAfterCanceledAcquire) {
    const client redis{long_timeout_url};
    const semaphore permits{redis, "a", 1, {LEASE_FIELDS(long_lease)}};
    permits.acquire().release();
    flush_scripts(server);
    proxy.hold_reply("EVALSHA");
    proxy.forget_commands();
    std::jthread waiter{[&](const std::stop_token& stop) { EXPECT_TRUE(permits.try_acquire_for(60s, stop).empty()); }};
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    waiter = {};
    proxy.forward_held();
    const auto resent = [&](std::string_view operation) {
        return std::ranges::count_if(proxy.commands(), [&](const seen_command& command) {
            return command.arguments[0] == "EVAL" && std::ranges::count(command.arguments, operation) == 1;
        });
    };
    EXPECT_TRUE(eventually(generous_timeout, [&] { return resent(scripts::semaphore_release.text) == 1; }));
    EXPECT_EQ(resent(scripts::semaphore_acquire.text), 0);
    EXPECT_TRUE(permits.try_acquire());
}

TEST_F(Transport, RetriesReleaseUntilServerReplies) {
    const client redis{proxy.url() + short_timeouts};
    auto held = mutex{redis, "a", {LEASE_FIELDS(long_lease)}}.try_acquire_for(generous_timeout);
    ASSERT_TRUE(held);
    proxy.black_hole(direction::to_server);
    EXPECT_EQ(held.release(), release_result::unknown);
    EXPECT_TRUE(eventually(generous_timeout, [&] { return proxy.connections_seen() >= 3; }));
    proxy.refuse_connections();
    proxy.reset_connections();
    EXPECT_TRUE(throughout(100ms, [&] { return raw.exists("lock:a") == 1; }));
    proxy.pass();
    EXPECT_TRUE(is_free_soon("lock:a"));
}

TEST_F(Transport, RenewalReplacesStalledConnectionDespiteLongCommandTimeout) {
    const client redis{long_timeout_url};
    const auto held = mutex{redis, "a", {.ttl = 3s}}.acquire();
    proxy.hold(matching_regex("lock:b"));
    const std::jthread other{[&] { EXPECT_TRUE(mutex(redis, "b").try_acquire_for(generous_timeout)); }};
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    EXPECT_TRUE(throughout(3s, [&] { return static_cast<bool>(held); }));
    proxy.reset_held();
}

TEST_F(Transport, GuardReleasesKeyExtendedByUnacknowledgedRenewal) {
    const client redis{long_timeout_url};
    auto held = mutex{redis, "a", {.ttl = 3s, .renew_every = 2s}}.acquire();
    const auto first_lease_ends = clock::now() + 3100ms;
    proxy.black_hole(direction::to_client);
    ASSERT_TRUE(eventually(generous_timeout, [&] { return clock::now() > first_lease_ends; }));
    proxy.reset_connections();
    proxy.pass();
    held = {};
    EXPECT_TRUE(eventually(1s, [&] { return raw.exists("lock:a") == 0; }));
}

TEST_F(Transport, QuorumWaitSurvivesSlowResendAfterNoscript) {
    const client redis{long_timeout_url};
    const quorum_mutex lock{{redis}, "a", {LEASE_FIELDS(long_lease), .time_limit = 200ms}};
    lock.acquire().release();
    // A stream ID in the future forces the next acquire to raise its fencing token, which takes a script.
    raw.checked_command({"XADD", helper_key("lock:a", "fences"), "3000000000000-0", "f", "1"});
    proxy.hold("EVAL");
    auto next = std::async(std::launch::async, [&] { return lock.try_acquire_for(generous_timeout); });
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    EXPECT_EQ(next.wait_for(500ms), std::future_status::timeout);
    proxy.forward_held();
    EXPECT_TRUE(next.get().fence());
}

TEST_F(Transport, SlowConnectDoesNotHoldAWaiterBeyondItsDeadline) {
    const full_listener never_accepts;
    const fake_server never_replies{never_replying()};
    for (const auto& url : {never_accepts.url(), never_replies.tls_url(), never_replies.url() + "/5"}) {
        EXPECT_TRUE(takes_between(300ms, 2s, [&] {
            // The client is created inside the timed section because its destructor must not block either.
            const client redis{url + "?connect_timeout=30s&command_timeout=30s"};
            const auto failure = error_of([&] { return mutex{redis, "a"}.try_acquire_for(300ms); });
            EXPECT_THAT(failure.reason(), AnyOf(errc::connect_failed, errc::timeout)) << failure.what();
            EXPECT_FALSE(failure.in_doubt());
        })) << url;
    }
}

TEST_F(Transport, BlockingCommandDoesNotDelayLocks) {
    client redis{long_timeout_url};
    const std::jthread blocked{[&] { EXPECT_EQ(redis.command("BLPOP", "list", 0)[1].text(), "x"); }};
    EXPECT_TRUE(eventually(generous_timeout, [&] { return raw.info("blocked_clients") == "1"; }));
    EXPECT_EQ(mutex(redis, "a").try_acquire().release(), release_result::released);
    EXPECT_EQ(redis.command("PING").text(), "PONG");
    EXPECT_EQ(raw.info("blocked_clients"), "1");
    raw.checked_command({"LPUSH", "list", "x"});
}

TEST_F(Transport, ResendsScriptsInTheirOriginalOrder) {
    const client redis{long_timeout_url};
    std::array guards{mutex{redis, "first"}.acquire(), mutex{redis, "second"}.acquire()};
    flush_scripts(server);
    proxy.forget_commands();
    proxy.hold_reply("EVALSHA");
    for (auto& held : guards)
        const async::guard released_in_background{std::move(held)};
    ASSERT_TRUE(eventually(generous_timeout, [&] { return proxy.commands("EVALSHA") == 2; }));

    proxy.forget_commands();
    proxy.forward_held();
    ASSERT_TRUE(eventually(generous_timeout, [&] { return proxy.commands().size() == 2; }));
    EXPECT_THAT(proxy.commands()[0].arguments, ::testing::Contains("lock:first"));
    EXPECT_THAT(proxy.commands()[1].arguments, ::testing::Contains("lock:second"));
}

TEST_F(Transport, FullSocketDoesNotBlockThePoller) {
    client redis{long_timeout_url};
    const auto held = mutex{redis, "renewed", {.ttl = 60s, .renew_every = 20ms}}.acquire();
    proxy.throttle_requests(1'024, 1ms);
    auto large = std::async(std::launch::async, [&] { redis.command("SET", "large", std::string(8 << 20, 'x')); });
    EXPECT_TRUE(eventually(generous_timeout, [&] { return proxy.connections_seen() == 2; }));
    const auto until = held.safe_until() + 300ms;
    EXPECT_TRUE(eventually(generous_timeout, [&] { return held.safe_until() > until; }));
    EXPECT_EQ(mutex(redis, "a").try_acquire().release(), release_result::released);
    EXPECT_EQ(large.wait_for(0s), std::future_status::timeout);
    proxy.reset_connections();
    EXPECT_TRUE(fails_with(errc::connection_lost, [&] { large.get(); }));
}

TEST_F(Transport, FencedValueDoesNotShareTheConnectionOfTheLocks) {
    const client redis{long_timeout_url};
    proxy.hold_reply(matching_regex(" report "));
    const std::jthread reader{[&] { EXPECT_FALSE(fenced_read(redis, "report", 1).refused); }};
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    EXPECT_TRUE(mutex(redis, "a").try_acquire_for(1s));
    proxy.forward_held();
}

// The reply arrives while the client process is stopped for longer than its command timeout.
TEST_F(Transport, ClientProcessPauseDoesNotCauseTimeout) {
    proxy.hold_reply(matching_regex("^SET lock:second "));
    child_process paused_client{[&] {
        const client redis{proxy.url() + "?command_timeout=2s"};
        static_cast<void>(mutex(redis, "first").acquire());
        const std::jthread other{[&] { EXPECT_TRUE(mutex(redis, "third").try_acquire()); }};
        EXPECT_TRUE(mutex(redis, "second").try_acquire());
    }};
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    paused_client.freeze();
    EXPECT_TRUE(throughout(2'200ms, [&] { return paused_client.running(); }));
    proxy.forward_held();
    paused_client.resume();
    EXPECT_EQ(paused_client.wait(generous_timeout), exited(0));
}

TEST_F(Transport, RenewalIsWrittenAheadOfABacklog) {
    const client redis{long_timeout_url};
    const semaphore permits{redis, "a", 1};
    permits.acquire().release();
    const auto held = mutex{redis, "b", {.ttl = 60s, .renew_every = 2s}}.acquire();
    proxy.forget_commands();
    proxy.hold_reply("EVALSHA");
    for (int i = 0; i < 3'000; ++i)
        async::acquire(
            permits, 0s, [](const auto&) {}, async::completion{});
    EXPECT_TRUE(eventually(5s, [&, renewal = matching_regex("lock:b")] { return proxy.commands(renewal) == 1; }));
    EXPECT_LT(proxy.commands().size(), 300U);
    EXPECT_EQ(proxy.connections_seen(), 1U);
    proxy.forward_held();
}

TEST_F(Transport, RejectsCommandsThatChangeTheConnectionBeforeSendingThem) {
    client redis{long_timeout_url};
    for (const auto* const command :
         {"WATCH", "multi", "EXEC", "DISCARD", "SELECT", "AUTH", "SUBSCRIBE", "UNSUBSCRIBE"}) {
        EXPECT_TRUE(fails_with(errc::invalid_argument, command, [&] { return redis.command(command, "1"); }));
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return redis.transaction({{"PING"}, {command}}); }));
    }
    EXPECT_EQ(proxy.connections_seen(), 0U);
}

}  // namespace
}  // namespace tranca::testing
