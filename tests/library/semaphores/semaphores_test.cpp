// The semaphores: their limits, expiry, crashes, and the helper lock of a guarded_semaphore.
#include "library/fixtures/library_fixture.hpp"
#include "support/documented_acl.hpp"
#include "support/shared_memory.hpp"

namespace tranca::testing {
namespace {

constexpr milliseconds permit_ttl = 10s;

template <class Semaphore>
Semaphore make(connection& redis, std::int64_t limit, wall_clock now = {}) {
    return Semaphore{redis, "thing", limit, {.ttl = permit_ttl, .now = std::move(now)}};
}

using Counter = library_fixture;

// Scores are doubles, so two numbers above 2^53 could get the same one.
TEST_F(Counter, OverflowIsAnErrorThatLeavesNothing) {
    const fair_semaphore permits{redis, "thing", 1};
    raw.set("thing:counter", std::to_string((std::int64_t{1} << 53) - 1));
    EXPECT_TRUE(permits.try_acquire());
    EXPECT_TRUE(fails_with(errc::server, "overflowed", [&] { return permits.try_acquire(); }));
    EXPECT_THAT(raw.keys(), ElementsAre("thing:counter"));
}

template <class Semaphore>
class Permit : public library_fixture {
protected:
    [[nodiscard]] Semaphore of(std::int64_t limit) { return make<Semaphore>(redis, limit, clock_at(0ms)); }
    [[nodiscard]] std::int64_t members() { return raw.checked_command({"ZCARD", "thing"}).integer; }
};
using semaphores = ::testing::Types<clock_semaphore, fair_semaphore, guarded_semaphore>;
TYPED_TEST_SUITE(Permit, semaphores);

TYPED_TEST(Permit, IsGrantedUpToTheLimit) {
    const auto permits = make<TypeParam>(this->redis, 3);
    std::array held{permits.try_acquire(), permits.try_acquire(), permits.try_acquire()};
    EXPECT_TRUE(held[0] && held[1] && held[2]);
    EXPECT_TRUE(permits.try_acquire().empty());
    EXPECT_EQ(this->members(), 3);
    held[1].release();
    EXPECT_TRUE(permits.try_acquire());
}

TYPED_TEST(Permit, IsAvailableOnceItHasExpired) {
    const auto first = this->of(3).acquire();
    this->wall += 1s;
    const auto second = this->of(3).acquire();
    EXPECT_EQ(this->of(3).available(), 1);
    EXPECT_EQ(this->of(1).available(), 0);
    this->wall += permit_ttl - 1s;
    EXPECT_EQ(this->of(3).available(), 2);
}

TYPED_TEST(Permit, RejectsBadLimitsAndReservedNames) {
    for (const int limit : {0, -1})
        EXPECT_TRUE(fails_with(errc::invalid_argument, "limit", [&] { return this->of(limit); }));
    for (const char* const name : {"a:owner", "a:counter"})
        EXPECT_TRUE(fails_with(errc::invalid_argument, name, [&] { return TypeParam{this->redis, name, 1}; }));
}

TYPED_TEST(Permit, ReportsAWatchThatAbortedItsTransaction) {
    const auto context = plain_context(this->server.tcp());
    connection borrowed{context_adapter{*context}};
    ::freeReplyObject(::redisCommand(context.get(), "WATCH balance"));
    this->raw.set("balance", "changed");
    EXPECT_TRUE(fails_with(errc::try_again, "watching", [&] { return make<TypeParam>(borrowed, 1).try_acquire(); }));
    EXPECT_EQ(this->members(), 0);
}

TYPED_TEST(Permit, IsNotGrantedToAnotherClientWhileExtended) {
    auto first = this->of(2).acquire();
    auto second = this->of(2).acquire();
    for (int step = 0; step < 10; ++step) {
        this->wall += permit_ttl * 2 / 5;
        ASSERT_TRUE(first.extend());
        ASSERT_TRUE(second.extend());
        this->wall += 1us;  // The next request must have a later timestamp.
        ASSERT_TRUE(this->of(2).try_acquire().empty());
    }
    EXPECT_EQ(this->members(), 2);
}

// To the server, a request from an earlier time looks like one that was delayed.
TYPED_TEST(Permit, IsNotShortenedByALateExtension) {
    const auto start = this->wall;
    auto held = this->of(1).acquire();
    for (const auto sent : {8s, 1s}) {
        this->wall = start + sent;
        ASSERT_TRUE(held.extend());
    }
    this->wall = start + 7s + permit_ttl;
    EXPECT_TRUE(this->of(1).try_acquire().empty());
}

// Other clients expire a permit one TTL after its score, however late that reached the server.
TYPED_TEST(Permit, CountsItsLeaseFromBeforeTheClockWasRead) {
    clock::time_point read_at;
    const auto read_and_pause = [&] {
        read_at = clock::now();
        std::this_thread::sleep_for(50ms);
        return this->wall;
    };
    const TypeParam permits{this->redis, "thing", 1, {.ttl = permit_ttl, .margin = 0ms, .now = read_and_pause}};
    auto held = permits.acquire();
    EXPECT_LT(held.safe_until(), read_at + permit_ttl) << "acquire";
    ASSERT_TRUE(held.extend());
    EXPECT_LT(held.safe_until(), read_at + permit_ttl) << "extend";
}

// A client is killed before each of its commands in turn, and once after it has acquired. Nothing that it leaves behind
// may block other clients for longer than the TTL.
TYPED_TEST(Permit, IsNotLeakedByACrashAtAnyStep) {
    make<TypeParam>(this->proxied, 1).acquire().release();
    const auto steps = this->proxy.commands().size();
    for (std::size_t step = 1; step <= steps + 1; ++step) {
        tcp_proxy link{this->server.tcp()};
        link.hold(nth(step, any_command()));
        const shared_memory<std::atomic<bool>> over{false};
        child_process doomed{[&] {
            connection own{options_for(link.where())};
            const auto held = make<TypeParam>(own, 1).acquire();
            over->store(true);
            ::pause();
        }};
        EXPECT_TRUE(eventually(generous_timeout, [&] { return over->load() || link.wait_until_held(1ms); }));
        doomed.sigkill();
        link.reset_held();
        link.pass();
        for (const auto& key : this->raw.keys("lock:*"))
            EXPECT_GE(this->raw.pttl(key), 0) << key << " has no TTL, after command " << step;
        this->let_expire();
        const auto ahead = [] { return std::chrono::system_clock::now() + permit_ttl; };
        const auto later = make<TypeParam>(this->redis, 1, ahead);
        const auto held = later.try_acquire();
        EXPECT_TRUE(held) << "after command " << step;
        EXPECT_TRUE(later.try_acquire().empty());
        this->raw.flush();
    }
}

using HelperLock = library_fixture;

TEST_F(HelperLock, HasATtlAndIsReleasedAfterAnyOutcome) {
    const guarded_semaphore permits{proxied, "thing", 1};
    auto held = permits.acquire();
    EXPECT_EQ(proxy.commands(matching_regex("^SET .* NX PX 10000$")), 1u);
    EXPECT_EQ(raw.exists("lock:thing"), 0);
    EXPECT_TRUE(permits.try_acquire().empty());
    EXPECT_EQ(raw.exists("lock:thing"), 0);
    held.release();
    raw.set("thing:owner", "not a sorted set");
    EXPECT_TRUE(fails_with(errc::wrong_type, [&] { return permits.try_acquire(); }));
    EXPECT_EQ(raw.exists("lock:thing"), 0);
}

TEST_F(HelperLock, MakesTheSemaphoreBusyAfterItsWait) {
    raw.set("lock:thing", "another", 60s);
    const guarded_semaphore permits{redis, "thing", 1, {}, {.wait = 50ms}};
    EXPECT_TRUE(takes_between(50ms, 1s, [&] { EXPECT_TRUE(permits.try_acquire().empty()); }));
}

TEST_F(HelperLock, AdmitsABurstOverASlowLink) {
    proxy.delay_requests(2ms);
    std::vector<std::future<bool>> callers;
    for (int i = 0; i < 16; ++i) {
        callers.push_back(std::async(std::launch::async, [&] {
            connection own{options_for(proxy.where())};
            return !guarded_semaphore{own, "thing", 100}.try_acquire().empty();
        }));
    }
    for (auto& is_admitted : callers)
        EXPECT_TRUE(is_admitted.get());
}

TEST_F(HelperLock, IsNotTakenWhileTheSemaphoreIsFull) {
    const guarded_semaphore permits{proxied, "thing", 1};
    const auto held = permits.acquire();
    proxy.forget_commands();
    EXPECT_TRUE(permits.try_acquire_for(100ms).empty());
    EXPECT_EQ(proxy.commands("ZCOUNT"), proxy.commands().size());
}

TEST_F(HelperLock, IsNotTakenBecauseOfAnotherLocksUnconfirmedRelease) {
    const guarded_semaphore permits{proxied, "thing", 1};
    const auto held = permits.acquire();
    auto other = px_lock{proxied, "other"}.acquire();
    const auto rejecting_writes = disk_error(server);
    other = {};
    proxy.forget_commands();
    EXPECT_TRUE(permits.try_acquire().empty());
    EXPECT_EQ(proxy.commands("SET"), 0U);
}

TEST_F(HelperLock, WorksWithinAKeyPattern) {
    const acl_user user{server,
                        "app",
                        {"~app:*", "+eval", "+set", "+get", "+del", "+pexpire", "+multi", "+exec", "+zadd", "+zrank",
                         "+zrem", "+zremrangebyscore", "+zscore", "+incr", "+zinterstore", "+zcount"}};
    connection limited{{.port = proxy.where().port, .user = "app", .password = user.password()}};
    const guarded_semaphore permits{limited, "app:calls", 1, {.now = clock_at(0ms)}, {.prefix = "app:lock:"}};
    const auto held = permits.acquire();
    proxy.forget_commands();
    EXPECT_TRUE(permits.try_acquire().empty());
    EXPECT_EQ(proxy.commands("SET|ZADD"), 0U);
    wall += permit_ttl;
    EXPECT_EQ(permits.available(), 1);
}

TEST_F(HelperLock, IsNotAwaitedBeyondTheCallersDeadline) {
    raw.set("lock:thing", "another", 60s);
    const guarded_semaphore permits{redis, "thing", 1, {}, {.wait = 5s}};
    EXPECT_TRUE(takes_between(50ms, 500ms, [&] { EXPECT_TRUE(permits.try_acquire_for(50ms).empty()); }));
}

TEST_F(HelperLock, IsPolledByAWaitLikeAnyBusyLock) {
    raw.set("lock:thing", "crashed", 60s);
    EXPECT_TRUE(guarded_semaphore(proxied, "thing", 1, {}, {.wait = 1h}).try_acquire_for(3s).empty());
    EXPECT_LE(proxy.commands("SET"), 270U);
}

TEST_F(HelperLock, FailsAnAttemptThatOutlastsItsTtl) {
    proxy.delay_replies(300ms, "EXEC");
    const guarded_semaphore permits{proxied, "thing", 1, {}, {.ttl = 500ms}};
    EXPECT_TRUE(fails_with(errc::timeout, "helper lock", [&] { return permits.try_acquire(); }));
    EXPECT_EQ(permits.available(), 1);
}

TEST_F(HelperLock, FailsAnAttemptWhosePermitExpiresDuringItsRelease) {
    const guarded_semaphore permits{proxied, "thing", 1, {500ms}};
    permits.acquire().release();
    proxy.delay_replies(600ms, matching_regex("^EVAL[^]* lock:thing"));
    EXPECT_TRUE(fails_with(errc::timeout, "lease had expired", [&] { return permits.try_acquire(); }));
}

TEST_F(HelperLock, GivesASecondChanceIfThePermitExpiresDuringItsRelease) {
    connection own{options_for(proxy.where(), 1s)};
    const guarded_semaphore permits{own, "thing", 1, {500ms}};
    permits.acquire().release();
    proxy.hold(matching_regex("^EVAL[^]* lock:thing"));
    EXPECT_TRUE(takes_between(1s, 2s, [&] { EXPECT_TRUE(permits.try_acquire_for(0s)); }));
}

TEST_F(HelperLock, DoesNotUseUpThePermitsTtl) {
    raw.set("lock:thing", "another", 1s);
    EXPECT_TRUE(guarded_semaphore(redis, "thing", 1, {500ms}).try_acquire());
}

TEST_F(HelperLock, RejectsBadOptions) {
    for (const auto& bad : std::vector<helper_lock_options>{{.ttl = 0ms}, {.wait = -1ms}, {.prefix = ""}})
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return guarded_semaphore{redis, "thing", 1, {}, bad}; }));
}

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

}  // namespace
}  // namespace tranca::testing
