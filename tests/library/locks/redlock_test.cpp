// What a redlock does with several masters. primitives_test.cpp runs the shared suite on a quorum of one.
#include <span>

#include <tranca/detail/quorum/ballot.hpp>

#include "library/fixtures/event_recorder.hpp"
#include "library/fixtures/library_fixture.hpp"
#include "support/documented_acl.hpp"

namespace tranca::testing {
namespace {

/// Takes a character for each master: ? if it is pending, y for yes, n for no, and x if it has failed.
detail::tally tally_of(std::string_view votes) {
    using detail::vote;
    detail::tally result{votes.size()};
    for (std::size_t i = 0; i < votes.size(); ++i) {
        if (votes[i] == 'y') result.votes[i] = vote::yes;
        if (votes[i] == 'n') result.votes[i] = vote::no;
        if (votes[i] == 'x') result.votes[i] = vote::failed;
    }
    return result;
}

TEST(Tally, IsWonByMoreThanHalfOfAllMasters) {
    for (const auto* const votes : {"y", "yy", "yxy", "yyyn", "y?yxy"})
        EXPECT_TRUE(tally_of(votes).is_won()) << votes;
    for (const auto* const votes : {"?", "yn", "yxx", "yynn", "yy?xx"})
        EXPECT_FALSE(tally_of(votes).is_won()) << votes;
    EXPECT_TRUE(tally_of("yynx?").needs_more_votes(detail::request_kind::claim));
    EXPECT_FALSE(tally_of("ynnx?").needs_more_votes(detail::request_kind::claim));
}

TEST(QuorumInBraces, TakesAContainerForAllItsMasters) {
    struct server_group : std::vector<connection> {
        operator connection() const { return front(); }
    };
    const connection server{"redis://a"};
    const server_group twice{{server, server}};
    EXPECT_TRUE(fails_with(errc::invalid_argument, "twice", [&] { return quorum{twice}; }));
    EXPECT_NO_THROW(quorum{server});
    EXPECT_NO_THROW(quorum{"redis://a"});
}

TEST(Ballot, CountsOnlyTheKindOfReplyThatItsRequestExpects) {
    using detail::reply_format;
    const auto is_yes = [](reply_format format, int type, std::string text) {
        const auto answer = std::make_shared<redisReply>();
        answer->type = type;
        answer->str = text.data();
        answer->len = text.size();
        detail::ballot sent{{detail::request_kind::claim, format, "owner", {}}, 1};
        sent.record(0, reply{answer});
        return sent.result.is_won();
    };
    EXPECT_TRUE(is_yes(reply_format::flag, REDIS_REPLY_STATUS, "OK"));
    EXPECT_TRUE(is_yes(reply_format::stream_id, REDIS_REPLY_STRING, "1790000000000-0"));
    EXPECT_FALSE(is_yes(reply_format::flag, REDIS_REPLY_STRING, "1790000000000-0"));
    EXPECT_FALSE(is_yes(reply_format::stream_id, REDIS_REPLY_STATUS, "1790000000000-0"));
    EXPECT_FALSE(is_yes(reply_format::owner_check, REDIS_REPLY_STATUS, "OK"));
    EXPECT_FALSE(is_yes(reply_format::owner_check, REDIS_REPLY_STRING, "1"));
}

TEST(Ballot, KeepsTheFirstVoteOfAMaster) {
    detail::ballot sent{{request_kind::release, reply_format::owner_check, "owner", {}}, 1};
    sent.record(0, vote::failed);
    sent.record(0, vote::yes);
    EXPECT_FALSE(sent.result.is_won());
}

TEST(Tally, CountsAFailureNeitherAsAnAnswerNorAsADenial) {
    EXPECT_TRUE(tally_of("ynnxx").is_answered());
    EXPECT_FALSE(tally_of("yn?xx").is_answered());
    EXPECT_TRUE(tally_of("yn?xx").may_be_answered());
    EXPECT_FALSE(tally_of("y?xxx").may_be_answered());
    EXPECT_FALSE(tally_of("nnxxx").is_denied());
    EXPECT_TRUE(tally_of("nnnyy").is_denied());
    EXPECT_TRUE(tally_of("nnyy").is_denied());
}

TEST(Tally, IsTemporaryAndInDoubtIfOneFailureIs) {
    auto votes = tally_of("xxy");
    votes.failures[0] = error{errc::timeout, "silent", effect::in_doubt};
    votes.failures[1] = error{errc::no_permission, "forbidden"};
    const auto failure = votes.no_majority();
    EXPECT_TRUE(failure.temporary() && failure.in_doubt());
    EXPECT_THAT(failure.what(), AllOf(HasSubstr("2 of 3"), HasSubstr("silent"), HasSubstr("forbidden")));
}

class Redlock : public ::testing::Test {
protected:
    struct master {
        explicit master(std::size_t index) : server(empty_server(index)) {}

        redis_server& server;
        tcp_proxy proxy{server.tcp()};
    };

    void TearDown() override { heal(nodes); }

    [[nodiscard]] quorum connect() {
        std::vector<connection> all;
        for (const auto& each : nodes)
            all.emplace_back(options_for(each.proxy.where()));
        return quorum{all};
    }

    [[nodiscard]] std::span<master> first(std::size_t count) { return std::span{nodes}.first(count); }
    [[nodiscard]] std::span<master> last(std::size_t count) { return std::span{nodes}.last(count); }

    static void run_on(std::span<master> some, const command_args& command) {
        for (auto& each : some)
            each.server.checked_command(command);
    }
    static void occupy(std::span<master> some) { run_on(some, {"SET", lock_key, "another"}); }
    static void silence(std::span<master> some) {
        for (auto& each : some)
            each.proxy.black_hole(direction::to_server);
    }
    static void delay(std::span<master> some, milliseconds time) {
        for (auto& each : some)
            each.proxy.delay_replies(time);
    }
    static void disconnect(std::span<master> some) {
        for (auto& each : some) {
            each.proxy.refuse_connections();
            each.proxy.reset_connections();
        }
    }
    static void heal(std::span<master> some) {
        for (auto& each : some)
            each.proxy.pass();
    }

    /// Returns a digit for each master, which is 1 if that has the lock's key.
    [[nodiscard]] std::string keys() {
        std::string digits;
        for (auto& each : nodes)
            digits += std::to_string(each.server.checked_command({"EXISTS", lock_key}).integer);
        return digits;
    }
    [[nodiscard]] ::testing::AssertionResult keys_become(const std::string& expected) {
        if (eventually(generous_timeout, [&] { return keys() == expected; })) return ::testing::AssertionSuccess();
        return ::testing::AssertionFailure() << "the keys are " << keys();
    }
    [[nodiscard]] guard acquire_everywhere(const redlock& which) {
        auto held = which.acquire();
        EXPECT_TRUE(keys_become("11111"));
        return held;
    }

    std::array<master, 5> nodes{master{0}, master{1}, master{2}, master{3}, master{4}};
    const quorum masters = connect();
    const redlock lock{masters, "thing", {1h}}, rival{connect(), "thing", {1h}};
};

TEST_F(Redlock, RejectsBadMastersBeforeConnecting) {
    const auto url = nodes[0].proxy.url();
    const auto rejects = [](const char* reason, const detail::master_list& list) {
        return fails_with(errc::invalid_argument, reason, [&] { return quorum{list}; });
    };
    const auto forwarding = [&](delivery sends, thread_safety threads) {
        const auto run = [&](const auto& command, auto) { return connection{url}.pipeline({command}).back(); };
        return connection{function_adapter(run, sends, threads)};
    };
    const auto suitable = forwarding(delivery::at_most_once, thread_safety::thread_safe);
    EXPECT_TRUE(rejects("at least one", {}));
    EXPECT_TRUE(rejects("twice", {url, url + "/1"}));
    EXPECT_TRUE(rejects("twice", {"redis://a", "redis://b", "redis://c", "redis://b"}));
    EXPECT_TRUE(rejects("twice", {suitable, suitable}));
    EXPECT_TRUE(rejects("thread-safe", {forwarding(delivery::at_most_once, thread_safety::single_threaded)}));
    EXPECT_TRUE(rejects("at_most_once", {forwarding(delivery::may_resend, thread_safety::thread_safe)}));
    EXPECT_EQ(nodes[0].proxy.connections_seen(), 0U);
    EXPECT_TRUE(is_granted(redlock(quorum{{suitable}}, "thing").try_acquire()));
}

TEST_F(Redlock, TakesTwoUrlsInBracesForTwoMasters) {
    const auto a = nodes[0].server.url(), b = nodes[1].server.url();
    for (const auto& two :
         {quorum{{a.c_str(), b.c_str()}}, quorum({a.c_str(), b.c_str()}), quorum{{a, b.c_str()}},
          quorum{{connection{a}, connection{b}}}, quorum{std::vector{a, b}}, quorum{std::array{a.c_str(), b.c_str()}},
          quorum{a, b}, quorum{a.c_str(), b.c_str()}, quorum{connection{a}, b}}) {
        const auto held = redlock{two, "thing"}.acquire();
        EXPECT_EQ(keys(), "11000");
    }
    EXPECT_TRUE(fails_with(errc::invalid_argument, "twice", [] { return quorum{{"redis://a", "redis://a:6379"}}; }));
}

TEST_F(Redlock, NeedsAMajorityAndLeavesNoKeyWithoutOne) {
    occupy(first(3));
    EXPECT_TRUE(redlock(connect(), "thing").try_acquire().empty());
    EXPECT_EQ(keys(), "11100");
    run_on(first(1), {"DEL", lock_key});
    EXPECT_TRUE(is_granted(lock.try_acquire_for(generous_timeout)));
    EXPECT_TRUE(keys_become("01100"));
}

TEST_F(Redlock, SaysHowManyMastersHaveFailedAndWhy) {
    {
        const redlock own{connect(), "thing"};
        acquire_everywhere(own).release();
        ASSERT_TRUE(keys_become("00000"));
        disconnect(last(3));
        const auto failure = error_of([&] { return own.try_acquire(); });
        EXPECT_EQ(failure.reason(), errc::connect_failed);
        EXPECT_THAT(failure.what(), AllOf(HasSubstr(lock_key), HasSubstr("3 of 5"), HasSubstr("refused")));
    }
    EXPECT_EQ(keys(), "00000");
}

TEST_F(Redlock, DoesNotWaitForADeadSilentOrSlowMinority) {
    const auto use = [&] {
        auto held = lock.fenced().try_acquire();
        EXPECT_TRUE(rival.try_acquire().empty());
        EXPECT_TRUE(held.extend());
        EXPECT_EQ(held.release(), release_result::released);
    };
    delay(first(2), 3s);
    EXPECT_TRUE(takes_between(0ms, 1s, use));
    silence(first(2));
    EXPECT_TRUE(takes_between(0ms, 1s, use));
    disconnect(first(2));
    EXPECT_TRUE(takes_between(0ms, 1s, use));
}

TEST_F(Redlock, LetsSlowerMastersDecideASplitVote) {
    occupy(first(1));
    delay(first(3), 400ms);
    delay(last(2), 500ms);
    EXPECT_TRUE(is_granted(lock.try_acquire()));
}

TEST_F(Redlock, WaitsForSilentMastersInOnlyTheFirstSplitVote) {
    occupy(first(1));
    silence(last(2));
    EXPECT_TRUE(takes_between(0ms, 1s, [&] {
        for (int i = 0; i < 40; ++i)
            EXPECT_TRUE(lock.try_acquire().empty());
    }));
}

TEST_F(Redlock, PausesLongerAfterASplitVote) {
    occupy(last(3));
    delay(last(3), 100ms);
    EXPECT_TRUE(lock.try_acquire_for(3s).empty());
    EXPECT_LE(nodes[0].proxy.commands(named("SET")), 10U);
    EXPECT_LE(nodes[0].proxy.commands(matching_regex("return not")), 1U) << "only the last attempt may vote again";
}

TEST_F(Redlock, WaitsForFarMastersToDecideASplitVote) {
    occupy(first(1));
    delay(last(2), 70ms);
    for (int i = 0; i < 3; ++i) {
        EXPECT_TRUE(is_granted(lock.try_acquire()));
        std::this_thread::sleep_for(1s);
    }
}

TEST_F(Redlock, WaitsOnlyBrieflyForNearMastersThatFallSilent) {
    acquire_everywhere(lock).release();
    std::this_thread::sleep_for(200ms);
    occupy(first(1));
    silence(last(2));
    EXPECT_TRUE(takes_between(0ms, 400ms, [&] { EXPECT_TRUE(lock.try_acquire().empty()); }));
}

// Each of three rivals is next to another master, so their first votes are always split.
TEST_F(Redlock, GoesToOneOfSeveralSimultaneousCallers) {
    std::list<tcp_proxy> routes;
    std::vector<quorum> zones;
    for (std::size_t zone = 0; zone < 3; ++zone) {
        std::vector<std::string> urls;
        for (std::size_t i = 0; i < 3; ++i) {
            auto& route = routes.emplace_back(nodes[i].server.tcp());
            if (i != zone) route.delay_requests(20ms);
            urls.push_back(route.url());
        }
        zones.emplace_back(urls);
    }
    int races_with_a_winner = 0;
    for (int race = 0; race < 20; ++race) {
        std::array<guard, 3> guards;
        std::atomic<std::size_t> next{0};
        run_on_threads(3, [&] {
            const std::size_t own = next++;
            guards[own] = redlock{zones[own], "race" + std::to_string(race)}.try_acquire();
        });
        races_with_a_winner += std::ranges::count(guards, false, &guard::empty) == 1 ? 1 : 0;
    }
    EXPECT_GE(races_with_a_winner, 15);
}

TEST_F(Redlock, VotesAgainWithoutAWaitIfItsRivalsHaveWithdrawn) {
    lock.acquire().release();
    for (const bool is_wait : {false, true}) {
        ASSERT_TRUE(keys_become("00000"));
        occupy(last(3));
        delay(last(3), 100ms);
        const auto withdrawal = call_after(50ms, [&] { run_on(last(3), {"DEL", lock_key}); });
        EXPECT_TRUE(is_granted(is_wait ? lock.try_acquire_for(0s) : lock.try_acquire()));
        heal(nodes);
    }
}

TEST_F(Redlock, VotesOnceOnAHeldLockAndAtMostFiveTimes) {
    occupy(last(3));
    delay(last(3), 20ms);
    EXPECT_TRUE(lock.try_acquire().empty());
    EXPECT_EQ(nodes[0].proxy.commands("SET"), 1U);

    run_on(last(2), {"DEL", lock_key});
    heal(last(2));
    const auto one_full = out_of_memory(nodes[3].server), another_full = out_of_memory(nodes[4].server);
    // Each of the five votes takes 20 ms, and each pause between them at least twice as long.
    EXPECT_TRUE(takes_between(260ms, generous_timeout, [&] { EXPECT_TRUE(lock.try_acquire().empty()); }));
    EXPECT_EQ(nodes[0].proxy.commands("SET"), 6U);
}

TEST_F(Redlock, IsInDoubtIfAVoteFailsAfterASplitOne) {
    acquire_everywhere(lock).release();
    ASSERT_TRUE(keys_become("00000"));
    occupy(last(3));
    delay(last(3), 100ms);
    for (auto& each : nodes)
        each.proxy.hold(matching_regex("return not"));  // The query between two votes.
    auto failure = in_background([&] { return error_of([&] { return lock.try_acquire(); }); });
    ASSERT_TRUE(nodes[0].proxy.wait_until_held(generous_timeout));

    run_on(last(3), {"DEL", lock_key});
    const std::array full{out_of_memory(nodes[2].server), out_of_memory(nodes[3].server),
                          out_of_memory(nodes[4].server)};
    heal(nodes);
    EXPECT_TRUE(failure.get().in_doubt());
    EXPECT_FALSE(error_of([&] { return lock.try_acquire(); }).in_doubt()) << "a first vote";
}

TEST_F(Redlock, KeepsNoQueriesForASilentMaster) {
    occupy(first(3));
    silence(last(1));
    delay(first(3), 20ms);
    for (int i = 0; i < 20; ++i)
        EXPECT_TRUE(lock.try_acquire().empty());
    heal(nodes);
    std::this_thread::sleep_for(1s);
    EXPECT_EQ(nodes[3].proxy.commands(matching_regex("return not")), 20U);
    EXPECT_EQ(nodes[4].proxy.commands(matching_regex("return not")), 1U);
}

TEST_F(Redlock, KeepsNoBacklogForASilentMaster) {
    nodes[0].proxy.hold(any_command());
    lock.acquire().release();
    ASSERT_TRUE(nodes[0].proxy.wait_until_held(generous_timeout));
    const auto threads = thread_count();
    for (int i = 0; i < 50; ++i)
        EXPECT_TRUE(lock.acquire().extend());
    EXPECT_LE(thread_count(), threads);
    heal(nodes);
    disconnect(last(2));
    EXPECT_TRUE(is_granted(lock.try_acquire()));
    EXPECT_LT(nodes[0].proxy.commands().size(), 10U);
}

TEST_F(Redlock, RestsBetweenConnectsToADeadMaster) {
    std::atomic<int> connects{0};
    disconnect(first(1));
    const connection dead{[&] {
        ++connects;
        return plain_context(nodes[0].proxy.where()).release();
    }};
    const redlock own{quorum{{dead, connection{nodes[1].server.url()}, connection{nodes[2].server.url()}}}, "thing"};
    const stopwatch since_start;
    for (int i = 0; i < 100; ++i)
        own.acquire().release();
    EXPECT_LE(connects.load(), 2 + since_start.elapsed_ms() / 50ms);
}

TEST_F(Redlock, RepeatsAFailedReleaseBeforeItsNextRequest) {
    auto held = acquire_everywhere(lock);
    disconnect(first(3));
    held = {};
    EXPECT_TRUE(keys_become("11100"));
    heal(nodes);
    EXPECT_TRUE(is_granted(lock.try_acquire()));
    EXPECT_TRUE(keys_become("00000"));
}

TEST_F(Redlock, CatchesUpOnManyFailedReleasesInShortPipelines) {
    std::vector<guard> guards;
    for (int i = 0; i < 200; ++i)
        guards.push_back(redlock{masters, "job" + std::to_string(i), {1h}}.acquire());
    const auto has_keys = [&](int count) { return nodes[0].server.command({"DBSIZE"}) == count; };
    ASSERT_TRUE(eventually(generous_timeout, [&] { return has_keys(200); }));
    disconnect(first(1));
    guards.clear();
    std::this_thread::sleep_for(1s);

    heal(nodes);
    nodes[0].proxy.forget_commands();
    nodes[0].proxy.hold_reply(any_command());
    const auto held = lock.acquire();
    std::this_thread::sleep_for(1s);
    EXPECT_EQ(nodes[0].proxy.commands("EVAL"), 32U);
    nodes[0].proxy.forward_held();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return has_keys(1); }));
}

TEST_F(Redlock, SpendsLittleOnAMasterThatRejectsWrites) {
    std::vector ways{disk_error, demoted};
    const bool checks_replicas_in_scripts = !nodes[0].server.raw().info("redis_version").starts_with("6.");
    if (checks_replicas_in_scripts) ways.push_back(no_replicas);
    for (const auto reject : ways) {
        const auto outage = reject(nodes[0].server);
        const auto connections = nodes[0].proxy.connections_seen();
        nodes[0].proxy.forget_commands();
        for (int i = 0; i < 200; ++i) {
            lock.acquire().release();
            std::this_thread::sleep_for(10ms);
        }
        EXPECT_LE(nodes[0].proxy.commands().size(), 2 * 200U);
        EXPECT_LE(nodes[0].proxy.connections_seen() - connections, 100U);
    }
}

TEST_F(Redlock, SendsNoWonClaimToAMasterThatHasJustFailed) {
    silence(last(1));
    const auto unanswered = redlock{masters, "other"}.acquire();
    std::this_thread::sleep_for(200ms);
    const auto held = lock.acquire();
    disconnect(last(1));
    heal(nodes);
    std::this_thread::sleep_for(1s);
    EXPECT_EQ(keys(), "11110");
}

TEST_F(Redlock, IsReleasedAlthoughOneOfItsThreeMastersHasDied) {
    occupy(last(2));
    auto held = lock.acquire();
    disconnect(first(1));
    EXPECT_TRUE(fails_with(errc::connect_failed, "1 of 5", [&] { return held.extend(); }));
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(Redlock, WaitsForASlowMasterThatDecidesAnExtension) {
    auto held = acquire_everywhere(lock);
    occupy(first(2));
    delay(last(1), 1s);
    EXPECT_TRUE(held.extend());
}

// Before the last answer, the vote can no longer be won, but nobody knows yet that the lock is gone.
TEST_F(Redlock, WaitsForASlowMasterThatConfirmsALoss) {
    auto held = acquire_everywhere(lock);
    disconnect(first(1));
    occupy(last(3));
    delay(first(4), 400ms);
    delay(last(1), 500ms);
    EXPECT_FALSE(held.extend());
    EXPECT_EQ(held.release(), release_result::taken);
}

TEST_F(Redlock, IsNotRestoredByAnExtensionOfAMinority) {
    {
        auto held = acquire_everywhere({connect(), "thing"});
        run_on(first(3), {"DEL", lock_key});
        EXPECT_FALSE(held.extend());
        held.abandon();
    }
    EXPECT_EQ(keys(), "00011");
}

// What the holder sends while it is cut off arrives after an operator has deleted its keys. A rival may have had the
// lock by then.
TEST_F(Redlock, IsNotRestoredByAnUndecidedExtension) {
    std::vector<std::string> urls;
    for (const auto& each : nodes)
        urls.push_back(each.proxy.url() + "?command_timeout=200ms");
    auto held = acquire_everywhere({quorum{urls}, "thing", {1h}});
    silence(nodes);
    EXPECT_THROW(static_cast<void>(held.extend()), error);
    run_on(nodes, {"DEL", lock_key});
    std::this_thread::sleep_for(1s);
    heal(nodes);
    std::this_thread::sleep_for(1s);
    EXPECT_EQ(keys(), "00000");
    EXPECT_FALSE(held.extend());
}

TEST_F(Redlock, RestoresItsKeyOnceAWaiterHasWithdrawn) {
    auto held = acquire_everywhere(lock);
    occupy(first(1));
    EXPECT_TRUE(held.extend());
    std::this_thread::sleep_for(300ms);
    run_on(first(1), {"DEL", lock_key});
    EXPECT_TRUE(keys_become("11111"));
}

TEST_F(Redlock, RestoresItsKeyAlthoughAnEarlierRestoreFails) {
    auto held = acquire_everywhere(lock);
    run_on(first(1), {"DEL", lock_key});
    nodes[0].proxy.hold(matching_regex("'NX'"));
    EXPECT_TRUE(held.extend());
    ASSERT_TRUE(nodes[0].proxy.wait_until_held(generous_timeout));
    EXPECT_TRUE(held.extend());
    nodes[0].proxy.reset_held();
    EXPECT_TRUE(keys_become("11111"));
}

TEST_F(Redlock, SpacesTheRepeatsOfARestoreAlthoughOtherLocksAreExtended) {
    auto held = acquire_everywhere(lock), other = redlock{masters, "other"}.acquire();
    occupy(first(1));
    run_on(first(1), {"SET", "lock:other", "another"});
    EXPECT_TRUE(held.extend());
    const stopwatch since_start;
    for (int i = 0; i < 40; ++i)
        EXPECT_TRUE(other.extend());
    const auto sent = nodes[0].proxy.commands(matching_regex("'NX'[^]*lock:thing"));
    EXPECT_LE(static_cast<std::int64_t>(sent), 7 + since_start.elapsed_ms() / 50ms);
}

TEST_F(Redlock, SendsARestoreThatSucceedsOnlyOnce) {
    auto held = acquire_everywhere(lock);
    run_on(first(1), {"DEL", lock_key});
    EXPECT_TRUE(held.extend());
    std::this_thread::sleep_for(1s);
    EXPECT_EQ(nodes[0].proxy.commands(matching_regex("'NX'")), 1U);
}

TEST_F(Redlock, AsksOnlyTheFirstMajorityWhetherItIsFree) {
    std::vector<connection> all;
    for (const auto& each : nodes)
        all.emplace_back(options_for(each.proxy.where()));
    const majority_store store{std::make_shared<quorum_state>(all), "thing", {}};
    occupy(first(1));
    delay(last(2), 200ms);
    EXPECT_FALSE(store.is_free());
}

TEST_F(Redlock, ReportsWhyItCannotRecordAFence) {
    const redlock single{quorum{nodes[0].proxy.url()}, "thing"};
    nodes[0].proxy.hold(matching_regex("equal or smaller"));
    auto failure = in_background([&] { return error_of([&] { return single.fenced().try_acquire(); }); });
    ASSERT_TRUE(nodes[0].proxy.wait_until_held(generous_timeout));
    const auto full = out_of_memory(nodes[0].server);
    nodes[0].proxy.forward_held();
    EXPECT_EQ(failure.get().reason(), errc::out_of_memory);
    EXPECT_EQ(nodes[0].proxy.commands(matching_regex("set_with_fence")), 1U) << "the error is not a lost vote";
}

TEST_F(Redlock, GivesUpARestoreThatMeetsALastingKey) {
    auto held = acquire_everywhere(lock);
    occupy(first(1));
    EXPECT_TRUE(held.extend());
    std::this_thread::sleep_for(5s);
    EXPECT_EQ(nodes[0].proxy.commands(matching_regex("'NX'")), 16U);
}

TEST_F(Redlock, RepeatsNoRestoreWhileItsQuorumIsDestroyed) {
    auto held = acquire_everywhere({connect(), "thing"});
    occupy(first(1));
    EXPECT_TRUE(held.extend());
    held.abandon();
    EXPECT_TRUE(takes_between(0ms, 400ms, [&] { held = {}; }));
}

TEST_F(Redlock, RestoresNoKeyAfterItsRelease) {
    auto held = acquire_everywhere(lock);
    occupy(first(1));
    nodes[0].proxy.hold_reply(matching_regex("'NX'"));
    EXPECT_TRUE(held.extend());
    ASSERT_TRUE(nodes[0].proxy.wait_until_held(generous_timeout));
    held.release();
    run_on(first(1), {"DEL", lock_key});
    nodes[0].proxy.forward_held();
    std::this_thread::sleep_for(1s);
    EXPECT_EQ(keys(), "00000");
}

TEST_F(Redlock, CountsAnExtensionFromBeforeItsVote) {
    auto held = acquire_everywhere({masters, "thing", {10s, 0ms}});
    delay(nodes, 1s);
    const auto start = clock::now();
    EXPECT_TRUE(held.extend());
    EXPECT_LT(held.safe_until(), start + 10'500ms);
}

// A token would still be extended, because the delay is less than a tenth of the TTL.
TEST_F(Redlock, RejectsALateExtensionOfAGuard) {
    auto held = acquire_everywhere({masters, "thing", {20s}});
    std::this_thread::sleep_until(held.safe_until() - 1s);
    delay(nodes, 1'500ms);
    EXPECT_FALSE(held.extend());
    EXPECT_FALSE(held);
}

TEST_F(Redlock, RejectsALateExtensionOfAToken) {
    const redlock lasting{masters, "thing", {50s}};
    const auto detached = lasting.acquire().detach();
    delay(nodes, 4'700ms);
    EXPECT_TRUE(lasting.extend(detached));
    std::this_thread::sleep_for(5s);  // Lets the requests in the background finish.
    delay(nodes, 5'300ms);
    EXPECT_FALSE(lasting.extend(detached));
}

TEST_F(Redlock, SurvivesARollingRestartIfItIsRenewed) {
    const renewing_guard held{acquire_everywhere({masters, "thing", {3s}})};
    for (auto& each : nodes) {
        each.server.restart();
        ASSERT_TRUE(keys_become("11111"));
    }
    EXPECT_TRUE(held);
    EXPECT_TRUE(rival.try_acquire().empty());
    occupy(first(3));
    EXPECT_TRUE(eventually(generous_timeout, [&] { return !held; }));
}

TEST_F(Redlock, WorksAsALockable) {
    lockable mutex{redlock{masters, "thing", {2s}}};
    {
        const std::lock_guard held{mutex};
        std::this_thread::sleep_for(3s);
        EXPECT_TRUE(rival.try_acquire().empty());
    }
    EXPECT_TRUE(is_granted(rival.try_acquire_for(500ms)));
}

TEST_F(Redlock, RejectsACommitAndStaysHeld) {
    auto held = lock.acquire();
    EXPECT_TRUE(fails_with(errc::invalid_argument, "no single server", [&] { return held.commit({{"INCR", "n"}}); }));
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(Redlock, ReportsEventsToItsQuorum) {
    event_recorder events{masters};
    lock.acquire().release();
    EXPECT_EQ(events.take(), "asked acquired released");
    auto held = lock.acquire();
    occupy(nodes);
    EXPECT_FALSE(held.extend());
    held.release();
    EXPECT_EQ(events.take(), "asked acquired lease_lost release_taken");
    EXPECT_TRUE(lock.try_acquire().empty());
    EXPECT_EQ(events.take(), "asked busy");
}

TEST_F(Redlock, ExcludesHundredsOfThreadsAndGivesThemGrowingFences) {
    disconnect(first(1));
    std::atomic<int> started{0}, inside{0};
    std::atomic<std::uint64_t> last_fence{0};
    run_on_threads(200, [&] {
        const int number = started++;
        const auto held = (number % 2 == 0 ? lock : rival).fenced().acquire();
        EXPECT_EQ(++inside, 1);
        EXPECT_LT(last_fence.exchange(held.fence().value()), held.fence().value());
        std::this_thread::sleep_for(1ms);
        --inside;
    });
    EXPECT_TRUE(keys_become("00000"));
}

TEST_F(Redlock, KeepsFencesGrowingWithoutTheMasterWhoseClockIsAhead) {
    const auto ahead = std::to_string(wall_time() + 3'600'000) + "-62";
    run_on(first(1), {"XADD", detail::helper_key(lock_key, "fences"), ahead, "f", "1"});
    const auto next_fence = [&] { return redlock{connect(), "thing"}.fenced().acquire().fence().value(); };
    disconnect(last(2));
    const auto earlier = next_fence();
    EXPECT_GT(earlier, detail::fence_of(ahead));
    heal(nodes);
    disconnect(first(2));
    EXPECT_GT(next_fence(), earlier);
}

TEST_F(Redlock, RecordsNoFenceUnderTheKeyOfAnother) {
    const redlock single{quorum{nodes[0].proxy.url()}, "thing"};
    nodes[0].proxy.hold(matching_regex("equal or smaller"));
    auto attempt = in_background([&] { return single.fenced().try_acquire(); });
    ASSERT_TRUE(nodes[0].proxy.wait_until_held(generous_timeout));
    occupy(first(1));
    nodes[0].proxy.forward_held();
    EXPECT_TRUE(attempt.get().empty());
}

TEST_F(Redlock, CountsAFencedLeaseFromBeforeItsFirstVote) {
    const auto fenced = redlock{masters, "thing", {10s, 0ms}}.fenced();
    acquire_everywhere(fenced).release();
    ASSERT_TRUE(keys_become("00000"));
    delay(nodes, 1s);
    const auto start = clock::now();
    const auto held = fenced.acquire();
    EXPECT_LT(held.safe_until(), start + 10'500ms);
}

TEST_F(Redlock, GivesNoFenceUnlessAMajorityRecordsItUnderTheLock) {
    const auto fences = detail::helper_key(lock_key, "fences");
    const auto time = std::to_string(wall_time() + 3'600'000);
    const command_args take_the_same_fence{"XADD", fences, time + "-2", "f", "1"}, expire{"DEL", lock_key};
    disconnect(last(2));
    for (const auto& between_the_rounds : {take_the_same_fence, expire}) {
        run_on(nodes, {"FLUSHALL"});
        run_on(nodes, {"XADD", fences, time + "-0", "f", "1"});
        nodes[0].proxy.hold(matching_regex("equal or smaller"));
        auto attempt = in_background([&] { return lock.fenced().try_acquire(); });
        EXPECT_TRUE(nodes[0].proxy.wait_until_held(generous_timeout));
        run_on(first(1), between_the_rounds);
        nodes[0].proxy.forward_held();
        EXPECT_GT(attempt.get().fence().value(), detail::fence_of(time + "-2")) << "the token of a second vote";
        EXPECT_TRUE(keys_become("00000"));
    }
}

TEST_F(Redlock, NeedsOnlyThePermissionsInTheGuide) {
    for (const bool is_fenced : {false, true}) {
        auto rules = documented_commands(is_fenced ? "redlock::fenced()" : "redlock");
        rules.emplace_back("~lock:*");
        const acl_user a{nodes[0].server, "app", rules}, b{nodes[1].server, "app", rules};
        const redlock limited{quorum{{a.url(), b.url()}}, "thing"};
        auto held = (is_fenced ? limited.fenced() : limited).acquire();
        EXPECT_TRUE(held.extend());
        EXPECT_EQ(held.release(), release_result::released);
    }
}

TEST_F(Redlock, ReportsAWrongPasswordWithoutPrintingIt) {
    const quorum wrong{{nodes[0].server.url_as("nobody", "s3cret"), nodes[1].server.url()}};
    const auto failure = error_of([&] { return redlock{wrong, "thing"}.acquire(); });
    EXPECT_FALSE(failure.temporary());
    EXPECT_THAT(failure.what(), AllOf(HasSubstr("master 1"), ::testing::Not(HasSubstr("s3cret"))));
}

TEST_F(Redlock, StaysWithTheParentAfterFork) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    std::optional<redlock> inherited{{connect(), "thing"}};
    auto held = acquire_everywhere(*inherited);
    for (const bool uses_it : {false, true}) {
        child_process child{[&] {
            held = {};
            EXPECT_TRUE(!uses_it || inherited->try_acquire().empty());
            inherited.reset();  // Must not join the parent's threads.
        }};
        EXPECT_EQ(child.wait(generous_timeout), exited(0));
    }
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(Redlock, SendsTheQueuedReleasesOfAStaticQuorumAtExit) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    nodes[0].proxy.delay_replies(1'000ms, named("SET"));
    child_process child{[&] {
        EXPECT_EQ(std::atexit([] { std::_Exit(0); }), 0);  // Spares the static objects of the test program.
        static const quorum lasting = connect();
        static const auto held = redlock{lasting, "thing", {1h}}.acquire();
        std::this_thread::sleep_for(500ms);
        std::exit(1);
    }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
    EXPECT_EQ(nodes[0].proxy.commands(named("SET")), 1U);
    EXPECT_EQ(keys(), "00000");
}

TEST_F(Redlock, WithdrawsItsVotesBeforeItReportsABusyLock) {
    acquire_everywhere(lock).release();
    ASSERT_TRUE(keys_become("00000"));
    occupy(last(3));
    delay(last(3), 10ms);  // So that the free masters vote first.
    for (auto& each : first(2))
        each.proxy.delay_requests(20ms, named("EVAL"));
    EXPECT_TRUE(lock.try_acquire().empty());
    EXPECT_EQ(keys(), "00111");

    // A master that falls silent after its vote must not delay the caller until the timeout.
    nodes[0].proxy.hold("EVAL");
    EXPECT_TRUE(takes_between(0ms, 500ms, [&] { EXPECT_TRUE(lock.try_acquire().empty()); }));
    nodes[0].proxy.forward_held();
    EXPECT_TRUE(keys_become("00111"));
}

TEST_F(Redlock, WithdrawsAVoteThatArrivesAfterTheDecision) {
    acquire_everywhere(lock).release();
    ASSERT_TRUE(keys_become("00000"));
    occupy(last(3));
    delay(last(3), 5ms);  // So that the claim has reached the first master by then.
    nodes[0].proxy.hold_reply("SET");
    EXPECT_TRUE(takes_between(0ms, 45ms, [&] { EXPECT_TRUE(lock.try_acquire().empty()); }));
    ASSERT_TRUE(keys_become("10111"));
    nodes[0].proxy.forward_held();
    EXPECT_TRUE(keys_become("00111"));
}

TEST(Topology, IsRejectedByAQuorum) {
    for (const std::string url : {"redis-cluster://a", "redis-sentinel://a/name"}) {
        const std::vector<std::string> masters{"redis://b", url, "redis://c"};
        EXPECT_TRUE(fails_with(errc::invalid_argument, "failover", [&] { return quorum{masters}; }));
    }
}

}  // namespace
}  // namespace tranca::testing
