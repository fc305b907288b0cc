// Tests attempts whose request or reply is lost. They must acquire the lock or throw, never report a free lock as busy,
// and leave no keys behind.
#include <tranca/managed/detail/protocol/mutex_protocol.hpp>

#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

class UnknownOutcome : public contract_with_proxies {
protected:
    void SetUp() override {
        // The first request also connects and checks permissions.
        ASSERT_TRUE(primitive.try_acquire_for(generous_timeout));
        drain(through);
        warm_up(primitive, through);
        proxies.front().forget_commands();
        auto held = primitive.try_acquire();
        drain(through);
        commands = proxies.front().commands().size();
        held.release();
        drain(through);
    }

    /// Makes one attempt under the injected fault, and expects it to leave no keys on the server.
    void attempt(const std::string& scenario) {
        guard held;
        const auto failure = thrown_by([&] { held = primitive.try_acquire(); });
        EXPECT_TRUE(held || failure) << "a free lock was reported as busy: " << scenario;
        if (held) {
            EXPECT_EQ(holders(), 1) << scenario;
            EXPECT_EQ(held.release(), release_result::released) << scenario;
        }
        for (auto& proxy : proxies)
            proxy.pass();
        EXPECT_TRUE(!failure || failure->in_doubt() || keys_left().empty()) << scenario;
        EXPECT_TRUE(eventually(generous_timeout, [&] { return keys_left().empty(); }))
            << scenario << ": " << ::testing::PrintToString(keys_left());
        EXPECT_TRUE(!failure || !contains_token(failure->what())) << failure->what();
        EXPECT_TRUE(!failure || !repeats_itself(failure->what())) << failure->what();
        EXPECT_FALSE(contains_token(events.text())) << events.text();
        drain(through);
        flush();
    }

    /// Returns whether `text` leaks an owner token (32 hexadecimal digits), which would let anyone release the lock.
    [[nodiscard]] static bool contains_token(const std::string& text) {
        constexpr int digits = 32;
        const auto is_digit = [](char byte) { return std::isxdigit(static_cast<unsigned char>(byte)) != 0; };
        int row = 0;
        return std::ranges::any_of(text, [&](char byte) { return (row = is_digit(byte) ? row + 1 : 0) == digits; });
    }

    /// Returns whether an error message has a duplicate part, as in "SET: timed out: timed out".
    [[nodiscard]] static bool repeats_itself(const std::string& text) {
        std::set<std::string> parts;
        for (std::size_t start = 0; start < text.size();) {
            const auto end = std::min(text.find(": ", start), text.size());
            if (!parts.insert(text.substr(start, end - start)).second) return true;
            start = end + 2;
        }
        return false;
    }

    const clients through = connect_through_proxies(short_timeouts, events.options());
    acquirable primitive{make_on(through, {.ttl = 60s})};
    std::size_t commands{0};  // The number of commands in a successful attempt.
};

// Retrying involves releases, and the network may deliver one of them after a later retry has acquired the lock.
TEST_P(UnknownOutcome, LateRetryDoesNotReleaseTheGrant) {
    for (auto& proxy : proxies) {
        proxy.black_hole(direction::to_client);
        proxy.forget_commands();
    }
    auto waiter = std::async(std::launch::async, [&] { return primitive.try_acquire_for(30s); });
    EXPECT_TRUE(eventually_on_majority([&](tcp_proxy& proxy) { return proxy.commands("EVAL|EVALSHA") >= 4; }));
    std::vector<std::vector<seen_command>> unconfirmed;
    for (auto& proxy : proxies)
        unconfirmed.push_back(proxy.commands());
    for (auto& proxy : proxies) {
        proxy.reset_connections();
        proxy.pass();
    }
    const auto held = waiter.get();
    for (std::size_t index = 0; index < masters.size(); ++index)
        for (const auto& late : unconfirmed[index]) {
            if (late.arguments.front().starts_with("EVAL")) masters[index].raw.command(late.arguments);
            ASSERT_GE(holders(), 1) << late.text();
        }
    EXPECT_TRUE(held);
}

TEST_P(UnknownOutcome, AnyReplyLostWithItsConnectionLeavesNothing) {
    for (const auto how : {ending::reset, ending::close})
        for (std::size_t i = 1; i <= commands; ++i) {
            for (auto& proxy : proxies)
                proxy.swallow_reply(nth(i, any_command()), how);
            attempt("command " + std::to_string(i) + " of " + std::to_string(commands));
        }
}

TEST_P(UnknownOutcome, AnyReplyThatTimesOutLeavesNothing) {
    for (std::size_t i = 1; i <= commands; ++i) {
        for (auto& proxy : proxies)
            proxy.swallow_reply(nth(i, any_command()), ending::keep_open);
        attempt("command " + std::to_string(i) + " of " + std::to_string(commands));
    }
}

TEST_P(UnknownOutcome, AnyLostRequestLeavesNothing) {
    for (std::size_t i = 1; i <= commands; ++i) {
        for (auto& proxy : proxies)
            proxy.hold(nth(i, any_command()));
        const std::jthread cutter{[&] {
            // A request that a proxy held only after the reset would be delayed instead of lost.
            for (auto& proxy : proxies)
                EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
            for (auto& proxy : proxies)
                proxy.reset_held();
        }};
        attempt("command " + std::to_string(i) + " of " + std::to_string(commands));
    }
}

TEST_P(UnknownOutcome, TruncatedRequestLeavesNothing) {
    for (std::size_t bytes = 1; bytes < 200; bytes += 23) {
        for (auto& proxy : proxies)
            proxy.disconnect_after(bytes, direction::to_server);
        attempt("after " + std::to_string(bytes) + " bytes");
    }
}

TEST_P(UnknownOutcome, IsInDoubtIfTheCommandMayStillArrive) {
    for (auto& proxy : proxies)
        proxy.hold(subject.commands.next_grant());
    const auto failure = error_of([&] { return primitive.try_acquire(); });
    EXPECT_EQ(failure.reason(), errc::timeout);
    EXPECT_TRUE(failure.in_doubt());
}

TEST_P(UnknownOutcome, IsInDoubtIfTheCleanupGetsNoReply) {
    for (auto& proxy : proxies) {
        proxy.swallow_reply(subject.commands.next_grant(), ending::keep_open);
        proxy.swallow_reply("EVAL|EVALSHA", ending::keep_open);
    }
    const auto failure = error_of([&] { return primitive.try_acquire(); });
    EXPECT_TRUE(failure.in_doubt());
    EXPECT_TRUE(eventually(generous_timeout, [&] { return keys_left().empty(); }));
}

TEST_P(UnknownOutcome, AttemptOnAFrozenServerFailsAndIsUndoneLater) {
    {
        const auto freeze = inject(frozen);
        const stopwatch since_start;
        const auto failure = error_of([&] { return primitive.try_acquire(); });
        EXPECT_LT(since_start.elapsed(), 3s);
        EXPECT_EQ(failure.reason(), errc::timeout);
        EXPECT_TRUE(failure.in_doubt());
    }
    EXPECT_TRUE(eventually(generous_timeout, [&] { return keys_left().empty(); }));
    EXPECT_TRUE(primitive.try_acquire_for(5s));
}

TEST_P(UnknownOutcome, WaitOnAFrozenServerEndsInTime) {
    const auto freeze = inject(frozen);
    const stopwatch since_start;
    EXPECT_TRUE(thrown_by([&] { return primitive.try_acquire_for(300ms); }));
    EXPECT_LT(since_start.elapsed(), 3s);
}

TEST_P(UnknownOutcome, WaitWithoutADeadlineOutlastsAHangAndReportsItOnce) {
    auto freeze = inject(frozen);
    const auto& proxy = proxies.front();
    const auto connections = proxy.connections_seen();
    auto waiter = std::async(std::launch::async, [&] { return primitive.acquire(); });
    EXPECT_TRUE(eventually(generous_timeout, [&] {
        return events.count(event::kind::server_unavailable) > 0 && proxy.connections_seen() >= connections + 3;
    }));
    EXPECT_EQ(events.count(event::kind::server_unavailable), 1) << events.text();
    freeze.end();
    const auto held = waiter.get();
    EXPECT_TRUE(held);
}

// Only the permission check has been sent, and it cannot have acquired anything.
TEST_P(UnknownOutcome, TimeoutOfThePermissionCheckIsNotInDoubt) {
    const auto newcomer = connect_through_proxies(short_timeouts);
    const auto first = make_on(newcomer);
    const auto freeze = inject(frozen);
    const auto failure = error_of([&] { return first.try_acquire(); });
    EXPECT_EQ(failure.reason(), errc::timeout);
    EXPECT_FALSE(failure.in_doubt());
}

TEST_P(UnknownOutcome, WaitRetriesThePermissionCheck) {
    const auto newcomer = connect_through_proxies(short_timeouts);
    auto freeze = inject(frozen);
    const auto thaw = call_after(700ms, [&] { freeze.end(); });  // The freeze outlasts the command timeout.
    EXPECT_TRUE(make_on(newcomer).try_acquire_for(10s));
}

TEST_P(UnknownOutcome, DoesNotEndAWaitThatHasTimeLeft) {
    auto freeze = inject(frozen);
    const auto thaw = call_after(1200ms, [&] { freeze.end(); });  // The freeze outlasts the timeouts of two attempts.
    {
        const auto held = primitive.try_acquire_for(20s);
        ASSERT_TRUE(held);
    }
    EXPECT_TRUE(eventually(generous_timeout, [&] { return keys_left().empty(); }));
}

TEST_P(UnknownOutcome, LateReplyIsNotMatchedToTheNextCommand) {
    occupy("other");
    const auto other = make_on(through, {.name = "other"});
    auto freeze = inject(frozen);
    EXPECT_TRUE(thrown_by([&] { return primitive.try_acquire(); }));
    freeze.end();
    // The server has to process its backlog first, so a request may still time out.
    const auto is_answered = [&] { return !thrown_by([&] { EXPECT_TRUE(other.try_acquire().empty()); }); };
    EXPECT_TRUE(eventually(generous_timeout, is_answered));
    EXPECT_EQ(owner_of("other"), "foreign");
}

INSTANTIATE_FOR_SAMPLE(UnknownOutcome);

class ResentScript : public UnknownOutcome {};
INSTANTIATE_FOR_SAMPLE(ResentScript);

TEST_P(ResentScript, TimeoutIsReportedAsATimeout) {
    auto held = primitive.try_acquire_for(generous_timeout);
    drain(through);
    on_each_server(flush_scripts);
    for (auto& proxy : proxies)
        proxy.hold(named("EVAL"));
    EXPECT_TRUE(fails_with(errc::timeout, [&] { held.extend(); }));
    for (auto& proxy : proxies)
        proxy.pass();
}

// The reply arrives after the safety margin has begun, although the key would last for almost another minute.
class LateGrant : public contract_with_proxies {
protected:
    void SetUp() override { warm_up(make_on(through), through); }

    const clients through = connect_through_proxies("?command_timeout=5s");
    const acquirable primitive = make_on(through, {.ttl = 60s, .margin = 59'300ms});
};
INSTANTIATE_FOR_SAMPLE(LateGrant);

TEST_P(LateGrant, ThrowsAndReleasesTheLock) {
    for (auto& proxy : proxies) {
        proxy.delay_replies(700ms, subject.commands.next_grant());
        // A multi_mutex first tries to extend a late grant.
        proxy.delay_replies(700ms, matching_regex("^EVALSHA " + std::string{scripts::mutex_confirm.sha1()}));
        proxy.delay_replies(700ms, "EVAL");  // The server may not have cached that script yet.
    }
    const auto failure = error_of([&] { return primitive.try_acquire(); });
    EXPECT_EQ(failure.reason(), errc::timeout);
    EXPECT_FALSE(failure.in_doubt());
    EXPECT_THAT(keys_left(), IsEmpty());
}

// Any step that follows the grant also uses up part of the lease.
TEST_P(LateGrant, IsNeverReturnedWhicheverCommandIsSlow) {
    proxies.front().forget_commands();
    make_on(through).acquire().release();
    drain(through);
    const auto commands = proxies.front().commands().size();
    for (std::size_t i = 1; i <= commands; ++i) {
        flush();
        for (auto& proxy : proxies)
            proxy.delay_replies(700ms, nth(i, any_command()));
        guard held;
        const auto failure = thrown_by([&] { held = primitive.try_acquire(); });
        EXPECT_TRUE(held || failure) << "command " << i << " of " << commands;
        held = {};
        for (auto& proxy : proxies)
            proxy.pass();
        drain(through);
    }
}

}  // namespace
}  // namespace tranca::testing
