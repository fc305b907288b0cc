// The semaphores of the ladder: their counter, crashes, and the lock at the entrance of a guarded_semaphore.
#include "features/ladder_fixture.hpp"
#include "support/shared_memory.hpp"

namespace tranca::testing {
namespace {

using ladder::clock_semaphore;
using ladder::fair_semaphore;
using ladder::guarded_semaphore;

constexpr milliseconds permit_ttl = 10s;

template <class Semaphore>
Semaphore make(const client& redis, std::int64_t limit, ladder::wall_clock now = {}) {
    return Semaphore{redis, "thing", limit, {.ttl = permit_ttl, .now = std::move(now)}};
}

using Counter = ladder_fixture;

// Scores are doubles: beyond 2^53 two numbers can be one. The server refuses to count beyond 2^63, and what is no
// number.
TEST_F(Counter, OverflowIsAnErrorThatLeavesNothing) {
    const auto is_held_by_one_at_most = [&](const std::string& start) {
        raw.flush();
        raw.set("thing:counter", start);
        std::vector<guard> held;
        for (int i = 0; i < 2; ++i)
            try {
                held.push_back(fair_semaphore{redis, "thing", 1}.try_acquire());
            } catch (const error& failure) {
                EXPECT_EQ(failure.reason(), errc::server) << failure.what();
                EXPECT_EQ(raw.exists("thing"), held.empty() ? 0 : 1) << start;
            }
        return std::ranges::count_if(held, [](const guard& permit) { return bool{permit}; }) <= 1;
    };
    constexpr std::int64_t last = std::int64_t{1} << 53;
    for (std::int64_t start = last - 3; start < last + 5; ++start)
        for (int i = 0; i < 5; ++i)  // the random tokens decide who is first
            ASSERT_TRUE(is_held_by_one_at_most(std::to_string(start))) << start;
    for (const char* const text : {"9223372036854775807", "many", "1.5"})
        EXPECT_TRUE(is_held_by_one_at_most(text)) << text;
}

template <class Semaphore>
class Permit : public ladder_fixture {
protected:
    [[nodiscard]] Semaphore of(std::int64_t limit) const { return make<Semaphore>(redis, limit, clock_at(0ms)); }
    [[nodiscard]] std::int64_t members() { return raw.must({"ZCARD", "thing"}).integer; }
};
using semaphores = ::testing::Types<clock_semaphore, fair_semaphore, guarded_semaphore>;
TYPED_TEST_SUITE(Permit, semaphores);

TYPED_TEST(Permit, ThatIsExtendedIsNeverGivenToAnother) {
    auto first = this->of(2).acquire();
    auto second = this->of(2).acquire();
    for (int step = 0; step < 10; ++step) {
        this->wall += permit_ttl * 2 / 5;
        ASSERT_TRUE(first.extend());
        ASSERT_TRUE(second.extend());
        this->wall += 1us;  // who comes next comes later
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

// Other clients expire a permit one ttl after its score, however late that reached the server.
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

// A client dies after it got in, and before each of its commands: nothing of it keeps others out for longer than the
// ttls.
TYPED_TEST(Permit, IsNotLeakedByACrashAtAnyStep) {
    tcp_proxy counting{this->server.tcp()};
    { const auto held = make<TypeParam>(client{counting.url()}, 1).acquire(); }
    const auto steps = counting.commands().size();
    for (std::size_t step = 1; step <= steps + 1; ++step) {
        tcp_proxy proxy{this->server.tcp()};
        proxy.hold(nth(step, any_command()));
        const shared_memory<std::atomic<bool>> over{false};
        child_process doomed{[&] {
            const client own{proxy.url() + "?command_timeout=60s"};
            const auto held = make<TypeParam>(own, 1).acquire();
            over->store(true);
            ::pause();
        }};
        EXPECT_TRUE(eventually(generous_timeout, [&] { return over->load() || proxy.wait_until_held(1ms); }));
        doomed.kill_hard();
        proxy.cut_held();
        proxy.pass();
        for (const auto& key : this->raw.keys("lock:*"))
            EXPECT_GE(this->raw.pttl(key), 0) << key << " has no ttl, after command " << step;
        this->let_expire();
        const auto ahead = [] { return std::chrono::system_clock::now() + permit_ttl; };
        const auto later = make<TypeParam>(this->redis, 1, ahead);
        const auto held = later.try_acquire();
        EXPECT_TRUE(held) << "after command " << step;
        EXPECT_TRUE(later.try_acquire().empty());
        this->raw.flush();
    }
}

class HelperLock : public ladder_fixture {
protected:
    /// Another client stands in the entrance for a minute.
    void block() { raw.set("lock:thing", "another", 60s); }

    [[nodiscard]] guarded_semaphore wait_for(milliseconds time) const {
        return {redis, "thing", 1, {.helper_wait = time}};
    }
};

TEST_F(HelperLock, HasATtlAndIsReleasedAfterAnyOutcome) {
    tcp_proxy proxy{server.tcp()};
    const client through{proxy.url()};
    const auto held = guarded_semaphore{through, "thing", 1}.acquire();
    EXPECT_GE(proxy.commands(text_like("^SET .* NX PX 1000$")), 1u);
    EXPECT_EQ(raw.exists("lock:thing"), 0);
    EXPECT_TRUE(wait_for(10ms).try_acquire().empty());
    EXPECT_EQ(raw.exists("lock:thing"), 0);
    raw.must({"SET", "thing:owner", "no set"});
    EXPECT_THROW(static_cast<void>(wait_for(10ms).try_acquire()), error);
    EXPECT_EQ(raw.exists("lock:thing"), 0);
}

TEST_F(HelperLock, WaitEndsByTimeoutDeadlineOrStopRequest) {
    block();
    const stopwatch since_start;
    EXPECT_TRUE(wait_for(50ms).try_acquire().empty());
    EXPECT_GE(since_start.elapsed(), 50ms);
    const auto patient = wait_for(30s);
    EXPECT_TRUE(patient.try_acquire_for(30ms).empty());
    EXPECT_TRUE(patient.try_acquire_for(0ms).empty());
    raw.reset_stats();
    std::stop_source stop;
    const std::jthread other{[&] {
        auto own = server.raw();
        EXPECT_TRUE(eventually(generous_timeout, [&] { return own.calls("set") >= 1; }));
        stop.request_stop();
    }};
    EXPECT_TRUE(patient.try_acquire_for(30s, stop.get_token()).empty());
    EXPECT_LT(since_start.elapsed(), 15s);
}

// The wait for that release takes time off the lease of the permit, so it is bounded.
TEST_F(HelperLock, SlowReleaseDoesNotFailTheAcquire) {
    tcp_proxy proxy{server.tcp()};
    const client slow{proxy.url() + "?command_timeout=60s"};
    const guarded_semaphore permits{slow, "thing", 1};
    permits.acquire().release();
    proxy.hold_reply(text_like("EVALSHA .* lock:thing"));
    const auto held = permits.try_acquire();
    EXPECT_TRUE(held);
    EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
    proxy.let_go();
}

}  // namespace
}  // namespace tranca::testing
