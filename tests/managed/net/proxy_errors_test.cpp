// Tests the handling of error replies that come from a proxy instead of from Redis.
#include "managed/support/script_calls.hpp"

namespace tranca::testing {
namespace {

/// A proxy that can answer every command with an error, as Envoy does while its upstream is down.
class failing_proxy : public tcp_proxy {
public:
    using tcp_proxy::tcp_proxy;

    void fail_with(const std::string& text) {
        reply_with(always_error(text));
        forget_commands();
    }

    void recover() {
        reply_with({});
        reset_connections();  // Connections that were opened during the outage have no upstream.
    }
};

class ProxyError : public redis_fixture, public ::testing::WithParamInterface<const char*> {
protected:
    [[nodiscard]] bool has_rejected_scripts(std::size_t count) {
        return eventually(generous_timeout, [&] { return proxy.commands(named("EVAL.*")) >= count; });
    }

    failing_proxy proxy{server.tcp()};
    const client redis{proxy.url()};
    const mutex lock{redis, "a", {.ttl = 60s}};
};

TEST_P(ProxyError, DoesNotEndAWait) {
    raw.set("lock:a", "foreign");
    auto waiter = std::async(std::launch::async, [&] { return lock.acquire(); });
    EXPECT_TRUE(wait_until_queued(1));
    proxy.fail_with(GetParam());
    EXPECT_TRUE(has_rejected_scripts(4));
    raw.del("lock:a");
    proxy.recover();
    EXPECT_TRUE(waiter.get());
}

TEST_P(ProxyError, DoesNotDropARelease) {
    auto held = lock.acquire();
    proxy.fail_with(GetParam());
    auto release = std::async(std::launch::async, [&] { return held.release(); });
    EXPECT_TRUE(has_rejected_scripts(3));
    proxy.recover();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return raw.exists("lock:a") == 0; }));
}

TEST_P(ProxyError, DoesNotEndALease) {
    auto held = mutex(redis, "a", {.ttl = 20s, .renew_every = 30ms}).acquire();
    proxy.fail_with(GetParam());
    EXPECT_TRUE(has_rejected_scripts(3));
    const auto expiry = raw.expires_at("lock:a");
    proxy.recover();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return raw.expires_at("lock:a") > expiry; }));
    EXPECT_EQ(held.release(), release_result::released);
}

INSTANTIATE_TEST_SUITE_P(Texts, ProxyError, ::testing::Values("upstream failure", "ERR Connection refused"));

using ErrorReplies = ProxyError;

TEST_F(ErrorReplies, UnknownErrorIsRetriedWithBackoffUntilDeadline) {
    EXPECT_TRUE(lock.acquire());
    proxy.fail_with("the backend has gone fishing");
    const stopwatch since_start;
    const auto failure = error_of([&] { return lock.try_acquire_for(700ms); });
    EXPECT_GE(since_start.elapsed(), 700ms);
    EXPECT_EQ(failure.reason(), errc::unavailable);
    EXPECT_THAT(failure.what(), HasSubstr("gone fishing"));
    EXPECT_TRUE(failure.temporary());
    EXPECT_TRUE(failure.in_doubt()) << "the proxy may have forwarded the command";
    // The client retries after backoffs of 20, 40, 80, 160 and 320 ms, and once more at the deadline.
    EXPECT_THAT(proxy.commands(script_call(scripts::mutex_acquire)), AllOf(::testing::Ge(1U), ::testing::Le(6U)));
}

TEST_F(ErrorReplies, PermanentErrorEndsWaitImmediately) {
    EXPECT_TRUE(lock.acquire());
    for (const auto& [text, reason] : {std::pair{"NOPERM no permissions", errc::no_permission},
                                       {"WRONGTYPE Operation against a key", errc::wrong_type},
                                       {"ERR syntax error", errc::server},
                                       {"unsupported command 'set'", errc::server},
                                       {"ERR user_script:1: attempt to compare nil with number", errc::server}}) {
        proxy.fail_with(text);
        EXPECT_TRUE(fails_with(reason, text, [&] { return lock.try_acquire_for(generous_timeout); }));
        EXPECT_EQ(proxy.commands(script_call(scripts::mutex_acquire)), 0U) << text;
    }
}

TEST_F(ErrorReplies, UnknownErrorForUserCommandIsPermanent) {
    client own{server.url()};
    EXPECT_TRUE(fails_with(errc::server, "no such key", [&] { return own.command("RENAME", "a", "b"); }));
}

}  // namespace
}  // namespace tranca::testing
