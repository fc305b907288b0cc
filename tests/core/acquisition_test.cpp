// What an acquisition does after each reply and each failure, without a server, a thread or a clock.
#include <tranca/detail/protocol/acquisition.hpp>

#include "support/resp.hpp"

namespace tranca::detail {
namespace {

using namespace std::chrono_literals;

const clock::time_point start{1'000h};

/// Speaks a language of its own: ACQUIRE and RELEASE. The replies to ACQUIRE are
///   +OK          granted
///   :500         taken; the holder's lease ends in 500 ms
///   *1 :500      the same, and another waiter may be able to use what is free
///   $-1          taken by nobody knows whom
///   +INCOMPLETE  see protocol.hpp
class test_protocol final : public protocol {
public:
    test_protocol() : protocol(kinds::mutex, key{"lock:a"}) {}

    bool has_plain = false;
    bool has_queue = false;
    bool waits_for_blpop = false;

    [[nodiscard]] request acquire(const token&, attempt how) const override {
        constexpr std::string_view names[]{"first", "waiting", "after-sleep"};
        return command("ACQUIRE", names[static_cast<int>(how)]);
    }
    [[nodiscard]] request release(const token&, const grant&) const override { return command("RELEASE", {}); }
    [[nodiscard]] request extend(const token&, const grant&, milliseconds) const override {
        return command("EXTEND", {});
    }
    [[nodiscard]] acquire_result read(std::span<const reply> replies) const override {
        const auto& received = replies.front();
        if (received.is_nil()) return refusal{};
        if (received.is_ok()) return grant{.fence = 7};
        if (received.what() == reply_view::kind::integer)
            return refusal{.retry_after = milliseconds{received.integer()}};
        if (received.what() == reply_view::kind::array)
            return refusal{.retry_after = milliseconds{received[0].integer()}, .wake_another = true};
        if (received.text() == "INCOMPLETE") return incomplete{};
        throw error(errc::protocol, "nonsense");
    }
    [[nodiscard]] std::string wake_list(const token&, const refusal&) const override { return "wake"; }
    [[nodiscard]] bool has_plain_attempt() const noexcept override { return has_plain; }
    [[nodiscard]] bool queues_on_server() const noexcept override { return has_queue; }
    [[nodiscard]] bool waits_for_blpop_reply() const noexcept override { return waits_for_blpop; }

private:
    static constexpr script any_script{"return 1"};
    static request command(std::string_view name, std::string_view how) { return any_script.call({name, how}); }
};

/// One whose waits are not spread, so that their times are known.
token plain_token() {
    for (;;)
        if (const auto made = token::generate(); jitter_of(made) < 0.1) return made;
}

std::string words_of(const request& commands) {
    std::string all;
    for (auto rest = commands.bytes(); !rest.empty();) {
        const auto length = testing::frame_length(rest);
        std::string one;
        auto words = testing::command_words(rest.substr(0, length));
        if (words[0] == "EVAL") words.emplace_back("text");
        if (words[0].starts_with("EVAL")) words.erase(words.begin(), words.begin() + 3);
        for (const auto& word : words)
            one += (one.empty() ? "" : " ") + word;
        all += (all.empty() ? "" : ", ") + one;
        rest.remove_prefix(length);
    }
    return all;
}

std::string reason_of(const error& failure) {
    return failure.code().message() + (failure.in_doubt() ? " (in doubt)" : "");
}

/// "ACQUIRE first", "elsewhere: RELEASE, ACQUIRE first", "pause 20", "granted 0": the time from which its lease counts,
/// "ended" or "ended: why".
std::string text_of(const action& what) {
    const auto since_start = [](clock::time_point when) {
        return std::to_string(std::chrono::duration_cast<milliseconds>(when - start).count());
    };
    if (const auto* const sent = std::get_if<exchange>(&what))
        return (sent->over == connection_choice::other ? "elsewhere: " : "") + words_of(sent->commands);
    if (const auto* const rest = std::get_if<pause>(&what)) return "pause until " + since_start(rest->until);
    if (const auto* const held = std::get_if<granted>(&what)) return "granted " + since_start(held->sent);
    const auto& failure = std::get<ended>(what).failure;
    return failure ? "ended: " + reason_of(*failure) : "ended";
}

std::string ended_by(errc reason, bool in_doubt = false) {
    return "ended: " + make_error_code(reason).message() + (in_doubt ? " (in doubt)" : "");
}

/// At this time, in ms, this happens; the acquisition continues with this.
struct step {
    int at;
    std::string what;  // replies, divided by blanks: "$-1 :500"; or "lost", "silent", "unreachable", "timer", "cancel"
    std::string then;
};

struct conversation {
    std::string title;
    milliseconds wait;  // 0: one attempt, -1: no deadline
    std::vector<step> steps;
    bool has_plain = false;
    bool has_queue = false;
    replicas copies{};
    bool was_reached = true;
    bool waits_for_blpop = false;
    bool is_contended = false;

    friend std::ostream& operator<<(std::ostream& out, const conversation& of) { return out << of.title; }
};

std::vector<reply> replies_in(const std::string& text) {
    std::vector<reply> all;
    std::istringstream words{text};
    for (std::string word; words >> word;) {
        if (word.starts_with("-")) word += " said the server";         // an error
        if (word.starts_with("*:")) word = "*1\r\n" + word.substr(1);  // "*0" is what a BLPOP that was woken replies
        all.push_back(reply::parse(word + "\r\n"));
    }
    return all;
}

action happens(acquisition& one, const step& what) {
    const auto now = start + milliseconds{what.at};
    if (what.what == "lost") return one.on_failure({errc::connection_lost, "", effect::in_doubt}, now);
    if (what.what == "silent") return one.on_failure({errc::timeout, "", effect::in_doubt}, now);
    if (what.what == "unreachable") return one.on_failure({errc::connect_failed, ""}, now);
    if (what.what == "timer") return one.on_timer(now);
    if (what.what == "cancel") return one.on_cancel(now);
    return one.on_replies(replies_in(what.what), now);
}

class Acquisition : public ::testing::TestWithParam<conversation> {};

TEST_P(Acquisition, ChoosesTheNextAction) {
    const auto& script = GetParam();
    test_protocol lock;
    lock.has_plain = script.has_plain;
    lock.has_queue = script.has_queue;
    lock.waits_for_blpop = script.waits_for_blpop;
    const acquisition_rules rules{.lease = lease_times{{.ttl = 10s}},
                                  .command_timeout = 1s,
                                  .replicas = script.copies,
                                  .was_reached = script.was_reached,
                                  .is_contended = script.is_contended};
    const auto deadline = script.wait < 0ms ? clock::time_point::max() : start + script.wait;
    acquisition one{lock, plain_token(), rules, deadline};
    for (const auto& each : script.steps)
        ASSERT_EQ(text_of(each.what == "start" ? one.start(start) : happens(one, each)), each.then)
            << "at " << each.at << " ms, after \"" << each.what << "\"";
}

const std::string asleep = "BLPOP wake 3.000, ACQUIRE after-sleep";
const std::string retry = "elsewhere: RELEASE, ACQUIRE first";

const std::vector<conversation> attempts{
    {"Granted", 0ms, {{0, "start", "ACQUIRE first"}, {5, "+OK", "granted 0"}}},
    {"Taken", 0ms, {{0, "start", "ACQUIRE first"}, {5, ":500", "ended"}}},
    {"OfAnUnknownScriptSendsItsText",
     0ms,
     {{0, "start", "ACQUIRE first"}, {5, "-NOSCRIPT", "ACQUIRE first text"}, {9, "+OK", "granted 5"}}},
    {"OfAScriptThatIsNeverKnownEnds",
     0ms,
     {{0, "start", "ACQUIRE first"},
      {5, "-NOSCRIPT", "ACQUIRE first text"},
      {9, "-NOSCRIPT", ended_by(errc::no_script)}}},
    {"AsksAgainAfterALostReply", 0ms, {{0, "start", "ACQUIRE first"}, {5, "lost", retry}, {9, ":1 +OK", "granted 5"}}},
    {"IsUndoneAfterASecondLostReply",
     0ms,
     {{0, "start", "ACQUIRE first"},
      {5, "lost", retry},
      {9, "lost", "elsewhere: RELEASE"},
      {12, ":1", ended_by(errc::connection_lost, true)}}},
    {"ThatCannotBeUndoneIsInDoubt",
     0ms,
     {{0, "start", "ACQUIRE first"},
      {5, "lost", retry},
      {9, "lost", "elsewhere: RELEASE"},
      {259, "silent", ended_by(errc::connection_lost, true)}}},
    {"UnreadableReplyWithoutACleanupIsInDoubt",
     0ms,
     {{0, "start", "ACQUIRE first"}, {1, "+WHAT", "RELEASE"}, {251, "silent", ended_by(errc::protocol, true)}}},
    {"OfASilentServerEndsAfterOneTimeLimit",
     0ms,
     {{0, "start", "ACQUIRE first"}, {1'000, "silent", ended_by(errc::timeout, true)}}},
    {"WithoutAServerEnds", 0ms, {{0, "start", "ACQUIRE first"}, {5, "unreachable", ended_by(errc::connect_failed)}}},
    {"OfAServerThatLoadsEnds", 0ms, {{0, "start", "ACQUIRE first"}, {5, "-LOADING", ended_by(errc::loading)}}},
    {"FollowsARedirection",
     0ms,
     {{0, "start", "ACQUIRE first"}, {5, "-MOVED", "elsewhere: ACQUIRE first"}, {9, "+OK", "granted 5"}}},
    {"IsNotSentInCirclesForEver",
     0ms,
     {{0, "start", "ACQUIRE first"},
      {1, "-MOVED", "elsewhere: ACQUIRE first"},
      {2, "-ASK", "elsewhere: ACQUIRE first"},
      {3, "-MOVED", "elsewhere: ACQUIRE first"},
      {4, "-MOVED", "elsewhere: ACQUIRE first"},
      {5, "-MOVED", "elsewhere: ACQUIRE first"},
      {6, "-MOVED", ended_by(errc::moved)}}},
    {"ReadsNoNonsense",
     0ms,
     {{0, "start", "ACQUIRE first"}, {5, "+HELLO", "RELEASE"}, {9, ":1", ended_by(errc::protocol)}}},
    {"ThatIsIncompleteIsReleasedAndRepeated",
     0ms,
     {{0, "start", "ACQUIRE first"}, {5, "+INCOMPLETE", "RELEASE, ACQUIRE waiting"}, {9, ":1 +OK", "granted 5"}}},
    {"GrantedTooLateIsReleased",
     0ms,
     {{0, "start", "ACQUIRE first"}, {9'000, "+OK", "RELEASE"}, {9'005, ":1", ended_by(errc::timeout)}}},
    {"WaitsForReplicas",
     0ms,
     {{0, "start", "ACQUIRE first"}, {5, "+OK", "WAIT 1 100"}, {9, ":1", "granted 0"}},
     false,
     false,
     {.count = 1}},
    {"WithTooFewReplicasIsReleased",
     0ms,
     {{0, "start", "ACQUIRE first"},
      {5, "+OK", "WAIT 1 100"},
      {105, ":0", "RELEASE"},
      {106, ":1", ended_by(errc::too_few_replicas)}},
     false,
     false,
     {.count = 1}},
};
INSTANTIATE_TEST_SUITE_P(OfOneAttempt, Acquisition, ::testing::ValuesIn(attempts),
                         [](const auto& each) { return each.param.title; });

const std::vector<conversation> waits{
    {"SleepsOnTheServer", 60s, {{0, "start", "ACQUIRE waiting"}, {5, ":60000", asleep}, {900, "*0 +OK", "granted 5"}}},
    {"PollsWhileItsWakeListIsOnAnotherNode",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {5, ":60000", asleep},
      {9, "-ASK :60000", "pause until 14"},
      {14, "timer", "ACQUIRE after-sleep"},
      {16, ":60000", asleep}}},
    {.title = "SkipsThePlainAttemptIfItWasTakenTheLastTime",
     .wait = 60s,
     .steps = {{0, "start", "ACQUIRE waiting"}, {9, ":60000", asleep}},
     .has_plain = true,
     .is_contended = true},
    {"TriesThePlainAttemptFirst",
     60s,
     {{0, "start", "ACQUIRE first"}, {5, "$-1", "ACQUIRE waiting"}, {9, ":60000", asleep}},
     true},
    {"RestartsALeaseThatWasGrantedAfterALongSleep",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {5, ":60000", asleep},
      {2'900, "*0 +OK", "EXTEND"},
      {2'905, ":1", "granted 2900"}}},
    {"AsksAgainIfSuchALeaseHasExpired",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {5, ":60000", asleep},
      {2'900, "*0 +OK", "EXTEND"},
      {2'905, ":0", "ACQUIRE after-sleep"}}},
    {"DoesNotExtendIfAnEarlierAttemptMayRunLate",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {0, "lost", "elsewhere: RELEASE, ACQUIRE waiting"},
      {5, ":0 :60000", asleep},
      {2'900, "*0 +OK", "RELEASE, ACQUIRE after-sleep"}}},
    {"SettlesALostReplyToThat",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {5, ":60000", asleep},
      {2'900, "*0 +OK", "EXTEND"},
      {2'905, "lost", "elsewhere: RELEASE, ACQUIRE after-sleep"}}},
    {"SleepsAgainAndAgain",
     60s,
     {{0, "start", "ACQUIRE waiting"}, {5, ":60000", asleep}, {2'505, "$-1 :57500", asleep}}},
    {"SleepsUntilShortlyBeforeItsDeadline",
     1s,
     {{0, "start", "ACQUIRE waiting"},
      {5, ":60000", "BLPOP wake 0.895, ACQUIRE after-sleep"},
      {900, "$-1 :60000", "pause until 905"},
      {905, "timer", "ACQUIRE after-sleep"}}},
    {"WakesUpWhenTheLeaseInTheWayEnds",
     60s,
     {{0, "start", "ACQUIRE waiting"}, {5, ":700", "BLPOP wake 0.701, ACQUIRE after-sleep"}}},
    {"PausesForALeaseThatEndsSoon",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {5, ":3", "pause until 9"},
      {9, "timer", "ACQUIRE waiting"},
      {12, "+OK", "granted 9"}}},
    {"AsksOnceMoreAtItsDeadline",
     50ms,
     {{0, "start", "ACQUIRE waiting"},
      {48, ":60000", "pause until 50"},
      {50, "timer", "ACQUIRE waiting"},
      {51, ":60000", "ended"}}},
    {"LeavesItsQueueAtTheDeadline",
     50ms,
     {{0, "start", "ACQUIRE waiting"},
      {48, ":60000", "pause until 50"},
      {50, "timer", "ACQUIRE waiting"},
      {51, ":60000", "RELEASE"},
      {52, ":0", "ended"}},
     false,
     true},
    // What is granted to one that sleeps is granted to one that may be frozen.
    {.title = "AsksOnceItIsAwake",
     .wait = 60s,
     .steps = {{0, "start", "ACQUIRE waiting"},
               {5, ":60000", "BLPOP wake 3.000"},
               {900, "*0", "ACQUIRE after-sleep"},
               {901, ":60000", "BLPOP wake 3.000"},
               {3'401, "$-1", "ACQUIRE after-sleep"},
               {3'402, ":60000", "BLPOP wake 3.000"},
               {4'000, "lost", "elsewhere: ACQUIRE after-sleep"},  // no release: it would leave the queue
               {4'001, "+OK", "granted 4000"}},
     .has_queue = true,
     .waits_for_blpop = true},
    // A wake-up that this waiter cannot use goes to the next one; where nobody else sleeps it comes back, once.
    {"PassesAWakeUpOn",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {5, "*:60000", asleep},
      {9, "*0 *:60000", "LPUSH wake 1, PEXPIRE wake 2000, " + asleep},
      {12, ":1 :1 *0 *:60000", asleep},
      {2'512, "$-1 *:60000", asleep}}},
    {"SendsTheTextOfAScriptThatWasForgottenWhileItSlept",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {5, ":60000", asleep},
      {900, "*0 -NOSCRIPT", "RELEASE text, ACQUIRE after-sleep text"},
      {903, ":0 +OK", "granted 900"}}},
    {"EndsIfTheServerNeverKeepsAScript",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {5, "-NOSCRIPT", "ACQUIRE waiting text"},
      {9, "-NOSCRIPT", ended_by(errc::no_script)}}},
    {"SettlesAReplyThatWasLostWhileItSlept",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {5, ":60000", asleep},
      {900, "lost", "elsewhere: RELEASE, ACQUIRE after-sleep"},
      {903, ":1 +OK", "granted 900"}}},
    {"SurvivesFiveLostConnections",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {1, "lost", "elsewhere: RELEASE, ACQUIRE waiting"},
      {2, "lost", "pause until 42"},
      {42, "timer", "elsewhere: RELEASE, RELEASE, ACQUIRE waiting"},  // the new token and the old one
      {43, "lost", "pause until 123"},
      {123, "timer", "elsewhere: RELEASE, RELEASE, RELEASE, ACQUIRE waiting"},
      {124, "lost", "pause until 284"},
      {284, "timer", "elsewhere: RELEASE, RELEASE, RELEASE, RELEASE, ACQUIRE waiting"},
      {285, "lost", "pause until 605"},
      {605, "timer", "elsewhere: RELEASE, RELEASE, RELEASE, RELEASE, RELEASE, ACQUIRE waiting"},
      {606, ":0 :0 :0 :0 :0 +OK", "granted 605"}}},
    {"OutlastsAServerThatLoads",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {1, "-LOADING", "pause until 21"},
      {21, "timer", "ACQUIRE waiting"},
      {22, "-LOADING", "pause until 62"},
      {62, "timer", "ACQUIRE waiting"},
      {63, "+OK", "granted 62"}}},
    {"GoesOnWhenTheServerBecomesAReplica",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {5, ":60000", asleep},
      {900, "-UNBLOCKED -READONLY", "pause until 920"},
      {920, "timer", "elsewhere: ACQUIRE after-sleep"}}},
    {"EndsWithTheFailureAtTheDeadline",
     50ms,
     {{0, "start", "ACQUIRE waiting"},
      {20, "unreachable", "pause until 40"},
      {40, "timer", "elsewhere: ACQUIRE waiting"},
      {41, "unreachable", "pause until 50"},
      {50, "timer", "elsewhere: ACQUIRE waiting"},
      {51, "unreachable", ended_by(errc::connect_failed)}}},
    {"EndsWhenThereIsNoRight",
     60s,
     {{0, "start", "ACQUIRE waiting"}, {5, "-NOPERM", "RELEASE"}, {6, ":0", ended_by(errc::no_permission)}}},
    {"RepeatsAGrantThatCameTooLateThreeTimes",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {9'000, "+OK", "RELEASE, ACQUIRE waiting"},
      {18'000, ":1 +OK", "RELEASE, ACQUIRE waiting"},
      {27'000, ":1 +OK", "RELEASE"},
      {27'005, ":1", ended_by(errc::timeout)}}},
    {"CountsSuchGrantsAnewAfterARefusalInTime",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {9'000, "+OK", "RELEASE, ACQUIRE waiting"},
      {18'000, ":1 +OK", "RELEASE, ACQUIRE waiting"},
      {18'005, ":1 :3", "pause until 18009"},
      {18'009, "timer", "ACQUIRE waiting"},
      {27'009, "+OK", "RELEASE, ACQUIRE waiting"}}},
    {"WithoutADeadlineOutlastsASilentServer",
     -1ms,
     {{0, "start", "ACQUIRE waiting"}, {1'000, "silent", "pause until 1020"}}},
    {"WithoutADeadlineOutlastsARestart",
     -1ms,
     {{0, "start", "ACQUIRE waiting"},
      {5, "unreachable", "pause until 25"},
      {25, "timer", "elsewhere: ACQUIRE waiting"}}},
    {"WithoutADeadlineOutlastsARestartDuringItsFirstSleep",
     -1ms,
     {{0, "start", "ACQUIRE waiting"},
      {5, ":60000", asleep},
      {900, "lost", "elsewhere: RELEASE, ACQUIRE after-sleep"},
      {901, "unreachable", "pause until 941"}},
     false,
     false,
     {},
     false},
    {"WithoutADeadlineEndsIfTheServerWasNeverReached",
     -1ms,
     {{0, "start", "ACQUIRE waiting"}, {5, "unreachable", ended_by(errc::connect_failed)}},
     false,
     false,
     {},
     false},
};
INSTANTIATE_TEST_SUITE_P(ThatWaits, Acquisition, ::testing::ValuesIn(waits),
                         [](const auto& each) { return each.param.title; });

const std::vector<conversation> cancellations{
    {"WhileItAsks", 60s, {{0, "start", "ACQUIRE waiting"}, {5, "cancel", "elsewhere: RELEASE"}, {9, ":1", "ended"}}},
    {"WhileItSleeps",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {5, ":60000", asleep},
      {900, "cancel", "elsewhere: RELEASE"},
      {903, ":-1", "ended"}}},
    {"WhileItPauses",
     60s,
     {{0, "start", "ACQUIRE waiting"}, {5, "-LOADING", "pause until 25"}, {9, "cancel", "ended"}}},
    {"WhileItPausesInAQueue",
     60s,
     {{0, "start", "ACQUIRE waiting"}, {5, ":3", "pause until 9"}, {6, "cancel", "RELEASE"}, {7, ":0", "ended"}},
     false,
     true},
    {"WhileItPausesAfterALostReply",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {1, "lost", "elsewhere: RELEASE, ACQUIRE waiting"},
      {2, "lost", "pause until 42"},
      {9, "cancel", "elsewhere: RELEASE, RELEASE"},
      {12, ":1", "ended"}}},
    {"WhileItWaitsForReplicas",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {5, "+OK", "WAIT 1 100"},
      {9, "cancel", "elsewhere: RELEASE"},
      {12, ":1", "ended"}},
     false,
     false,
     {.count = 1}},
    {"ThatCannotBeSettledIsInDoubt",
     60s,
     {{0, "start", "ACQUIRE waiting"},
      {5, ":60000", asleep},
      {900, "cancel", "elsewhere: RELEASE"},
      {1'150, "silent", ended_by(errc::timeout, true)}}},
};
INSTANTIATE_TEST_SUITE_P(Cancelled, Acquisition, ::testing::ValuesIn(cancellations),
                         [](const auto& each) { return each.param.title; });

TEST(AcquisitionTimes, GiveTheServerTimeToReply) {
    const test_protocol lock;
    acquisition one{lock, plain_token(), {.lease = lease_times{{.ttl = 10s}}, .command_timeout = 1s}, start + 60s};
    const auto until = [](const action& what) { return std::get<exchange>(what).until - start; };
    EXPECT_EQ(until(one.start(start)), 1s);
    EXPECT_EQ(until(one.on_replies(replies_in(":60000"), start)), 3'000ms + 100ms + 1s) << "its timers have 100 ms";
    EXPECT_TRUE(one.is_asleep());
    EXPECT_EQ(until(one.on_cancel(start)), 250ms);
}

TEST(AcquisitionTimes, SpreadWaitersOverTenMilliseconds) {
    const test_protocol lock;
    std::vector<clock::duration> pauses;
    for (int i = 0; i < 200; ++i) {
        const acquisition_rules rules{.lease = lease_times{{.ttl = 10s}}, .command_timeout = 1s};
        acquisition one{lock, token::generate(), rules, start + 60s};
        static_cast<void>(one.start(start));
        pauses.push_back(std::get<pause>(one.on_replies(replies_in(":3"), start)).until - start);
    }
    const auto [shortest, longest] = std::ranges::minmax(pauses);
    EXPECT_GE(shortest, 4ms) << "the lease in the way is over";
    EXPECT_GE(longest - shortest, 5ms);
    EXPECT_LE(longest - shortest, 11ms);
}

// Other threads of the process would get it as the result of their own attempts.
TEST(SharedFailure, IsNotOneThatIsRetriedAtOnce) {
    const test_protocol lock;
    acquisition one{lock, plain_token(), {lease_times{lease_options{}}, 1s}, start + 1min};
    static_cast<void>(one.start(start));
    for (const auto reason : {errc::connection_lost, errc::moved, errc::loading}) {
        static_cast<void>(one.on_failure({reason, ""}, start));
        EXPECT_EQ(one.last_failure().has_value(), reason == errc::loading);
    }
}

TEST(UnconfirmedRelease, EndsAnAcquisitionThatMustKeepItsToken) {
    const test_protocol lock;
    acquisition one{lock,
                    plain_token(),
                    {.lease = lease_times{lease_options{}}, .command_timeout = 1s, .may_change_token = false},
                    start + 1min};
    static_cast<void>(one.start(start));
    EXPECT_EQ(text_of(happens(one, {1, "lost", ""})), "elsewhere: RELEASE, ACQUIRE waiting");
    EXPECT_EQ(text_of(happens(one, {2, "lost", ""})), ended_by(errc::connection_lost, true));
}

TEST(UnconfirmedRelease, IsRepeatedForABoundedNumberOfTokens) {
    const test_protocol lock;
    acquisition one{lock, plain_token(), {lease_times{lease_options{}}, 1s}, start + 1min};
    auto next = one.start(start);
    for (int i = 0; i < 100; ++i) {
        next = happens(one, {1, "lost", ""});
        if (std::holds_alternative<pause>(next)) next = one.on_timer(start);
    }
    EXPECT_EQ(std::get<exchange>(next).commands.size(), 16u + 2) << "16 old tokens, one release, one attempt";
}

}  // namespace
}  // namespace tranca::detail
