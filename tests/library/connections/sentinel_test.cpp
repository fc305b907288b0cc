// Connections through Sentinel. Fake servers give the stale and odd answers that real ones rarely do.
#include "library/fixtures/topology_checks.hpp"
#include "support/sentinel_fixture.hpp"

namespace tranca::testing {
namespace {

using RealSentinels = sentinel_fixture;

TEST_F(RealSentinels, ServeEveryPrimitive) {
    const connection redis{set.url() + "/3"};
    expect_every_primitive_to_work(redis, "thing");
    expect_handover_to_blocked_waiter(fifo_lock{redis, "queue"}, set.master(), [] {});
    EXPECT_THAT(set.master().raw().keys(), IsEmpty()) << "database 0 was used";
}

TEST_F(RealSentinels, ExplainAWrongUrl) {
    const auto sentinel = "127.0.0.1:" + std::to_string(set.sentinel_port(0));
    const px_lock lock{connection{sentinel}, "thing"};
    EXPECT_TRUE(fails_with(errc::server, "redis-sentinel://", [&] { return lock.try_acquire(); }));
    EXPECT_TRUE(fails_with(errc::unknown_master, "typo", [&] { connection{set.url() + "typo"}.connect(); }));
}

TEST_F(RealSentinels, AreNotNeededToKeepALease) {
    renewing_guard held{px_lock{connection{url}, "thing", {1'500ms}}.acquire()};
    for (std::size_t i = 0; i < sentinel_set::size; ++i)
        set.sentinel_process(i).freeze();
    std::this_thread::sleep_for(1'600ms);  // After two seconds, the sentinels would suspend failovers for thirty.
    EXPECT_TRUE(held);
    EXPECT_EQ(held.release(), release_result::released);
}

TEST(SentinelFailover, CarriesALeaseOverFromAKilledMaster) {
    sentinel_set set;
    const px_lock lock{connection{set.url()}, "thing", {5min}};
    auto held = lock.acquire();
    set.wait_until_healthy();
    const auto old_port = set.master_port();
    set.master().sigkill();
    auto& successor = set.wait_for_another_master(old_port);
    EXPECT_TRUE(lock.try_acquire().empty());
    held.commit({{"INCR", "done"}});
    EXPECT_EQ(successor.command({"GET", "done"}), "1");
}

TEST(SentinelFailover, LeavesALiveMasterWithTheDocumentedAcl) {
    if (is_redis_6_0()) GTEST_SKIP() << "a sentinel of Redis 6.0 has no ACLs";
    sentinel_set set{{.server_password = "admin", .sentinel_password = "other"}};
    for (std::size_t i = 0; i < sentinel_set::size; ++i) {
        set.server(i).checked_command(documented_user("first", {"| `px_lock`", "- On the servers"}));
        ASSERT_EQ(set.sentinel_command(i, documented_user("second", {"- On the sentinels"})), "OK");
    }
    const px_lock lock{connection{set.url("app:first@") + "?sentinel_user=app&sentinel_password=second"}, "thing"};
    expect_single_holder(lock);
    EXPECT_EQ(set.master().command({"ACL", "LOG"}).size(), 0U);
    EXPECT_EQ(set.sentinel_command(0, {"ACL", "LOG"}).size(), 0U);

    for (const auto& wrong : {set.url(":admin@"), set.url(":admin@") + "?sentinel_password=secret",
                              set.url(":secret@") + "?sentinel_password=other"}) {
        const auto failure = error_of([&] { connection{wrong}.connect(); });
        EXPECT_THAT(failure.what(),
                    AllOf(AnyOf(HasSubstr("NOAUTH"), HasSubstr("WRONGPASS")), Not(HasSubstr("secret"))));
    }

    set.wait_until_healthy();
    const auto old_port = set.master_port();
    set.fail_over();
    auto& successor = set.wait_for_another_master(old_port);
    std::this_thread::sleep_for(250ms);
    const auto held = lock.acquire();
    EXPECT_EQ(successor.command({"EXISTS", "lock:thing"}), 1);
}

class FakeSentinels : public ::testing::Test {
protected:
    [[nodiscard]] static responder naming(const auto& master, int epoch, milliseconds delay = 0ms) {
        return [port = master.where().port, epoch, delay](const seen_command& command) {
            if (command.arguments.back() != "name") return fake_reply{"+PONG\r\n"};
            if (command.arguments[1] == "SENTINELS") return fake_reply{"-NOPERM no permissions\r\n"};
            if (command.arguments[1] != "MASTER")
                return fake_reply{master_address_reply(port), ending::keep_open, delay};
            if (epoch == denied) return fake_reply{"-NOPERM no permissions\r\n"};
            return fake_reply{"*2\r\n$12\r\nconfig-epoch\r\n$1\r\n" + std::to_string(epoch) + "\r\n"};
        };
    }

    /// A sentinel with epoch 1 and a quorum of 2, which has not heard each of its peers for that long.
    [[nodiscard]] static responder hearing(const fake_server& master, const std::vector<milliseconds>& silences,
                                           bool has_restarted = false) {
        const auto field = [](const std::string& name, std::int64_t value) {
            return '+' + name + "\r\n:" + std::to_string(value) + "\r\n";
        };
        const auto state = "*4\r\n" + field("config-epoch", 1) + field("quorum", 2);
        auto peers = '*' + std::to_string(silences.size()) + "\r\n";
        for (const auto each : silences) {
            peers += "*6\r\n" + field("last-hello-message", each.count()) + field("last-ok-ping-reply", each.count());
            peers += field("last-ping-sent", has_restarted ? each.count() : 1);
        }
        return [state, peers, otherwise = naming(master, 1)](const seen_command& command) {
            if (command.text() == "SENTINEL MASTER name") return fake_reply{state};
            if (command.text() == "SENTINEL SENTINELS name") return fake_reply{peers};
            return otherwise(command);
        };
    }

    [[nodiscard]] static responder serving(const std::string& value, const std::string& role = "*1\r\n+master\r\n") {
        return [=](const seen_command& command) {
            return fake_reply{command.text() == "ROLE" ? role : '+' + value + "\r\n"};
        };
    }

    void all_reply(const responder& answer) {
        for (auto* each : {&first, &second, &third})
            each->reply_with(answer);
    }

    [[nodiscard]] std::string reached() const { return redis.command({"GET", "key"}).text(); }
    [[nodiscard]] std::string reached_after_check() const {
        std::this_thread::sleep_for(251ms);
        return reached();
    }

    static constexpr int denied = -1;
    fake_server old_master{serving("old")}, new_master{serving("new")};
    fake_server first{naming(old_master, 1)}, second{naming(old_master, 1)}, third{naming(old_master, 1)};
    const std::string url =
        "redis-sentinel://" + first.where().text() + ',' + second.where().text() + ',' + third.where().text() + "/name";
    connection redis{url};
};

TEST_F(FakeSentinels, OutvoteOneThatHasMissedAFailover) {
    for (auto* stale : {&first, &second, &third}) {
        all_reply(naming(new_master, 2));
        stale->reply_with(naming(old_master, 1));
        redis = connection{url};
        EXPECT_EQ(reached(), "new");
    }
}

// Nothing listens at the new address, so only the old master could answer.
TEST_F(FakeSentinels, AreFollowedToAnotherHostWithTheSamePort) {
    EXPECT_EQ(reached(), "old");
    const auto successor = master_address_reply(old_master.where().port, "127.0.0.2");
    all_reply([successor, otherwise = naming(old_master, 2)](const seen_command& command) {
        return command.text().starts_with("SENTINEL GET-MASTER") ? fake_reply{successor} : otherwise(command);
    });
    EXPECT_TRUE(fails_with(errc::connect_failed, "127.0.0.2", [&] { return reached_after_check(); }));
}

TEST_F(FakeSentinels, OutvoteHalfOfThemIfTheirNumberIsEven) {
    all_reply(naming(new_master, 2));
    first.reply_with(naming(old_master, 1));
    redis = connection{"redis-sentinel://" + first.where().text() + ',' + second.where().text() + "/name"};
    EXPECT_EQ(reached(), "new");
}

TEST_F(FakeSentinels, CannotLeadBackWithAStaleMinority) {
    all_reply(naming(new_master, 2));
    EXPECT_EQ(reached(), "new");
    all_reply(always("", ending::reset));
    first.reply_with(naming(old_master, 1));
    EXPECT_EQ(reached_after_check(), "new");
}

TEST_F(FakeSentinels, AreBelievedIfAMajorityHasLostItsEpoch) {
    all_reply(naming(old_master, 2));
    EXPECT_EQ(reached(), "old");
    all_reply(naming(new_master, 1));
    EXPECT_EQ(reached_after_check(), "new");
}

TEST_F(FakeSentinels, AreAskedOnceBeforeABurstAndNeverWhileIdle) {
    redis = connection{url + "?check_every=2s"};
    EXPECT_EQ(reached(), "old");
    all_reply(naming(new_master, 2, 50ms));
    std::this_thread::sleep_for(5s);
    run_on_threads(4, [&] { EXPECT_EQ(reached(), "new"); });
    EXPECT_EQ(first.commands(matching_regex("GET-MASTER")), 2U);
}

TEST_F(FakeSentinels, RetireAMasterEvenIfItsSuccessorIsAReplica) {
    EXPECT_EQ(reached(), "old");
    new_master.reply_with(serving("new", "*1\r\n+slave\r\n"));
    all_reply(naming(new_master, 2));
    EXPECT_TRUE(fails_with(errc::read_only, "replica", [&] { return reached_after_check(); }));
    new_master.reply_with(serving("new"));
    EXPECT_EQ(reached_after_check(), "new");
}

TEST_F(FakeSentinels, MayDenyTheOptionalCommands) {
    new_master.reply_with(serving("new", "-NOPERM no permissions\r\n"));
    all_reply(naming(new_master, denied));
    EXPECT_EQ(reached(), "new");
}

TEST_F(FakeSentinels, DelayOneLongCheckAndThreeShorterOnesIfTheyAllHang) {
    EXPECT_EQ(reached(), "old");
    all_reply(always(""));
    for (const auto delay : {1'500ms, 1'000ms, 1'000ms, 1'000ms, 0ms})
        EXPECT_TRUE(takes_between(delay, delay + 700ms, [&] { EXPECT_EQ(reached_after_check(), "old"); }));
}

TEST_F(FakeSentinels, AreAskedAfterTwoThatHangDespiteABriefFailure) {
    first.reply_with(always("", ending::reset));
    EXPECT_EQ(reached(), "old");
    std::this_thread::sleep_for(5s);
    all_reply(always(""));
    first.reply_with(naming(new_master, 2));
    EXPECT_EQ(reached(), "new");
}

TEST_F(FakeSentinels, DelayOnlyOneCheckIfAMinorityHangs) {
    EXPECT_EQ(reached(), "old");
    first.reply_with(always(""));
    EXPECT_TRUE(throughout(15s, [&] { return reached_after_check() == "old"; }));
    EXPECT_EQ(first.commands(matching_regex("GET-MASTER")), 2U);
}

TEST_F(FakeSentinels, NeverReceiveTheFetchedPasswordOfTheServers) {
    auto options = connection_options::parse(url);
    options.fetch_password = [] { return "s3cret"; };
    redis = connection{options};
    EXPECT_EQ(reached(), "old");
    EXPECT_EQ(old_master.commands(matching_regex("s3cret")), 1U);
    EXPECT_EQ(first.commands("AUTH"), 0U);
}

TEST_F(FakeSentinels, LeaveNoCommandInDoubt) {
    all_reply(always("", ending::reset));
    EXPECT_FALSE(error_of([&] { return reached(); }).in_doubt());
}

TEST_F(FakeSentinels, AreSkippedIfTheirAnswerIsMalformed) {
    for (const auto* odd : {"+OK\r\n", ":1\r\n", "*0\r\n", "*-1\r\n", "*1\r\n+a\r\n", "*2\r\n+a\r\n+b\r\n"}) {
        first.reply_with(always(odd));
        redis = connection{url};
        EXPECT_EQ(reached(), "old") << odd;
    }
}

TEST_F(FakeSentinels, BehindOneAddressCannotLeadAwayFromAWorkingMaster) {
    redis = connection{"redis-sentinel://" + first.where().text() + "/name?command_timeout=1s"};
    first.reply_with(naming(new_master, 2));
    EXPECT_EQ(reached(), "new");
    first.reply_with(naming(new_master, 0));
    EXPECT_EQ(reached_after_check(), "new");
    first.reply_with(naming(old_master, 1));
    EXPECT_EQ(reached_after_check(), "new");

    for (const auto& trouble : {always(""), always("", ending::reset), always_error("ERR max number of clients")}) {
        new_master.reply_with(trouble);
        EXPECT_THROW(static_cast<void>(reached_after_check()), error);
    }
    EXPECT_EQ(old_master.connections_seen(), 0U);
}

TEST_F(FakeSentinels, BehindOneAddressMayStartAnewOnceTheMasterIsGone) {
    std::optional<fake_server> doomed{serving("doomed")};
    redis = connection{"redis-sentinel://" + first.where().text() + "/name"};
    first.reply_with(naming(*doomed, 3));
    EXPECT_EQ(reached(), "doomed");
    doomed.reset();
    first.reply_with(naming(new_master, 2));
    EXPECT_EQ(reached(), "new");

    new_master.reply_with(serving("new", "*1\r\n+slave\r\n"));
    first.reply_with(naming(old_master, 1));
    EXPECT_EQ(reached_after_check(), "old");
}

TEST_F(FakeSentinels, BehindOneAddressMayLoseTheirEpoch) {
    redis = connection{"redis-sentinel://" + first.where().text() + "/name"};
    first.reply_with(naming(old_master, 3));
    EXPECT_EQ(reached(), "old");
    EXPECT_EQ(first.commands(matching_regex("SENTINELS")), 0U) << "an older ACL would log each denial";

    first.reply_with(hearing(new_master, {2s, 1min}));
    for (int check = 0; check < 2; ++check) {
        EXPECT_TRUE(fails_with(errc::connect_failed, "lower epoch", [&] { return reached_after_check(); }));
        std::this_thread::sleep_for(3s);
    }
    EXPECT_EQ(reached(), "new");
}

TEST_F(FakeSentinels, BehindOneAddressCannotLowerTheEpochWithoutAMajority) {
    redis = connection{"redis-sentinel://" + first.where().text() + "/name"};
    first.reply_with(naming(new_master, 2));
    EXPECT_EQ(reached(), "new");

    const auto restarted = hearing(old_master, {1s, 1s}, /*has_restarted=*/true);
    for (const auto& stale :
         {restarted, hearing(old_master, {}), hearing(old_master, {5s, 5s}), naming(old_master, 1)}) {
        first.reply_with(stale);
        EXPECT_EQ(reached_after_check(), "new");
    }
}

TEST_F(FakeSentinels, BehindOneAddressProbeAHungMasterOnlyOnceWhileTheyConfirmAnEpoch) {
    redis = connection{"redis-sentinel://" + first.where().text() + "/name"};
    first.reply_with(naming(old_master, 3));
    EXPECT_EQ(reached(), "old");
    old_master.reply_with(always(""));
    first.reply_with(hearing(new_master, {1s, 1s}));
    const auto earlier_probes = old_master.commands("ROLE");
    EXPECT_TRUE(eventually(6s, [&] { return !thrown_by([&] { return reached_after_check(); }); }));
    EXPECT_EQ(old_master.commands("ROLE"), earlier_probes + 1);
}

TEST_F(FakeSentinels, AreNotAskedAgainByThreadsThatHaveWaitedForACheck) {
    redis = connection{url + "?check_every=1ms&connect_timeout=20s"};
    first.reply_with(naming(old_master, 1, 2s));
    run_on_threads(200, [&] { EXPECT_EQ(reached(), "old"); });
    EXPECT_EQ(first.commands(matching_regex("GET-MASTER")), 1U);
}

TEST_F(FakeSentinels, BehindOneAddressCannotLeadBackBeforeTheSuccessorHasAnswered) {
    redis = connection{"redis-sentinel://" + first.where().text() + "/name"};
    EXPECT_EQ(reached(), "old");
    new_master.reply_with(always("", ending::reset));
    first.reply_with(naming(new_master, 2));
    EXPECT_THROW(static_cast<void>(reached_after_check()), error);
    new_master.reply_with(serving("new"));
    first.reply_with(naming(old_master, 1));
    EXPECT_EQ(reached_after_check(), "new");
}

TEST_F(FakeSentinels, AreAskedAtOnceIfTheMasterIsDemoted) {
    redis = connection{url + "?check_every=600s"};
    EXPECT_EQ(reached(), "old");
    old_master.reply_with(always_error("READONLY You can't write against a read only replica."));
    new_master.reply_with([](const seen_command& command) {
        return fake_reply{command.text() == "ROLE" ? "*1\r\n+master\r\n" : ":1\r\n"};
    });
    all_reply(naming(new_master, 2));
    EXPECT_TRUE(px_lock(redis, "thing").extend("token"));
}

TEST_F(FakeSentinels, AreNotAskedBecauseOfASlowCommand) {
    redis = connection{url + "?check_every=10s&command_timeout=100ms"};
    EXPECT_EQ(reached(), "old");
    old_master.reply_with(always(""));
    EXPECT_TRUE(fails_with(errc::timeout, old_master.where().text(), [&] { return reached(); }));
    old_master.reply_with(serving("old"));
    std::this_thread::sleep_for(1s);  // An early check would be due now.
    EXPECT_EQ(reached(), "old");
    EXPECT_EQ(first.commands(matching_regex("GET-MASTER")), 1U);
}

TEST_F(FakeSentinels, AppearInTheErrorOfAFormerMasterIfTheyRejectTheLogin) {
    const px_lock lock{redis, "thing"};
    EXPECT_EQ(reached(), "old");
    // The rejections are slow, which must not keep the sentinels from being asked again.
    all_reply([](const seen_command&) { return fake_reply{"-WRONGPASS invalid\r\n", ending::keep_open, 100ms}; });
    third.reply_with(always("", ending::reset));
    EXPECT_EQ(reached_after_check(), "old");

    for (const auto& trouble :
         {always_error("READONLY You can't write against a replica."), always("", ending::reset)}) {
        old_master.reply_with(trouble);
        EXPECT_THAT(error_of([&] { return lock.try_acquire(); }).what(), HasSubstr("WRONGPASS"));
        EXPECT_THAT(error_of([&] { return redis.command({"EVAL", "return 1", 0}); }).what(), HasSubstr("WRONGPASS"));
    }
    all_reply(naming(old_master, 1));
    std::this_thread::sleep_for(10s);
    EXPECT_THAT(error_of([&] { return reached(); }).what(), Not(HasSubstr("WRONGPASS")));
}

// Sentinels that time out around a failover. Both masters are proxies for one server, as if replication had no lag.
class LateSentinels : public FakeSentinels {
protected:
    LateSentinels() { all_reply(naming(master, 1)); }

    /// Answers as `otherwise` does, except for the checks that `is_late` selects by their number, which starts at 0.
    [[nodiscard]] static responder late_if(const std::function<bool(int)>& is_late, const responder& otherwise) {
        return [=, check = 0](const seen_command& command) mutable {
            if (command.text() != "SENTINEL GET-MASTER-ADDR-BY-NAME name") return otherwise(command);
            const int number = check++;
            return is_late(number) ? fake_reply{} : otherwise(command);
        };
    }

    [[nodiscard]] renewing_guard hold(milliseconds ttl) const {
        return renewing_guard{px_lock{redis, "thing", {ttl}}.acquire()};
    }

    redis_server& server{empty_server()};
    tcp_proxy master{server.tcp()}, successor{server.tcp()};
    const std::string one_address = "redis-sentinel://" + first.where().text() + "/name";
};

TEST_F(LateSentinels, CostNoLeaseIfOneDiesWithTheMaster) {
    // The address leads to the dead sentinel this many times in a row.
    for (const auto& each : {std::pair{10s, 2}, {30s, 6}}) {
        const auto ttl = each.first;
        const int timeouts = each.second;
        master.pass();
        first.reply_with(naming(master, 1));
        redis = connection{one_address};
        auto held = hold(ttl);

        const auto earlier_connections = first.connections_seen();
        master.black_hole(direction::to_server);
        first.reply_with(late_if([=](int check) { return check < timeouts; }, naming(successor, 2)));
        std::this_thread::sleep_for(ttl);
        ASSERT_TRUE(held) << "with a TTL of " << ttl.count() << " s";
        EXPECT_EQ(static_cast<int>(first.connections_seen() - earlier_connections), timeouts);
        EXPECT_EQ(held.release(), release_result::released);
    }
}

TEST_F(LateSentinels, LeadAwayFromAWritableMasterRightAfterAStall) {
    for (const auto* options : {"", "?connect_timeout=20s"}) {  // The burst must grow with the timeout.
        first.reply_with(naming(old_master, 1));
        redis = connection{one_address + options};
        EXPECT_EQ(reached(), "old");
        first.reply_with(always(""));
        EXPECT_TRUE(throughout(1s, [&] { return reached() == "old"; }));
        first.reply_with(naming(new_master, 2));
        EXPECT_EQ(reached_after_check(), "new") << options;
    }
}

TEST_F(LateSentinels, AreFollowedSoonAfterAllHaveBeenSilent) {
    const auto held = hold(10s);
    const auto is_served = [&] { return !thrown_by([&] { return redis.command({"GET", "key"}); }); };
    all_reply(always(""));
    EXPECT_TRUE(throughout(2s, is_served));

    master.refuse_connections();
    master.reset_connections();
    all_reply(naming(successor, 2));
    EXPECT_TRUE(eventually(1'500ms, is_served));
    std::this_thread::sleep_for(10s);
    EXPECT_TRUE(held);
}

TEST_F(LateSentinels, CostLittleTimeAndNoLeaseIfTheyFlap) {
    const auto held = hold(4s);
    all_reply(late_if([](int check) { return check % 2 == 0; }, naming(master, 1)));
    milliseconds stalled{0};
    for (const deadline end{30s}; !end.expired(); std::this_thread::sleep_for(100ms)) {
        const stopwatch call;
        redis.command({"GET", "key"});
        if (call.elapsed() > 250ms) stalled += call.elapsed_ms();
    }
    EXPECT_GT(stalled, 1s);
    EXPECT_LT(stalled, 10s);  // The burst lasts 3 s, and each sentinel adds a twentieth of the time.
    EXPECT_TRUE(held);
}

// The master behind the proxy fails, and the sentinels name another address of the same server. A commit that was sent
// again would therefore show in the counter.
class CommitInAFailover : public FakeSentinels {
protected:
    CommitInAFailover() { all_reply(naming(proxy, 1)); }

    void fail_over() {
        all_reply(naming(successor, 2));
        proxy.refuse_connections();
        proxy.reset_connections();
    }

    [[nodiscard]] std::optional<error> commit_and_fail_over_at(const command_match& step, direction flow) {
        proxy.hold(step, flow);
        auto result = in_background([&] { return thrown_by([&] { return commit(); }); });
        EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
        fail_over();
        return result.get();
    }

    void acquire() { held = px_lock{connection{url + "/1?check_every=600s"}, "thing"}.acquire(); }
    reply commit() { return held.transaction({{"INCR", "count"}}); }  // Keeps the lock, so a second one would pass.

    [[nodiscard]] std::string count() {
        auto raw = server.raw();
        raw.checked_command({"SELECT", "1"});
        return raw.get("count").value_or("0");
    }

    redis_server& server{empty_server()};
    tcp_proxy proxy{server.tcp()}, successor{server.tcp()};
    guard held;
};

TEST_F(CommitInAFailover, GoesToTheSuccessorIfItCannotConnect) {
    acquire();
    fail_over();
    commit();
    EXPECT_EQ(count(), "1");
}

TEST_F(CommitInAFailover, GoesToTheSuccessorIfItsHandshakeIsCut) {
    acquire();
    proxy.reset_connections();
    EXPECT_FALSE(commit_and_fail_over_at("SELECT", direction::to_client));
    EXPECT_EQ(count(), "1");
}

TEST_F(CommitInAFailover, IsInDoubtIfItsRequestIsLost) {
    acquire();
    EXPECT_TRUE(commit_and_fail_over_at("EVAL", direction::to_server).value().in_doubt());
    EXPECT_EQ(count(), "0");
}

TEST_F(CommitInAFailover, IsInDoubtIfItsReplyIsLost) {
    acquire();
    EXPECT_TRUE(commit_and_fail_over_at("EVAL", direction::to_client).value().in_doubt());
    EXPECT_EQ(count(), "1");
}

TEST_F(CommitInAFailover, IsInDoubtIfItIsCutInTheMiddle) {
    for (const auto& [flow, expected] : {std::pair{direction::to_server, "0"}, {direction::to_client, "1"}}) {
        server.checked_command({"FLUSHALL"});
        all_reply(naming(proxy, 1));
        acquire();
        all_reply(naming(successor, 2));
        proxy.disconnect_after(5, flow);
        EXPECT_TRUE(error_of([&] { return commit(); }).in_doubt());
        EXPECT_EQ(count(), expected);
    }
}

}  // namespace
}  // namespace tranca::testing
