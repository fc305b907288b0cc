// Tests quorum_mutex with dead, frozen, slow or misconfigured masters. A faulty minority is tolerated, and a faulty
// majority causes an error instead of a hang.
#include <deque>

#include <tranca/managed/detail/runtime/client_state.hpp>

#include "managed/features/quorum_fixture.hpp"
#include "managed/support/event_loop.hpp"

namespace tranca::testing {
namespace {

/// Acquires and releases five times with a 2 s quorum timeout, and returns the duration of the slowest cycle.
milliseconds longest_cycle(const quorum_clients& mine) {
    milliseconds longest{0};
    const auto lock = mine.lock(quorum_with_ttl(4s, 2s));
    for (int i = 0; i < 5; ++i) {
        const stopwatch since_start;
        auto held = lock.try_acquire();
        EXPECT_TRUE(held);
        EXPECT_EQ(held.release(), release_result::released);
        longest = std::max(longest, since_start.elapsed_ms());
    }
    return longest;
}

constexpr milliseconds short_time = 1s;

/// Revokes the permission to run scripts, as if this one server's ACL were misconfigured.
fault without_scripts(redis_server& server) {
    server.checked_command({"ACL", "SETUSER", "default", "-eval", "-evalsha"});
    return fault{[&server] { server.checked_command({"ACL", "SETUSER", "default", "+eval", "+evalsha"}); }};
}

struct master_state {
    const char* name;
    fault (*begin)(redis_server&);
};

class MinorityOfAQuorum : public quorum_fixture, public ::testing::WithParamInterface<master_state> {};

TEST_P(MinorityOfAQuorum, FaultyMasterIsToleratedAndVotesAgainAfterRecovery) {
    EXPECT_LT(longest_cycle(mine), short_time);
    {
        const auto injected = GetParam().begin(node(0));
        EXPECT_LT(longest_cycle(mine), short_time);
        EXPECT_LT(longest_cycle(quorum_clients{urls(3)}), short_time);
    }
    EXPECT_TRUE(eventually(generous_timeout, [&] { return !exists(0); }));
    node(1).sigkill();  // A majority now requires the recovered master.
    EXPECT_TRUE(mine.lock().try_acquire_for(generous_timeout));
}

// contract/server_states_test.cpp covers the other error replies.
INSTANTIATE_TEST_SUITE_P(That, MinorityOfAQuorum,
                         ::testing::Values(master_state{"IsDead", unreachable}, master_state{"IsFrozen", frozen},
                                           master_state{"HasNoReplicas", no_replicas},
                                           master_state{"RejectsScripts", without_scripts},
                                           master_state{"HasTooManyClients",
                                                        [](redis_server& server) {
                                                            kill_connections(server);
                                                            return too_many_clients(server);
                                                        }}),
                         [](const auto& shown) { return shown.param.name; });

using QuorumFaults = quorum_fixture;

TEST_F(QuorumFaults, OneSlowOrInvalidMasterCausesNoDelay) {
    tcp_proxy slow{node(0).tcp()};
    slow.delay_replies(2'000ms);
    tcp_proxy closed{node(0).tcp()};
    closed.refuse_connections();
    const full_listener unresponsive;
    const fake_server web{always("HTTP/1.1 400 Bad Request\r\n\r\n")};
    const fake_server canned{always("*2\r\n:1\r\n:1\r\n")};
    for (const auto& url : {slow.url(), closed.url(), unresponsive.url(), web.url(), canned.url()})
        EXPECT_LT(longest_cycle(quorum_clients{{url, node(1).url(), node(2).url()}}), short_time) << url;
}

TEST_F(QuorumFaults, BrokenIdleConnectionsAreHarmless) {
    EXPECT_LT(longest_cycle(mine), short_time);
    for (std::size_t i = 0; i < 3; ++i)
        node(i).restart();
    EXPECT_LT(longest_cycle(mine), short_time);
}

// The two broken connections fail at different times, and the attempt needs both of their masters.
TEST_F(QuorumFaults, ReconnectsToEachMasterWithinOneTry) {
    tcp_proxy near{node(1).tcp()};
    tcp_proxy distant{node(2).tcp()};
    const quorum_clients masters{{node(0).url(), near.url(), distant.url()}};
    const auto lock = masters.lock();
    held_on_all(lock, 3).release();
    std::this_thread::sleep_for(100ms);  // The last reply arrives in the background.

    node(0).sigkill();
    near.swallow_reply();
    distant.hold(any_command());
    const auto late_reset = call_after(200ms, [&] { distant.reset_held(); });
    EXPECT_TRUE(lock.try_acquire());
}

// The request stays in a connection that times out after 500 ms, so the release overtakes it on a new one. The timeout
// comes either while the lock is held, or before the second master has completed the majority.
TEST_F(QuorumFaults, AcquireThatReachesOneMasterAfterTheReleaseIsReleasedAgain) {
    for (const auto delay_of_majority : {0ms, 700ms}) {
        tcp_proxy second{node(1).tcp()};
        tcp_proxy third{node(2).tcp()};
        const quorum_clients slow{{node(0).url(), second.url(), third.url() + short_timeouts}};
        const auto lock = slow.lock(quorum_with_ttl(60s));
        held_on_all(lock, 3).release();
        second.delay_replies(delay_of_majority, "SET");
        third.hold("SET");
        auto held = lock.acquire();
        ASSERT_TRUE(third.wait_until_held(generous_timeout));
        std::this_thread::sleep_for(1s);
        EXPECT_EQ(held.release(), release_result::released);
        state_of(slow[2])->drain();

        monitor_reader monitor{node(2)};
        third.forward_held();
        ASSERT_TRUE(eventually(generous_timeout, [&] { return std::ranges::count(monitor.take_names(), "SET") > 0; }));
        ASSERT_TRUE(eventually(30s, [&] { return !exists(2); })) << delay_of_majority.count();
    }
}

// An unreachable majority must be reported as an error with its cause, not as a busy lock.
TEST_F(QuorumFaults, ErrorNamesTheDeadMajority) {
    node(0).sigkill();
    node(1).sigkill();
    const auto failure = error_of([&] { return mine.lock().try_acquire_for(500ms); });
    EXPECT_EQ(failure.reason(), errc::connect_failed);
    EXPECT_FALSE(failure.in_doubt());
    EXPECT_THAT(failure.text(),
                ::testing::ContainsRegex(std::to_string(node(0).port()) + "|" + std::to_string(node(1).port())));
    EXPECT_THAT(failure.text(), HasSubstr("of 3 servers replied"));
    EXPECT_TRUE(eventually(generous_timeout, [&] { return !exists(2); }));
}

// The healthy masters reply only after the others have refused their connections.
class QuorumWithoutAMajority : public quorum_fixture {
protected:
    QuorumWithoutAMajority() {
        for (std::size_t i = 0; i < 5; ++i) {
            proxies.emplace_back(node(i).tcp()).delay_replies(10ms);
            all.push_back(proxies.back().url());
        }
    }

    void disconnect(std::initializer_list<std::size_t> masters) {
        for (const auto master : masters) {
            proxies[master].refuse_connections();
            proxies[master].reset_connections();
        }
    }

    /// Returns the text of the error from acquire(). A wait that does not give up is stopped.
    [[nodiscard]] static std::string error_of_acquire(const quorum_mutex& lock) {
        std::stop_source stop;
        auto waiter =
            std::async(std::launch::async, [&] { return error_of([&] { return lock.acquire(stop.get_token()); }); });
        waiter.wait_for(5s);
        stop.request_stop();
        return waiter.get().text();
    }

    std::deque<tcp_proxy> proxies;
    std::vector<std::string> all;
};

TEST_F(QuorumWithoutAMajority, ThrowsUntilAMajorityHasRepliedInAnyOrder) {
    disconnect({0, 1, 2});
    for (std::size_t rotation = 0; rotation < all.size(); ++rotation) {
        std::rotate(all.begin(), all.begin() + 1, all.end());
        const quorum_clients masters{all};
        const auto lock = masters.lock();
        EXPECT_THAT(error_of_acquire(lock), HasSubstr("2 of 5 servers replied"));
        EXPECT_THAT(error_of_acquire(lock), HasSubstr("2 of 5 servers replied"));
        EXPECT_TRUE(fails_with(errc::connect_failed, "2 of 5", [&] { return lock.try_acquire(); }));
        EXPECT_TRUE(fails_with(errc::connect_failed, "2 of 5", [&] { return lock.try_acquire_for(100ms); }));
    }
}

TEST_F(QuorumWithoutAMajority, FailsAnAsynchronousWaitWithoutADeadline) {
    disconnect({0, 2, 4});
    event_loop events;
    const quorum_clients masters{all};
    std::exception_ptr failure;
    async::acquire(masters.lock(), milliseconds::max(), events.executor(),
                   [&](auto thrown, auto) { failure = thrown; });
    ASSERT_TRUE(events.run_until(5s, [&] { return failure != nullptr; }));
    EXPECT_TRUE(fails_with(errc::connect_failed, "2 of 5", [&] { std::rethrow_exception(failure); }));
}

TEST_F(QuorumWithoutAMajority, ThrowsIfTheMajorityHangsFromTheStart) {
    const full_listener never_accepts;
    all[0] = never_accepts.url();
    proxies[2].black_hole(direction::to_client);
    proxies[4].black_hole(direction::to_client);
    const quorum_clients masters{all};
    EXPECT_THAT(error_of_acquire(masters.lock({})), HasSubstr("2 of 5 servers replied"));
}

TEST_F(QuorumWithoutAMajority, DoesNotCountTheRepliesToAnEarlierCall) {
    disconnect({0, 1, 2});
    const quorum_clients masters{all};
    EXPECT_THAT(error_of_acquire(masters.lock()), HasSubstr("2 of 5 servers replied"));
    disconnect({3});
    EXPECT_THAT(error_of_acquire(masters.lock()), HasSubstr("1 of 5 servers replied"));
}

TEST_F(QuorumWithoutAMajority, DoesNotMistakeDistantMastersForUnreachableOnes) {
    for (std::size_t i = 0; i < 3; ++i)
        proxies[i].delay_replies(300ms);
    const quorum_clients masters{all};
    EXPECT_TRUE(masters.lock({}).acquire());
}

TEST_F(QuorumWithoutAMajority, AllowsEachMasterItsConnectTimeout) {
    for (std::size_t i = 0; i < 3; ++i) {
        proxies[i].delay_replies(3'000ms, "SELECT");
        all[i] += "/1?command_timeout=1s&connect_timeout=5s";
    }
    const quorum_clients masters{all};
    EXPECT_TRUE(masters.lock({}).acquire());
}

TEST_F(QuorumWithoutAMajority, WaitsOnceAMajorityHasReplied) {
    disconnect({0, 1});
    const quorum_clients masters{all};
    const auto lock = masters.lock();
    lock.acquire().release();
    disconnect({2});
    EXPECT_TRUE(fails_with(errc::connect_failed, "2 of 5", [&] { return lock.try_acquire(); }));
    const auto recovery = call_after(3s, [&] { proxies[0].accept_connections(); });
    EXPECT_TRUE(lock.acquire());
}

TEST_F(QuorumFaults, FrozenMajorityIsAnErrorInDoubt) {
    static_cast<void>(held_on_all(mine.lock(), 3).release());
    {
        const std::array silence{frozen(node(0)), frozen(node(1))};
        const stopwatch since_start;
        const auto failure = error_of([&] { return mine.lock(quorum_with_ttl(30s, 200ms)).try_acquire(); });
        EXPECT_LT(since_start.elapsed(), 2s);
        EXPECT_EQ(failure.reason(), errc::timeout);
        EXPECT_TRUE(failure.in_doubt());
    }
    // A release was pipelined behind each acquire.
    EXPECT_TRUE(eventually(generous_timeout, [&] { return holding(3) == 0; }));
}

TEST_F(QuorumFaults, WaitSurvivesABrieflyFrozenMajority) {
    static_cast<void>(held_on_all(mine.lock(), 3).release());
    std::array silence{frozen(node(0)), frozen(node(1))};
    const std::jthread end{[&] {
        std::this_thread::sleep_for(300ms);  // This exceeds the quorum timeout, but not the command timeout.
        for (auto& each : silence)
            each.end();
    }};
    EXPECT_TRUE(mine.lock(quorum_with_ttl(30s, 50ms)).acquire());
}

// The ACL user most likely lacks the permission on all masters, so retrying would not help.
TEST_F(QuorumFaults, FailsImmediatelyIfAMajorityRejectsScripts) {
    const std::array restrictions{without_scripts(node(0)), without_scripts(node(1))};
    const stopwatch since_start;
    EXPECT_TRUE(fails_with(errc::no_permission, [&] { return mine.lock().try_acquire_for(60s); }));
    EXPECT_LT(since_start.elapsed(), 10s);
    EXPECT_EQ(holding(3), 0u);
}

TEST_F(QuorumFaults, TryAcquireAndExtendRespectTheTimeoutWithAFrozenMajority) {
    auto all = urls(3);
    for (auto& url : all)
        url += "?command_timeout=30s";
    const quorum_clients holder{all}, newcomer{all};
    const auto options = quorum_with_ttl(60s, 500ms);
    auto held = holder.lock(options).try_acquire_for(generous_timeout);
    const std::array silence{frozen(node(0)), frozen(node(1))};
    const stopwatch since_start;
    EXPECT_TRUE(fails_with(errc::timeout, [&] { return held.extend(); }));
    EXPECT_TRUE(fails_with(errc::timeout, [&] { return newcomer.lock(options).try_acquire(); }));
    EXPECT_LT(since_start.elapsed(), 10s);
}

// If failed attempts stored fencing tokens, they could keep the winner from storing its own within three requests.
TEST_F(QuorumFaults, BusyAttemptStoresNoFencingToken) {
    for (std::size_t i = 0; i < 3; ++i)
        occupy(i);
    EXPECT_TRUE(mine.lock().try_acquire().empty());
    for (std::size_t i = 0; i < 3; ++i)
        EXPECT_EQ(node(i).checked_command({"EXISTS", fence_key}), 0);
}

}  // namespace
}  // namespace tranca::testing
