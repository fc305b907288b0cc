// Leader election: one leader at a time, known to everybody.

namespace tranca::testing {
namespace {

class Elector : public redis_fixture {
protected:
    static void wait_for(const std::stop_token& over) {
        EXPECT_TRUE(eventually(20s, [&] { return over.stop_requested(); }));
    }

    const client redis{server.url()};
    const client other{server.url()};
    const elector first{redis, "cleanup", "one:1", {.ttl = 5s}};
    const elector second{other, "cleanup", "two:2", {.ttl = 5s}};
};

TEST_F(Elector, HasOneLeaderAtATimeWithGrowingTerms) {
    std::atomic<int> inside = 0;
    std::atomic<std::uint64_t> last = 0;
    std::vector<std::jthread> threads;
    for (int i = 0; i < 4; ++i)
        threads.emplace_back([&, i] {
            const client own{server.url()};
            const elector mine{own, "cleanup", std::to_string(i)};
            for (int round = 0; round < 20; ++round)
                mine.run({}, [&](const term& now, const std::stop_token&) {
                    EXPECT_EQ(++inside, 1);
                    EXPECT_GT(now.number, last.exchange(now.number));
                    const auto known = mine.leader();
                    EXPECT_TRUE(known && known->address == std::to_string(i) && known->number == now.number);
                    --inside;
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
        mine.run({}, [&](const term&, const std::stop_token& over) {
            is_leading = true;
            wait_for(over);
        });
    }};
    EXPECT_TRUE(eventually(10s, [&] { return is_leading.load(); }));
    own.reset();
}

TEST_F(Elector, StoppedLeaderIsReplacedAtOnce) {
    std::jthread one{[&](const std::stop_token& stop) {
        first.run(stop, [](const term&, const std::stop_token& over) { wait_for(over); });
    }};
    ASSERT_TRUE(eventually(5s, [&] { return first.leader().has_value(); }));
    std::jthread two{[&](const std::stop_token& stop) {
        second.run(stop, [](const term&, const std::stop_token& over) { wait_for(over); });
    }};
    ASSERT_TRUE(asleep(1));
    const auto seen = second.leader();
    EXPECT_TRUE(seen && seen->address == "one:1");
    const stopwatch since_stop;
    one = {};
    EXPECT_TRUE(eventually(10s, [&] {
        const auto now = first.leader();
        return now && now->address == "two:2";
    }));
    EXPECT_LT(since_stop.elapsed(), 4s) << "not by the ttl";
}

TEST_F(Elector, CampaignsAgainAfterALoss) {
    const elector brief{redis, "cleanup", "one:1", {.ttl = 1s}};
    std::atomic<int> terms = 0;
    std::jthread one{[&](const std::stop_token& stop) {
        brief.run(stop, [&](const term&, const std::stop_token& over) {
            ++terms;
            wait_for(over);
        });
    }};
    ASSERT_TRUE(eventually(5s, [&] { return terms >= 1; }));
    {
        const auto still = frozen(server);
        std::this_thread::sleep_for(1200ms);
    }
    EXPECT_TRUE(eventually(10s, [&] { return terms >= 2; }));
    const int before = terms;
    raw.del("lock:cleanup");
    EXPECT_TRUE(eventually(10s, [&] { return terms > before; }));
    EXPECT_TRUE(eventually(10s, [&] { return second.leader().has_value(); }));
}

TEST_F(Elector, IsWatchedWithoutPolling) {
    std::mutex guarding;
    std::vector<std::string> seen;
    const auto count = [&] {
        const std::lock_guard lock{guarding};
        return seen.size();
    };
    std::jthread watcher{[&](const std::stop_token& stop) {
        second.watch(stop, [&](const std::optional<term>& now) {
            const std::lock_guard lock{guarding};
            seen.push_back(now ? now->address : "nobody");
        });
    }};
    ASSERT_TRUE(eventually(5s, [&] { return count() == 1 && raw.info("blocked_clients") == "1"; }));
    const auto before = raw.info("total_commands_processed");
    for (std::size_t i = 0; i < 3; ++i) {
        first.run({}, [&](const term&, const std::stop_token&) {
            EXPECT_TRUE(eventually(5s, [&] { return count() == 2 * i + 2; }));
        });
        EXPECT_TRUE(eventually(5s, [&] { return count() == 2 * i + 3; }));
    }
    EXPECT_LT(std::stoi(raw.info("total_commands_processed")) - std::stoi(before), 150);
    const stopwatch since_stop;
    watcher = {};
    EXPECT_LT(since_stop.elapsed(), 1s);
    const std::vector<std::string> expected{"nobody", "one:1", "nobody", "one:1", "nobody", "one:1", "nobody"};
    EXPECT_EQ(seen, expected);
}

}  // namespace
}  // namespace tranca::testing
