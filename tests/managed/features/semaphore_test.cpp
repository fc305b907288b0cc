// Tests the limit, weights, leases and permit numbers of a semaphore.

namespace tranca::testing {
namespace {

/// Provides an empty server, a client, and the semaphore "thing".
class semaphore_fixture : public redis_fixture {
protected:
    [[nodiscard]] semaphore limited_to(std::int64_t limit, milliseconds ttl = 10s) const {
        return {redis, "thing", limit, {.ttl = ttl, .label = "me"}};
    }
    [[nodiscard]] semaphore numbered(std::int64_t limit, milliseconds ttl = 10s) const {
        return {redis, "thing", limit, {.ttl = ttl, .numbered = true}};
    }

    /// Expires the lease of every holder.
    void expire_all_leases() {
        for (const auto& permit : raw.checked_command({"ZRANGE", "semaphore:thing", "0", "-1"}).items)
            raw.checked_command({"ZADD", "semaphore:thing", "XX", "1", permit.text});
    }

    const std::string state_key = helper_key("semaphore:thing", "state");
    client redis{server.url()};
};

[[nodiscard]] inline std::vector<std::int64_t> permits_of(const guard& held) {
    return {held.permit_numbers().begin(), held.permit_numbers().end()};
}

using Permits = semaphore_fixture;

TEST_F(Permits, ExpiredHoldersAreNotCounted) {
    const auto calls = limited_to(3);
    EXPECT_EQ(calls.available(), 3);
    EXPECT_TRUE(raw.keys().empty());
    auto first = calls.acquire();
    auto second = calls.weighted(2).acquire();
    EXPECT_EQ(calls.available(), 0);
    EXPECT_EQ(calls.inspect().holders.size(), 2u);
    expire_all_leases();
    EXPECT_EQ(calls.available(), 3);
    EXPECT_TRUE(calls.inspect().holders.empty());
    EXPECT_TRUE(calls.weighted(3).try_acquire());
}

TEST_F(Permits, ContendedAcquireIsOneRequest) {
    const semaphore calls{redis, "thing", 1};
    auto held = limited_to(1, 60s).acquire();
    auto first = std::async(std::launch::async, [&] { return calls.acquire(); });
    ASSERT_TRUE(wait_until_subscribed(1));  // This first wait makes the client subscribe.
    held.release();
    held = first.get();
    raw.reset_stats();
    auto second = std::async(std::launch::async, [&] { return calls.acquire(); });
    ASSERT_TRUE(wait_until_subscribed(1));
    held.release();
    held = second.get();
    EXPECT_EQ(raw.calls("evalsha"), 2) << "one acquire and one release";
}

TEST_F(Permits, AnyRequestGrantsExpiredPermitsToWaiters) {
    const auto calls = limited_to(2, 60s);
    const auto held = calls.weighted(2).acquire();
    auto first = std::async(std::launch::async, [&] { return calls.try_acquire_for(60s); });
    ASSERT_TRUE(wait_until_subscribed(1));
    expire_all_leases();  // Expiry publishes no notification.
    const stopwatch waited;
    EXPECT_FALSE(calls.try_acquire().empty());
    EXPECT_FALSE(first.get().empty());
    EXPECT_LT(waited.elapsed(), 2s) << "the waiter should be woken before its retry at 3 s";
}

TEST_F(Permits, InspectListsTheHolders) {
    const auto one = limited_to(5).acquire();
    const semaphore others{redis, "thing", 5, {.ttl = 60s, .label = "billing|2"}};
    const auto two = others.weighted(2).acquire();
    const auto listed = others.inspect().holders;
    ASSERT_EQ(listed.size(), 2u);
    EXPECT_EQ(listed[0].label, "me");
    EXPECT_EQ(listed[0].permits, 1);
    EXPECT_EQ(listed[1].label, "billing|2");
    EXPECT_EQ(listed[1].permits, 2);
    EXPECT_GT(listed[1].remaining, 50s);
    EXPECT_LE(listed[1].remaining, 60s);
}

TEST_F(Permits, NumbersStayUniqueBesideUnnumberedHolders) {
    const semaphore numbered{redis, "thing", 2, {.ttl = 60s, .numbered = true}};
    const auto first = numbered.acquire();
    auto other = limited_to(2).acquire();
    EXPECT_TRUE(force_release(redis, inspect(redis, "semaphore:thing"), limited_to(2).inspect().holders.front()));
    const auto second = numbered.acquire();
    EXPECT_NE(first.permit_numbers()[0], second.permit_numbers()[0]);
}

TEST_F(Permits, AreAllOrNothing) {
    const auto calls = limited_to(5);
    auto three = calls.weighted(3).acquire();
    EXPECT_TRUE(calls.weighted(3).try_acquire().empty());
    EXPECT_EQ(calls.available(), 2);
    const auto two = calls.weighted(2).try_acquire();
    ASSERT_TRUE(two);
    EXPECT_TRUE(three.extend());
    EXPECT_EQ(three.release(), release_result::released);
    EXPECT_EQ(calls.available(), 3);
}

TEST_F(Permits, BadInputIsRejectedBeforeAnythingIsSent) {
    raw.reset_stats();
    const auto is_rejected = [](const std::function<void()>& body) { return fails_with(errc::invalid_argument, body); };
    for (const std::int64_t limit : {std::int64_t{0}, std::int64_t{-1}, (std::int64_t{1} << 31) + 1})
        EXPECT_TRUE(is_rejected([&] { static_cast<void>(limited_to(limit)); })) << limit;
    const auto calls = limited_to(3);
    for (const std::int64_t count : {0, -1, 4})
        EXPECT_TRUE(is_rejected([&] { static_cast<void>(calls.weighted(count)); })) << count;
    EXPECT_TRUE(is_rejected([&] { static_cast<void>(limited_to(5'000).weighted(1'001)); }));
    EXPECT_TRUE(is_rejected([&] { calls.set_limit(0); }));
    EXPECT_TRUE(is_rejected([&] { static_cast<void>(semaphore{redis, "a", 1, {.label = std::string(201, 'x')}}); }));
    EXPECT_EQ(raw.calls("evalsha") + raw.calls("eval"), 0);
}

using PermitHolder = Permits;

TEST_F(PermitHolder, LeaseIsNotChangedByAContendersTtl) {
    const auto held = limited_to(2, 60s).acquire();
    const auto permit = raw.checked_command({"ZRANGE", "semaphore:thing", "0", "0"})[0].text;
    const auto end = raw.checked_command({"ZSCORE", "semaphore:thing", permit}).text;
    {
        const auto brief = limited_to(2, 2s).acquire();  // Keeps the semaphore full during both attempts.
        EXPECT_TRUE(limited_to(2, 10ms).try_acquire().empty());
        EXPECT_TRUE(limited_to(2, 10ms).try_acquire_for(30ms).empty());
    }
    EXPECT_TRUE(limited_to(2, 1s).try_acquire_for(generous_timeout));
    EXPECT_EQ(raw.checked_command({"ZSCORE", "semaphore:thing", permit}).text, end);
    EXPECT_GT(raw.pttl("semaphore:thing"), 50'000);
    EXPECT_TRUE(held);
}

TEST_F(PermitHolder, LeavesNoKeyWithoutATtl) {
    for (const bool has_numbers : {false, true}) {
        raw.flush();
        const auto calls = has_numbers ? numbered(2) : limited_to(2);
        const auto expect_ttls = [&] {
            for (const auto& key : raw.keys())
                EXPECT_GT(raw.pttl(key), 0) << key;
        };
        {
            const auto late = calls.acquire();
            expire_all_leases();
            const auto next = calls.weighted(2).acquire();  // Removes the last member, so the sorted set is recreated.
            EXPECT_TRUE(calls.try_acquire_for(200ms).empty());
            expect_ttls();
        }
        expect_ttls();
        EXPECT_EQ(raw.exists("semaphore:thing"), 0);
    }
}

class Numbers : public Permits {};

TEST_F(Numbers, AreUniqueBelowTheLimitAndReused) {
    const auto calls = numbered(4);
    std::map<std::int64_t, guard> held;
    for (int i = 0; i < 4; ++i) {
        auto one = calls.acquire();
        const auto number = permits_of(one).at(0);
        EXPECT_TRUE(held.emplace(number, std::move(one)).second) << number;
    }
    EXPECT_EQ(held.rbegin()->first, 3);
    held.erase(2);
    EXPECT_THAT(permits_of(calls.acquire()), ElementsAre(2));
    held.erase(0);
    EXPECT_THAT(permits_of(calls.weighted(2).try_acquire()), ElementsAre(0, 2));
    EXPECT_THAT(permits_of(calls.acquire()), ElementsAre(0));
    expire_all_leases();
    EXPECT_THAT(permits_of(calls.weighted(4).acquire()), ElementsAre(0, 1, 2, 3));
}

TEST_F(Numbers, AreAbsentByDefault) {
    EXPECT_TRUE(permits_of(limited_to(2).acquire()).empty());
    EXPECT_FALSE(limited_to(2).acquire().fence());
    EXPECT_TRUE(permits_of(guard{}).empty());
}

// After any sequence of operations, no two holders share a number and all available permits can be acquired.
TEST_F(Numbers, StayUniqueUnderRandomOperations) {
    std::mt19937_64 random{seed("numbers of permits")};
    const auto calls = numbered(8, 10min);  // The long TTL keeps renewals from interfering.
    std::vector<guard> held;
    for (int step = 0; step < 1'500 && !HasFailure(); ++step) {
        const auto what = random() % 20;
        if (what < 10) {
            const auto weight = static_cast<std::int64_t>(1 + random() % 3);
            const auto free = calls.available();
            auto one = calls.weighted(weight).try_acquire();
            EXPECT_EQ(!one.empty(), weight <= free) << step;
            if (one) held.push_back(std::move(one));
        } else if (what == 10) {
            calls.set_limit(static_cast<std::int64_t>(3 + random() % 8));
        } else if (what == 11) {
            expire_all_leases();
        } else if (what == 12) {
            raw.del("semaphore:thing");  // The key expires like this when all leases have ended.
        } else if (!held.empty()) {
            const auto which = held.begin() + static_cast<std::ptrdiff_t>(random() % held.size());
            if (what == 13) static_cast<void>(which->extend());
            else held.erase(which);
        }
        std::set<std::int64_t> numbers;
        for (const auto& holder : calls.inspect().holders)
            for (const auto number : holder.numbers)
                EXPECT_TRUE(numbers.insert(number).second) << "number " << number << " twice, in step " << step;
    }
}

class Limit : public Permits {};

TEST_F(Limit, MismatchIsRejectedWithOrWithoutWaiting) {
    const auto held = limited_to(2).acquire();
    for (const auto wait : {0ms, 1'000ms})
        for (const auto limit : {1, 3})
            EXPECT_TRUE(fails_with(errc::limit_differs, [&] { return limited_to(limit).try_acquire_for(wait); }));
    EXPECT_TRUE(fails_with(errc::limit_differs, [&] { return numbered(1).acquire(); }));
    EXPECT_TRUE(limited_to(2).try_acquire());
}

// Clients that were deployed with the old limit must keep working.
TEST_F(Limit, SetLimitOverridesDeclaredLimits) {
    limited_to(2).set_limit(4);
    std::vector<guard> held;
    for (const auto declared : {2, 4, 1, 7})
        held.push_back(limited_to(declared).try_acquire());
    EXPECT_TRUE(held.back());
    EXPECT_TRUE(limited_to(7).try_acquire().empty());
    EXPECT_EQ(limited_to(2).available(), 0);
    raw.checked_command({"PEXPIRE", state_key, "5000"});
    EXPECT_TRUE(limited_to(7).try_acquire().empty());
    EXPECT_GT(raw.pttl(state_key), 23 * 3'600'000) << "the limit should be kept for a day after its last use";
}

TEST_F(Limit, RaisingWakesWaiters) {
    const auto calls = limited_to(1);
    const auto held = calls.acquire();
    std::jthread waiter{[&] { EXPECT_TRUE(calls.try_acquire_for(generous_timeout)); }};
    ASSERT_TRUE(wait_until_subscribed(1));
    const stopwatch since_start;
    calls.set_limit(2);
    waiter.join();
    EXPECT_LT(since_start.elapsed(), 1500ms) << "the waiter should be woken before its retry at 3 s";
}

TEST_F(Limit, LoweringKeepsHoldersAndBlocksNewOnes) {
    const auto calls = numbered(4);
    std::vector<guard> held;
    for (int i = 0; i < 4; ++i)
        held.push_back(calls.acquire());
    calls.set_limit(2);
    EXPECT_EQ(calls.available(), 0);
    for (auto& one : held)
        EXPECT_TRUE(one.extend());
    held.erase(held.begin(), held.begin() + 2);  // Numbers 2 and 3 remain held.
    EXPECT_TRUE(calls.try_acquire().empty());
    held.erase(held.begin());
    EXPECT_THAT(permits_of(calls.try_acquire()), ElementsAre(0));
}

// The limit is lowered either before the waiter arrives or while it is first in the queue.
TEST_F(Limit, WaiterForTooManyPermitsDoesNotBlockOthers) {
    const auto calls = limited_to(3);
    for (const bool is_lowered_first : {true, false}) {
        auto held = calls.acquire();
        if (is_lowered_first) calls.set_limit(2);
        raw.reset_stats();
        auto heavy =
            std::async(std::launch::async, [&] { return calls.weighted(3).try_acquire_for(generous_timeout); });
        EXPECT_TRUE(is_lowered_first ? eventually(generous_timeout, [&] { return raw.calls("evalsha") > 0; })
                                     : wait_until_subscribed(1));
        if (!is_lowered_first) calls.set_limit(2);
        EXPECT_TRUE(calls.try_acquire());
        held.release();
        EXPECT_TRUE(calls.weighted(2).try_acquire());
        calls.set_limit(3);
        EXPECT_FALSE(heavy.get().empty());
    }
}

// A handover from a holder to a waiter must also refresh the TTL of the stored limit.
TEST_F(Limit, StaysRecordedUnderContention) {
    const client short_retention{server.url(), {.max_clock_setback = 1ms}};
    const semaphore calls{short_retention, "thing", 1, {.ttl = 3s}};
    auto held = calls.acquire();
    raw.checked_command({"PEXPIRE", state_key, "1500"});
    auto next = std::async(std::launch::async, [&] { return calls.acquire(); });
    ASSERT_TRUE(wait_until_subscribed(1));
    held.release();
    held = next.get();
    const auto lease_end =
        std::stoll(raw.checked_command({"ZRANGE", "semaphore:thing", "0", "0", "WITHSCORES"})[1].text);
    EXPECT_GE(raw.expires_at(state_key), lease_end - 1);
    EXPECT_TRUE(fails_with(errc::limit_differs, [&] { return limited_to(2).try_acquire(); }));
}

TEST_F(Limit, HoldsAfterTheLossOfAnyHelperKey) {
    for (const std::string role : {"state", "permit-queue", "permit-tickets"}) {
        SCOPED_TRACE(role);
        const auto calls = numbered(3);
        auto two = calls.weighted(2).acquire();
        auto waiter =
            std::async(std::launch::async, [&] { return calls.weighted(2).try_acquire_for(generous_timeout); });
        EXPECT_TRUE(wait_until_subscribed(1));
        EXPECT_EQ(raw.del(helper_key("semaphore:thing", role)), 1);
        EXPECT_TRUE(calls.weighted(2).try_acquire().empty());
        EXPECT_EQ(calls.available(), 1);
        two.release();
        kill_connections(server);  // Makes the waiter retry immediately.
        EXPECT_FALSE(waiter.get().empty());
    }
}

using Waiters = semaphore_fixture;

TEST_F(Waiters, ThreadsShareTwoConnectionsAndAreAllServed) {
    const auto calls = limited_to(4);
    auto all = calls.weighted(4).acquire();
    critical_section section{server, 4};
    std::atomic<int> served{0};
    {
        std::vector<std::jthread> waiters;
        for (int i = 0; i < 64; ++i)
            waiters.emplace_back([&] {
                const auto held = calls.acquire();
                const auto entry = section.enter();
                EXPECT_TRUE(eventually(generous_timeout, [&] { return section.max_holders() >= 4; }));
                server.checked_command({"PING"});
                section.leave(entry);
                ++served;
            });
        ASSERT_TRUE(wait_until_subscribed(64));
        EXPECT_EQ(server.foreign_connections(), 2);
        const stopwatch since_the_release;
        all.release();
        EXPECT_TRUE(eventually(generous_timeout, [&] { return served == 64; }));
        EXPECT_LT(since_the_release.elapsed(), 3s);
    }
}

using PermitNumbers = semaphore_fixture;

TEST_F(PermitNumbers, SurviveTheLossOfEveryHelperKey) {
    const auto permits = numbered(5);
    auto renewed = permits.acquire();
    permits.acquire().release_after(1h);
    const auto offer = permits.weighted(2).acquire().hand_off(1h);
    for (const auto& helper : raw.keys("semaphore:thing:*"))
        raw.del(helper);
    EXPECT_THAT(permits_of(permits.try_acquire()), ElementsAre(4));
    EXPECT_THAT(permits_of(permits.adopt(offer)), ElementsAre(2, 3));
    EXPECT_TRUE(renewed.extend());
}

TEST_F(PermitNumbers, StayTakenDuringReleaseAfter) {
    const auto permits = numbered(3);
    permits.acquire().release_after(1h);
    auto crashed = permits.acquire();
    crashed.abandon();
    raw.checked_command({"ZPOPMIN", "semaphore:thing"});  // Simulates the expiry of the abandoned lease.
    EXPECT_THAT(permits_of(permits.acquire()), ElementsAre(1));
}

TEST_F(Limit, StaysRecordedDuringALongExtension) {
    auto held = numbered(3).acquire();
    ASSERT_TRUE(held.extend(72h));
    EXPECT_GT(milliseconds{raw.pttl(state_key)}, 71h);
}

TEST_F(Limit, OverrideOutlastsALongReleaseAfter) {
    const auto permits = numbered(3);
    permits.set_limit(2);
    permits.acquire().release_after(72h);
    static_cast<void>(permits.acquire());
    EXPECT_GT(milliseconds{raw.pttl(state_key)}, 71h);
}

TEST_F(Limit, StaysRecordedWhileAHolderRenews) {
    const client short_retention{server.url(), {.max_clock_setback = 100ms}};
    const auto held = semaphore{short_retention, "thing", 2, {.ttl = 3s}}.acquire();
    EXPECT_TRUE(throughout(3500ms, [&] { return raw.exists(state_key) == 1; }));
}

TEST_F(Limit, ExpiresSoonAfterALongLeaseEndsEarly) {
    const auto permits = limited_to(2);
    auto held = permits.acquire();
    ASSERT_TRUE(held.extend(72h));
    held.release();
    EXPECT_LE(milliseconds{raw.pttl(state_key)}, 30s);
    held = permits.adopt(permits.acquire().hand_off(72h));
    EXPECT_LE(milliseconds{raw.pttl(state_key)}, 10s + 30s);
    EXPECT_LE(milliseconds{raw.pttl("semaphore:thing")}, 10s);
}

}  // namespace
}  // namespace tranca::testing
