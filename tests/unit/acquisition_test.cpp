// The rules of an acquisition, without a server, a thread or a clock. Rule numbers are those of docs/architecture.md.
#include <tranca/detail/net/connection.hpp>
#include <tranca/detail/protocol/acquisition.hpp>
#include <tranca/detail/protocol/mutex_protocol.hpp>

#include "support/resp.hpp"

namespace tranca::testing {
namespace {

const clock::time_point wait_start{1'000h};

// Replies of the mutex script.
const std::string fence_text = "1766213671000-0";
const std::string grant_reply = "+" + fence_text + "\r\n";
const std::string refusal_reply = "*1\r\n:60000\r\n";                // to a request without a ticket
const std::string notified_reply = "*3\r\n:60000\r\n:1\r\n:-1\r\n";  // a notice will come

class Acquisition : public ::testing::Test {
protected:
    Acquisition() { begin(1h); }

    void begin(clock::duration wait, bool starts_plainly = false, const lease_options& lease = {.ttl = 6s}) {
        now = wait_start;
        times = lease_times{lease};
        machine.emplace(commands, times, owner, starts_plainly, wait_start + wait, wait_start);
    }

    /// The words of the first command of the next request.
    std::vector<std::string> ask() {
        sent = now;
        const auto next = machine->next_request("channel", now);
        return command_words(next.bytes().substr(0, frame_length(next.bytes())));
    }

    /// Sends the next request. The replies come after `round_trip`.
    step exchange(const std::vector<std::string>& replies, clock::duration round_trip = 1ms) {
        ask();
        now += round_trip;
        std::vector<reply> parsed;
        for (const auto& bytes : replies)
            parsed.push_back(parse_reply(bytes));
        return machine->on_replies(parsed, sent, now);
    }

    /// Sends the next request, which fails.
    step fail(errc reason, effect outcome = effect::none) {
        ask();
        return machine->on_failure(error{reason, "", outcome}, outcome == effect::in_doubt, true, now);
    }

    [[nodiscard]] step notify(clock::time_point asked_at, const std::string& fence = fence_text) {
        return machine->on_notice({owner, stamp_of(asked_at), fence}, now);
    }

    /// In milliseconds; -1: it does not ask again.
    [[nodiscard]] std::int64_t pause_of(const step& next) const {
        const auto* const waiting = std::get_if<ask_again>(&next);
        return waiting == nullptr ? -1 : (waiting->when - now) / 1ms;
    }

    const mutex_protocol commands{key{"lock:a"}, 6s, "label", 30s};
    const token owner = token::generate();
    lease_times times{lease_options{}};
    std::optional<acquisition> machine;
    clock::time_point now, sent;
};

TEST_F(Acquisition, LeaseCountsFromWhenTheRequestWasSent) {
    const auto result = std::get<granted>(exchange({grant_reply}, 500ms));
    EXPECT_EQ(result.lease_start, wait_start);
    EXPECT_EQ(result.fence, fence_of(fence_text));
}

TEST_F(Acquisition, SingleAttemptLeavesNoTicket) {
    begin(0ms);
    EXPECT_THAT(ask(), Not(::testing::Contains("channel")));
    EXPECT_TRUE(std::holds_alternative<busy>(exchange({refusal_reply})));
    EXPECT_FALSE(machine->needs_release());
}

// Rule 1.

TEST_F(Acquisition, GivingUpNeedsAReleaseOnceTheServerMayKnowTheToken) {
    EXPECT_FALSE(machine->needs_release());
    ask();
    EXPECT_TRUE(machine->needs_release()) << "a request is under way";
    begin(1h);
    fail(errc::connect_failed);
    EXPECT_FALSE(machine->needs_release());
    exchange({notified_reply});
    EXPECT_TRUE(machine->needs_release()) << "it has a ticket";
}

TEST_F(Acquisition, TicketNeedsAReleaseEvenAfterALastRefusal) {
    begin(1s);
    exchange({notified_reply});
    now = wait_start + 1s;
    EXPECT_TRUE(std::holds_alternative<busy>(exchange({refusal_reply})));
    EXPECT_TRUE(machine->needs_release());
}

TEST_F(Acquisition, UnreadableReplyIsAnErrorThatNeedsARelease) {
    begin(0ms);
    EXPECT_TRUE(fails_with(errc::protocol, [&] { return exchange({"+PONG\r\n"}); }));
    EXPECT_TRUE(machine->needs_release());
}

// Rule 2.

TEST_F(Acquisition, PlainSetIsOnlyTheFirstRequest) {
    begin(1h, true);
    EXPECT_EQ(ask().front(), "SET");
    begin(1h, true);
    EXPECT_EQ(pause_of(exchange({"$-1\r\n", grant_reply, ":1\r\n"})), 0);
    EXPECT_THAT(ask(), ::testing::IsSupersetOf({"EVALSHA", "channel"}));
}

TEST_F(Acquisition, LostReplyIsCuredByTheScriptWithTheSameToken) {
    begin(0ms, true);
    EXPECT_EQ(pause_of(fail(errc::connection_lost, effect::in_doubt)), 0) << "even after the deadline";
    EXPECT_TRUE(machine->is_in_doubt());
    EXPECT_THAT(ask(), ::testing::IsSupersetOf({"EVALSHA"s, std::string{owner.text()} + "-label"}));
    EXPECT_TRUE(std::holds_alternative<granted>(exchange({grant_reply})));
}

TEST_F(Acquisition, PlainGrantWithoutAFenceAsksTheScriptForOne) {
    begin(0ms, true);
    EXPECT_EQ(pause_of(exchange({"+OK\r\n", "+1766213671000-64\r\n", ":1\r\n"})), 0);
    EXPECT_TRUE(machine->needs_release());
    EXPECT_TRUE(std::holds_alternative<granted>(exchange({grant_reply})));
}

// Rule 3.

TEST_F(Acquisition, WaiterAsksAgainEveryThirdOfTheTtlAndAtLeastEveryThreeSeconds) {
    EXPECT_EQ(pause_of(exchange({notified_reply})), 2'000);
    begin(1h, false, {.ttl = 60s});
    EXPECT_EQ(pause_of(exchange({notified_reply})), 3'000);
}

TEST_F(Acquisition, WaiterAsksAgainWhenTheHoldersLeaseEnds) {
    EXPECT_EQ(pause_of(exchange({"*3\r\n:500\r\n:1\r\n:-1\r\n"})), 501);
    EXPECT_EQ(pause_of(exchange({"*3\r\n:-1\r\n:1\r\n:-1\r\n"})), 2'000) << "the key has no ttl";
}

TEST_F(Acquisition, WaiterAsksALastTimeAtItsDeadline) {
    begin(300ms);
    EXPECT_EQ(pause_of(exchange({notified_reply})), 299);
}

// Rule 4.

TEST_F(Acquisition, NoticeGrantsALeaseThatCountsFromTheLastRequest) {
    exchange({notified_reply});
    now += 1s;
    const auto result = std::get<granted>(notify(sent));
    EXPECT_EQ(result.lease_start, sent);
    EXPECT_EQ(result.fence, fence_of(fence_text));
}

TEST_F(Acquisition, LeaseOfANoticeEndsWithTheTicket) {
    begin(1h, false, {.ttl = 12s});
    exchange({notified_reply});
    EXPECT_EQ(std::get<granted>(notify(sent)).lease_start + 12s, sent + longest_ticket);
}

TEST_F(Acquisition, NoticeForAnEarlierRequestIsConfirmedByAsking) {
    exchange({notified_reply});
    exchange({notified_reply});
    EXPECT_EQ(pause_of(notify(wait_start)), 0);
}

TEST_F(Acquisition, NoticeWithLessThanHalfATtlLeftIsConfirmedByAsking) {
    exchange({notified_reply});
    now += 3s;
    EXPECT_EQ(pause_of(notify(sent)), 0);
    begin(1h, false, {.ttl = 60s});
    exchange({notified_reply});
    EXPECT_EQ(pause_of(notify(sent)), 0) << "the ticket lasts a sixth of the ttl";
}

TEST_F(Acquisition, NoticeForALeaseThatIsNeverRenewedIsConfirmedByAsking) {
    begin(1h, false, {.ttl = 6s, .renew_every = 0ms});
    exchange({notified_reply});
    EXPECT_EQ(pause_of(notify(sent)), 0);
}

// Rule 5.

TEST_F(Acquisition, NoticeWithoutAValidFenceIsConfirmedByAsking) {
    exchange({notified_reply});
    for (const auto* const fence : {"", "x", "1766213671000-64"})
        EXPECT_EQ(pause_of(notify(sent, fence)), 0) << fence;
}

TEST(Notice, IsParsedOnlyIfItIsComplete) {
    const std::string owner{token::generate().text()};
    const auto parsed = parse_notice(owner + " 7 " + fence_text).value();
    EXPECT_EQ(parsed.owner.text(), owner);
    EXPECT_EQ(parsed.stamp, 7);
    EXPECT_EQ(parsed.fence, fence_text);
    for (const auto& message : {""s, owner, owner + " x 1", "short 7 1"s, owner + " 7 " + std::string(42, '1')})
        EXPECT_FALSE(parse_notice(message)) << message;
}

// Rule 8.

TEST(Polling, IsFrequentAtTheFrontOfTheQueueAndSlowsDownInALongWait) {
    EXPECT_EQ(time_until_next_ask({.position = 0}, 10s, 0s), 4ms);
    EXPECT_EQ(time_until_next_ask({.position = 9}, 10s, 0s), 40ms);
    EXPECT_EQ(time_until_next_ask({.position = 0}, 10s, 5s), 50ms);
    EXPECT_EQ(time_until_next_ask({.position = 64}, 10s, 1h), 250ms) << "its ticket lasts a second";
    EXPECT_EQ(time_until_next_ask({.position = 64}, 300ms, 1h), 100ms);
}

// Late grants and failures.

TEST_F(Acquisition, LateGrantIsRenewedByAskingAgainButNotForEver) {
    EXPECT_EQ(pause_of(exchange({grant_reply}, 6s)), 0);
    EXPECT_EQ(pause_of(exchange({grant_reply}, 6s)), 0);
    EXPECT_TRUE(fails_with(errc::timeout, [&] { return exchange({grant_reply}, 6s); }));
    EXPECT_TRUE(machine->needs_release());
}

TEST_F(Acquisition, LateGrantAfterTheDeadlineIsAnError) {
    begin(1s);
    EXPECT_TRUE(fails_with(errc::timeout, [&] { return exchange({grant_reply}, 6s); }));
}

TEST_F(Acquisition, TemporaryFailuresAreRetriedUntilTheDeadline) {
    begin(1s);
    const auto first_pause = pause_of(fail(errc::loading));
    EXPECT_GT(first_pause, 0);
    EXPECT_GT(pause_of(fail(errc::loading)), first_pause);
    exchange({notified_reply});
    EXPECT_EQ(pause_of(fail(errc::loading)), first_pause) << "a reply resets the pauses";
    now = wait_start + 1s;
    EXPECT_TRUE(fails_with(errc::loading, [&] { return fail(errc::loading); })) << "a failure is never busy";
}

TEST_F(Acquisition, FinalErrorEndsItAtOnce) {
    EXPECT_TRUE(fails_with(errc::no_permission, [&] { return fail(errc::no_permission); }));
}

// Rule 1. Each of those requests renews a grant that the client does not learn of.
TEST_F(Acquisition, TokenIsReleasedAfterHalfATtlWithoutAReply) {
    const auto is_release = [&] { return ask().at(1) == scripts::mutex_release.sha1(); };
    for (int second = 0; second <= 3; ++second, now += 1s) {
        EXPECT_FALSE(is_release()) << second;
        static_cast<void>(fail(errc::timeout, effect::in_doubt));
    }
    EXPECT_TRUE(is_release());
    static_cast<void>(fail(errc::timeout, effect::in_doubt));
    EXPECT_TRUE(is_release()) << "it does not acquire again before the server has answered";
    EXPECT_TRUE(std::holds_alternative<token_released>(exchange({":1\r\n"})));
    machine->start_over(token::generate());
    EXPECT_FALSE(is_release());
    EXPECT_NE(machine->owner(), owner);
}

// The release of an upgrade is a downgrade. A late copy of it would let readers in beside the writer.
TEST_F(Acquisition, TokenOfAGuardIsNeverReplaced) {
    machine->keep_token();
    for (int second = 0; second < 20; ++second, now += 1s)
        static_cast<void>(fail(errc::timeout, effect::in_doubt));
    EXPECT_EQ(ask().at(1), scripts::mutex_acquire.sha1());
}

// Rule 9.
TEST_F(Acquisition, SingleAttemptContinuesAnUnfinishedHandOverButNotForEver) {
    begin(0ms);
    int requests = 1;
    while (requests < 1'000 && pause_of(exchange({"*1\r\n$10\r\nunfinished\r\n"})) == 0)
        ++requests;
    EXPECT_EQ(requests, 101);
}

TEST_F(Acquisition, GrantThatIsFoundByAskingShowsAMissedNotice) {
    static_cast<void>(exchange({notified_reply}));
    EXPECT_TRUE(std::get<granted>(exchange({grant_reply})).has_missed_notice);
    begin(1h);
    static_cast<void>(exchange({notified_reply}));
    static_cast<void>(notify(sent, "no fence"));
    EXPECT_FALSE(std::get<granted>(exchange({grant_reply})).has_missed_notice);
}

}  // namespace
}  // namespace tranca::testing
