// Calls the Lua scripts of src/managed/lua directly, and checks their documented results and what they store.
#include <tranca/managed/detail/protocol/scripts.hpp>

namespace tranca::testing {
namespace {

class script_fixture : public redis_fixture {
protected:
    redis_value eval(const script& which, const command_args& keys, const command_args& arguments) {
        command_args command{"EVAL", std::string{which.text}, std::to_string(keys.size())};
        command.insert(command.end(), keys.begin(), keys.end());
        command.insert(command.end(), arguments.begin(), arguments.end());
        return raw.command(command);
    }

    redis_value eval(const script& which, const command_args& arguments) {
        return eval(which, {"lock", "queue", "tickets", "state"}, arguments);
    }

    [[nodiscard]] std::vector<std::string> members(const std::string& name) {
        std::vector<std::string> result;
        for (const auto& item : raw.checked_command({"ZRANGE", name, "0", "-1"}).items)
            result.push_back(item.text);
        return result;
    }

    [[nodiscard]] static bool is_busy(const redis_value& value) { return value.kind == redis_value::type::array; }
    [[nodiscard]] static auto slightly_below(std::int64_t time) {
        return AllOf(::testing::Gt(time - 900), ::testing::Le(time));
    }

    const std::string a = std::string(32, 'a'), b = std::string(32, 'b'), c = std::string(32, 'c');  // owner tokens
    const std::string ttl = "20000", grace = "30000", stamp = "7", no_channel{};
};

using MutexScripts = script_fixture;

TEST_F(MutexScripts, GrantQueueAndHandOverInOrder) {
    EXPECT_EQ(eval(scripts::mutex_acquire, {a + "-x", ttl, "0"}), "OK");
    EXPECT_THAT(eval(scripts::mutex_acquire, {a + "-x", ttl, grace}).text, ::testing::MatchesRegex("[0-9]{13}-0"));
    EXPECT_THAT(eval(scripts::mutex_acquire, {c + "-x", ttl, "0"}).items, ::testing::SizeIs(1));
    for (const auto& [owner, position] : {std::pair{c, 0}, {b, 1}, {c, 0}})
        EXPECT_EQ(eval(scripts::mutex_acquire, {owner + "-x", ttl, "0", stamp, no_channel})[2], position);
    EXPECT_EQ(eval(scripts::mutex_release, {a + "-x"}), 1);
    EXPECT_EQ(raw.get("lock"), c + "-x");
    EXPECT_THAT(raw.pttl("lock"), slightly_below(1'000)) << "the ticket keeps its expiry";
    EXPECT_EQ(eval(scripts::mutex_release, {b + "-x"}), -1);
    EXPECT_EQ(eval(scripts::mutex_release, {c + "-x"}), 1);
    EXPECT_EQ(eval(scripts::mutex_release, {c + "-x"}), 0);
    EXPECT_THAT(raw.keys(), ElementsAre("state"));
}

TEST_F(MutexScripts, NotifyASubscriberEvenIfTheFencingTokenFails) {
    auto subscriber = server.raw();
    subscriber.checked_command({"SUBSCRIBE", "channel"});
    raw.set("lock", "foreign");
    EXPECT_THAT(eval(scripts::mutex_acquire, {b + "-x", ttl, grace, stamp, "channel"}).items, ElementsAre(-1, 1, 0));
    raw.set("lock", a + "-x");
    EXPECT_THAT(eval(scripts::mutex_acquire, {b + "-x", ttl, grace, stamp, "channel"}).items, ElementsAre(-1, 1, -1));
    raw.set("state", "not a stream");
    EXPECT_EQ(eval(scripts::mutex_release, {a + "-x"}), 1);
    EXPECT_EQ(subscriber.receive()[2].text, b + " 7 ");
}

TEST_F(MutexScripts, ReserveTheLockWhileAHandOverIsUnfinished) {
    for (int i = 0; i < 150; ++i)
        raw.checked_command({"ZADD", "queue", std::to_string(i), "dead " + std::to_string(i)});
    EXPECT_THAT(eval(scripts::mutex_release, {a}).items, ElementsAre(0, "unfinished"));
    EXPECT_EQ(raw.get("lock"), "reserved");
    EXPECT_EQ(eval(scripts::mutex_acquire, {b, ttl, "0"}), "OK");
}

TEST_F(MutexScripts, ExtendOnlyForTheOwnerAndNeverShorten) {
    raw.set("short", a, 5s);
    raw.set("long", a, 60s);
    raw.set("other", b, 5s);
    EXPECT_THAT(eval(scripts::mutex_extend, {"missing", "short", "other", "long"}, {ttl, a, a, a, a}).items,
                ElementsAre(0, 1, -1, 1));
    EXPECT_EQ(eval(scripts::mutex_confirm, {"other", "fences"}, {a, ttl, grace}), 0);
    EXPECT_TRUE(eval(scripts::mutex_confirm, {"long", "fences"}, {a, ttl, grace}).is_string());
    EXPECT_THAT((std::array{raw.pttl("short"), raw.pttl("other"), raw.pttl("long")}),
                ElementsAre(slightly_below(20'000), slightly_below(5'000), slightly_below(60'000)));
}

TEST_F(MutexScripts, TransferAndAdoptIdempotentlyDuringOom) {
    raw.set("lock", a, 5s);
    raw.set("broken", "not a stream");
    const auto full = out_of_memory(server);
    for (const std::string time : {"60000", "1"})
        EXPECT_EQ(eval(scripts::mutex_transfer, {"lock"}, {a, b, time}), 1);
    EXPECT_TRUE(eval(scripts::mutex_adopt, {"lock", "broken"}, {b, a, ttl, grace}).is_error());
    EXPECT_THAT(raw.pttl("lock"), slightly_below(60'000));
    for (const std::string time : {"20000", "1"})
        EXPECT_TRUE(eval(scripts::mutex_adopt, {"lock", "fences"}, {b, c, time, grace}).is_string());
    EXPECT_EQ(eval(scripts::mutex_adopt, {"lock", "fences"}, {b, a, ttl, grace}), 0);
    EXPECT_THAT(raw.pttl("lock"), slightly_below(20'000));
}

class SemaphoreScripts : public script_fixture {
protected:
    // Returns the permit numbers of a grant, without its fencing token.
    std::string permit_numbers_for(const std::string& owner) {
        const auto text = eval(scripts::semaphore_acquire_numbered, {owner, grace, "4", ttl}).text;
        return text.substr(text.find(' ') + 1);
    }

    void add_member(const std::string& member) {
        raw.checked_command({"ZADD", "lock", std::to_string(wall_time() + 9'000), member});
    }
};

TEST_F(SemaphoreScripts, CountWeightsAndServeWaitersInOrder) {
    EXPECT_EQ(eval(scripts::semaphore_acquire, {a + "|2|x", grace, "3", ttl}), "OK");
    EXPECT_EQ(eval(scripts::semaphore_acquire, {a + "|2|x", grace, "3", ttl}), "OK");
    EXPECT_THAT(members("lock"), ElementsAre(a + "#2", a + "|2|x"));
    EXPECT_EQ(eval(scripts::semaphore_acquire, {b + "|1|x", grace, "9", ttl}), 3);
    EXPECT_EQ(eval(scripts::semaphore_acquire, {b + "|3|x", grace, "3", ttl, stamp, no_channel})[2], 0);
    EXPECT_EQ(eval(scripts::semaphore_acquire, {c + "|1|x", grace, "3", ttl, stamp, no_channel})[2], 1);
    EXPECT_EQ(eval(scripts::semaphore_release, {a + "|2|x", grace, "3"}), 1);
    EXPECT_THAT(members("queue"), ElementsAre(c + "|1|x"));
    EXPECT_EQ(eval(scripts::semaphore_set_limit, {"4", grace}), 1);
    EXPECT_THAT(members("lock"), ::testing::SizeIs(4));
    EXPECT_EQ(raw.checked_command({"HGET", "state", "limit"}), "4*");
}

TEST_F(SemaphoreScripts, KeepTheStateForAGracePeriodAfterTheLastHolder) {
    eval(scripts::semaphore_acquire, {a + "|1|x", grace, "3", ttl});
    EXPECT_THAT(raw.pttl("state"), slightly_below(50'000));
    EXPECT_EQ(eval(scripts::permits_extend, {"lock"}, {"90000", a + "|1|x"}), 1);
    raw.del("state");
    eval(scripts::permits_renew_state, {"lock", "state"}, {grace, "3"});
    EXPECT_THAT(raw.pttl("state"), slightly_below(120'000));
    eval(scripts::semaphore_release, {a + "|1|x", grace, "3"});
    EXPECT_THAT(raw.pttl("state"), slightly_below(30'000));
}

TEST_F(SemaphoreScripts, DoNotRenewAHolderThatLacksAPermit) {
    add_member(a + "|2|x");
    EXPECT_EQ(eval(scripts::permits_extend, {"lock"}, {ttl, a + "|2|x"}), 0);
}

TEST_F(SemaphoreScripts, StoreNumbersInTheMemberAndFindThemByToken) {
    EXPECT_EQ(permit_numbers_for(a + "|1p|x"), "0");
    EXPECT_EQ(permit_numbers_for(b + "|2p|x"), "1 2");
    EXPECT_EQ(permit_numbers_for(b + "|2p|x"), "1 2");
    const auto full = out_of_memory(server);
    EXPECT_TRUE(eval(scripts::semaphore_acquire_numbered, {c + "|1p|x", grace, "4", ttl}).is_error());
    EXPECT_EQ(eval(scripts::semaphore_release, {a + "|1p|x", grace, "4"}), 1);
    for (int repeat = 0; repeat < 2; ++repeat)
        EXPECT_EQ(
            eval(scripts::permits_transfer, {"lock", "state"}, {grace, ttl, b + "|2n|x\n 1 2", a + "|2n|y\n 1 2"}), 1);
    for (int repeat = 0; repeat < 2; ++repeat)
        EXPECT_THAT(eval(scripts::semaphore_adopt, {"lock", "state"}, {a + "|2p|y", c + "|2p|z", grace, ttl}).text,
                    ::testing::EndsWith(" 1 2"));
    EXPECT_THAT(members("lock"), ElementsAre(c + "#2", c + "|2n|z\n 1 2"));
}

TEST_F(SemaphoreScripts, NumberThePermitsThatAHandoverHasReserved) {
    for (const auto* const suffix : {"|4p|x", "#2", "#3", "#4"})
        add_member(a + suffix);
    EXPECT_EQ(permit_numbers_for(a + "|4p|x"), "0 1 2 3");
    EXPECT_THAT(members("lock"), ::testing::SizeIs(4));
}

TEST_F(SemaphoreScripts, RepeatTheSameNumberDespiteALeftoverTicket) {
    raw.checked_command({"HSET", "tickets", a + "|1p|x", "of a queue that was lost"});
    EXPECT_EQ(permit_numbers_for(a + "|1p|x"), "0");
    EXPECT_EQ(permit_numbers_for(a + "|1p|x"), "0");
}

TEST_F(SemaphoreScripts, RecordALostLimitEvenIfTheyAreBusy) {
    add_member(a + "|1|x");
    EXPECT_TRUE(is_busy(eval(scripts::semaphore_acquire, {b + "|1|x", grace, "1", ttl})));
    EXPECT_EQ(eval(scripts::semaphore_acquire, {c + "|1|x", grace, "5", ttl}), 1);
}

// A migrating hash slot aborts a script in the same way as the missing permission does here.
TEST_F(SemaphoreScripts, KeepAnAdmittedWaiterIfTheyFailAfterward) {
    eval(scripts::semaphore_acquire, {a + "|1|x", grace, "2", "2000"});
    raw.checked_command({"ZADD", "queue", "1", b + "|1|x"});
    raw.checked_command({"HSET", "tickets", b + "|1|x", std::to_string(wall_time() + 9'000) + " 7 40000 "});
    const auto user = user_without(server, {"zrank"});
    client limited{user.url()};
    EXPECT_TRUE(fails_with(errc::no_permission, [&] {
        return send_request(limited, scripts::semaphore_acquire.call({"lock", "queue", "tickets", "state"}, c + "|1|x",
                                                                     grace, 2, ttl, stamp, no_channel));
    }));
    EXPECT_THAT(raw.pttl("lock"), slightly_below(9'001));
}

using SharedScripts = script_fixture;

TEST_F(SharedScripts, UpgradeAheadOfWritersAndDowngrade) {
    const auto reader_fence = eval(scripts::shared_acquire, {a + "|r|x", grace, ttl}).text;
    EXPECT_EQ(eval(scripts::shared_acquire, {b + "|r|x", grace, ttl}).text, reader_fence);
    EXPECT_TRUE(is_busy(eval(scripts::shared_acquire, {c + "|w|x", grace, ttl, stamp, no_channel})));
    EXPECT_EQ(eval(scripts::shared_upgrade, {a + "|u|x", grace, ttl, stamp, no_channel})[2], 0);
    EXPECT_EQ(eval(scripts::shared_upgrade, {b + "|u|x", grace, ttl}), 0);
    EXPECT_EQ(eval(scripts::shared_release, {b + "|r|x", grace}), 1);
    EXPECT_EQ(eval(scripts::shared_upgrade, {b + "|u|x", grace, ttl}), -1);
    EXPECT_THAT(members("lock"), ElementsAre(a + "|w|x"));
    const auto writer_fence = eval(scripts::shared_upgrade, {a + "|u|x", grace, ttl}).text;
    EXPECT_GT(writer_fence, reader_fence);
    EXPECT_GT(eval(scripts::shared_downgrade, {a + "|u|x", grace}).text, writer_fence);
    EXPECT_THAT(members("lock"), ElementsAre(a + "|r|x"));
    EXPECT_EQ(eval(scripts::shared_downgrade, {b + "|u|x", grace}), -1);
}

using OtherScripts = script_fixture;

TEST_F(OtherScripts, QuorumStoresOnlyGrowingFencingTokensOfTheHolder) {
    raw.set("lock", a + "-x");
    EXPECT_TRUE(eval(scripts::quorum_store_fence, {"lock", "fences"}, {b, "9-0", ttl}).is_nil());
    EXPECT_EQ(eval(scripts::quorum_store_fence, {"lock", "fences"}, {a, "5-0", ttl}), "5-0");
    EXPECT_TRUE(eval(scripts::quorum_store_fence, {"lock", "fences"}, {a, "5-0", ttl}).is_error());
}

TEST_F(OtherScripts, QuorumKeepsTheFirstRank) {
    for (const auto& proposal : {b, a})
        EXPECT_EQ(eval(scripts::quorum_rank, {"lock", "rank"}, {proposal, ttl}).text, b);
}

TEST_F(OtherScripts, FencedReadExcludesEarlierHolders) {
    EXPECT_EQ(eval(scripts::fenced_write, {"value"}, {"9", "nine"}), 1);
    EXPECT_EQ(eval(scripts::fenced_read, {"value"}, {"10"})[0], "nine");
    EXPECT_EQ(eval(scripts::fenced_write, {"value"}, {"9", "late"}), 0);
    EXPECT_EQ(eval(scripts::fenced_read, {"value"}, {"9"}), 0);
}

TEST_F(OtherScripts, FormerLeaderCannotOverwriteItsSuccessor) {
    EXPECT_EQ(eval(scripts::leader_announce, {"lock", "leader"}, {"2-0", "new", "0"}), 1);
    EXPECT_EQ(eval(scripts::leader_announce, {"lock", "leader"}, {"1-1", "old", ttl}), 0);
    EXPECT_EQ(eval(scripts::leader_read, {"lock", "leader"}, {})[0][0][1][1], "new");
    EXPECT_EQ(raw.pttl("leader"), -1);
}

TEST_F(OtherScripts, InspectDescribesEachTypeOfKey) {
    EXPECT_EQ(eval(scripts::inspect, {})[0], "none");
    raw.set("lock", "owner");
    raw.checked_command({"ZADD", "queue", "1", a});
    EXPECT_THAT(eval(scripts::inspect, {}).items, ElementsAre("string", 1, "owner", -1));
    make_wrong_type(server, "lock");
    EXPECT_THAT(eval(scripts::inspect, {}).items, ElementsAre("list"));
}

}  // namespace
}  // namespace tranca::testing
