// Connections to a Cluster. Fake servers give the stale and odd answers that real ones rarely do.
#include "library/fixtures/topology_checks.hpp"
#include "support/cluster_fixture.hpp"

namespace tranca::testing {
namespace {

class RealCluster : public cluster_fixture {
protected:
    RealCluster() : cluster_fixture{quick_set()} {}

    void expect_migration_not_to_tear_a_commit(const px_lock& lock) {
        auto held = lock.acquire();
        redis.command({"SET", name, "old"});
        const auto recreate = [&] { return held.commit({{"DEL", name}, {"SET", name, "new"}}); };
        set.begin_move(slot, from, to);
        EXPECT_TRUE(thrown_by(recreate));
        set.end_move(slot, from, to);
        EXPECT_EQ(to.command({"GET", name}), "old");
        recreate();
        EXPECT_EQ(to.command({"GET", name}), "new");
    }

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

TEST_F(RealCluster, AcceptsANameWithStrayBracesOnceItIsWrappedAsItsErrorSays) {
    for (const std::string stray : {"a{b", "a}b", "}{", "{}a"}) {
        const auto acquire = [&](const std::string& given) { return fifo_lock{redis, given}.try_acquire(); };
        EXPECT_TRUE(fails_with(errc::invalid_argument, R"("{id:" + name + "}")", [&] { return acquire(stray); }));
        EXPECT_FALSE(acquire("{id:" + stray + "}").empty());
    }
}

TEST_F(RealCluster, ExplainsHashTagsAndItsScheme) {
    auto held = px_lock{redis, name}.acquire();
    EXPECT_TRUE(fails_with(errc::server, "hash tag", [&] { return held.commit({{"INCR", "a"}}); }));
    EXPECT_TRUE(held.extend());
    EXPECT_TRUE(fails_with(errc::server, "hash tag", [&] { return redis.command({"MGET", "a", "b"}); }));
    EXPECT_TRUE(fails_with(errc::server, "hash tag", [&] {
        return redis.transaction({{"INCR", "a"}, {"INCR", "b"}});
    }));
    for (const auto master : set.master_indices())  // A replica also counts the MULTI around a replicated script.
        EXPECT_EQ(set.server(master).raw().calls("multi"), 0);
    EXPECT_EQ(set.error_count("MOVED"), 0);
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

    auto both = in_background([&] { redis.transaction({{"INCR", left}, {"INCR", moved}}); });
    auto commit = in_background([&] { held.commit({{"INCR", left}, {"INCR", moved}}); });
    EXPECT_TRUE(eventually(generous_timeout, [&] { return set.error_count("TRYAGAIN") >= 2; }));
    set.end_move(slot, from, to);
    both.get();
    commit.get();
    EXPECT_EQ(to.command({"GET", left}), "3");
    EXPECT_EQ(to.command({"GET", moved}), "5");
}

// Once it is deleted, the key counts as migrated, so the script would fail between its two commands.
TEST_F(RealCluster, AppliesNothingOfACommitThatRecreatesAKeyInAMigratingSlot) {
    expect_migration_not_to_tear_a_commit(px_lock{redis, name});
}

// The lock's key is the hash tag of the data, which puts both into one slot.
TEST_F(RealCluster, AppliesNothingOfACommitThatRecreatesAKeyUnderALockWithoutAHashTag) {
    expect_migration_not_to_tear_a_commit(px_lock{redis, name.substr(1, name.size() - 2), {.prefix = ""}});
}

TEST_F(RealCluster, AppliesACommitThatUsesEachKeyOnceInAMigratingSlot) {
    auto held = px_lock{redis, name}.acquire();
    redis.command({"SET", name, "old"});
    set.begin_move(slot, from, to);
    EXPECT_NO_THROW(held.commit({{"SET", name, "new"}}));
    set.end_move(slot, from, to);
    EXPECT_EQ(to.command({"GET", name}), "new");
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
    EXPECT_TRUE(takes_between(0ms, 800ms, [&] { EXPECT_TRUE(is_granted(healthy.try_acquire_for(5s))); }));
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
    EXPECT_TRUE(is_granted(lock.try_acquire_for(1min)));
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

    // An empty host means that of the sender.
    [[nodiscard]] static std::string slots_at(int master, int replica = 0, const std::string& host = "") {
        const auto entry = [&](int port) { return "*2\r\n+" + host + "\r\n:" + std::to_string(port) + "\r\n"; };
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
    const auto replies = redis.pipeline({{"INCR", "key"}, {"INCR", "moved"}, {"INCR", "key"}});
    EXPECT_EQ(replies.at(0).text(), "owner");
    EXPECT_EQ(replies.at(1).text(), "other");
    EXPECT_EQ(replies.at(2).text(), "owner");
    EXPECT_EQ(other.commands(matching_regex("INCR moved")), 1U);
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

// Without MULTI, the server has run the command, which a second attempt would apply again.
TEST_F(FakeCluster, DoesNotRepeatATransactionWhoseMultiWasRedirected) {
    owner.reply_with([target = other.where().text()](const seen_command& command) {
        return fake_reply{command.text() == "INCR key" ? ":1\r\n" : "-MOVED 1 " + target + "\r\n"};
    });
    EXPECT_TRUE(error_of([&] { return redis.transaction({{"INCR", "key"}}); }).in_doubt());
    EXPECT_EQ(other.commands("INCR"), 0U);
}

// Nothing listens at the new address, so only the old owner could answer.
TEST_F(FakeCluster, FollowsASlotToAnotherHostWithTheSamePort) {
    EXPECT_EQ(reached(), "owner");
    announce(seed, slots_at(owner.where().port, 0, "127.0.0.2"));
    EXPECT_TRUE(fails_with(errc::connect_failed, "127.0.0.2", [&] { return reached(); }));
}

TEST_F(FakeCluster, FollowsARedirectToAnotherHost) {
    owner.reply_with(always_error("MOVED 1 127.0.0.2:" + std::to_string(other.where().port)));
    EXPECT_TRUE(fails_with(errc::connect_failed, "127.0.0.2", [&] { return reached(); }));
}

TEST_F(FakeCluster, TakesAnEmptyHostForThatOfTheSender) {
    owner.reply_with(always("", ending::reset));
    const connection named{"redis-cluster://localhost:" + std::to_string(seed.where().port)};
    const auto failure = error_of([&] { return named.command({"GET", "key"}); });
    EXPECT_THAT(failure.what(), HasSubstr("localhost:" + std::to_string(owner.where().port)));
}

TEST_F(FakeCluster, ReportsWhyItCannotReadItsFirstMap) {
    announce(seed, "-NOPERM no permissions\r\n");
    EXPECT_TRUE(fails_with(errc::no_permission, [&] { return reached(); }));
}

TEST_F(FakeCluster, ReportsRedirectsThatLeadNowhere) {
    owner.reply_with(always_error("MOVED 1 " + owner.where().text()));
    EXPECT_TRUE(fails_with(errc::try_again, [&] { return reached(); }));
    const auto earlier_writes = owner.commands("INCR");
    EXPECT_THROW(static_cast<void>(redis.pipeline({{"INCR", "key"}, {"INCR", "key"}})), error);
    EXPECT_EQ(owner.commands("INCR") - earlier_writes, 2U + 5U) << "five redirects, and no retry in doubt";
    owner.reply_with(always_error("MOVED 1 :0"));
    EXPECT_TRUE(fails_with(errc::cluster_down, [&] { return reached(); }));
    owner.reply_with(always_error("MOVED to " + other.where().text()));  // An application's script may say that.
    EXPECT_THROW(static_cast<void>(reached()), error);
    EXPECT_EQ(other.connections_seen(), 0U);
}

TEST_F(FakeCluster, SelectsTheDatabaseForARedirectedRequest) {
    move_key_to_other();
    connection{"redis-cluster://" + seed.where().text() + "/2"}.command({"GET", "moved"});
    EXPECT_EQ(other.commands(matching_regex("SELECT 2")), 1U);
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
