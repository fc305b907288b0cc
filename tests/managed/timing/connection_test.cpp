// Tests connection timeouts, including under a thousand signals per second, and that a connection is never reused after
// a timeout.
#include <tranca/managed/detail/net/connection.hpp>

#include "support/signals.hpp"

namespace tranca::testing {
namespace {

class ConnectionTimeout : public redis_fixture {
protected:
    /// Expects `fail` to return the error `reason` shortly after `limit` has elapsed.
    static void expect_in_time(errc reason, milliseconds limit, const std::function<error()>& fail) {
        EXPECT_TRUE(takes_between(limit, limit + 300ms, [&] {
            const auto failure = fail();
            EXPECT_EQ(failure.code(), make_error_code(reason)) << failure.what();
        }));
    }

    const request large{"SET", "k", std::string(std::size_t{64} << 20U, 'x')};
};

TEST_F(ConnectionTimeout, AppliesToEveryStepDespiteSignals) {
    const full_listener backlogged;
    connection redis{endpoint::parse(server.url() + "?command_timeout=500ms")};
    connection sender{endpoint::parse(server.url() + "?command_timeout=500ms")};
    connection patient{endpoint::parse(server.url() + "?command_timeout=20s")};
    const fault freeze = frozen(server);
    const signal_storm storm;
    expect_in_time(errc::timeout, 500ms, [&] {
        const auto failure = error_of([&] { return redis.round_trip(request{"SET", "lock:a", "v"}); });
        EXPECT_TRUE(failure.in_doubt());
        EXPECT_THAT(failure.text(), HasSubstr("SET \"lock:a\" on redis://" + server.tcp().text()));
        return failure;
    });
    expect_in_time(errc::timeout, 500ms, [&] { return error_of([&] { return sender.round_trip(large); }); });
    expect_in_time(errc::timeout, 500ms, [&] {
        return error_of([&] { return patient.round_trip(request{"PING"}, deadline_after(500ms)); });
    });
    const auto handshake = endpoint::parse(server.url(3) + "?connect_timeout=500ms");
    expect_in_time(errc::timeout, 500ms, [&] { return error_of([&] { return connection{handshake}; }); });
    const auto unresponsive = endpoint::parse(backlogged.url() + "?connect_timeout=500ms");
    expect_in_time(errc::connect_failed, 500ms, [&] { return error_of([&] { return connection{unresponsive}; }); });
    EXPECT_GT(storm.count(), 200);
}

TEST_F(ConnectionTimeout, SignalsDoNotShortenIt) {
    tcp_proxy proxy{server.tcp()};
    proxy.throttle_requests(64U << 10U, 2ms);
    const signal_storm storm;
    connection redis{endpoint::parse(proxy.url() + "?command_timeout=20s&client_name=stormy")};
    EXPECT_TRUE(redis.command(request{"SET", "k", std::string(std::size_t{8} << 20U, 'x')}).is_ok());
    EXPECT_EQ(redis.command(request{"GET", "k"}).text().size(), std::size_t{8} << 20U);
    const stopwatch since_start;
    EXPECT_TRUE(redis.command(request{"BLPOP", "list", "0.4"}).is_nil());
    EXPECT_GE(since_start.elapsed(), 390ms);
    EXPECT_GT(storm.count(), 200);
}

TEST_F(ConnectionTimeout, DeadlineMayBePastOrInfinite) {
    connection redis{endpoint::parse(server.url())};
    EXPECT_EQ(redis.command(request{"PING"}, clock::time_point::max()).text(), "PONG");
    for (const auto past : {clock::now() - 1h, clock::time_point{}}) {
        connection patient{endpoint::parse(server.url() + "?command_timeout=20s")};
        const fault freeze = frozen(server);
        EXPECT_EQ(error_of([&] { return patient.round_trip(request{"PING"}, past); }).code(), errc::timeout);
    }
}

// The timeout does not restart after a byte, a reply, or the end of sending.
TEST_F(ConnectionTimeout, CoversTheWholeRoundTrip) {
    raw.set("text", std::string(1'000, 'x'));
    tcp_proxy proxy{server.tcp()};
    proxy.fragment_replies(1, 20ms);
    expect_in_time(errc::timeout, 500ms, [&] {
        connection redis{endpoint::parse(proxy.url() + "?command_timeout=500ms")};
        return error_of([&] { return redis.round_trip(request{"GET", "text"}); });
    });
    const fake_server slow{[](const seen_command& command) {
        return fake_reply{.bytes = "+OK\r\n", .after = 200ms * std::stoi(command.arguments.at(1))};
    }};
    request many;
    for (int i = 1; i <= 10; ++i)
        many.add("PING", i);
    expect_in_time(errc::timeout, 500ms, [&] {
        connection redis{endpoint::parse(slow.url() + "?command_timeout=500ms")};
        return error_of([&] { return redis.round_trip(many); });
    });
    proxy.pass();
    proxy.throttle_requests(4U << 20U, 20ms);  // Sending the request takes about 320 ms.
    expect_in_time(errc::timeout, 800ms, [&] {
        connection redis{endpoint::parse(proxy.url() + "?command_timeout=800ms")};
        proxy.hold_reply("SET");
        return error_of([&] { return redis.round_trip(large); });
    });
}

TEST_F(ConnectionTimeout, MakesTheConnectionUnusable) {
    connection redis{endpoint::parse(server.url() + "?command_timeout=100ms")};
    {
        const fault freeze = frozen(server);
        EXPECT_EQ(error_of([&] { return redis.round_trip(request{"ECHO", "late"}); }).code(), errc::timeout);
    }
    EXPECT_TRUE(eventually(5s, [&] { return raw.calls("echo") == 1; }));  // The late reply is now in flight.
    EXPECT_TRUE(redis.is_stale());
    const auto failure = error_of([&] { return redis.round_trip(request{"ECHO", "next"}); });
    EXPECT_EQ(failure.code(), errc::connection_lost);
    EXPECT_FALSE(failure.in_doubt()) << "nothing was sent";
    EXPECT_EQ(raw.calls("echo"), 1);
}

class ConnectTimeout : public redis_fixture {
protected:
    static void expect_failure(const std::string& url, milliseconds min_time, milliseconds max_time) {
        EXPECT_TRUE(takes_between(min_time, max_time, [&] {
            const auto failure = error_of([&] { return connection{endpoint::parse(url)}; });
            EXPECT_EQ(failure.code(), errc::connect_failed) << failure.what();
            EXPECT_FALSE(failure.in_doubt());
            EXPECT_THAT(failure.text(), HasSubstr("connecting to " + endpoint::parse(url).printable()));
        })) << url;
    }
};

TEST_F(ConnectTimeout, FailsImmediatelyWithoutAListener) {
    const temporary_directory home;
    expect_failure(address::tcp(free_port()).url(), 0ms, 500ms);
    expect_failure("unix:///nowhere/redis.sock", 0ms, 500ms);
    expect_failure("unix://" + home.path().native(), 0ms, 500ms);
    expect_failure("redis://no-such-host.invalid", 0ms, 30s);
}

TEST_F(ConnectTimeout, ExpiresIfTheConnectionIsNeverAccepted) {
    const full_listener backlogged;
    const temporary_directory home;
    const auto full = address::unix_socket(home / "full.sock");
    const auto listener = listen_on(full, 0);
    const auto ahead = connect_to(full);
    for (const auto& url : {backlogged.url(), full.url()}) {
        expect_failure(url + "?connect_timeout=500ms", 500ms, 800ms);
        expect_failure(url + "?connect_timeout=1ms", 1ms, 300ms);
    }
}

TEST_F(ConnectTimeout, HandshakeRespectsTheTimeoutAndTheCallersDeadline) {
    const auto where = endpoint::parse(server.url(5) + "?connect_timeout=500ms&command_timeout=5s");
    const auto patient = endpoint::parse(server.url(5));
    const fault freeze = frozen(server);
    EXPECT_TRUE(takes_between(500ms, 800ms,
                              [&] { EXPECT_EQ(error_of([&] { return connection{where}; }).code(), errc::timeout); }));
    EXPECT_TRUE(takes_between(0ms, 500ms, [&] {
        EXPECT_EQ(error_of([&] {
                      return connection{patient, server_role::any, deadline_after(100ms)};
                  }).code(),
                  errc::timeout);
    }));
}

// The connect timeout covers TCP, TLS and the initial commands together. Each later round trip has its own timeout.
TEST(TlsTimeout, CoversAllConnectionSteps) {
    redis_server server{{.tls = &certificates()}};
    const auto trusting = "?ca_file=" + certificates().ca().native();
    tcp_proxy proxy{server.tls()};
    proxy.delay_replies(300ms);
    const auto slow = endpoint::parse(proxy.tls_url() + "/5" + trusting + "&connect_timeout=500ms");
    EXPECT_TRUE(takes_between(500ms, 800ms, [&] {
        EXPECT_THAT(error_of([&] { return connection{slow}; }).reason(), AnyOf(errc::connect_failed, errc::timeout));
    }));
    connection redis{endpoint::parse(server.tls_url() + trusting + "&command_timeout=500ms")};
    const fault freeze = frozen(server);
    EXPECT_TRUE(takes_between(500ms, 800ms, [&] {
        EXPECT_EQ(error_of([&] { return redis.round_trip(request{"ECHO", "late"}); }).code(), errc::timeout);
    }));
    EXPECT_TRUE(redis.is_stale());
}

}  // namespace
}  // namespace tranca::testing
