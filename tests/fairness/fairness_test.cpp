// What fairness::on promises: the order of arrival, and that nobody holds up the others for long.

namespace tranca::testing {
namespace {

constexpr milliseconds at_once{2'000};  // less than the 5 s after which a waiter that was not woken asks by itself

class fair_fixture : public redis_fixture {
protected:
    [[nodiscard]] bool queued(const std::string& name, std::int64_t count) {
        return eventually(10s, [&] { return raw.must({"ZCARD", "{" + name + "}:queue"}).integer == count; });
    }

    client redis{server.url()};
};

struct model {
    std::string title;
    std::string key;
    std::function<acquirable(const client&, milliseconds waiter_lease, milliseconds ttl)> make;
};

const std::vector<model> models{
    {"Mutex", "lock:thing",
     [](const client& redis, milliseconds waiter_lease, milliseconds ttl) -> acquirable {
         return mutex{redis, "thing", {.lease = {.ttl = ttl}, .fairness = fairness::on, .waiter_lease = waiter_lease}};
     }},
    {"Semaphore", "semaphore:thing",
     [](const client& redis, milliseconds waiter_lease, milliseconds ttl) -> acquirable {
         return semaphore{
             redis, "thing", 1, {.lease = {.ttl = ttl}, .fairness = fairness::on, .waiter_lease = waiter_lease}};
     }}};

class Fairness : public fair_fixture, public ::testing::WithParamInterface<model> {
protected:
    [[nodiscard]] acquirable made(milliseconds waiter_lease = 10s, milliseconds ttl = 60s) const {
        return GetParam().make(redis, waiter_lease, ttl);
    }
    [[nodiscard]] bool queued(std::int64_t count) { return fair_fixture::queued(GetParam().key, count); }
    [[nodiscard]] bool is_free() { return raw.exists(GetParam().key) == 0; }

    /// Another process that waits for it, and keeps it until it is killed.
    [[nodiscard]] std::unique_ptr<child_process> waiting_process(milliseconds waiter_lease = 10s) {
        return std::make_unique<child_process>([this, waiter_lease] {
            const client own{server.url()};
            const auto held = GetParam().make(own, waiter_lease, 60s).acquire();
            std::this_thread::sleep_for(60s);
        });
    }
};

INSTANTIATE_TEST_SUITE_P(, Fairness, ::testing::ValuesIn(models), [](const auto& each) { return each.param.title; });

TEST_P(Fairness, ServesWaitersInTheOrderOfTheirArrival) {
    constexpr int count = 6;
    const auto lock = made(10s, 4s);  // a waiter asks again after a quarter of the ttl, and keeps its position
    auto held = lock.acquire();
    std::mutex mutex;
    std::vector<int> order;
    std::vector<std::uint64_t> fences;
    std::vector<std::jthread> waiters;
    for (int i = 0; i < count; ++i) {
        waiters.emplace_back([&, i] {
            const auto mine = lock.acquire();
            const std::lock_guard guarding{mutex};
            order.push_back(i);
            fences.push_back(mine.fence().value_or(0));
        });
        ASSERT_TRUE(queued(i + 1));
    }
    const auto helper = "{" + GetParam().key + "}";
    const auto first = raw.must({"ZRANGE", helper + ":queue", "0", "0"})[0].text;
    const auto asked_at = [&] { return raw.must({"HGET", helper + ":seen", first}).text; };
    EXPECT_TRUE(eventually(10s, [&, before = asked_at()] { return asked_at() != before; }));
    for (const auto& key : raw.keys())
        EXPECT_GT(raw.pttl(key), 0) << key << " would stay for ever";
    held.release();
    waiters.clear();
    EXPECT_THAT(order, ElementsAre(0, 1, 2, 3, 4, 5));
    EXPECT_TRUE(std::ranges::is_sorted(fences)) << ::testing::PrintToString(fences);
}

TEST_P(Fairness, GrantsNothingToAFrozenWaiterAndKeepsItsPosition) {
    auto held = made().acquire();
    const auto frozen = waiting_process();
    ASSERT_TRUE(queued(1));
    frozen->freeze();
    held.release();
    EXPECT_TRUE(made().try_acquire().busy()) << "somebody waits";
    EXPECT_TRUE(is_free());
    frozen->resume();
    EXPECT_TRUE(eventually(10s, [&] { return !is_free(); }));
}

TEST_P(Fairness, WaitsForSilentWaitersNoLongerThanOneWaiterLease) {
    constexpr milliseconds waiter_lease{1'000};
    const auto next_waits = [&](int silent_ones, bool frozen) {
        raw.flush();
        auto held = made().acquire();
        std::vector<std::unique_ptr<child_process>> silent;
        for (int i = 0; i < silent_ones; ++i) {
            silent.push_back(waiting_process(waiter_lease));
            EXPECT_TRUE(queued(i + 1));
        }
        guard next;
        std::jthread waiter{[&] { next = made(waiter_lease).acquire(); }};
        EXPECT_TRUE(queued(silent_ones + 1));
        for (const auto& each : silent)
            frozen ? each->freeze() : static_cast<void>(each->kill_hard());
        const stopwatch since_the_release;
        held.release();
        waiter.join();
        const auto took = since_the_release.elapsed();
        EXPECT_TRUE(queued(0));
        if (frozen) {
            silent.front()->resume();
            EXPECT_TRUE(queued(1)) << "it waits anew";
        }
        return took;
    };
    EXPECT_TRUE(once_below(waiter_lease + 400ms, [&] { return next_waits(1, true); }));
    EXPECT_TRUE(once_below(waiter_lease + 400ms, [&] { return next_waits(3, false); }));
}

// The wake-up may have reached a waiter that gives up in the same moment.
TEST_P(Fairness, PassesOnTheWakeUpOfAWaiterThatGivesUp) {
    for (int round = 0; round < 15; ++round) {
        auto held = made().acquire();
        std::stop_source stop;
        std::jthread first{[&] { static_cast<void>(made().try_acquire_for(60s, stop.get_token())); }};
        ASSERT_TRUE(queued(1));
        std::jthread second{[&] { EXPECT_TRUE(made().try_acquire_for(60s)); }};
        ASSERT_TRUE(queued(2));
        const stopwatch since_the_release;
        std::jthread stopper{[&] { stop.request_stop(); }};
        held.release();
        second.join();
        EXPECT_LT(since_the_release.elapsed(), at_once) << "in round " << round;
    }
}

TEST_P(Fairness, OutlivesTheLossOfItsQueue) {
    const auto lock = made(300ms);
    auto held = lock.acquire();
    std::jthread waiter{[&] { EXPECT_TRUE(lock.try_acquire_for(60s)); }};
    for (const auto* const role : {":queue", ":seen"}) {
        ASSERT_TRUE(queued(1));
        raw.del("{" + GetParam().key + "}" + role);
    }
    EXPECT_TRUE(queued(1));
    raw.flush();
}

using FairMutex = fair_fixture;

// Its key is not that of another mutex, but an operator sees and does the same.
TEST_F(FairMutex, IsInspectedAndReleasedByForce) {
    const mutex press{redis, "press", {.fairness = fairness::on, .waiter_lease = 10s, .label = "me"}};
    EXPECT_FALSE(press.inspect().held());
    EXPECT_FALSE(press.force_release());
    const auto held = press.acquire();
    EXPECT_TRUE(press.inspect().held());
    EXPECT_EQ(press.inspect().label(), "me");
    EXPECT_GT(press.inspect().remaining(), 0ms);
    EXPECT_FALSE(press.inspect().waiters);
    std::jthread waiter{[&] { EXPECT_TRUE(press.try_acquire_for(60s)); }};
    ASSERT_TRUE(eventually(10s, [&] { return press.inspect().waiters && raw.info("blocked_clients") == "1"; }));
    const stopwatch since;
    EXPECT_TRUE(press.force_release());
    waiter.join();
    EXPECT_LT(since.elapsed(), at_once) << "the waiter was not woken";
}

TEST_F(FairMutex, HasAFenceEvenIfNoneIsAskedFor) {
    const mutex press{redis, "press", {.fencing = fencing::off, .fairness = fairness::on}};
    EXPECT_TRUE(press.acquire().fence());
}

class FairSemaphore : public fair_fixture {
protected:
    [[nodiscard]] semaphore fair(std::int64_t limit, milliseconds waiter_lease = 10s) const {
        return {redis, "calls", limit, {.lease = {.ttl = 60s}, .fairness = fairness::on, .waiter_lease = waiter_lease}};
    }
    [[nodiscard]] bool queued(std::int64_t count) { return fair_fixture::queued("semaphore:calls", count); }
};

TEST_F(FairSemaphore, ServesABigRequestInItsTurn) {
    const auto calls = fair(3);
    auto one = calls.acquire(), two = calls.weighted(2).acquire();
    std::atomic<int> served{0};
    std::jthread big{[&] {
        const auto held = calls.weighted(3).acquire();
        EXPECT_EQ(held.permits().size(), 3U);
        EXPECT_EQ(++served, 1);
    }};
    ASSERT_TRUE(queued(1));
    std::jthread small{[&] {
        const auto held = calls.acquire();
        EXPECT_EQ(++served, 2);
    }};
    ASSERT_TRUE(queued(2));
    two.release();
    EXPECT_TRUE(throughout(200ms, [&] { return served == 0; })) << "two are free, the first one wants three";
    one.release();
}

TEST_F(FairSemaphore, WakesAsManyAsThereIsRoomFor) {
    const auto calls = fair(4);
    auto all = calls.weighted(4).acquire();
    std::vector<guard> held(4);
    std::vector<std::jthread> waiters;
    for (auto& each : held)
        waiters.emplace_back([&] { each = calls.acquire(); });
    ASSERT_TRUE(queued(4));
    const stopwatch since;
    all.release();
    waiters.clear();
    EXPECT_LT(since.elapsed(), at_once);
}

TEST_F(FairSemaphore, LetsNobodyWaitForMorePermitsThanALoweredLimitAllows) {
    const auto calls = fair(3, 1s);
    auto held = calls.weighted(3).acquire();
    std::jthread big{[&] { EXPECT_TRUE(calls.weighted(3).try_acquire_for(60s)); }};
    ASSERT_TRUE(queued(1));
    calls.set_limit(2);
    held.release();
    EXPECT_TRUE(calls.try_acquire_for(10s));
    calls.set_limit(3);
}

}  // namespace
}  // namespace tranca::testing
