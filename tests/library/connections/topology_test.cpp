// Connections to Sentinel and Cluster. Fake servers give the stale and odd answers that real ones rarely do.
#include "library/fixtures/library_fixture.hpp"
#include "support/cluster_fixture.hpp"
#include "support/documented_acl.hpp"
#include "support/sentinel_fixture.hpp"

namespace tranca::testing {
namespace {

template <class Primitive>
void expect_single_holder(const Primitive& primitive) {
    auto held = primitive.try_acquire();
    EXPECT_TRUE(held);
    std::this_thread::sleep_for(5ms);  // A clock_semaphore orders its holders by time.
    EXPECT_TRUE(primitive.try_acquire().empty());
    EXPECT_EQ(held.release(), release_result::released);
}

// Only the primitives whose keys the application names get a hash tag.
void expect_every_primitive_to_work(const connection& redis, const std::string& name) {
    const auto tag = '{' + name + '}';
    expect_single_holder(px_lock{redis, name});
    expect_single_holder(naive_lock{redis, name});
    expect_single_holder(timeout_lock{redis, name});
    expect_single_holder(fenced_lock{redis, name});
    expect_single_holder(fifo_lock{redis, name});
    expect_single_holder(read_write_lock{redis, name}.write());
    EXPECT_TRUE(read_write_lock(redis, name).read().try_acquire());
    expect_single_holder(multi_lock{redis, {tag + "a", tag + "b"}});
    expect_single_holder(atomic_semaphore{redis, name, 1});
    expect_single_holder(clock_semaphore{redis, name, 1});
    expect_single_holder(fair_semaphore{redis, tag + "fair", 1});
    expect_single_holder(guarded_semaphore{redis, tag + "guarded", 1});

    px_lock{redis, tag}.acquire().commit({{"INCR", tag}});
    redis.transaction({{"INCR", tag}, {"INCR", tag + "other"}});
    EXPECT_EQ(redis.command({"GET", tag}).text(), "2");
}

void expect_handover_to_blocked_waiter(const fifo_lock& lock, const redis_server& master,
                                       const std::function<void()>& meanwhile) {
    auto held = lock.acquire();
    auto waiter = std::async(std::launch::async, [&] { return lock.try_acquire_for(generous_timeout); });
    auto raw = master.raw();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return raw.info("blocked_clients") == "1"; }));
    meanwhile();
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_TRUE(waiter.get());
}

[[nodiscard]] command_args documented_user(const std::string& password, const std::vector<std::string>& lines) {
    command_args words{"ACL", "SETUSER", "app", "reset", "on", '>' + password, "~lock:*"};
    for (const auto& line : lines)
        for (const auto& each : documented_commands_after(line))
            words.push_back(each);
    return words;
}

TEST(Topology, IsRejectedByAQuorum) {
    for (const std::string url : {"redis-cluster://a", "redis-sentinel://a/name"}) {
        const std::vector<std::string> masters{"redis://b", url, "redis://c"};
        EXPECT_TRUE(fails_with(errc::invalid_argument, "failover", [&] { return quorum{masters}; }));
    }
}

// A proxy hides its shards, and one of them never answers for the key "lock:hung".
TEST(ShardingProxy, DelaysOneCallerAtATimeAndRarelyForAHungShard) {
    const fake_server proxy{[](const seen_command& command) {
        if (command.arguments.front() == "SET") return fake_reply{"+OK\r\n"};
        return fake_reply{command.text().find("lock:hung") == std::string::npos ? ":1\r\n" : ""};
    }};
    const connection redis{proxy.url() + "?command_timeout=500ms"};
    const px_lock healthy{redis, "healthy"}, hung{redis, "hung", {1min}};
    healthy.acquire().release();
    std::array guards{hung.acquire(), hung.acquire(), hung.acquire()};
    for (auto& each : guards)
        EXPECT_EQ(each.release(), release_result::unknown);

    const auto earlier = proxy.commands(matching_regex("lock:hung"));
    const deadline end{3s};
    run_on_threads(4, [&] {
        for (; !end.expired(); std::this_thread::sleep_for(50ms))
            EXPECT_TRUE(healthy.extend("token"));
    });
    EXPECT_EQ(proxy.commands(matching_regex("lock:hung")) - earlier, 2U);
}

using FailedRelease = library_fixture;

TEST_F(FailedRelease, DoesNotKeepItsLockBusyWhileAnotherThreadSweeps) {
    const px_lock lock{proxied, "thing"};
    std::array guards{px_lock{proxied, "first"}.acquire(), lock.acquire()};
    auto outage = disk_error(server);
    for (auto& each : guards)
        EXPECT_EQ(each.release(), release_result::unknown);
    outage.end();
    proxy.hold(matching_regex("lock:first"));
    const joining_thread sweeper{[&] { px_lock{proxied, "other"}.acquire().release(); }};
    EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
    EXPECT_TRUE(lock.try_acquire());
    proxy.forward_held();
}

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

// This version is not supported, but tests/run uses it on Ubuntu 22.04.
bool is_redis_6_0() { return redis_server{}.raw().info("redis_version").starts_with("6.0."); }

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

TEST_F(FakeSentinels, CannotLeadBackWithAStaleMinority) {
    all_reply(naming(new_master, 2));
    EXPECT_EQ(reached(), "new");
    all_reply(always("", ending::reset));
    first.reply_with(naming(old_master, 1));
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
    redis = connection{url + "?check_every=600s&command_timeout=100ms"};
    EXPECT_EQ(reached(), "old");
    old_master.reply_with(always(""));
    EXPECT_TRUE(fails_with(errc::timeout, old_master.where().text(), [&] { return reached(); }));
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
    for (const auto* options : {"", "?connect_timeout=20s"}) {  // The savings must grow with the timeout.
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
    EXPECT_LT(stalled, 10s);  // The savings pay for 3 s, and each sentinel adds a twentieth of the time.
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
        auto result = std::async(std::launch::async, [&] { return thrown_by([&] { return commit(); }); });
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

class RealCluster : public cluster_fixture {
protected:
    RealCluster() : cluster_fixture{quick_set()} {}

    const std::string name = name_at(1);
    const unsigned slot = key_slot(name);
    redis_server& from = owner_of(name);
    redis_server& to = master_other_than(from);
    const connection redis{set.url()};

private:
    [[nodiscard]] static cluster_set& quick_set() {
        static cluster_set nodes{3s};
        return nodes;
    }
};

TEST_F(RealCluster, ServesEveryPrimitiveWithoutRedirects) {
    for (const auto* each : {"a", "b", "c", "\xff\x80"})
        expect_every_primitive_to_work(redis, each);
    for (const auto* each : {"", "{}", "{}{a}", "{{a}}", "}a{", "a{b}{c}"})
        redis.command({"INCR", each});
    expect_handover_to_blocked_waiter(fifo_lock{redis, name}, from, [] {});
    EXPECT_THAT(redis.pipeline({}), IsEmpty());
    EXPECT_EQ(set.error_count("MOVED"), 0);
}

TEST_F(RealCluster, ExplainsHashTagsAndItsScheme) {
    auto held = px_lock{redis, name}.acquire();
    EXPECT_TRUE(fails_with(errc::server, "hash tag", [&] { return held.commit({{"INCR", "a"}}); }));
    EXPECT_TRUE(held.extend());
    EXPECT_TRUE(fails_with(errc::server, "hash tag", [&] { return redis.command({"MGET", "a", "b"}); }));
    EXPECT_TRUE(fails_with(errc::server, "hash tag", [&] {
        return redis.transaction({{"INCR", "a"}, {"INCR", "b"}});
    }));
    EXPECT_EQ(from.raw().calls("multi") + to.raw().calls("multi") + set.error_count("MOVED"), 0);
    EXPECT_TRUE(fails_with(errc::server, "hash tag", [&] { return multi_lock(redis, {"a", "b"}).try_acquire(); }));
    EXPECT_TRUE(fails_with(errc::server, "hash tag", [&] { return fair_semaphore(redis, "a", 1).try_acquire(); }));
    const px_lock plain{connection{to.url()}, name};
    EXPECT_TRUE(fails_with(errc::server, "redis-cluster://", [&] { return plain.try_acquire(); }));
}

TEST_F(RealCluster, KeepsALockThroughAMigrationWithTheDocumentedAcl) {
    if (is_redis_6_0()) GTEST_SKIP() << "Redis 6.0 does not count its error replies";
    for (std::size_t i = 0; i < cluster_set::size; ++i)
        set.server(i).checked_command(documented_user("secret", {"| `px_lock`", "- On the nodes"}));
    const px_lock lock{connection{set.url("app:secret@") + "?check_every=600s"}, name};
    auto held = lock.acquire();
    const auto is_exclusive = [&] { return held.extend() && lock.try_acquire().empty(); };
    set.begin_move(slot, from, to);
    EXPECT_TRUE(is_exclusive());
    set.move_keys(slot, from, to);
    EXPECT_TRUE(is_exclusive());
    set.end_move(slot, from, to);
    EXPECT_TRUE(is_exclusive());
    EXPECT_GT(set.error_count("ASK"), 0);
    EXPECT_GT(set.error_count("MOVED"), 0);
    EXPECT_EQ(set.error_count("NOPERM"), 0);
}

TEST_F(RealCluster, AppliesEachWriteOnceInASplitSlot) {
    if (is_redis_6_0()) GTEST_SKIP() << "Redis 6.0 does not count its error replies";
    const auto moved = name + "moved", left = name + "left";
    auto held = px_lock{redis, name}.acquire();
    redis.command({"MSET", moved, "0", left, "0"});
    set.begin_move(slot, from, to);
    set.move_keys(slot, from, to, moved);
    EXPECT_EQ(redis.pipeline({{"INCR", left}, {"INCR", moved}}).back().integer(), 1);
    EXPECT_EQ(redis.transaction({{"INCR", moved}, {"INCR", moved}})[1].integer(), 3);

    auto both = std::async(std::launch::async, [&] { redis.transaction({{"INCR", left}, {"INCR", moved}}); });
    auto commit = std::async(std::launch::async, [&] { held.commit({{"INCR", left}, {"INCR", moved}}); });
    EXPECT_TRUE(eventually(generous_timeout, [&] { return set.error_count("TRYAGAIN") >= 2; }));
    set.end_move(slot, from, to);
    both.get();
    commit.get();
    EXPECT_EQ(to.command({"GET", left}), "3");
    EXPECT_EQ(to.command({"GET", moved}), "5");
}

TEST_F(RealCluster, ServesAWaiterWhoseSlotHasMoved) {
    expect_handover_to_blocked_waiter(fifo_lock{redis, name}, from, [&] { move_elsewhere(name); });
}

TEST_F(RealCluster, RenewsALeaseWhileAnotherShardHangs) {
    const connection seeded{"redis-cluster://" + from.tcp().text() + "?check_every=100ms&command_timeout=1s"};
    const auto elsewhere = name_at(0);
    const renewing_guard held{px_lock{seeded, name, {600ms}}.acquire()};
    to.freeze();
    EXPECT_THROW(seeded.command({"GET", elsewhere}), error);
    to.resume();
    EXPECT_TRUE(held);
}

TEST_F(RealCluster, ServesAWaiterWhileOthersWaitForAHungShard) {
    const connection seeded{"redis-cluster://" + from.tcp().text() + "?max_connections=2"};
    const px_lock healthy{seeded, name}, hung{seeded, name_at(0)};
    const auto held = hung.acquire();
    const joining_thread stuck{[&] { static_cast<void>(thrown_by([&] { return hung.try_acquire_for(1s); })); }};
    std::this_thread::sleep_for(200ms);
    to.freeze();
    std::this_thread::sleep_for(200ms);
    from.checked_command({"SET", "lock:" + name, "another holder", "PX", "100"});
    EXPECT_TRUE(takes_between(0ms, 800ms, [&] { EXPECT_TRUE(healthy.try_acquire_for(5s)); }));
    to.resume();
}

TEST_F(RealCluster, RepeatsAFailedReleaseOnlyAfterAnAnswerFromItsShard) {
    const connection seeded{"redis-cluster://" + from.tcp().text() + "?command_timeout=500ms"};
    const auto hung = name_at(0), neighbor = name_at(0, 1);
    auto held = px_lock{seeded, hung}.acquire();
    auto outage = disk_error(to);
    EXPECT_EQ(held.release(), release_result::unknown);
    outage.end();
    to.freeze();
    EXPECT_TRUE(takes_between(0ms, 400ms, [&] { px_lock{seeded, name}.acquire().release(); }));
    to.resume();
    px_lock{seeded, neighbor}.acquire().release();
    EXPECT_EQ(to.command({"EXISTS", "lock:" + hung}), 0);
}

TEST_F(RealCluster, LetsAWaitOutlastAMigration) {
    const fifo_lock lock{redis, name};
    lock.acquire().release();  // Leaves one of the lock's keys, which splits them between the nodes.
    set.begin_move(slot, from, to);
    EXPECT_TRUE(fails_with(errc::try_again, [&] { return lock.try_acquire_for(100ms); }));
    const auto migration = call_after(3s, [&] { set.end_move(slot, from, to); });
    EXPECT_TRUE(lock.try_acquire_for(1min));
}

TEST_F(RealCluster, ExplainsThatItLacksADatabase) {
    EXPECT_TRUE(fails_with(errc::server, "database 1", [&] { connection{set.url() + "/1"}.connect(); }));
}

TEST_F(RealCluster, CarriesALeaseOverFromItsOnlySeed) {
    const fenced_lock lock{connection{"redis-cluster://" + from.tcp().text()}, name, {5min}};
    auto held = lock.acquire();
    set.wait_in_sync();
    from.sigkill();
    set.wait_for_failover(from, slot);
    EXPECT_TRUE(lock.try_acquire().empty());
    held.commit({{"INCR", name}});
    EXPECT_EQ(owner_of(name).command({"GET", name}), "1");
}

class FakeCluster : public ::testing::Test {
protected:
    FakeCluster() { announce(seed, slots_at(owner.where().port)); }

    // The hosts are empty, which means that of the sender.
    [[nodiscard]] static std::string slots_at(int master, int replica = 0) {
        const auto entry = [](int port) { return "*2\r\n$0\r\n\r\n:" + std::to_string(port) + "\r\n"; };
        return "*1\r\n*4\r\n:0\r\n:16383\r\n" + entry(master) + entry(replica);
    }

    static void announce(fake_server& member, const std::string& slots, const std::string& info = "+cluster_state:ok") {
        member.reply_with([=](const seen_command& command) {
            if (command.text() == "CLUSTER SLOTS") return fake_reply{slots};
            return fake_reply{command.text() == "CLUSTER INFO" ? info + "\r\n" : "+member\r\n"};
        });
    }

    void move_key_to_other() {
        owner.reply_with([target = other.where().text()](const seen_command& command) {
            return fake_reply{command.arguments.back() == "moved" ? "-MOVED 1 " + target + "\r\n" : "+owner\r\n"};
        });
    }

    [[nodiscard]] std::string reached() const {
        std::this_thread::sleep_for(101ms);
        return redis.command({"GET", "key"}).text();
    }

    fake_server seed{always("")}, owner{always("+owner\r\n")}, other{always("+other\r\n")};
    const connection redis{"redis-cluster://" + seed.where().text() + "?check_every=100ms"};
};

TEST_F(FakeCluster, RepeatsOnlyTheRedirectedPartOfAPipeline) {
    move_key_to_other();
    const auto replies = redis.pipeline({{"INCR", "key"}, {"INCR", "moved"}});
    EXPECT_EQ(replies.at(0).text(), "owner");
    EXPECT_EQ(replies.at(1).text(), "other");
    EXPECT_EQ(other.commands("INCR"), 1U);
}

TEST_F(FakeCluster, LeavesAPipelineInDoubtIfItsRedirectFails) {
    move_key_to_other();
    for (const auto& target : {":0"s, owner.where().text()}) {
        other.reply_with(always_error("MOVED 1 " + target));
        EXPECT_TRUE(error_of([&] { return redis.pipeline({{"INCR", "key"}, {"INCR", "moved"}}); }).in_doubt());
    }
    EXPECT_EQ(owner.commands(matching_regex("INCR key")), 2U);
}

TEST_F(FakeCluster, DoesNotRepeatARedirectedCommandWhoseReplyIsLost) {
    move_key_to_other();
    other.reply_with(always("", ending::reset));
    EXPECT_TRUE(error_of([&] { return redis.command({"INCR", "moved"}); }).in_doubt());
    EXPECT_EQ(other.commands("INCR"), 1U);
}

TEST_F(FakeCluster, ReportsRedirectsThatLeadNowhere) {
    owner.reply_with(always_error("MOVED 1 " + owner.where().text()));
    EXPECT_TRUE(fails_with(errc::try_again, [&] { return reached(); }));
    owner.reply_with(always_error("MOVED 1 :0"));
    EXPECT_TRUE(fails_with(errc::cluster_down, [&] { return reached(); }));
    owner.reply_with(always_error("MOVED to " + other.where().text()));  // An application's script may say that.
    EXPECT_THROW(static_cast<void>(reached()), error);
    EXPECT_EQ(other.connections_seen(), 0U);
}

TEST_F(FakeCluster, SelectsTheDatabaseOnlyForRequests) {
    connection{"redis-cluster://" + seed.where().text() + "/2"}.command({"GET", "key"});
    EXPECT_EQ(owner.commands(matching_regex("SELECT 2")), 1U);
    EXPECT_EQ(seed.commands("SELECT"), 0U);
}

TEST_F(FakeCluster, ReadsItsMapSoonAfterMoved) {
    const connection patient{"redis-cluster://" + seed.where().text() + "?check_every=10s"};
    move_key_to_other();
    patient.command({"GET", "moved"});
    announce(seed, slots_at(other.where().port));
    EXPECT_EQ(patient.command({"GET", "key"}).text(), "owner");
    std::this_thread::sleep_for(1s);
    EXPECT_EQ(patient.command({"GET", "key"}).text(), "other");
}

TEST_F(FakeCluster, FollowsEachStoppedMasterHoweverRecentItsMapIs) {
    const connection patient{"redis-cluster://" + seed.where().text() + "?check_every=600s"};
    for (int i = 0; i < 3; ++i) {
        const fake_server master{always(':' + std::to_string(i) + "\r\n")};
        announce(seed, slots_at(master.where().port));
        EXPECT_EQ(patient.command({"INCR", "key"}).integer(), i);
    }
}

TEST_F(FakeCluster, GivesItsSeedTimeToLearnOfAFailover) {
    const connection patient{"redis-cluster://" + seed.where().text() + "?check_every=600s"};
    const auto news = steady::now() + 90ms;
    seed.reply_with([=, stale = slots_at(free_port()), fresh = slots_at(other.where().port)](const auto& command) {
        if (command.text() != "CLUSTER SLOTS") return fake_reply{"+OK\r\n"};
        return fake_reply{steady::now() < news ? stale : fresh};
    });
    run_on_threads(4, [&] { EXPECT_EQ(patient.command({"GET", "key"}).text(), "other"); });
}

TEST_F(FakeCluster, ResendsARedirectedCommandOnlyIfItCouldNotBeSent) {
    const fake_server dying{always("", ending::reset)};
    for (const auto& target : {dying.where(), address::tcp(free_port())}) {
        const connection patient{"redis-cluster://" + seed.where().text() + "?check_every=600s"};
        announce(seed, slots_at(owner.where().port));
        patient.connect();
        owner.reply_with(always_error("MOVED 1 " + target.text()));
        announce(seed, slots_at(other.where().port));
        const bool has_failed = thrown_by([&] { return patient.command({"INCR", "key"}); }).has_value();
        EXPECT_EQ(has_failed, target.port == dying.where().port);
        EXPECT_EQ(other.commands("INCR"), has_failed ? 0U : 1U);
        owner.reply_with(always("+PONG\r\n"));
    }
}

TEST_F(FakeCluster, FollowsAMasterThatHasRestartedAsAReplica) {
    const px_lock lock{connection{"redis-cluster://" + seed.where().text() + "?check_every=600s"}, "thing"};
    owner.reply_with(always(":0\r\n"));
    EXPECT_FALSE(lock.extend("token"));
    owner.reply_with(always_error("CLUSTERDOWN The cluster is down"));
    other.reply_with(always(":1\r\n"));
    announce(seed, slots_at(other.where().port));
    EXPECT_TRUE(lock.extend("token"));
}

TEST_F(FakeCluster, FindsALateSuccessorBeforeTheRegularCheck) {
    announce(seed, slots_at(free_port()));
    const connection patient{"redis-cluster://" + seed.where().text() + "?check_every=10s"};
    EXPECT_THROW(patient.command({"GET", "key"}), error);
    announce(seed, slots_at(other.where().port));
    std::this_thread::sleep_for(1s);
    EXPECT_EQ(patient.command({"GET", "key"}).text(), "other");
    EXPECT_EQ(seed.commands(matching_regex("SLOTS")), 3U);
}

TEST_F(FakeCluster, LimitsItsChecksWhileAShardIsDead) {
    const auto dead = address::tcp(free_port());
    announce(seed, slots_at(dead.port));
    const connection patient{"redis-cluster://" + seed.where().text() + "?check_every=600s"};
    for (int i = 0; i < 10; ++i) {
        EXPECT_TRUE(fails_with(errc::connect_failed, dead.text(), [&] { return patient.command({"GET", "key"}); }));
        std::this_thread::sleep_for(200ms);
    }
    EXPECT_EQ(seed.commands(matching_regex("SLOTS")), 2U);
}

TEST_F(FakeCluster, FollowsAFailoverSoonAfterAllNodesHaveTimedOut) {
    announce(seed, slots_at(owner.where().port, other.where().port));
    EXPECT_EQ(reached(), "owner");
    for (auto* each : {&seed, &owner, &other})
        each->reply_with(always(""));
    EXPECT_TRUE(fails_with(errc::timeout, [&] { return reached(); }));
    announce(other, slots_at(other.where().port));
    EXPECT_EQ(reached(), "member");
}

TEST_F(FakeCluster, DelaysOnlyOneCheckIfItsSeedHangs) {
    announce(owner, slots_at(owner.where().port));
    EXPECT_EQ(reached(), "member");
    seed.reply_with(always(""));
    EXPECT_TRUE(throughout(5s, [&] { return reached() == "member"; }));
    EXPECT_EQ(seed.commands(matching_regex("SLOTS")), 2U);
}

TEST_F(FakeCluster, BelievesItsSeedUnlessThatIsCutOff) {
    const auto stale = slots_at(owner.where().port, other.where().port);
    announce(seed, stale, "-NOPERM no permissions");
    announce(other, slots_at(other.where().port));
    EXPECT_EQ(reached(), "owner");
    EXPECT_EQ(reached(), "owner");
    announce(seed, stale, "+cluster_state:fail");
    EXPECT_EQ(reached(), "member");
}

TEST_F(FakeCluster, KeepsItsMapIfOnlyNodesThatAreCutOffAnswer) {
    EXPECT_EQ(reached(), "owner");
    announce(seed, slots_at(other.where().port), "+cluster_state:fail");
    EXPECT_EQ(reached(), "owner");
}

TEST_F(FakeCluster, KeepsItsMapIfTheNewOneIsMalformed) {
    EXPECT_EQ(reached(), "owner");
    for (const auto& odd : {"+OK\r\n"s, "*0\r\n"s, "*1\r\n*3\r\n:0\r\n:1\r\n*0\r\n"s, slots_at(0), slots_at(70'000)}) {
        announce(seed, odd);
        EXPECT_EQ(reached(), "owner") << odd;
    }
}

}  // namespace
}  // namespace tranca::testing
