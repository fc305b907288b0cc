// Accounts with restricted ACL rights, and keys that hold foreign data.
#include "contract/contract.hpp"
#include "support/documented_rights.hpp"

namespace tranca::testing {
namespace {

class Rights : public contract {
protected:
    /// Such an account either gets everything done or gets an error from the first attempt, which leaves nothing
    /// behind.
    void works_or_fails_early(const account& user, const std::string& lacking) {
        const client limited{user.url()};
        guard held;
        const auto failure = thrown_by([&] { held = make_on(limited).try_acquire(); });
        if (failure) {
            EXPECT_EQ(failure->reason(), errc::no_permission) << failure->what();
            EXPECT_FALSE(failure->temporary());
            EXPECT_EQ(std::string{failure->what()}.find(user.password()), std::string::npos);
        } else {
            ASSERT_TRUE(held) << lacking;
            // The ladder's are renewed by hand only, and extend() then throws.
            if (!of.polls) {
                EXPECT_FALSE(thrown_by([&] { EXPECT_TRUE(held.extend()); })) << "lost without " << lacking;
            }
            EXPECT_EQ(held.release(), release_result::released) << "taken, and not given back without " << lacking;
        }
        EXPECT_THAT(keys_left(), IsEmpty()) << lacking;
        raw.flush();
    }
};

TEST_P(Rights, AccountWithoutScriptsFailsAndAcquiresNothing) {
    const auto user = without(server, {"@scripting"});
    const client limited{user.url()};
    EXPECT_TRUE(fails_with(errc::no_permission, "NOPERM", [&] { return make_on(limited).acquire(); }));
    EXPECT_THAT(keys_left(), IsEmpty());
}

TEST_P(Rights, AccountWithoutOneCommandWorksOrFailsAtOnce) {
    EXPECT_TRUE(make().acquire().extend());  // the server knows the scripts
    raw.flush();
    for (const std::string command :
         {"eval",        "evalsha",   "script",        "set",       "setnx",  "get",    "pexpire",
          "ttl",         "multi",     "exec",          "zadd",      "zrem",   "zrank",  "zremrangebyscore",
          "zinterstore", "incr",      "hset",          "hget",      "hdel",   "hmget",  "zcard",
          "zscore",      "zrevrange", "zrangebyscore", "pexpireat", "hlen",   "exists", "del",
          "mget",        "time",      "pttl",          "xadd",      "lindex", "setbit", "bitpos"})
        works_or_fails_early(without(server, {command}), command);
}

// Those of the ladder are tried only where nobody holds, and all of them so on Redis 6.2, which cannot check rights in
// a script.
TEST_P(Rights, AreCheckedEvenIfTheLockIsBusy) {
    const bool can_check = raw.must({"EVAL", "return redis.acl_check_cmd and 1 or 0", "0"}).integer == 1;
    if (of.polls || !can_check) return;
    for (const std::string command : {"del", "pexpire"}) {
        const auto user = without(server, {command});
        const client limited{user.url()};
        const auto one = make_on(limited);
        occupy();
        const auto failure = thrown_by([&] { EXPECT_TRUE(one.try_acquire().busy()); });
        raw.flush();
        if (failure) {
            EXPECT_EQ(failure->reason(), errc::no_permission) << failure->what();
            continue;
        }
        guard held;
        if (const auto late = thrown_by([&] { held = one.acquire(); })) {
            EXPECT_EQ(late->reason(), errc::no_permission) << late->what();
            continue;
        }
        EXPECT_FALSE(thrown_by([&] { EXPECT_TRUE(held.extend()); })) << "lost without " << command;
        EXPECT_EQ(held.release(), release_result::released) << "not given back without " << command;
    }
}

TEST_P(Rights, WithoutClientCommandsOrChannelsAreEnough) {
    for (const auto& user :
         {without(server, {"client", "info", "hello"}), rights(server, {"~*", "resetchannels", "+@all"})}) {
        const client limited{user.url()};
        auto held = make_on(limited).acquire();
        EXPECT_EQ(held.release(), release_result::released);
    }
}

TEST_P(Rights, AccountWithFewKeysWorksOrFailsAtOnce) {
    works_or_fails_early(rights(server, {"~" + of.key_of(name), "&*", "+@all"}), "other keys");
    works_or_fails_early(rights(server, {"~elsewhere:*", "&*", "+@all"}), "its key");
}

// One key pattern covers the lock and its helper keys.
TEST_P(Rights, DocumentedRulesAreEnough) {
    auto rules = of.polls ? documented_rules({"+@transaction"}) : documented_rules();
    if (of.prefix.empty()) rules.push_back("~" + name + "*");  // the semaphores of the ladder
    const auto user = rights(server, rules);
    const client limited{user.url()};
    const client holding{user.url()};
    flush_scripts(server);
    server.must({"ACL", "LOG", "RESET"});
    make_on(limited).acquire().abandon();
    expire();
    auto held = make_on(holding).acquire();
    EXPECT_TRUE(held.extend());
    EXPECT_TRUE(rival_on(limited).try_acquire().busy());
    EXPECT_TRUE(rival_on(limited).try_acquire_for(20ms).busy());
    auto next = std::async(std::launch::async, [&] { return rival_on(limited).try_acquire_for(patience); });
    EXPECT_TRUE(of.polls || asleep(1));
    EXPECT_EQ(held.release(), release_result::released);
    held = next.get();
    EXPECT_TRUE(held);
    if (of.has_ttl) held.release_after(5s);
    EXPECT_EQ(server.must({"ACL", "LOG"}).size(), 0u) << server.must({"ACL", "LOG"});
}

OVER_EVERY_MODEL(Rights);

SUITE_OVER_EVERY_MODEL(ForeignKey);

TEST_P(ForeignKey, OfAnotherTypeIsNeverTakenAndStaysAsItIs) {
    const auto key = of.key_of(name);
    make_wrong_type(server, key);
    guard held;
    const stopwatch since_start;
    const auto failure = thrown_by([&] { held = make().try_acquire_for(30ms); });
    EXPECT_LT(since_start.elapsed(), 1s);
    EXPECT_FALSE(held);
    if (failure) {
        EXPECT_EQ(failure->reason(), errc::wrong_type);
        EXPECT_THAT(failure->what(), HasSubstr("\"" + key + "\""));
    }
    EXPECT_EQ(raw.must({"LLEN", key}), 1);
}

using KeyWithoutTtl = redis_fixture;

// A lock somebody made without a time is somebody's: only timeout_lock, whose book says so, gives it one.
TEST_F(KeyWithoutTtl, IsWaitedForAndLeftAsItIs) {
    client redis{server.url()};
    raw.set("lock:thing", "foreign");
    EXPECT_TRUE(ladder::naive_lock(redis, "thing").try_acquire_for(20ms).busy());
    EXPECT_TRUE(ladder::px_lock(redis, "thing").try_acquire_for(20ms).busy());
    EXPECT_EQ(raw.get("lock:thing"), "foreign");
    EXPECT_EQ(raw.pttl("lock:thing"), -1);
    EXPECT_TRUE(ladder::timeout_lock(redis, "thing", {.lease = {.ttl = 5s}}).try_acquire().busy());
    EXPECT_EQ(raw.get("lock:thing"), "foreign");
    EXPECT_GT(raw.pttl("lock:thing"), 4'000);
    EXPECT_LE(raw.pttl("lock:thing"), 5'000);
}

// TTL returns 0 in the last half second of a lock: that one has a time, though the book's first printing renewed it.
TEST_F(KeyWithoutTtl, ExpiringKeyIsNotMistakenForOne) {
    client redis{server.url()};
    const ladder::timeout_lock lock{redis, "thing", {.lease = {.ttl = 60s}}};
    raw.set("lock:thing", "dead", 400ms);
    EXPECT_TRUE(lock.try_acquire_for(10s));
}

}  // namespace
}  // namespace tranca::testing
