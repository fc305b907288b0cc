// Requests and replies of any bytes and size, in pieces, several in one write, and in RESP3.
#include <poll.h>

namespace tranca::testing {
namespace {

class ConnectionExchange : public redis_fixture {
protected:
    [[nodiscard]] static std::string bytes(std::size_t count) {
        std::string made(count, '\0');
        for (std::size_t i = 0; i < count; ++i)
            made[i] = static_cast<char>(i * 131 + i / 65'537);
        return made;
    }

    connection redis{endpoint::parse(server.url())};
};

// The server refuses while most of the argument is still in flight, and hangs up.
TEST_F(ConnectionExchange, OversizedRequestIsAnError) {
    redis_server narrow{{.arguments = {"--proto-max-bulk-len", "1048576"}}};
    const request large{"SET", "large", bytes(std::size_t{32} << 20U)};
    for (int i = 0; i < 5; ++i) {
        connection one{endpoint::parse(narrow.url())};
        const auto failure = error_of([&] { return one.command(large); });
        EXPECT_THAT(failure.reason(), AnyOf(errc::server, errc::connection_lost)) << failure.what();
        EXPECT_FALSE(one.usable() && !one.stale());
    }
}

TEST_F(ConnectionExchange, WorksInPiecesOverEveryKindOfSocket) {
    const auto large = bytes(std::size_t{4} << 20U);
    for (const auto kind : {transport::tcp, transport::unix_socket}) {
        raw.flush();
        tcp_proxy proxy{server.tcp(), kind};
        connection through{endpoint::parse(proxy.url() + "?command_timeout=20s")};
        proxy.throttle_requests(256U << 10U, 1ms);
        EXPECT_TRUE(through.command(request{"SET", "large", large}).is_ok());
        EXPECT_TRUE(through.command(request{"GET", "large"}).text() == large);
        for (const std::size_t piece : {1U, 2U, 7U, 64U}) {
            proxy.fragment_replies(piece, 20us);
            const auto nested = through.command(request{"EVAL", "return {1, {'two\\r\\n', {}}, false}", 0});
            EXPECT_EQ(nested[1][0].text(), "two\r\n");
            EXPECT_TRUE(nested[2].is_nil());
            EXPECT_TRUE(through.exchange(request{"LPUSH", "large", "x"}).is_error());
            request many;
            for (int i = 0; i < 50; ++i)
                many.add("ECHO", i);
            const auto replies = through.pipeline(many);
            for (std::size_t i = 0; i < 50; ++i)
                ASSERT_EQ(replies.at(i).text(), std::to_string(i));
        }
    }
}

// Cut off at every byte: never half a reply, and in doubt, though the server cannot have run half a request.
TEST_F(ConnectionExchange, ThatIsCutOffAnywhereIsAnError) {
    tcp_proxy proxy{server.tcp()};
    for (const auto flow : {direction::to_client, direction::to_server})
        for (std::size_t count = 0; count < 11; ++count)
            for (const auto how : {ending::close, ending::reset}) {
                connection through{endpoint::parse(proxy.url())};
                static_cast<void>(through.command(request{"PING"}));
                proxy.cut_after(count, flow, how);
                const auto failure = error_of([&] { return through.exchange(request{"ECHO", "hello"}); });
                EXPECT_EQ(failure.code(), errc::connection_lost) << count;
                EXPECT_TRUE(failure.in_doubt());
                EXPECT_FALSE(through.usable());
            }
}

TEST_F(ConnectionExchange, PipelineReturnsErrorsAtTheirPositions) {
    raw.set("text", "x");
    const auto replies = redis.pipeline(request{"GET", "text"}.add("LPUSH", "text", "y").add("NONSENSE").add("PING"));
    ASSERT_EQ(replies.size(), 4U);
    EXPECT_EQ(replies[0].text(), "x");
    EXPECT_TRUE(replies[1].is_error() && replies[2].is_error());
    EXPECT_EQ(replies[3].text(), "PONG");
    EXPECT_TRUE(redis.pipeline(request{}).empty());
}

// The second reply would be taken for that of whatever comes next.
TEST_F(ConnectionExchange, OfSeveralCommandsIsRefusedWhereOneIsExpected) {
    client pool{server.url()};
    for (const auto& wrong : {request{"SET", "a", "1"}.add("GET", "a"), request{}}) {
        EXPECT_EQ(error_of([&] { return redis.exchange(wrong); }).code(), errc::invalid_argument);
        EXPECT_EQ(error_of([&] { return pool.run(wrong); }).code(), errc::invalid_argument);
    }
    EXPECT_EQ(raw.exists("a"), 0);
    EXPECT_EQ(redis.command(request{"PING"}).text(), "PONG");
}

TEST_F(ConnectionExchange, OfATransactionReturnsWhatExecReplies) {
    EXPECT_EQ(redis.transaction(request{"SET", "a", "1"}.add("INCR", "a"))[1].integer(), 2);
    EXPECT_EQ(redis.transaction(request{}).size(), 0U);
    redis.command(request{"WATCH", "a"});
    raw.set("a", "changed");
    EXPECT_TRUE(redis.transaction(request{"SET", "a", "mine"}).is_nil());
    EXPECT_EQ(raw.get("a"), "changed");
}

TEST_F(ConnectionExchange, OfATransactionNamesTheCommandThatFailed) {
    raw.set("text", "x");
    const auto queued = error_of([&] { return redis.transaction(request{"SET", "a", "1"}.add("NONSENSE", "b")); });
    EXPECT_EQ(queued.code(), errc::server);
    EXPECT_THAT(queued.text(), HasSubstr("NONSENSE \"b\""));
    EXPECT_EQ(raw.exists("a"), 0);
    const auto run = error_of([&] { return redis.transaction(request{"SET", "a", "1"}.add("LPUSH", "text", "y")); });
    EXPECT_EQ(run.code(), errc::wrong_type);
    EXPECT_THAT(run.text(), HasSubstr("LPUSH \"text\""));
    EXPECT_EQ(raw.get("a"), "1");
}

TEST_F(ConnectionExchange, MayLeaveTheRepliesForLater) {
    redis.send(request{"SET", "a", "1"}.add("GET", "a"));
    redis.send(request{"BLPOP", "list", 0});
    EXPECT_EQ(redis.awaited(), 3U);
    EXPECT_EQ(error_of([&] { return redis.exchange(request{"PING"}); }).code(), errc::invalid_argument);
    EXPECT_EQ(error_of([&] { return redis.pipeline(request{"PING"}); }).code(), errc::invalid_argument);
    EXPECT_TRUE(redis.receive().is_ok());
    EXPECT_EQ(redis.receive().text(), "1");
    EXPECT_TRUE(redis.stale()) << "it is of no use to anybody else";
    raw.must({"LPUSH", "list", "x"});
    EXPECT_EQ(redis.receive()[1].text(), "x");
    EXPECT_FALSE(redis.stale());
}

// By an exception, say: the next borrower must not receive it.
TEST_F(ConnectionExchange, UnreadReplyClosesThePooledConnection) {
    client pool{server.url()};
    pool.pool()->borrow()->send(request{"ECHO", "of somebody else"});
    EXPECT_EQ(pool.command("ECHO", "mine").text(), "mine");
    pool.pool()->borrow()->send(request{"BLPOP", "list", 0});
    EXPECT_TRUE(eventually(5s, [&] { return raw.info("blocked_clients") == "0"; })) << "it still waits for a list";
}

// The server closes after an error reply, and the next request cannot be sent any more: this reply is not its own.
TEST_F(ConnectionExchange, FailedSendDoesNotReportAnEarlierErrorReply) {
    const fake_server closes{always("-WRONGTYPE not a list\r\n", ending::close), transport::unix_socket};
    connection one{endpoint::parse(closes.url())};
    one.send(request{"LPUSH", "a", "x"});
    ASSERT_TRUE(eventually(5s, [&] {
        pollfd closed{one.descriptor(), 0, 0};
        return ::poll(&closed, 1, 0) > 0;
    }));
    EXPECT_EQ(error_of([&] { one.send(request{"PING"}); }).code(), errc::connection_lost);
}

#ifdef TRANCA_TEST_RESP3

// Redis reports changed keys to a tracking client whenever they change, also between two replies.
TEST_F(ConnectionExchange, Resp3WorksAndPushMessagesAreNotReplies) {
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
    EXPECT_EQ(other.pipeline(request{"PING"}.add("PING"))[1].text(), "mine");
}

#else

TEST_F(ConnectionExchange, Resp3IsAProtocolErrorIfHiredisLacksIt) {
    EXPECT_EQ(error_of([&] { return redis.command(request{"HELLO", 3}); }).code(), errc::protocol);
    EXPECT_FALSE(redis.usable());
}

#endif

}  // namespace
}  // namespace tranca::testing
