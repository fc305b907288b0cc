// Tests twemproxy in front of two servers. Hash tags are off, so a lock's helper keys may hash to the other server.
#include "support/real_proxy.hpp"

namespace tranca::testing {
namespace {

class Twemproxy : public redis_fixture {
protected:
    void SetUp() override {
        if (!is_installed("nutcracker")) GTEST_SKIP() << "missing tool: nutcracker";
        proxy.reset(new real_proxy{real_proxy::twemproxy({server.tcp(), second.tcp()}, hash_tags::ignored)});
        observer.emplace(proxy->tcp());
    }

    [[nodiscard]] client connect() const { return client{observer->url()}; }

    [[nodiscard]] bool has_keys_on_both(const std::string& pattern) {
        return !raw.keys(pattern).empty() && !second.raw().keys(pattern).empty();
    }

    redis_server second;
    std::unique_ptr<real_proxy> proxy;
    std::optional<tcp_proxy> observer;  // between the clients and twemproxy
};

TEST_F(Twemproxy, FencingTokensIncreaseAndAreIssuedOnlyByScripts) {
    const std::array clients{connect(), connect()};
    for (const auto& redis : clients)
        ASSERT_TRUE((mutex{redis, "first"}.acquire()));  // tries a plain XADD once
    observer->forget_commands();
    for (int number = 0; number < 10; ++number) {
        const auto name = "name" + std::to_string(number);
        std::uint64_t previous = 0;
        const auto expect_larger = [&](const std::optional<std::uint64_t>& fence) {
            EXPECT_GT(fence, previous) << name;
            previous = fence.value_or(0);
        };
        for (const auto& redis : clients) {
            expect_larger(mutex{redis, name}.acquire().fence());
            expect_larger(multi_mutex{redis, {"first", name}}.acquire().fence(name));
        }
        // The clock alone would make the fencing tokens increase, so also check that there is only one counter.
        const auto fence_key = helper_key("lock:" + name, "fences");
        EXPECT_EQ(raw.exists(fence_key) + second.raw().exists(fence_key), 1) << name;
    }
    EXPECT_TRUE(has_keys_on_both("lock:name*"));
    EXPECT_EQ(observer->commands(named("XADD")), 0u);
}

TEST_F(Twemproxy, MultiMutexExcludesOnEveryName) {
    const auto redis = connect();
    const auto other = connect();
    const std::vector<std::string> names{"0", "1", "2", "3", "4", "5", "6", "7"};
    auto held = multi_mutex{redis, std::span{names}}.acquire();
    EXPECT_TRUE(has_keys_on_both("lock:?"));
    for (const auto& name : names) {
        EXPECT_TRUE((mutex{other, name}.try_acquire().empty())) << name;
        EXPECT_TRUE((multi_mutex{other, {"-free", name}}.try_acquire().empty())) << name;
    }
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
    for (const auto& name : names) {
        const auto single = mutex{other, name}.try_acquire();
        EXPECT_TRUE(single) << name;
        EXPECT_TRUE((multi_mutex{redis, std::span{names}}.try_acquire().empty())) << name;
    }
}

TEST_F(Twemproxy, TwentyMutexesAreRenewed) {
    const auto redis = connect();
    auto by_key = proxy->raw();
    std::vector<guard> guards;
    for (int number = 0; number < 20; ++number)
        guards.push_back(mutex{redis, std::to_string(number), {.ttl = 30s, .renew_every = 100ms}}.acquire());
    EXPECT_TRUE(has_keys_on_both("lock:?"));
    const auto two_renewals_later = clock::now() + 27s + 200ms;  // the TTL minus the safety margin
    for (std::size_t number = 0; number < guards.size(); ++number) {
        EXPECT_TRUE(eventually(generous_timeout, [&] { return guards[number].safe_until() > two_renewals_later; }))
            << number;
        EXPECT_EQ(by_key.exists("lock:" + std::to_string(number)), 1);
    }
    for (auto& held : guards)
        EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(Twemproxy, LeadershipPassesBetweenElectors) {
    const auto redis = connect();
    const auto other = connect();
    for (const std::string name : {"a", "b", "c", "d", "thing", "other"}) {
        const elector follower{other, name, "follower"};
        std::atomic<std::uint64_t> watched{0};
        const std::jthread watcher{[&](const std::stop_token& stop) {
            follower.watch(stop, [&](const std::optional<term>& now) { watched = now ? now->number : 0; });
        }};
        std::uint64_t first_number = 0;
        elector{redis, name, "first"}.run({}, [&](const term& current, const std::stop_token&) {
            first_number = current.number;
            EXPECT_EQ(follower.leader(), current);
            EXPECT_TRUE(eventually(generous_timeout, [&] { return watched == current.number; }));
        });
        EXPECT_EQ(follower.leader(), std::nullopt);
        follower.run({}, [&](const term& current, const std::stop_token&) { EXPECT_GT(current.number, first_number); });
    }
}

TEST_F(Twemproxy, QuorumMutexIsExclusiveWithIncreasingFencingTokens) {
    const redis_server third;
    const std::array holders{connect(), client{third.url()}};
    const std::array rivals{connect(), client{third.url()}};
    const quorum_options options{.time_limit = 2s};
    for (int number = 0; number < 8; ++number) {
        const auto name = std::to_string(number);
        const quorum_mutex rival{std::span<const client>{rivals}, name, options};
        auto held = quorum_mutex{std::span<const client>{holders}, name, options}.try_acquire();
        ASSERT_TRUE(held) << name;
        EXPECT_TRUE(rival.try_acquire().empty());
        EXPECT_TRUE(held.extend());
        const auto fence = held.fence().value();
        EXPECT_EQ(held.release(), release_result::released);
        EXPECT_GT(rival.try_acquire_for(generous_timeout).fence(), fence);
    }
}

TEST_F(Twemproxy, WaiterNeitherSpinsNorKeepsReconnecting) {
    const client holder{proxy->url()};
    auto held = mutex{holder, "job"}.acquire();
    const auto redis = connect();
    const mutex lock{redis, "job"};
    EXPECT_TRUE(lock.try_acquire_for(1s).empty());
    // There are two connections for requests, because XADD closes the first, and two attempts to subscribe.
    EXPECT_LE(observer->connections_seen(), 4u);
    observer->forget_commands();
    EXPECT_TRUE(lock.try_acquire_for(1s).empty());
    EXPECT_LE(observer->connections_seen(), 4u);
    EXPECT_LE(observer->commands().size(), 250u);  // the first waiter polls at most every 4 ms
    observer->forget_commands();
    auto waiter = std::async(std::launch::async, [&] { return lock.try_acquire_for(generous_timeout); });
    EXPECT_TRUE(eventually(generous_timeout, [&] { return observer->commands().size() >= 2; }));
    held.release();
    EXPECT_TRUE(waiter.get());
}

}  // namespace
}  // namespace tranca::testing
