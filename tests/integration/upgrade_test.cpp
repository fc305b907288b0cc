// Beside version 0.1.0 on one server, as in a rolling upgrade. What that version sent is sent by hand, without its shortcuts.
#include "mutex/mutex_fixture.hpp"

namespace tranca::testing {
namespace {

const std::string old_token(32, 'a');

class Upgrade : public mutex_fixture {
protected:
    /// Reply: its fence, 0 if it is taken, or an error.
    redis_value acquire_old_mutex(const std::string& name) {
        const auto* const script = R"lua(
            local time = redis.call('TIME')
            local fence = string.format('%d%06d', time[1], time[2])
            if not redis.call('SET', KEYS[1], ARGV[1] .. '|' .. fence .. '|old', 'PX', 10000, 'NX') then return 0 end
            local before = redis.pcall('SET', KEYS[2], fence, 'KEEPTTL', 'GET')
            if type(before) ~= 'table' then return fence end
            redis.call('DEL', KEYS[1])
            return before)lua";
        return raw.command({"EVAL", script, "2", "lock:" + name, "{lock:" + name + "}:fence", old_token});
    }

    /// Reply: 1 released, 0 there was no lock, -1 it is another owner's.
    redis_value release_old_mutex(const std::string& name) {
        const auto* const script = R"lua(
            local value = redis.call('GET', KEYS[1])
            if value and string.sub(value, 1, 32) ~= ARGV[1] then return -1 end
            local released = redis.call('DEL', KEYS[1])
            if redis.call('EXISTS', KEYS[3]) == 1 and redis.call('LLEN', KEYS[2]) == 0 then
              redis.call('LPUSH', KEYS[2], 1)
              redis.call('PEXPIRE', KEYS[2], 2000)
            end
            return released)lua";
        const auto tag = "{lock:" + name + "}";
        return raw.command({"EVAL", script, "3", "lock:" + name, tag + ":wake", tag + ":wait", old_token});
    }

    /// One permit of two. Reply: 1 acquired, 0 there is none, or an error.
    redis_value acquire_old_permit() {
        const auto* const script = R"lua(
            local form, found = '>I4I4I4I4i4ddd', redis.call('HGET', KEYS[2], 'books')
            local limit, used = 2, redis.call('ZCARD', KEYS[1])
            if found then limit, used = struct.unpack(form, found) end
            if used >= limit then return 0 end
            redis.call('ZADD', KEYS[1], redis.call('TIME')[1] * 1000 + 10000, ARGV[1])
            redis.call('HSET', KEYS[2], 'books', struct.pack(form, limit, used + 1, used + 1, 0, -1, 1, 0, 0))
            redis.call('PEXPIRE', KEYS[1], 10000)
            return 1)lua";
        return raw.command({"EVAL", script, "2", "semaphore:thing", "{semaphore:thing}:state", old_token});
    }

    /// Reply: 1 acquired, 0 it is taken, or an error.
    redis_value acquire_old_writer() {
        const auto* const script = R"lua(
            if redis.call('HGET', KEYS[1], 'mode') then return 0 end
            redis.call('HSET', KEYS[1], 'mode', 'exclusive', 'first', '1', ARGV[1], '1|1|0|old')
            return redis.call('PEXPIRE', KEYS[1], 10000))lua";
        return raw.command({"EVAL", script, "1", "lock:prices", old_token});
    }

    const mutex lock = lock_with();
    const semaphore permits{redis, "thing", 2};
    const shared_mutex prices{redis, "prices"};
};

[[nodiscard]] bool is_refused(const acquirable& lock) {
    return fails_with(errc::wrong_type, [&] { return lock.try_acquire(); });
}

TEST_F(Upgrade, MutexesOfBothVersionsExcludeEachOther) {
    ASSERT_TRUE(acquire_old_mutex("thing").is_text());
    EXPECT_TRUE(lock.try_acquire().busy());
    EXPECT_EQ(release_old_mutex("thing"), 1);

    auto held = lock.try_acquire();
    ASSERT_TRUE(held);
    EXPECT_EQ(acquire_old_mutex("thing"), 0);
    EXPECT_EQ(release_old_mutex("thing"), -1);
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(acquire_old_mutex("thing").is_text());
}

TEST_F(Upgrade, AResourceAcceptsTheFenceOfANewHolderAfterAnOldOne) {
    const auto old_fence = std::stoull(acquire_old_mutex("thing").text);
    ASSERT_TRUE(fenced_write(redis, "ledger", old_fence, "old"));
    ASSERT_EQ(release_old_mutex("thing"), 1);
    const auto held = lock.acquire();
    EXPECT_TRUE(fenced_write(redis, "ledger", held.fence().value(), "new"));
    const auto writing = prices.acquire();
    EXPECT_GT(writing.fence().value(), old_fence);
}

TEST_F(Upgrade, AWaiterGetsWhatAnOldHolderReleases) {
    ASSERT_TRUE(acquire_old_mutex("thing").is_text());
    const auto value = raw.get(lock_key);
    waiter next{lock};
    ASSERT_TRUE(asleep(1));
    EXPECT_EQ(raw.get(lock_key), value);  // else its renewals fail, where the server has SET IFEQ
    EXPECT_EQ(release_old_mutex("thing"), 1);
    EXPECT_TRUE(next.granted_within(10s));  // not woken: it asks again by itself
}

TEST_F(Upgrade, AMultiMutexAndOldMutexesExcludeEachOther) {
    const multi_mutex both{redis, {"thing", "other"}};
    ASSERT_TRUE(acquire_old_mutex("other").is_text());
    EXPECT_TRUE(both.try_acquire().busy());
    EXPECT_EQ(release_old_mutex("other"), 1);

    const auto held = both.try_acquire();
    ASSERT_TRUE(held);
    EXPECT_EQ(acquire_old_mutex("thing"), 0);
    EXPECT_EQ(acquire_old_mutex("other"), 0);
}

TEST_F(Upgrade, ASemaphoreIsRefusedToTheOtherVersionWhileItIsHeld) {
    ASSERT_EQ(acquire_old_permit(), 1);
    EXPECT_TRUE(is_refused(permits));
    raw.must({"ZREM", "semaphore:thing", old_token});  // its state stays there for a day

    auto held = permits.try_acquire();
    ASSERT_TRUE(held);
    EXPECT_TRUE(acquire_old_permit().is_error("WRONGTYPE"));
    EXPECT_TRUE(held.extend());
}

TEST_F(Upgrade, ASharedMutexIsRefusedToTheOtherVersionWhileItIsHeld) {
    ASSERT_EQ(acquire_old_writer(), 1);
    EXPECT_TRUE(is_refused(prices));
    EXPECT_TRUE(is_refused(prices.shared()));
    raw.del("lock:prices");

    auto held = prices.shared().try_acquire();
    ASSERT_TRUE(held);
    EXPECT_TRUE(acquire_old_writer().is_error("WRONGTYPE"));
    EXPECT_TRUE(held.extend());
}

}  // namespace
}  // namespace tranca::testing
