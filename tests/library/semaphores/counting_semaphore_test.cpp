// What clock_semaphore, fair_semaphore and guarded_semaphore share: their limits, expiry and crashes.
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
    EXPECT_TRUE(is_granted(permits.try_acquire()));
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

TYPED_TEST(Permit, NamesItsKeyIfItCannotBeCounted) {
    this->raw.set("thing", "not a sorted set");
    EXPECT_TRUE(fails_with(errc::wrong_type, "\"thing\"", [&] { return this->of(1).available(); }));
}

TYPED_TEST(Permit, RejectsBadLimitsAndReservedNames) {
    for (const int limit : {0, -1})
        EXPECT_TRUE(fails_with(errc::invalid_argument, "limit", [&] { return this->of(limit); }));
    for (const char* const name : {"a:owner", "a:counter"})
        EXPECT_TRUE(fails_with(errc::invalid_argument, name, [&] { return TypeParam{this->redis, name, 1}; }));
}

TYPED_TEST(Permit, NeedsOnlyTheDocumentedPermissions) {
    std::vector<std::string> rules{"~*"};
    const auto allow = [&](const char* row) { std::ranges::copy(documented_commands(row), std::back_inserter(rules)); };
    allow("clock_semaphore");
    if (!std::is_same_v<TypeParam, clock_semaphore>) allow("fair_semaphore");
    if (std::is_same_v<TypeParam, guarded_semaphore>) allow("px_lock");
    const acl_user user{this->server, "app", rules};
    const TypeParam permits{connection{user.url()}, "thing", 1};
    auto held = permits.acquire();
    EXPECT_TRUE(permits.try_acquire().empty());
    EXPECT_EQ(permits.available(), 0);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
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

}  // namespace
}  // namespace tranca::testing
