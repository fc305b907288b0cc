// Tests the acquisition state machine without a server, threads or a clock.
// See docs/managed/architecture.md for the design.
#include <tranca/managed/detail/net/connection.hpp>
#include <tranca/managed/detail/protocol/acquisition.hpp>
#include <tranca/managed/detail/protocol/mutex_protocol.hpp>

#include "support/resp.hpp"

namespace tranca::testing {
namespace {

const clock::time_point wait_start{1'000h};

// Replies of the mutex script.
const std::string fence_text = "1766213671000-0";
const std::string grant_reply = "+" + fence_text + "\r\n";
const std::string not_queued_reply = "*1\r\n:60000\r\n";             // The lock is busy, and the client was not queued.
const std::string notified_reply = "*3\r\n:60000\r\n:1\r\n:-1\r\n";  // The client is queued and will be notified.

class Acquisition : public ::testing::Test {
protected:
    Acquisition() { begin(1h); }

    void begin(clock::duration wait, bool uses_fast_path = false, const lease_options& lease = {.ttl = 6s}) {
        now = wait_start;
        times = lease_times{lease};
        machine.emplace(commands, times, owner, uses_fast_path, wait_start + wait, wait_start);
    }

    /// Starts the next request and returns the arguments of its first command.
    std::vector<std::string> send_request() {
        sent = now;
        const auto next = machine->next_request("channel", now);
        return command_words(next.bytes().substr(0, frame_length(next.bytes())));
    }

    /// Sends the next request. The replies come after `round_trip`.
    step exchange(const std::vector<std::string>& replies, clock::duration round_trip = 1ms) {
        send_request();
        now += round_trip;
        std::vector<owned_reply> parsed;
        for (const auto& bytes : replies)
            parsed.push_back(parse_reply(bytes));
        return machine->on_replies(parsed, sent, now);
    }

    /// Sends the next request, which fails.
    step fail(errc reason, effect outcome = effect::none) {
        send_request();
        return machine->on_failure(error{reason, "", outcome}, outcome == effect::in_doubt, true, now);
    }

    [[nodiscard]] step notify(clock::time_point requested_at, const std::string& fence = fence_text) {
        return machine->on_notification({owner, stamp_of(requested_at), fence}, now);
    }

    /// Returns the delay before the next request in milliseconds, or -1 if the step is not a retry.
    [[nodiscard]] std::int64_t delay_of(const step& next) const {
        const auto* const waiting = std::get_if<send_again>(&next);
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
    EXPECT_THAT(send_request(), Not(::testing::Contains("channel")));
    EXPECT_TRUE(std::holds_alternative<busy>(exchange({not_queued_reply})));
    EXPECT_FALSE(machine->needs_release());
}

// An abandoned acquisition must release whatever the server may have recorded for it.

TEST_F(Acquisition, GivingUpNeedsAReleaseOnceTheServerMayKnowTheToken) {
    EXPECT_FALSE(machine->needs_release());
    send_request();
    EXPECT_TRUE(machine->needs_release()) << "a request is in flight";
    begin(1h);
    fail(errc::connect_failed);
    EXPECT_FALSE(machine->needs_release());
    exchange({notified_reply});
    EXPECT_TRUE(machine->needs_release()) << "the waiter has a ticket";
}

TEST_F(Acquisition, TicketNeedsReleaseEvenIfFinalAttemptIsBusy) {
    begin(1s);
    exchange({notified_reply});
    now = wait_start + 1s;
    EXPECT_TRUE(std::holds_alternative<busy>(exchange({not_queued_reply})));
    EXPECT_TRUE(machine->needs_release());
}

TEST_F(Acquisition, UnreadableReplyIsAnErrorThatNeedsARelease) {
    begin(0ms);
    EXPECT_TRUE(fails_with(errc::protocol, [&] { return exchange({"+PONG\r\n"}); }));
    EXPECT_TRUE(machine->needs_release());
}

// Retries use the idempotent script instead of a plain SET.

TEST_F(Acquisition, PlainSetIsOnlyTheFirstRequest) {
    begin(1h, true);
    EXPECT_EQ(send_request().front(), "SET");
    begin(1h, true);
    EXPECT_EQ(delay_of(exchange({"$-1\r\n", grant_reply, ":1\r\n"})), 0);
    EXPECT_THAT(send_request(), ::testing::IsSupersetOf({"EVALSHA", "channel"}));
}

TEST_F(Acquisition, RetriesWithScriptAndSameOwnerTokenAfterLostReply) {
    begin(0ms, true);
    EXPECT_EQ(delay_of(fail(errc::connection_lost, effect::in_doubt)), 0) << "even after the deadline";
    EXPECT_TRUE(machine->is_in_doubt());
    EXPECT_THAT(send_request(), ::testing::IsSupersetOf({"EVALSHA"s, std::string{owner.text()} + "-label"}));
    EXPECT_TRUE(std::holds_alternative<granted>(exchange({grant_reply})));
}

TEST_F(Acquisition, FallsBackToScriptIfGrantLacksFencingToken) {
    begin(0ms, true);
    EXPECT_EQ(delay_of(exchange({"+OK\r\n", "+1766213671000-64\r\n", ":1\r\n"})), 0);
    EXPECT_TRUE(machine->needs_release());
    EXPECT_TRUE(std::holds_alternative<granted>(exchange({grant_reply})));
}

// Waiters retry periodically, even if they expect a notification.

TEST_F(Acquisition, WaiterRetriesEveryThirdOfTtlAndAtLeastEveryThreeSeconds) {
    EXPECT_EQ(delay_of(exchange({notified_reply})), 2'000);
    begin(1h, false, {.ttl = 60s});
    EXPECT_EQ(delay_of(exchange({notified_reply})), 3'000);
}

TEST_F(Acquisition, WaiterRetriesWhenHoldersLeaseExpires) {
    EXPECT_EQ(delay_of(exchange({"*3\r\n:500\r\n:1\r\n:-1\r\n"})), 501);
    EXPECT_EQ(delay_of(exchange({"*3\r\n:-1\r\n:1\r\n:-1\r\n"})), 2'000) << "the key has no TTL";
}

TEST_F(Acquisition, WaiterMakesFinalAttemptAtDeadline) {
    begin(300ms);
    EXPECT_EQ(delay_of(exchange({notified_reply})), 299);
}

// A notification can grant the lock without another round trip.

TEST_F(Acquisition, NotificationGrantsLeaseStartingAtLastRequest) {
    exchange({notified_reply});
    now += 1s;
    const auto result = std::get<granted>(notify(sent));
    EXPECT_EQ(result.lease_start, sent);
    EXPECT_EQ(result.fence, fence_of(fence_text));
}

TEST_F(Acquisition, LeaseGrantedByNotificationExpiresWithTicket) {
    begin(1h, false, {.ttl = 12s});
    exchange({notified_reply});
    EXPECT_EQ(std::get<granted>(notify(sent)).lease_start + 12s, sent + max_ticket_ttl);
}

TEST_F(Acquisition, ConfirmsNotificationForEarlierRequest) {
    exchange({notified_reply});
    exchange({notified_reply});
    EXPECT_EQ(delay_of(notify(wait_start)), 0);
}

TEST_F(Acquisition, ConfirmsNotificationWithLessThanHalfTtlLeft) {
    exchange({notified_reply});
    now += 3s;
    EXPECT_EQ(delay_of(notify(sent)), 0);
    begin(1h, false, {.ttl = 60s});
    exchange({notified_reply});
    EXPECT_EQ(delay_of(notify(sent)), 0) << "the ticket lasts a sixth of the TTL";
}

TEST_F(Acquisition, ConfirmsNotificationIfRenewalIsDisabled) {
    begin(1h, false, {.ttl = 6s, .renew_every = 0ms});
    exchange({notified_reply});
    EXPECT_EQ(delay_of(notify(sent)), 0);
}

TEST_F(Acquisition, ConfirmsNotificationWithoutValidFencingToken) {
    exchange({notified_reply});
    for (const auto* const fence : {"", "x", "1766213671000-64"})
        EXPECT_EQ(delay_of(notify(sent, fence)), 0) << fence;
}

TEST(Notification, IsParsedOnlyIfItIsComplete) {
    const std::string owner{token::generate().text()};
    const auto parsed = parse_notification(owner + " 7 " + fence_text).value();
    EXPECT_EQ(parsed.owner.text(), owner);
    EXPECT_EQ(parsed.stamp, 7);
    EXPECT_EQ(parsed.fence, fence_text);
    for (const auto& message : {""s, owner, owner + " x 1", "short 7 1"s, owner + " 7 " + std::string(42, '1')})
        EXPECT_FALSE(parse_notification(message)) << message;
}

// Waiters that will not be notified poll.

TEST(Polling, IsFrequentAtTheFrontOfTheQueueAndSlowsDownInALongWait) {
    EXPECT_EQ(time_until_next_poll({.position = 0}, 10s, 0s), 4ms);
    EXPECT_EQ(time_until_next_poll({.position = 9}, 10s, 0s), 40ms);
    EXPECT_EQ(time_until_next_poll({.position = 0}, 10s, 5s), 50ms);
    EXPECT_EQ(time_until_next_poll({.position = 64}, 10s, 1h), 250ms)
        << "the ticket of a polling waiter lasts one second";
    EXPECT_EQ(time_until_next_poll({.position = 64}, 300ms, 1h), 100ms);
}

// Late grants and failures.

TEST_F(Acquisition, RetriesLateGrantALimitedNumberOfTimes) {
    EXPECT_EQ(delay_of(exchange({grant_reply}, 6s)), 0);
    EXPECT_EQ(delay_of(exchange({grant_reply}, 6s)), 0);
    EXPECT_TRUE(fails_with(errc::timeout, [&] { return exchange({grant_reply}, 6s); }));
    EXPECT_TRUE(machine->needs_release());
}

TEST_F(Acquisition, LateGrantAfterTheDeadlineIsAnError) {
    begin(1s);
    EXPECT_TRUE(fails_with(errc::timeout, [&] { return exchange({grant_reply}, 6s); }));
}

TEST_F(Acquisition, TemporaryFailuresAreRetriedUntilTheDeadline) {
    begin(1s);
    const auto first_delay = delay_of(fail(errc::loading));
    EXPECT_GT(first_delay, 0);
    EXPECT_GT(delay_of(fail(errc::loading)), first_delay);
    exchange({notified_reply});
    EXPECT_EQ(delay_of(fail(errc::loading)), first_delay) << "a reply resets the backoff";
    now = wait_start + 1s;
    EXPECT_TRUE(fails_with(errc::loading, [&] { return fail(errc::loading); }))
        << "a failure must not be reported as a busy lock";
}

TEST_F(Acquisition, PermanentErrorFailsImmediately) {
    EXPECT_TRUE(fails_with(errc::no_permission, [&] { return fail(errc::no_permission); }));
}

// Otherwise each retry could extend a grant that the client never learns about, which would block other clients.
TEST_F(Acquisition, ReleasesOwnerTokenAfterHalfTtlWithoutReply) {
    const auto is_release = [&] { return send_request().at(1) == scripts::mutex_release.sha1(); };
    for (int second = 0; second <= 3; ++second, now += 1s) {
        EXPECT_FALSE(is_release()) << second;
        static_cast<void>(fail(errc::timeout, effect::in_doubt));
    }
    EXPECT_TRUE(is_release());
    static_cast<void>(fail(errc::timeout, effect::in_doubt));
    EXPECT_TRUE(is_release()) << "the release must be acknowledged before the next acquire";
    EXPECT_TRUE(std::holds_alternative<token_released>(exchange({":1\r\n"})));
    machine->start_over(token::generate());
    EXPECT_FALSE(is_release());
    EXPECT_NE(machine->owner(), owner);
}

// Releasing an upgrade downgrades the lock, so a delayed release would admit readers alongside the writer.
TEST_F(Acquisition, NeverReplacesOwnerTokenOfExistingGuard) {
    machine->keep_token();
    for (int second = 0; second < 20; ++second, now += 1s)
        static_cast<void>(fail(errc::timeout, effect::in_doubt));
    EXPECT_EQ(send_request().at(1), scripts::mutex_acquire.sha1());
}

TEST_F(Acquisition, SingleAttemptResumesUnfinishedHandOverALimitedNumberOfTimes) {
    begin(0ms);
    int requests = 1;
    while (requests < 1'000 && delay_of(exchange({"*1\r\n$10\r\nunfinished\r\n"})) == 0)
        ++requests;
    EXPECT_EQ(requests, 101);
}

TEST_F(Acquisition, GrantFoundByRetryIndicatesMissedNotification) {
    static_cast<void>(exchange({notified_reply}));
    EXPECT_TRUE(std::get<granted>(exchange({grant_reply})).has_missed_notification);
    begin(1h);
    static_cast<void>(exchange({notified_reply}));
    static_cast<void>(notify(sent, "no fence"));
    EXPECT_FALSE(std::get<granted>(exchange({grant_reply})).has_missed_notification);
}

}  // namespace
}  // namespace tranca::testing
