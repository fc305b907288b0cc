// Tests that an election has one leader at a time, and that every participant can find out who it is.

namespace tranca::testing {
namespace {

class Elector : public redis_fixture {
protected:
    static void wait_for(const std::stop_token& term_ended) {
        EXPECT_TRUE(eventually(20s, [&] { return term_ended.stop_requested(); }));
    }

    const client redis{server.url()};
    const client other{server.url()};
    const elector first{redis, "cleanup", "one:1", {.ttl = 5s}};
    const elector second{other, "cleanup", "two:2", {.ttl = 5s}};
};

TEST_F(Elector, HasOneLeaderAtATimeWithIncreasingTerms) {
    critical_section section{server};
    std::atomic<std::uint64_t> last = 0;
    std::vector<std::jthread> threads;
    for (int i = 0; i < 4; ++i)
        threads.emplace_back([&, i] {
            const client own{server.url()};
            const elector mine{own, "cleanup", std::to_string(i)};
            for (int round = 0; round < 20; ++round)
                mine.run({}, [&](const term& now, const std::stop_token&) {
                    section.enter_and_leave();
                    EXPECT_GT(now.number, last.exchange(now.number));
                    const auto known = mine.leader();
                    EXPECT_TRUE(known && known->address == std::to_string(i) && known->number == now.number);
                });
        });
    threads.clear();
    EXPECT_FALSE(first.leader());
}

TEST_F(Elector, DestroyingTheClientEndsTheTerm) {
    auto own = std::make_unique<client>(server.url());
    const elector mine{*own, "cleanup", "mine"};
    std::atomic<bool> is_leading{false};
    const std::jthread leader{[&] {
        mine.run({}, [&](const term&, const std::stop_token& term_ended) {
            is_leading = true;
            wait_for(term_ended);
        });
    }};
    EXPECT_TRUE(eventually(10s, [&] { return is_leading.load(); }));
    own.reset();
}

TEST_F(Elector, StoppedLeaderIsReplacedImmediately) {
    std::jthread one{[&](const std::stop_token& stop) {
        first.run(stop, [](const term&, const std::stop_token& term_ended) { wait_for(term_ended); });
    }};
    ASSERT_TRUE(eventually(5s, [&] { return first.leader().has_value(); }));
    std::jthread two{[&](const std::stop_token& stop) {
        second.run(stop, [](const term&, const std::stop_token& term_ended) { wait_for(term_ended); });
    }};
    ASSERT_TRUE(wait_until_subscribed(1));
    const auto seen = second.leader();
    EXPECT_TRUE(seen && seen->address == "one:1");
    const stopwatch since_stop;
    one = {};
    EXPECT_TRUE(eventually(10s, [&] {
        const auto now = first.leader();
        return now && now->address == "two:2";
    }));
    EXPECT_LT(since_stop.elapsed(), 4s) << "the successor should not have to wait for the TTL";
}

TEST_F(Elector, CampaignsAgainAfterALoss) {
    const elector brief{redis, "cleanup", "one:1", {.ttl = 1s}};
    std::atomic<int> terms = 0, ended = 0;
    std::jthread one{[&](const std::stop_token& stop) {
        brief.run(stop, [&](const term&, const std::stop_token& term_ended) {
            ++terms;
            wait_for(term_ended);
            ++ended;
        });
    }};
    ASSERT_TRUE(eventually(5s, [&] { return terms >= 1; }));
    {
        const auto freeze = frozen(server);
        EXPECT_TRUE(eventually(generous_timeout, [&] { return ended >= 1; }));
    }
    EXPECT_TRUE(eventually(10s, [&] { return terms >= 2; }));
    const int before = terms;
    raw.del("lock:cleanup");
    EXPECT_TRUE(eventually(10s, [&] { return terms > before; }));
    EXPECT_TRUE(eventually(10s, [&] { return second.leader().has_value(); }));
}

/// Records what watch() reports.
class leader_watcher {
public:
    explicit leader_watcher(const elector& watched)
        : thread_([this, watched](const std::stop_token& stop) {
              watched.watch(stop, [this](const std::optional<term>& leader) {
                  const std::lock_guard lock{mutex_};
                  reports_.push_back(leader ? leader->address : "nobody");
              });
          }) {}

    [[nodiscard]] bool reports(const std::vector<std::string>& expected) {
        return eventually(generous_timeout, [&] {
            const std::lock_guard lock{mutex_};
            return reports_ == expected;
        });
    }

private:
    std::mutex mutex_;
    std::vector<std::string> reports_;
    std::jthread thread_;
};

TEST_F(Elector, WatchReportsEachChangeOnce) {
    leader_watcher watcher{second};
    ASSERT_TRUE(watcher.reports({"nobody"}));
    first.run({}, [&](const term&, const std::stop_token&) { EXPECT_TRUE(watcher.reports({"nobody", "one:1"})); });
    EXPECT_TRUE(watcher.reports({"nobody", "one:1", "nobody"}));
}

TEST_F(Elector, WatchReportsAnExpiredLeader) {
    std::stop_source stop;
    first.run(stop.get_token(), [&](const term&, const std::stop_token&) {
        leader_watcher watcher{second};
        EXPECT_TRUE(watcher.reports({"one:1"}));
        raw.del("lock:cleanup");  // Simulates expiry.
        EXPECT_TRUE(watcher.reports({"one:1", "nobody"}));
        stop.request_stop();
    });
}

TEST_F(Elector, WatchReturnsWhenTheClientIsDestroyed) {
    auto own = std::make_unique<client>(server.url());
    const elector watched{*own, "cleanup", "watcher"};
    watched.watch({}, [&](const std::optional<term>&) { own.reset(); });
}

TEST_F(Elector, UsesItsPrefix) {
    const elector prefixed{redis, "cleanup", "mine", {.prefix = "app:"}};
    prefixed.run({}, [&](const term& now, const std::stop_token&) {
        EXPECT_EQ(prefixed.leader(), now);
        EXPECT_FALSE(elector(redis, "cleanup", "other", {}).leader());
    });
    EXPECT_THAT(raw.keys(), AllOf(Not(IsEmpty()), ::testing::Each(::testing::StartsWith("app:"))));
}

TEST_F(Elector, DoesNotLeadWithoutItsReplicas) {
    std::stop_source stop;
    const auto stopper = call_after(2s, [&] { stop.request_stop(); });
    const elector replicated{redis, "cleanup", "mine", {.replicas = {.count = 1}}};
    replicated.run(stop.get_token(), [](const term&, const std::stop_token&) { ADD_FAILURE(); });
    EXPECT_TRUE(stop.stop_requested());
}

}  // namespace
}  // namespace tranca::testing
