// An attempt whose reply is lost: a guard or an error, never "busy", and nothing is left behind.
#include "contract/contract.hpp"

namespace tranca::testing {
namespace {

class UnknownOutcome : public contract {
protected:
    void SetUp() override {
        // On a busy machine its short time limits may not do at once.
        ASSERT_TRUE(eventually(10s, [&] {
            return !thrown_by([&] {
                warm_up(primitive);
                proxy.forget_commands();
                const auto held = primitive.try_acquire();
                commands = proxy.commands().size();
            });
        }));
    }

    /// One attempt that something goes wrong with; then the server must have nothing left.
    void attempt(const std::string& trouble) {
        guard held;
        const auto failure = thrown_by([&] { held = primitive.try_acquire(); });
        EXPECT_TRUE(held || failure) << "busy, though nobody holds it: " << trouble;
        if (held) {
            EXPECT_TRUE(held) << trouble;
            EXPECT_EQ(holders(), 1) << trouble;
            EXPECT_EQ(held.release(), release_result::released) << trouble;
        }
        proxy.pass();
        EXPECT_TRUE(eventually(2s, [&] { return keys_left().empty(); }))
            << trouble << ": " << ::testing::PrintToString(keys_left());
        EXPECT_TRUE(!failure || failure->in_doubt() || keys_left().empty()) << trouble;
        EXPECT_TRUE(!failure || !contains_token(failure->what())) << failure->what();
        EXPECT_TRUE(!failure || !repeats_itself(failure->what())) << failure->what();
        EXPECT_FALSE(contains_token(events.text())) << events.text();
        flush();
    }

    /// 32 hexadecimal digits in a row: a token, with which any client could release the lock.
    [[nodiscard]] static bool contains_token(const std::string& text) {
        constexpr int digits = 32;
        const auto is_digit = [](char byte) { return std::isxdigit(static_cast<unsigned char>(byte)) != 0; };
        int row = 0;
        return std::ranges::any_of(text, [&](char byte) { return (row = is_digit(byte) ? row + 1 : 0) == digits; });
    }

    /// "SET "a": no reply in time: no reply in time"
    [[nodiscard]] static bool repeats_itself(const std::string& text) {
        std::set<std::string> parts;
        for (std::size_t start = 0; start < text.size();) {
            const auto end = std::min(text.find(": ", start), text.size());
            if (!parts.insert(text.substr(start, end - start)).second) return true;
            start = end + 2;
        }
        return false;
    }

    [[nodiscard]] command_match granting() const { return nth(of.commands.grant_number, named(of.commands.grant)); }

    tcp_proxy proxy{where.tcp()};
    client through{proxy.url() + "?command_timeout=200ms&connect_timeout=200ms", events.options()};
    acquirable primitive{make_on(through, {.ttl = 60s})};
    std::size_t commands{0};  // of one attempt that succeeds
};

// Retries contain releases. The network may deliver one of them after a later retry has won.
TEST_P(UnknownOutcome, LateRetryDoesNotReleaseTheGrant) {
    proxy.black_hole(direction::to_client);
    proxy.forget_commands();
    guard held;
    std::jthread waiter{[&] { held = primitive.try_acquire_for(30s); }};
    EXPECT_TRUE(eventually(patience, [&] { return proxy.commands(named("EVAL|EVALSHA")) >= (of.polls ? 2U : 6U); }));
    const auto unconfirmed = proxy.commands();
    proxy.cut();
    proxy.pass();
    waiter.join();
    for (const auto& late : unconfirmed) {
        if (late.arguments.front().starts_with("EVAL")) raw.command(late.arguments);
        ASSERT_GE(holders(), 1) << late.text();
    }
    EXPECT_TRUE(held);
}

TEST_P(UnknownOutcome, AnyReplyLostWithItsConnectionLeavesNothing) {
    for (const auto how : {ending::reset, ending::close})
        for (std::size_t i = 1; i <= commands; ++i) {
            proxy.swallow_reply(nth(i, any_command()), how);
            attempt("command " + std::to_string(i) + " of " + std::to_string(commands));
        }
}

TEST_P(UnknownOutcome, AnyReplyThatTimesOutLeavesNothing) {
    for (std::size_t i = 1; i <= commands; ++i) {
        proxy.swallow_reply(nth(i, any_command()), ending::keep_open);
        attempt("command " + std::to_string(i) + " of " + std::to_string(commands));
    }
}

TEST_P(UnknownOutcome, AnyLostRequestLeavesNothing) {
    for (std::size_t i = 1; i <= commands; ++i) {
        proxy.hold(nth(i, any_command()));
        const std::jthread cutter{[&] {
            EXPECT_TRUE(proxy.wait_until_held(5s));
            proxy.cut_held();
        }};
        attempt("command " + std::to_string(i) + " of " + std::to_string(commands));
    }
}

TEST_P(UnknownOutcome, TruncatedRequestLeavesNothing) {
    for (std::size_t bytes = 1; bytes < 200; bytes += 23) {
        proxy.cut_after(bytes, direction::to_server);
        attempt("after " + std::to_string(bytes) + " bytes");
    }
}

TEST_P(UnknownOutcome, OfACommandThatMayStillArriveIsInDoubt) {
    proxy.hold(granting());
    const auto failure = error_of([&] { return primitive.try_acquire(); });
    EXPECT_EQ(failure.reason(), errc::timeout);
    EXPECT_TRUE(failure.in_doubt());
}

TEST_P(UnknownOutcome, IsInDoubtIfTheCleanupGetsNoReply) {
    proxy.swallow_reply(granting(), ending::keep_open);
    proxy.swallow_reply("EVAL|EVALSHA", ending::keep_open);
    const auto failure = error_of([&] { return primitive.try_acquire(); });
    EXPECT_TRUE(failure.in_doubt());
    EXPECT_TRUE(eventually(2s, [&] { return keys_left().empty(); }));
}

TEST_P(UnknownOutcome, AttemptOnAFrozenServerFailsAndIsUndoneLater) {
    {
        const auto freeze = frozen(server);
        const stopwatch since_start;
        const auto failure = error_of([&] { return primitive.try_acquire(); });
        EXPECT_LT(since_start.elapsed(), 2s);
        EXPECT_EQ(failure.reason(), errc::timeout);
        EXPECT_TRUE(failure.in_doubt());
    }
    EXPECT_TRUE(eventually(2s, [&] { return keys_left().empty(); }));
    EXPECT_TRUE(primitive.try_acquire_for(5s));
}

TEST_P(UnknownOutcome, WaitOnAFrozenServerEndsInTime) {
    const auto freeze = frozen(server);
    const stopwatch since_start;
    EXPECT_TRUE(thrown_by([&] { return primitive.try_acquire_for(300ms); }));
    EXPECT_LT(since_start.elapsed(), 2s);
}

TEST_P(UnknownOutcome, WaitWithoutADeadlineOutlastsAHangAndReportsItOnce) {
    auto freeze = frozen(server);
    const auto connections = proxy.connections_seen();
    auto waiter = std::async(std::launch::async, [&] { return primitive.acquire(); });
    EXPECT_TRUE(eventually(patience, [&] {
        return events.count(event::kind::server_unavailable) > 0 && proxy.connections_seen() >= connections + 3;
    }));
    EXPECT_EQ(events.count(event::kind::server_unavailable), 1) << events.text();
    freeze.end();
    const auto held = waiter.get();
    EXPECT_TRUE(held);
}

TEST_P(UnknownOutcome, TimeoutWhileAScriptIsSentAgainIsNoFinalError) {
    if (of.polls) return;
    auto held = primitive.try_acquire_for(patience);
    flush_scripts(server);
    proxy.hold(named("EVAL"));
    EXPECT_TRUE(fails_with(errc::timeout, [&] { held.extend(); }));
    proxy.pass();
}

// Nothing was asked for yet but whether the account may release: that can have no effect.
TEST_P(UnknownOutcome, TimeoutOfTheRightsCheckIsNotInDoubt) {
    const client newcomer{proxy.url() + "?command_timeout=200ms&connect_timeout=200ms"};
    const auto first = make_on(newcomer);
    const auto freeze = frozen(server);
    const auto failure = error_of([&] { return first.try_acquire(); });
    EXPECT_EQ(failure.reason(), errc::timeout);
    EXPECT_FALSE(failure.in_doubt());
}

TEST_P(UnknownOutcome, WaitRepeatsTheRightsCheck) {
    const client newcomer{proxy.url() + "?command_timeout=200ms&connect_timeout=200ms"};
    auto freeze = frozen(server);
    const auto thaw = call_after(450ms, [&] { freeze.end(); });  // longer than the time limit
    EXPECT_TRUE(make_on(newcomer).try_acquire_for(10s));
}

TEST_P(UnknownOutcome, DoesNotEndAWaitThatHasTimeLeft) {
    auto freeze = frozen(server);
    const auto thaw = call_after(600ms, [&] { freeze.end(); });  // longer than the limits of two attempts
    {
        const auto held = primitive.try_acquire_for(20s);
        ASSERT_TRUE(held);
    }
    EXPECT_TRUE(eventually(5s, [&] { return keys_left().empty(); }));
}

TEST_P(UnknownOutcome, LeavesNoReplyForTheNextCommand) {
    of.occupy(any_key, "other");
    const auto other = make_on(through, {.name = "other"});
    auto freeze = frozen(server);
    EXPECT_TRUE(thrown_by([&] { return primitive.try_acquire(); }));
    freeze.end();
    EXPECT_TRUE(other.try_acquire_for(0ms).busy());
    EXPECT_EQ(of.owner(any_key, "other"), "foreign");
}

OVER_EVERY_MODEL(UnknownOutcome);

SUITE_OVER_MODELS_WHERE(of.has_ttl, LateGrant);

TEST_P(LateGrant, IsRefusedAndGivenBack) {
    tcp_proxy proxy{where.tcp()};
    const client through{proxy.url()};
    const auto primitive = make_on(through, {.ttl = 100ms});
    make_on(through, {.ttl = 60s}).acquire().release();
    proxy.delay_replies(200ms, named(of.commands.grant));
    const auto failure = error_of([&] { return primitive.try_acquire(); });
    EXPECT_EQ(failure.reason(), errc::timeout);
    EXPECT_FALSE(failure.in_doubt());
    EXPECT_THAT(keys_left(), IsEmpty());
}

// Whatever comes after the grant (giving an entrance back, for one) takes time off the lease.
TEST_P(LateGrant, IsNeverHandedOutWhateverIsSlow) {
    tcp_proxy proxy{where.tcp()};
    const client through{proxy.url()};
    const auto primitive = make_on(through, {.ttl = 100ms});
    make_on(through, {.ttl = 60s}).acquire().release();
    proxy.forget_commands();
    { const auto held = make_on(through, {.ttl = 60s}).acquire(); }
    const auto commands = proxy.commands().size();
    for (std::size_t i = 1; i <= commands; ++i) {
        flush();
        proxy.delay_replies(200ms, nth(i, any_command()));
        guard held;
        static_cast<void>(thrown_by([&] { held = primitive.try_acquire(); }));
        EXPECT_TRUE(held.busy() || held) << "command " << i << " of " << commands;
        held = {};
        proxy.pass();
    }
}

class LateCleanup : public UnknownOutcome {};

TEST_P(LateCleanup, DoesNotReleaseTheGrant) {
    auto held = make({.ttl = 60s}).acquire();
    proxy.hold(named("ZREM"));
    guard next;
    std::jthread waiter{[&] { next = primitive.try_acquire_for(30s); }};
    ASSERT_TRUE(proxy.wait_until_held(patience));
    const auto unconfirmed = proxy.commands();
    held.release();
    proxy.cut_held();
    waiter.join();
    for (const auto& late : unconfirmed)
        if (late.arguments.front() == "ZREM") raw.command(late.arguments);
    EXPECT_EQ(holders(), 1);
}

OVER_MODELS_WHERE(of.polls&& of.has_limit, LateCleanup);

}  // namespace
}  // namespace tranca::testing
