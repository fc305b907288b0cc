// Time limits, also under a thousand signals a second; and that a connection which missed one is never used again.
#include <tranca/detail/net/connection.hpp>

#include "support/signals.hpp"

namespace tranca::testing {
namespace {

class ConnectionTimeout : public redis_fixture {
protected:
    /// Made while the server can still greet; one for each attempt to keep a bound.
    [[nodiscard]] static std::function<connection()> connections(const std::string& url) {
        auto all = std::make_shared<std::vector<connection>>();
        for (int i = 0; i < attempts_at_a_bound; ++i)
            all->emplace_back(endpoint::parse(url));
        return [all] {
            auto next = std::move(all->back());
            all->pop_back();
            return next;
        };
    }

    /// `fail` ends with this error after the limit, and not much later.
    static void expect_in_time(errc reason, milliseconds limit, const std::function<error()>& fail) {
        EXPECT_TRUE(takes_between(limit, limit + limit / 2 + 50ms, [&] {
            const auto failure = fail();
            EXPECT_EQ(failure.code(), make_error_code(reason)) << failure.what();
        }));
    }

    const request large{"SET", "k", std::string(std::size_t{64} << 20U, 'x')};
};

TEST_F(ConnectionTimeout, EndsEveryStepInTimeAlsoUnderSignals) {
    const full_listener nobody;
    const auto next = connections(server.url() + "?command_timeout=300ms");
    const auto next_for_sending = connections(server.url() + "?command_timeout=300ms");
    const auto next_patient = connections(server.url() + "?command_timeout=20s");
    const fault ice = frozen(server);
    const signal_storm storm;
    expect_in_time(errc::timeout, 300ms, [&] {
        auto redis = next();
        const auto failure = error_of([&] { return redis.exchange(request{"SET", "lock:a", "v"}); });
        EXPECT_TRUE(failure.in_doubt());
        EXPECT_THAT(failure.text(), HasSubstr("SET \"lock:a\" on redis://" + server.tcp().text()));
        return failure;
    });
    expect_in_time(errc::timeout, 300ms, [&] { return error_of([&] { return next_for_sending().exchange(large); }); });
    expect_in_time(errc::timeout, 100ms, [&] {
        return error_of([&] { return next_patient().exchange(request{"PING"}, deadline_after(100ms)); });
    });
    const auto handshake = endpoint::parse(server.url(3) + "?connect_timeout=300ms");
    expect_in_time(errc::timeout, 300ms, [&] { return error_of([&] { return connection{handshake}; }); });
    const auto unresponsive = endpoint::parse(nobody.url() + "?connect_timeout=300ms");
    expect_in_time(errc::connect_failed, 300ms, [&] { return error_of([&] { return connection{unresponsive}; }); });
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
    const auto next = connections(server.url() + "?command_timeout=20s");
    const fault ice = frozen(server);
    for (const auto past : {clock::now() - 1h, clock::time_point{}})
        EXPECT_EQ(error_of([&] { return next().exchange(request{"PING"}, past); }).code(), errc::timeout);
}

// Neither does every byte that comes start the time again, nor every reply of several, nor the end of sending.
TEST_F(ConnectionTimeout, IsForTheWholeExchange) {
    raw.set("text", std::string(1'000, 'x'));
    tcp_proxy proxy{server.tcp()};
    proxy.fragment_replies(1, 20ms);
    expect_in_time(errc::timeout, 200ms, [&] {
        connection redis{endpoint::parse(proxy.url() + "?command_timeout=200ms")};
        return error_of([&] { return redis.exchange(request{"GET", "text"}); });
    });
    const fake_server slow{[](const seen_command& command) {
        return fake_reply{.bytes = "+OK\r\n", .after = 120ms * std::stoi(command.arguments.at(1))};
    }};
    request many;
    for (int i = 1; i <= 10; ++i)
        many.add("PING", i);
    expect_in_time(errc::timeout, 300ms, [&] {
        connection redis{endpoint::parse(slow.url() + "?command_timeout=300ms")};
        return error_of([&] { return redis.exchange(many); });
    });
    proxy.pass();
    proxy.throttle_requests(4U << 20U, 20ms);  // the request takes some 320 ms to leave
    expect_in_time(errc::timeout, 800ms, [&] {
        connection redis{endpoint::parse(proxy.url() + "?command_timeout=800ms")};
        proxy.hold_reply("SET");
        return error_of([&] { return redis.exchange(large); });
    });
}

TEST_F(ConnectionTimeout, EndsTheConnectionForGood) {
    connection redis{endpoint::parse(server.url() + "?command_timeout=100ms")};
    {
        const fault ice = frozen(server);
        EXPECT_EQ(error_of([&] { return redis.exchange(request{"ECHO", "late"}); }).code(), errc::timeout);
    }
    EXPECT_TRUE(eventually(5s, [&] { return raw.calls("echo") == 1; }));  // the late reply is under way now
    EXPECT_TRUE(redis.is_stale());
    const auto failure = error_of([&] { return redis.exchange(request{"ECHO", "next"}); });
    EXPECT_EQ(failure.code(), errc::connection_lost);
    EXPECT_FALSE(failure.in_doubt()) << "nothing was sent";
    EXPECT_EQ(raw.calls("echo"), 1);
}

}  // namespace
}  // namespace tranca::testing
