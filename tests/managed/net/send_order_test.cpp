// Tests the rule of net/send_order.hpp by giving calls directly to a transport. The case of a moved slot needs a
// Cluster, so it is in ClusterMigration.TryAcquireWaitsForOwnReleaseOnTheOldNode.
#include <tranca/managed/detail/net/send_order.hpp>
#include <tranca/managed/detail/protocol/scripts.hpp>
#include <tranca/managed/detail/runtime/client_state.hpp>

#include "support/sentinel_fixture.hpp"

namespace tranca::testing {
namespace {

const call_options as_acquire{};
const call_options as_renewal{.allows_unconfirmed_route = true, .is_urgent = true};
const call_options as_release{.is_idempotent = true,
                              .retry_until = clock::time_point::max(),
                              .is_release = true,
                              .allows_unconfirmed_route = true};

std::shared_ptr<call> send_call(const client& redis, request commands, const call_options& options) {
    auto outgoing = std::make_shared<call>(std::move(commands), options);
    state_of(redis)->transport().send_in_background(outgoing);
    return outgoing;
}

void await_done(const std::shared_ptr<call>& sent) {
    if (!eventually(generous_timeout, [&] { return sent->is_done(); })) throw std::runtime_error{"the call is stuck"};
}

bool ends_up_marked(const std::shared_ptr<call>& sent) {
    await_done(sent);
    return sent->has_overtaken();
}

class SendOrder : public redis_fixture {
protected:
    /// Sends a script that has to be resent after NOSCRIPT, and a GET that is in flight by then. Returns the GET.
    std::shared_ptr<call> overtake_a_script() {
        flush_scripts(server);
        const auto noscript = proxy.hold_reply("EVALSHA");
        const std::vector<std::string> keys{"a"};
        send_call(redis, scripts::mutex_extend.call(keys, 1'000ms, "owner"), as_release);
        auto in_flight = send_call(redis, request{"GET", "a"}, as_acquire);
        EXPECT_TRUE(eventually(generous_timeout, [&] { return proxy.commands("GET") == 1; }));
        proxy.forward_held(noscript);
        return in_flight;
    }

    tcp_proxy proxy{server.tcp()};
    const client redis{proxy.url() + "?command_timeout=30s"};
};

TEST_F(SendOrder, OnlyAcquiresWaitForReleasesOnAnotherNode) {
    EXPECT_TRUE(must_follow_releases(as_acquire));
    EXPECT_FALSE(must_follow_releases(as_renewal));
    EXPECT_FALSE(must_follow_releases(as_release));
}

TEST_F(SendOrder, CallInFlightBehindAResendIsMarked) { EXPECT_TRUE(ends_up_marked(overtake_a_script())); }

TEST_F(SendOrder, QueuedCallStaysBehindAResend) {
    proxy.hold("GET");  // The resend has to wait for the reply to this request.
    overtake_a_script();
    ASSERT_TRUE(eventually(generous_timeout, [&] { return state_of(redis)->transport().was_reached(); }));
    proxy.forget_commands();
    const auto queued = send_call(redis, request{"SET", "a", "owner"}, as_acquire);
    EXPECT_TRUE(throughout(200ms, [&] { return !queued->was_written(); }));

    proxy.forward_held();
    EXPECT_FALSE(ends_up_marked(queued));
    EXPECT_EQ(proxy.commands().at(0).arguments[0], "EVAL");
    EXPECT_EQ(proxy.commands().at(1).arguments[0], "SET");
}

// A release needs no confirmed route, so only the rule keeps it behind the acquire.
TEST_F(SendOrder, ReleaseStaysBehindAnAcquireThatWaitsForDiscovery) {
    const fake_server sentinel{after_handshake(always(master_address_reply(proxy.where().port)))};
    tcp_proxy to_sentinel{sentinel.where()};
    const client routed{"redis-sentinel://" + to_sentinel.where().text() + "/main?sentinel_timeout=30s"};
    await_done(send_call(routed, request{"GET", "a"}, as_acquire));
    to_sentinel.black_hole(direction::to_client);
    auto& routes = state_of(routed)->transport().servers();
    routes.on_server_failure(routes.known(0), clock::now());

    const auto acquire = send_call(routed, request{"SET", "a", "owner"}, as_acquire);
    const auto release = send_call(routed, request{"DEL", "a"}, as_release);
    await_done(send_call(routed, request{"GET", "b"}, as_release));
    await_done(send_call(routed, request{"GET", "a"}, as_renewal));
    EXPECT_FALSE(acquire->was_written());
    EXPECT_FALSE(release->was_written());

    to_sentinel.pass();
    await_done(release);
    EXPECT_EQ(release->replies().front().integer(), 1);
}

// The release of the key "a" keeps failing.
class SendOrderDuringBackoff : public ::testing::Test {
protected:
    void TearDown() override { release->cancel(); }

    const fake_server busy{[](const seen_command& command) {
        return fake_reply{command.arguments[0] == "DEL" ? "-BUSY Redis is busy running a script\r\n" : "+OK\r\n"};
    }};
    const client redis{busy.url()};
    const std::shared_ptr<call> release = send_call(redis, request{"DEL", "a"}, as_release);
};

TEST_F(SendOrderDuringBackoff, MarksOnlyAnAcquireOfTheSameKey) {
    EXPECT_TRUE(ends_up_marked(send_call(redis, request{"GET", "a"}, as_acquire)));
    EXPECT_FALSE(ends_up_marked(send_call(redis, request{"GET", "b"}, as_acquire)));
    EXPECT_FALSE(ends_up_marked(send_call(redis, request{"GET", "a"}, as_release)));
    release->cancel();
    EXPECT_FALSE(ends_up_marked(send_call(redis, request{"GET", "a"}, as_acquire)));
}

TEST_F(SendOrderDuringBackoff, AcquireEndsTheBackoff) {
    ASSERT_TRUE(eventually(30s, [&] { return busy.commands("DEL") >= 20; }));  // The backoff is now 640 ms.
    const auto attempts = busy.commands("DEL");
    send_call(redis, request{"GET", "a"}, as_acquire);
    EXPECT_TRUE(eventually(300ms, [&] { return busy.commands("DEL") > attempts; }));
}

}  // namespace
}  // namespace tranca::testing
