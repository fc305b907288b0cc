// Mixed use: tranca and other clients of the same locks exclude each other.
#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

using Interop = library_fixture;

// The raw commands are those of Redis in Action, listings 6.8 and 6.14, without the step that removes expired permits.
TEST_F(Interop, RespectsHoldersThatUseTheBooksCode) {
    ASSERT_EQ(raw.checked_command({"SETNX", "lock:market:", "theirs"}), 1);
    EXPECT_TRUE((naive_lock{redis, "market:"}.try_acquire().empty()));

    const fair_semaphore semaphore{redis, "market:", 2};
    const auto ours = semaphore.acquire();
    const auto number = std::to_string(raw.checked_command({"INCR", "market::counter"}).integer);
    const auto now = std::to_string(std::chrono::system_clock::to_time_t(std::chrono::system_clock::now()));
    raw.checked_command({"ZADD", "market:", now, "theirs"});
    raw.checked_command({"ZADD", "market::owner", number, "theirs"});
    EXPECT_EQ(raw.checked_command({"ZRANK", "market::owner", "theirs"}), 1);
    EXPECT_TRUE(semaphore.try_acquire().empty());
    raw.checked_command({"ZREM", "market:", "theirs"});
    EXPECT_TRUE(is_granted(semaphore.try_acquire()));
}

// A client that uses redis-py's Lock. Its arguments are the port, the lock name, and either "try" (make one attempt) or
// "hold" (keep the lock until something is pushed to the list "let go").
constexpr const char* redis_py_client = R"(
import sys
import redis
port, name, what = sys.argv[1:]
client = redis.Redis(host="127.0.0.1", port=int(port))
lock = client.lock(name, timeout=60)
if not lock.acquire(blocking=False):
    sys.exit(3)
if what == "hold":
    client.blpop("let go", timeout=60)
lock.release()
)";

class RedisPy : public library_fixture {
protected:
    void SetUp() override {
        if (std::getenv("TRANCA_TEST_PYTHON") == nullptr) GTEST_SKIP() << "missing tool: python3-redis";
    }

    [[nodiscard]] process python(const std::string& what) {
        return process::start(
            {std::getenv("TRANCA_TEST_PYTHON"), "-c", redis_py_client, std::to_string(server.port()), "thing", what});
    }

    px_lock ours{redis, "thing", {.ttl = 60s, .prefix = ""}};
};

TEST_F(RedisPy, IsKeptOutByPxLock) {
    auto held = ours.acquire();
    EXPECT_EQ(python("try").wait(30s), exited(3));
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(python("try").wait(30s), exited(0));
}

TEST_F(RedisPy, KeepsPxLockOutUntilItsLeaseEnds) {
    for (const bool expires : {false, true}) {
        auto holder = python("hold");
        ASSERT_TRUE(eventually(30s, [&] { return raw.exists("thing") == 1; }));
        EXPECT_TRUE(ours.try_acquire().empty());
        if (expires) let_expire();
        auto held = ours.try_acquire();
        EXPECT_EQ(bool{held}, expires);
        raw.checked_command({"RPUSH", "let go", "x"});
        EXPECT_EQ(holder.wait(30s), exited(expires ? 1 : 0));  // 1: LockNotOwnedError
        EXPECT_EQ(held.release(), expires ? release_result::released : release_result::not_held);
    }
}

}  // namespace
}  // namespace tranca::testing
