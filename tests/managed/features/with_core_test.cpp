// Tests that compare the managed locks with the core, or use both on the same lock.
#include "core/core_fixture.hpp"

namespace tranca::testing {
namespace {

using CoreConnection = core_fixture;

TEST_F(CoreConnection, AcceptsTheSameAddressesAsTheManagedClient) {
    const acl_user user{server, "app", {"~*", "+@all"}};
    const auto tcp = server.tcp().text();
    for (const auto& url : {tcp, "redis://%61pp:" + user.password() + "@" + tcp + "/3?command_timeout=5s",
                            "unix://" + server.unix_socket().path + "?db=4"}) {
        tranca::connection own{url};
        client other{url};
        own.command({"SET", "url", url});
        EXPECT_EQ(other.command("GET", "url").text(), url);
        EXPECT_EQ(own.command({"ACL", "WHOAMI"}).text(), other.command("ACL", "WHOAMI").text());
    }
    EXPECT_EQ(client("127.0.0.1", server.port()).command("GET", "url").text(), tcp);
    EXPECT_EQ(client(tcp, {}).where().port, server.port());
    EXPECT_TRUE(fails_with(errc::invalid_argument, "port", [] { return client{"localhost", 70'000}; }));
    EXPECT_EQ(tranca::connection_options::parse("redis://[::1]?connect_timeout=7s").connect_timeout, 7s);
}

TEST(Url, IsRejectedIfItsEnvironmentVariableIsUnset) {
    const char* const unset = std::getenv("TRANCA_UNSET_VARIABLE");
    EXPECT_TRUE(fails_with(errc::invalid_url, [&] { return client{unset}; }));
    EXPECT_TRUE(fails_with(errc::invalid_url, [&] { return endpoint::parse(unset); }));
    EXPECT_TRUE(fails_with(errc::invalid_url, [&] { return tranca::connection_options::parse(unset); }));
}

TEST(Host, IsRejectedIfItsEnvironmentVariableIsUnset) {
    const char* const unset = std::getenv("TRANCA_UNSET_VARIABLE");
    EXPECT_TRUE(fails_with(errc::invalid_argument, "host", [&] { return client{unset, 6379}; }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, "host", [&] { tranca::connection{unset, 6379}; }));
}

// The managed locks fix the failure modes of the last lock and the last semaphore.
class ManagedLocks : public core_fixture {
protected:
    const client first{proxy.url()}, second{server.url()};
};

TEST_F(ManagedLocks, RejectsTheWriteOfAPausedHolder) {
    const auto paused = mutex{first, "thing"}.acquire();
    raw.del("lock:thing");
    const auto next = mutex{second, "thing"}.acquire();
    EXPECT_TRUE(fenced_write(second, "ledger", *next.fence(), "next"));
    EXPECT_FALSE(fenced_write(first, "ledger", *paused.fence(), "paused"));
}

TEST_F(ManagedLocks, SemaphoreHasNoSecondStepToOvertake) {
    const semaphore permits{first, "thing", 1};
    permits.acquire().release();
    proxy.forget_commands();
    const auto held = permits.acquire();
    EXPECT_EQ(proxy.commands().size(), 1U);
}

// The release of a core lock notifies nobody, which a waiter has to infer from the owner token.
TEST_F(ManagedLocks, MutexPollsForAPxLock) {
    auto core_holder = tranca::px_lock{redis, "thing", {60s}}.acquire();
    EXPECT_THAT(core_holder.owner_token(), HasSubstr(os::host_label() + ':' + std::to_string(::getpid())));
    const auto releaser = call_after(500ms, [&] { core_holder.release(); });
    EXPECT_TRUE(takes_between(400ms, 1'500ms, [&] { EXPECT_TRUE(mutex(second, "thing").try_acquire_for(10s)); }));
}

TEST_F(ManagedLocks, MutexSharesItsKeyWithPxLock) {
    auto core_holder = tranca::px_lock{redis, "thing"}.acquire();
    EXPECT_TRUE(mutex(second, "thing").try_acquire().empty());
    core_holder.release();
    const auto held = mutex{second, "thing"}.try_acquire();
    EXPECT_TRUE(held);
    EXPECT_TRUE(tranca::px_lock(redis, "thing").try_acquire().empty());
}

TEST_F(CoreConnection, LeavesNoWaiterAndNoHolderInTheCountersAfterARunWithFaults) {
    const counters metrics;
    const tranca::connection faulty{options_for(proxy.where(), 300ms)};
    faulty.on_event(metrics);
    std::atomic<std::uint64_t> next_seed{seed("counters")};
    const deadline end{5s};
    const auto work = [&] {
        std::mt19937_64 random{++next_seed};
        const auto hold = [&](auto held) {
            std::this_thread::sleep_for(random() % 10 == 0 ? 400ms : 5ms);
            const auto way = random() % 4;
            if (way == 0) held.commit({{"INCR", "done"}});
            if (way == 1) held.extend();
            if (way == 2) static_cast<void>(held.detach());
        };
        while (!end.expired()) {
            static_cast<void>(thrown_by([&] {
                auto held = px_lock{faulty, std::to_string(random() % 16), {300ms}}.try_acquire_for(100ms);
                if (random() % 2 == 0) hold(std::move(held));
                else hold(renewing_guard{std::move(held)});
            }));
            std::this_thread::sleep_for(5ms);
        }
    };
    {
        const joining_thread workers{[&] { run_on_threads(8, work); }};
        while (!end.expired()) {
            proxy.swallow_reply();
            std::this_thread::sleep_for(200ms);
            raw.flush();
            proxy.refuse_connections();
            proxy.reset_connections();
            std::this_thread::sleep_for(200ms);
            proxy.pass();
        }
    }
    using enum event::kind;
    EXPECT_GT(metrics.count(failed), 0U);
    EXPECT_GT(metrics.count(lease_lost), 0U);
    EXPECT_EQ(metrics.count(asked),
              metrics.count(acquired) + metrics.count(busy) + metrics.count(failed) + metrics.count(in_doubt));
    EXPECT_EQ(metrics.count(acquired), metrics.count(released) + metrics.count(release_expired) +
                                           metrics.count(release_taken) + metrics.count(release_unknown));
    EXPECT_EQ(metrics.waiting(), 0U);
    EXPECT_EQ(metrics.held(), 0U);
}

}  // namespace
}  // namespace tranca::testing
