// Tests requests and replies that are binary, large, fragmented, pipelined or in RESP3.
#include <tranca/managed/detail/net/connection.hpp>

namespace tranca::testing {
namespace {

class ConnectionRoundTrip : public redis_fixture {
protected:
    [[nodiscard]] static std::string bytes(std::size_t count) {
        std::string result(count, '\0');
        for (std::size_t i = 0; i < count; ++i)
            result[i] = static_cast<char>(i * 131 + i / 65'537);
        return result;
    }

    connection redis{endpoint::parse(server.url())};
    client user{server.url()};
};

// The server rejects the request and closes the connection while most of the argument is still in flight.
TEST_F(ConnectionRoundTrip, OversizedRequestIsAnError) {
    redis_server limited{{.arguments = {"--proto-max-bulk-len", "1048576"}}};
    const arguments large{"SET", "large", bytes(std::size_t{32} << 20U)};
    for (int i = 0; i < 5; ++i) {
        client sender{limited.url() + "?command_timeout=20s"};
        const auto failure = error_of([&] { return sender.command(large); });
        EXPECT_THAT(failure.reason(), AnyOf(errc::server, errc::connection_lost)) << failure.what();
        EXPECT_TRUE(eventually(generous_timeout, [&] { return !thrown_by([&] { sender.command("PING"); }); }));
    }
}

TEST_F(ConnectionRoundTrip, HandlesPartialReadsAndWritesOverTcpAndUnixSockets) {
    const auto large = bytes(std::size_t{4} << 20U);
    for (const auto kind : {transport::tcp, transport::unix_socket}) {
        raw.flush();
        tcp_proxy proxy{server.tcp(), kind};
        connection proxied{endpoint::parse(proxy.url() + "?command_timeout=20s")};
        proxy.throttle_requests(256U << 10U, 1ms);
        EXPECT_TRUE(proxied.command(request{"SET", "large", large}).is_ok());
        EXPECT_TRUE(proxied.command(request{"GET", "large"}).text() == large);
        for (const std::size_t piece : {1U, 2U, 7U, 64U}) {
            proxy.fragment_replies(piece, 20us);
            const auto nested = proxied.command(request{"EVAL", "return {1, {'two\\r\\n', {}}, false}", 0});
            EXPECT_EQ(nested[1][0].text(), "two\r\n");
            EXPECT_TRUE(nested[2].is_nil());
            EXPECT_TRUE(proxied.round_trip(request{"LPUSH", "large", "x"}).at(0).is_error());
            request many;
            for (int i = 0; i < 50; ++i)
                many.add("ECHO", i);
            const auto replies = proxied.round_trip(many);
            for (std::size_t i = 0; i < 50; ++i)
                ASSERT_EQ(replies.at(i).text(), std::to_string(i));
        }
    }
}

// A partial reply must never be returned. The outcome is in doubt even if the request was truncated, because the
// client cannot know how much of it arrived.
TEST_F(ConnectionRoundTrip, DisconnectAtAnyByteIsAnError) {
    tcp_proxy proxy{server.tcp()};
    for (const auto flow : {direction::to_client, direction::to_server})
        for (std::size_t count = 0; count < 11; ++count)
            for (const auto how : {ending::close, ending::reset}) {
                connection proxied{endpoint::parse(proxy.url())};
                static_cast<void>(proxied.command(request{"PING"}));
                proxy.disconnect_after(count, flow, how);
                const auto failure = error_of([&] { return proxied.round_trip(request{"ECHO", "hello"}); });
                EXPECT_EQ(failure.code(), errc::connection_lost) << count;
                EXPECT_TRUE(failure.in_doubt());
                EXPECT_TRUE(proxied.is_stale());
            }
}

TEST_F(ConnectionRoundTrip, PipelineReturnsErrorsAtTheirPositions) {
    raw.set("text", "x");
    const auto replies = redis.round_trip(request{"GET", "text"}.add("LPUSH", "text", "y").add("NONSENSE").add("PING"));
    ASSERT_EQ(replies.size(), 4U);
    EXPECT_EQ(replies[0].text(), "x");
    EXPECT_TRUE(replies[1].is_error() && replies[2].is_error());
    EXPECT_EQ(replies[3].text(), "PONG");
    EXPECT_TRUE(redis.round_trip(request{}).empty());
}

// The server would not reply to it.
TEST_F(ConnectionRoundTrip, RejectsAnEmptyCommand) {
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return user.command(arguments{}); }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return user.transaction({{"SET", "a", "1"}, arguments{}}); }));
    EXPECT_EQ(raw.exists("a"), 0);
    EXPECT_EQ(user.command("PING").text(), "PONG");
}

TEST_F(ConnectionRoundTrip, TransactionReturnsExecReply) {
    EXPECT_EQ(user.transaction({{"SET", "a", "1"}, {"INCR", "a"}})[1].integer(), 2);
    EXPECT_EQ(user.transaction({}).size(), 0U);
}

TEST_F(ConnectionRoundTrip, TransactionErrorNamesFailedCommand) {
    raw.set("text", "x");
    const auto queued = error_of([&] { return user.transaction({{"SET", "a", "1"}, {"NONSENSE", "b"}}); });
    EXPECT_EQ(queued.code(), errc::server);
    EXPECT_THAT(queued.text(), HasSubstr("NONSENSE \"b\""));
    EXPECT_EQ(raw.exists("a"), 0);
    const auto run = error_of([&] { return user.transaction({{"SET", "a", "1"}, {"LPUSH", "text", "y"}}); });
    EXPECT_EQ(run.code(), errc::wrong_type);
    EXPECT_THAT(run.text(), HasSubstr("LPUSH \"text\""));
    EXPECT_EQ(raw.get("a"), "1");
}

TEST_F(ConnectionRoundTrip, CanQueueRequestsAndReadTheRepliesLater) {
    redis.queue(request{"SET", "a", "1"});
    redis.queue(request{"BLPOP", "list", 0});
    EXPECT_TRUE(redis.flush());
    std::vector<owned_reply> replies;
    const auto has_replies = [&](std::size_t count) {
        redis.read_available();
        while (auto received = redis.next_reply())
            replies.push_back(std::move(*received));
        return replies.size() == count;
    };
    ASSERT_TRUE(eventually(generous_timeout, [&] { return has_replies(1); }));
    raw.checked_command({"LPUSH", "list", "x"});
    ASSERT_TRUE(eventually(generous_timeout, [&] { return has_replies(2); }));
    EXPECT_TRUE(replies[0].is_ok());
    EXPECT_EQ(replies[1][1].text(), "x");
    EXPECT_FALSE(redis.is_stale());
}

// Otherwise the next command would receive the late reply.
TEST_F(ConnectionRoundTrip, CommandThatTimesOutClosesItsConnection) {
    client short_timeout_client{server.url() + "?command_timeout=500ms"};
    EXPECT_TRUE(fails_with(errc::timeout, [&] { short_timeout_client.command("BLPOP", "list", 0); }));
    EXPECT_TRUE(eventually(5s, [&] { return raw.info("blocked_clients") == "0"; }))
        << "BLPOP is still blocked on the server";
    EXPECT_EQ(short_timeout_client.command("ECHO", "next").text(), "next");
}

#ifdef TRANCA_TEST_RESP3

// With client tracking, Redis can push an invalidation message at any time, including between two replies.
TEST_F(ConnectionRoundTrip, Resp3WorksAndPushMessagesAreNotReplies) {
    redis.command(request{"HELLO", 3});
    redis.command(request{"CLIENT", "TRACKING", "ON", "BCAST"});
    for (int i = 0; i < 20; ++i) {
        raw.set("a", std::to_string(i));
        EXPECT_EQ(redis.command(request{"GET", "a"}).text(), std::to_string(i));
    }
    EXPECT_TRUE(redis.command(request{"GET", "none"}).is_nil());
    redis.command(request{"ZADD", "set", "1.5", "m"});
    EXPECT_EQ(redis.command(request{"ZSCORE", "set", "m"}).text(), "1.5");
    redis.command(request{"HSET", "hash", "f", "v"});
    EXPECT_EQ(redis.command(request{"HGETALL", "hash"})[1].text(), "v");
    const fake_server chatty{always(">2\r\n+invalidate\r\n_\r\n+mine\r\n")};
    connection other{endpoint::parse(chatty.url())};
    EXPECT_EQ(other.round_trip(request{"PING"}.add("PING"))[1].text(), "mine");
}

#else

TEST_F(ConnectionRoundTrip, Resp3IsAProtocolErrorIfHiredisLacksIt) {
    EXPECT_EQ(error_of([&] { return redis.command(request{"HELLO", 3}); }).code(), errc::protocol);
    EXPECT_TRUE(redis.is_stale());
}

#endif

}  // namespace
}  // namespace tranca::testing
