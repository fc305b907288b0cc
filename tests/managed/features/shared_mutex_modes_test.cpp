// Tests that a shared_mutex admits many readers or one writer, which fencing tokens they get, and what Redis stores.
#include <shared_mutex>

#include "managed/features/shared_mutex_fixture.hpp"

namespace tranca::testing {
namespace {

using ::testing::MatchesRegex;

// A reference model of a read-write lock, which the real one must match after any sequence of operations.
class SharedPrimitive : public shared_fixture {
protected:
    struct holder {
        guard held;
        lock_mode mode;
    };

    void acquire(lock_mode mode) {
        const bool writes = mode == lock_mode::exclusive;
        const bool fits = inside.empty() || (!writes && inside.front().mode == lock_mode::shared);
        auto one = writes ? lock.try_acquire() : readers.try_acquire();
        EXPECT_EQ(!one.empty(), fits);
        if (!one) return;
        check_fence(one, inside.empty());
        inside.push_back({std::move(one), mode});
    }

    /// Expects a larger fencing token than all earlier ones, except that a reader who joins others shares theirs.
    void check_fence(const guard& one, bool is_new) {
        EXPECT_TRUE(is_new ? *one.fence() > last_fence : *one.fence() == last_fence) << *one.fence();
        last_fence = *one.fence();
    }

    void change_mode(holder& one) {
        if (one.mode == lock_mode::exclusive) {
            EXPECT_TRUE(lock.downgrade(one.held));
            one.mode = lock_mode::shared;
        } else {
            const bool fits = inside.size() == 1;
            EXPECT_EQ(lock.try_upgrade(one.held), fits ? upgrade_result::upgraded : upgrade_result::busy);
            if (!fits) return;
            one.mode = lock_mode::exclusive;
        }
        check_fence(one.held, true);
    }

    /// Ends every lease, either by expiry or by flushing the server.
    void lose_all(bool flushes) {
        if (flushes) {
            raw.flush();
            // The next fencing token is derived from the server time in milliseconds.
            std::this_thread::sleep_for(2ms);
        } else {
            expire_all_leases();
        }
        for (auto& one : inside) {
            EXPECT_FALSE(one.held.extend());
            EXPECT_EQ(one.held.release(), release_result::expired);
        }
        inside.clear();
    }

    void run_random_operation() {
        const auto what = random() % 24;
        if (what < 7) return acquire(lock_mode::shared);
        if (what < 10) return acquire(lock_mode::exclusive);
        if (what == 10) return lose_all(random() % 4 == 0);
        if (inside.empty()) return;
        const auto which = inside.begin() + static_cast<std::ptrdiff_t>(random() % inside.size());
        if (what < 13) return static_cast<void>(which->held.extend());
        if (what < 17) return change_mode(*which);
        EXPECT_EQ(which->held.release(), release_result::released);
        inside.erase(which);
    }

    std::vector<holder> inside;
    std::uint64_t last_fence = 0;
    std::mt19937_64 random{seed("sides of a shared_mutex")};
};

TEST_F(SharedPrimitive, AgreesWithTheServerUnderRandomOperations) {
    for (int step = 0; step < 2'000 && !HasFailure(); ++step) {
        SCOPED_TRACE(step);
        run_random_operation();
        const auto listed = lock.inspect().holders;
        EXPECT_EQ(listed.size(), inside.size());
        for (const auto& one : listed)
            EXPECT_EQ(one.mode, inside.front().mode);
        for (const auto& one : inside)
            EXPECT_TRUE(one.held);
    }
}

class SharedState : public shared_fixture {
protected:
    /// Expects exactly the given keys. `expected` maps the role of each key to its maximum TTL in seconds.
    void expect_keys(std::map<std::string, int> expected) {
        for (const auto& key : raw.keys()) {
            const auto role = key == "lock:thing" ? "holders" : key.substr(key.rfind(':') + 1);
            const auto max_ttl = expected[role];
            EXPECT_TRUE(raw.pttl(key) > 0 && raw.pttl(key) <= 1'000 * max_ttl) << key << ": " << raw.pttl(key);
            expected.erase(role);
        }
        EXPECT_TRUE(expected.empty()) << expected.begin()->first;
    }
};

TEST_F(SharedState, KeysHaveTheDocumentedFormatAndTtl) {
    auto reading = readers.acquire();
    EXPECT_THAT(holders(), ElementsAre(MatchesRegex("[0-9a-f]{32}\\|r\\|me")));
    expect_keys({{"holders", 60}, {"state", 90}});
    {
        const auto writer = wait_for(lock_on_new_client());
        ASSERT_TRUE(wait_until_subscribed(1));
        expect_keys({{"holders", 60}, {"state", 90}, {"permit-queue", 10}, {"permit-tickets", 10}});
        const auto reader = wait_for(lock_on_new_client().shared());
        ASSERT_TRUE(wait_until_subscribed(2));
        expect_keys({{"holders", 60}, {"state", 90}, {"permit-queue", 10}, {"permit-tickets", 10}});
        EXPECT_EQ(lock.try_upgrade(reading), upgrade_result::upgraded);
        EXPECT_THAT(holders(), ElementsAre(MatchesRegex("[0-9a-f]{32}\\|w\\|me")));
    }
    expect_keys({{"holders", 60}, {"state", 90}});  // Both waits have been canceled.
    reading.release();
    EXPECT_EQ(raw.exists("lock:thing"), 0);
}

TEST_F(SharedState, InspectListsTheHolders) {
    const shared_mutex labeled{redis, "thing", {.ttl = 20s, .label = "a|label"}};
    const auto one = labeled.shared().acquire();
    const auto two = readers.acquire();
    const auto all = lock.inspect().holders;
    ASSERT_EQ(all.size(), 2u);
    EXPECT_EQ(all[0].label, "a|label");
    EXPECT_EQ(all[0].mode, lock_mode::shared);
    EXPECT_GT(all[0].remaining, 10s);
    EXPECT_LE(all[0].remaining, 20s);
    expire_all_leases();
    EXPECT_TRUE(lock.inspect().holders.empty());
}

TEST_F(SharedState, HasALeaseForEachReader) {
    auto lasting_reader = readers.acquire();
    const auto lease_end = raw.checked_command({"ZSCORE", "lock:thing", holders().front()}).text;
    lock_for(1s).shared().acquire().abandon();
    EXPECT_TRUE(lock_for(10ms).try_acquire_for(20ms).empty());
    EXPECT_EQ(lock.inspect().holders.size(), 2u);
    // The abandoned reader expires.
    EXPECT_TRUE(eventually(long_wait, [&] { return lock.inspect().holders.size() == 1; }));
    EXPECT_EQ(raw.checked_command({"ZSCORE", "lock:thing", holders().back()}).text, lease_end);
    EXPECT_GT(raw.pttl("lock:thing"), 30'000);
    EXPECT_TRUE(lock.try_acquire().empty());
    EXPECT_EQ(lasting_reader.release(), release_result::released);
    EXPECT_TRUE(lock.try_acquire());
}

// A resource that also checks the fencing tokens of reads rejects a stale writer once a later reader has accessed it.
TEST_F(SharedState, FencingTokensRejectAStaleWriter) {
    auto late = lock.acquire();
    ASSERT_TRUE(fenced_write(redis, "ledger", *late.fence(), "old"));
    expire_all_leases();
    const auto one = readers.acquire();
    const auto two = readers.acquire();
    EXPECT_FALSE(fenced_read(redis, "ledger", *two.fence()).refused);
    EXPECT_FALSE(fenced_read(redis, "ledger", *one.fence()).refused);
    EXPECT_FALSE(fenced_write(redis, "ledger", *late.fence(), "late"));
    EXPECT_EQ(fenced_read(redis, "ledger", *one.fence()).value, "old");
}

// Tests lockable with std::shared_lock.
class SharedLockable : public shared_fixture {
protected:
    /// Runs `body` as a different holder, since a lockable tracks its guards per thread.
    static void on_another_thread(const std::function<void()>& body) { std::thread{body}.join(); }

    lockable both{lock};
};

TEST_F(SharedLockable, IsSharedByThreadsAndKeepsWritersOut) {
    const std::shared_lock reading{both};
    const auto lost = both.lost();
    on_another_thread([&] {
        EXPECT_THROW(both.require(), lease_lost);  // This thread holds nothing yet.
        EXPECT_FALSE(both.try_lock());
        const std::shared_lock beside{both};
        EXPECT_NO_THROW(both.require());
        EXPECT_NE(both.lost(), lost);
        EXPECT_EQ(holders().size(), 2u);
    });
    EXPECT_NO_THROW(both.require());
    EXPECT_EQ(holders().size(), 1u);
}

TEST_F(SharedLockable, IsKeptOutByAWriter) {
    const std::scoped_lock writing{both};
    on_another_thread([&] {
        EXPECT_FALSE(both.try_lock_shared());
        EXPECT_FALSE(both.try_lock_shared_for(20ms));
        EXPECT_FALSE(both.try_lock_shared_until(std::chrono::system_clock::now() + 20ms));
        both.unlock_shared();  // Has no effect, because there is no reader.
    });
    EXPECT_EQ(holders().size(), 1u);
}

}  // namespace
}  // namespace tranca::testing
