// Tests that a lease is renewed for as long as its guard exists, despite transient failures.
#include "managed/features/mutex_fixture.hpp"

namespace tranca::testing {
namespace {

class Renewal : public mutex_fixture {
protected:
    tcp_proxy proxy{server.tcp()};
    client through{proxy.url() + short_timeouts, {.on_event = *events}};
};

TEST_F(Renewal, ResetsTheTtlAtTheDefaultOrGivenInterval) {
    struct rule {
        milliseconds ttl;
        std::optional<milliseconds> renew_every;
        milliseconds period;
    };
    for (const auto& [ttl, renew_every, period] : {rule{1200ms, {}, 400ms}, rule{10s, 50ms, 50ms}}) {
        monitor_reader monitor{server};
        const auto start = std::chrono::system_clock::now().time_since_epoch();
        const auto held = lock_with(with_ttl(ttl, renew_every)).acquire();
        EXPECT_TRUE(renewed(4));
        EXPECT_LE(raw.pttl(lock_key), ttl.count()) << "a renewal must reset the TTL, not add to it";
        int count = 0;
        for (const auto& command : monitor.take()) {
            if (command.name() != "PEXPIRE" || command.arguments.at(1) != lock_key) continue;
            // The first renewal may be a quarter of an interval early, so that it can be batched with others.
            EXPECT_GE(command.time - start, ++count * period - period / 4 - 1ms) << "renewed too early";
        }
        EXPECT_GE(count, 4);
        EXPECT_TRUE(held);
    }
}

TEST_F(Renewal, SurvivesALostReply) {
    const auto held = mutex{through, "thing", with_ttl(3s)}.acquire();
    proxy.swallow_reply(extend_call(), ending::keep_open);
    ASSERT_TRUE(proxy.wait_until_swallowed(5s));
    EXPECT_TRUE(throughout(2500ms, [&] { return exists() && !!held; }));
}

// Each lock must be released exactly once, even if a concurrent renewal finds its key missing.
TEST_F(Renewal, DoesNotDisturbAConcurrentRelease) {
    proxy.delay_replies({0ms, 3ms});
    const client patient{proxy.url() + "?command_timeout=20s", {.on_event = *events}};
    // The initial permission check sends a release, which must not be counted.
    static_cast<void>(mutex{patient, "warm-up"}.acquire());
    monitor_reader monitor{server};
    std::vector<std::jthread> workers;
    for (int worker = 0; worker < 8; ++worker)
        workers.emplace_back([&, worker] {
            std::mt19937_64 random{seed("cycles " + std::to_string(worker))};
            const mutex lock{patient, "cycle " + std::to_string(worker), with_ttl(60s, 4ms)};
            for (int i = 0; i < 40; ++i) {
                auto held = lock.acquire();
                std::this_thread::sleep_for(std::chrono::microseconds{random() % 12'000});
                EXPECT_EQ(held.release(), release_result::released);
            }
        });
    workers.clear();
    std::map<std::string, int> releases;
    for (const auto& command : monitor.take())
        if (std::ranges::count(command.arguments, scripts::mutex_release.sha1()) == 1)
            ++releases[command.arguments.back()];  // The last argument identifies the owner.
    EXPECT_EQ(releases.size(), 8u * 40);
    EXPECT_TRUE(std::ranges::all_of(releases, [](const auto& each) { return each.second == 1; }));
    EXPECT_GT(proxy.commands(extend_call()), 50u);
    EXPECT_EQ(events->count(event::kind::lease_lost), 0u);
    EXPECT_TRUE(throughout(50ms, [&] { return raw.keys("lock:*[0-9]").empty(); }));
}

// Renewals of short leases time out sooner, which must not close the connection that other leases share.
TEST_F(Renewal, IsNotDisturbedByShortLeases) {
    const client slow{proxy.url()};
    const auto held = mutex{slow, "thing", with_ttl(3s)}.acquire();
    std::atomic<bool> done{false};
    std::vector<std::jthread> neighbors;
    proxy.delay_replies(100ms);
    for (int i = 0; i < 5; ++i)
        neighbors.emplace_back([&, i] {
            const mutex brief{slow, "brief " + std::to_string(i), with_ttl(400ms)};
            while (!done)
                static_cast<void>(thrown_by([&] {
                    const auto own = brief.acquire();
                    std::this_thread::sleep_for(200ms);  // One or two renewals are due during this time.
                }));
        });
    EXPECT_TRUE(throughout(4s, [&] { return static_cast<bool>(held); }));
    done = true;
}

TEST_F(Renewal, NeedsNoExtraThreadsForManyLocks) {
    const auto first = lock_with(with_ttl(2s)).acquire();
    ASSERT_TRUE(renewed());
    const auto threads = thread_count();
    const auto descriptors = open_descriptors();
    std::vector<guard> all;
    for (int i = 0; i < 500; ++i)
        all.push_back(mutex{redis, "of many " + std::to_string(i), with_ttl(2s)}.acquire());
    EXPECT_TRUE(renewed(2 * all.size()));
    EXPECT_EQ(thread_count(), threads);
    EXPECT_LE(open_descriptors(), descriptors + 1);
    EXPECT_TRUE(std::ranges::all_of(all, [](const guard& each) { return static_cast<bool>(each); }));
}

TEST_F(Renewal, BatchRenewsOwnedLocksAndShortensNone) {
    const std::vector<std::string_view> keys{"gone", "healthy", "taken", "longer", "endless"};
    raw.set("healthy", "b-label", 5s);
    raw.set("taken", "c-other", 5s);
    raw.set("longer", "d-label", 1h);
    raw.set("endless", "e-label");
    const auto results = send_request(
        redis, scripts::mutex_extend.call(keys, 60'000ms, "a-label", "b-label", "c-label", "d-label", "e-label"));
    std::vector<std::int64_t> numbers;
    for (std::size_t i = 0; i < results.size(); ++i)
        numbers.push_back(results[i].integer());
    EXPECT_THAT(numbers, ElementsAre(0, 1, -1, 1, 1));
    EXPECT_GT(raw.pttl("healthy"), 5'000);
    EXPECT_LE(raw.pttl("taken"), 5'000);
    EXPECT_GT(raw.pttl("longer"), 60'000);
    EXPECT_GT(raw.pttl("endless"), 0);
}

TEST_F(Renewal, SuccessfulBatchIsNotRetriedIndividually) {
    std::vector<guard> held;
    for (int i = 0; i < 20; ++i)
        held.push_back(mutex{through, std::to_string(i), with_ttl(60s, 1s)}.acquire());
    const auto has_been_renewed = [end = held.back().safe_until() + 500ms](const guard& lock) {
        return lock.safe_until() > end;
    };
    ASSERT_TRUE(eventually(generous_timeout, [&] { return std::ranges::all_of(held, has_been_renewed); }));
    EXPECT_LT(proxy.commands(extend_call()), held.size());
}

// A sharding proxy sends a script to the server of its first key, which does not have the other locks.
TEST_F(Renewal, FailureInABatchIsConfirmedIndividually) {
    const fake_server sharded{after_handshake([&](const seen_command& command) {
        if (command.arguments.front() == "SET") return fake_reply{"+OK\r\n"};
        if (command.arguments.at(1) != scripts::mutex_extend.sha1()) return fake_reply{":1\r\n"};
        std::string results = "*" + command.arguments.at(2) + "\r\n:1\r\n";
        for (int i = 1; i < std::stoi(command.arguments[2]); ++i)
            results += ":0\r\n";
        return fake_reply{results};
    })};
    const client behind_proxy{sharded.url(), {.on_event = *events}};
    const mutex_options options{.ttl = 60s, .renew_every = 100ms, .fencing = fencing::off};
    std::vector<guard> held;
    for (int i = 0; i < 20; ++i)
        held.push_back(mutex{behind_proxy, std::to_string(i), options}.acquire());
    const auto batch = matching_regex("^EVALSHA " + std::string{scripts::mutex_extend.sha1()} + " (?!1 )");
    EXPECT_TRUE(eventually(generous_timeout, [&] { return sharded.commands(batch) >= 2; }));
    EXPECT_TRUE(renewed(2 * held.size()));
    EXPECT_EQ(events->count(event::kind::lease_lost), 0u);
}

TEST_F(Renewal, ManyLossesAtOnceStartFewThreads) {
    constexpr int count = 500;
    std::atomic<int> reported{0};
    const client own{server.url(), {.on_event = [&](const event& happening) {
                         if (!is_failure(happening.type)) return;
                         std::this_thread::sleep_for(1ms);  // a slow event handler
                         ++reported;
                     }}};
    std::vector<guard> all;
    for (int i = 0; i < count; ++i)
        all.push_back(mutex{own, "thing" + std::to_string(i), with_ttl(2s)}.acquire());
    const auto before = thread_count();
    std::size_t peak = before;
    raw.flush();
    EXPECT_TRUE(eventually(20s, [&] {
        peak = std::max(peak, thread_count());
        return reported == count;
    }));
    EXPECT_LE(peak, before + 3);
    for (auto& each : all)
        each.abandon();
}

}  // namespace
}  // namespace tranca::testing
