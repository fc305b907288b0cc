// The limit, expiry and holders of atomic_semaphore. primitives_test.cpp covers what it shares with the locks.
#include "library/fixtures/library_fixture.hpp"
#include "support/documented_acl.hpp"

namespace tranca::testing {
namespace {

class AtomicSemaphore : public library_fixture {
protected:
    [[nodiscard]] atomic_semaphore with_ttl(milliseconds ttl) { return {proxied, "thing", 2, {ttl}}; }

    const std::string key_name = "atomic-semaphore:thing";
};

TEST_F(AtomicSemaphore, GrantsUpToItsLimitInOneCommandEach) {
    const auto permits = with_ttl(10s);
    const auto first = permits.acquire();
    EXPECT_EQ(permits.available(), 1);
    proxy.forget_commands();
    const auto second = permits.acquire();
    EXPECT_TRUE(permits.try_acquire().empty());
    EXPECT_EQ(proxy.commands().size(), 2U);
    EXPECT_EQ(permits.available(), 0);
}

TEST_F(AtomicSemaphore, ExpiresEachPermitAfterItsOwnTtl) {
    auto lasting = with_ttl(1h).acquire();
    const auto brief = with_ttl(500ms);
    for (const bool is_extended : {true, false}) {
        auto crashed = brief.try_acquire();
        if (is_extended) crashed.extend();
        EXPECT_TRUE(crashed);
        crashed.abandon();
        std::this_thread::sleep_for(600ms);
        EXPECT_EQ(brief.available(), 1);
    }
    EXPECT_EQ(raw.checked_command({"ZCARD", key_name}), 2);
    EXPECT_EQ(lasting.release(), release_result::released);
}

TEST_F(AtomicSemaphore, LeavesNoKeyAfterItsLastPermitHasExpired) {
    with_ttl(500ms).acquire().abandon();
    EXPECT_GT(raw.pttl(key_name), 0);
    with_ttl(1h).acquire().release();
    std::this_thread::sleep_for(600ms);
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(AtomicSemaphore, NeedsOnlyTheDocumentedPermissions) {
    auto rules = documented_commands("atomic_semaphore");
    rules.emplace_back("~app:*");
    const acl_user user{server, "app", rules};
    connection limited{{.port = server.port(), .user = "app", .password = user.password()}};
    auto held = atomic_semaphore{limited, "thing", 1, {.prefix = "app:"}}.acquire();
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
}

using PermitHolders = library_fixture;

TEST_F(PermitHolders, AreListedUnlessTheyHaveExpired) {
    const atomic_semaphore calls{redis, "calls", 3, {1h}};
    EXPECT_THAT(calls.holders(), IsEmpty());
    const auto last = calls.acquire();
    const auto first = atomic_semaphore{redis, "calls", 3, {1min}}.acquire();
    atomic_semaphore{redis, "calls", 3, {1s}}.acquire().abandon();
    std::this_thread::sleep_for(1'100ms);

    const auto holders = calls.holders();
    ASSERT_EQ(holders.size(), 2U);
    EXPECT_EQ(holders[0].owner_token, first.owner_token());
    EXPECT_THAT(holders[0].remaining.value(), AllOf(::testing::Gt(50s), ::testing::Lt(59s)));
    EXPECT_EQ(holders[1].owner_token, last.owner_token());
    EXPECT_EQ(raw.checked_command({"ZCARD", calls.main_key()}), 3) << "listing writes nothing";
    EXPECT_EQ(calls.release(holders[0].owner_token), release_result::released);
    EXPECT_EQ(calls.holders().size(), 1U);
}

TEST_F(PermitHolders, NameTheKeyInAnError) {
    const atomic_semaphore calls{redis, "calls", 3};
    raw.checked_command({"SET", calls.main_key(), "text"});
    EXPECT_TRUE(fails_with(errc::wrong_type, calls.main_key(), [&] { return calls.holders(); }));
}

using SemaphoreWaiters = library_fixture;

// Each success allows one more concurrent attempt, so that 15 threads need about five round trips instead of 15.
TEST_F(SemaphoreWaiters, TakeFreePermitsConcurrently) {
    constexpr int limit = 15;
    const atomic_semaphore permits{proxied, "thing", limit, {1min}};
    for (int i = 0; i < limit; ++i)
        permits.acquire().abandon();
    std::vector<checked_future<void>> waiters;
    for (int i = 0; i < limit; ++i)
        waiters.push_back(in_background([&] { permits.acquire().abandon(); }));
    std::this_thread::sleep_for(200ms);
    proxy.delay_replies(100ms, "EVAL");
    raw.flush();
    EXPECT_TRUE(takes_between(300ms, 1s, [&] { waiters.clear(); }));
}

}  // namespace
}  // namespace tranca::testing
