// Tests that fencing tokens increase with every grant, even after data loss, and that fenced_read() and fenced_write()
// reject stale ones.
#include "managed/features/mutex_fixture.hpp"

namespace tranca::testing {
namespace {

class Fence : public mutex_fixture {
protected:
    /// Acquires and releases the lock, and returns the fencing token that was issued.
    [[nodiscard]] static std::uint64_t next(const mutex& lock) { return lock.acquire().fence().value_or(0); }

    /// Simulates an earlier grant that was made while the server's clock was `by` ahead.
    void set_ahead(milliseconds by) {
        raw.checked_command(
            {"XADD", fence_key, "MAXLEN", "0", std::to_string(wall_time() + by.count()) + "-5", "f", "1"});
    }
};

TEST_F(Fence, IncreasesAfterTheServerLosesAllData) {
    const auto first = next(lock_with());
    EXPECT_GT(raw.pttl(fence_key), 20'000);  // The TTL is client_options::max_clock_setback.
    EXPECT_LE(raw.pttl(fence_key), 30'000);
    raw.flush();
    std::this_thread::sleep_for(2ms);  // Fencing tokens are derived from the server time in milliseconds.
    const auto second = next(lock_with());
    EXPECT_GT(second, first);
    server.restart();
    EXPECT_GT(next(simulated_process()->lock), second);
}

TEST_F(Fence, IncreasesAfterTheClockIsSetBack) {
    const auto before_setback = fence_of(fence_id(600s));
    set_ahead(600s);
    auto last = next(lock_with());
    EXPECT_GT(last, before_setback);
    set_ahead(601s);
    for (int i = 0; i < 200; ++i) {  // This is more fencing tokens than fit into one millisecond.
        const auto number = next(lock_with());
        EXPECT_GT(number, last);
        last = number;
    }
}

TEST_F(Fence, FailureToIssueLeavesNoLock) {
    make_wrong_type(server, fence_key);
    for (const auto wait : {0ms, 500ms}) {
        EXPECT_TRUE(fails_with(errc::wrong_type, [&] { return lock_with().try_acquire_for(wait); }));
        EXPECT_FALSE(exists());
    }
}

TEST_F(Fence, IsAbsentIfFencingIsDisabled) {
    const auto held = mutex{redis, "thing", {.fencing = fencing::off}}.acquire();
    EXPECT_FALSE(held.fence());
    EXPECT_EQ(raw.exists(fence_key), 0);
}

using FencedResource = mutex_fixture;

// Reads must record their fencing token too. Otherwise an update would be lost if the old holder wrote after the new
// one had read.
TEST_F(FencedResource, RejectsStaleFencingTokens) {
    EXPECT_FALSE(fenced_read(redis, "ledger", 1).value);
    EXPECT_TRUE(fenced_write(redis, "ledger", 1, ""));
    EXPECT_EQ(fenced_read(redis, "ledger", 2).value, "");
    EXPECT_EQ(fenced_read(redis, "ledger", 3).value, "");
    EXPECT_FALSE(fenced_write(redis, "ledger", 2, "too late"));
    EXPECT_TRUE(fenced_read(redis, "ledger", 2).refused);
    const std::string bytes{"a\0%s\r\n\xff", 8};
    EXPECT_TRUE(fenced_write(redis, "ledger", 3, bytes));
    EXPECT_EQ(fenced_read(redis, "ledger", 3).value, bytes);
    constexpr std::uint64_t largest = (std::uint64_t{1} << 53) - 1;
    EXPECT_TRUE(fenced_write(redis, "ledger", largest, "largest"));
    EXPECT_FALSE(fenced_write(redis, "ledger", largest - 1, "one less"));
}

TEST_F(FencedResource, WriteIsInDoubtIfItCannotBeRetried) {
    tcp_proxy proxy{server.tcp()};
    const client through{proxy.url()};
    ASSERT_TRUE(fenced_write(through, "ledger", 1, "one"));
    proxy.swallow_reply("EVALSHA", ending::reset);
    proxy.refuse_connections();
    const auto failure = error_of([&] { return fenced_write(through, "ledger", 2, "two"); });
    EXPECT_EQ(raw.checked_command({"HGET", "ledger", "value"}), "two");
    EXPECT_TRUE(failure.in_doubt()) << failure.what();
}

TEST_F(FencedResource, WrongTypeErrorNamesTheKey) {
    make_wrong_type(server, "ledger");
    EXPECT_TRUE(fails_with(errc::wrong_type, "ledger", [&] { return fenced_write(redis, "ledger", 1, "x"); }));
    EXPECT_TRUE(fails_with(errc::wrong_type, "ledger", [&] { return fenced_read(redis, "ledger", 1); }));
}

}  // namespace
}  // namespace tranca::testing
