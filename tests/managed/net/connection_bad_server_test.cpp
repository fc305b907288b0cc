// Tests that invalid or incomplete replies cause an error within bounded time and memory.
#include <sys/socket.h>

#include <tranca/managed/detail/net/connection.hpp>

namespace tranca::testing {
namespace {

std::string repeated(std::string_view piece, std::size_t count) {
    std::string all;
    for (std::size_t i = 0; i < count; ++i)
        all += piece;
    return all;
}

/// Expects a command to a server with this responder to fail with `reason`, both on a connection and on a client.
void expect_error(const responder& respond, errc reason) {
    const fake_server server{respond};
    const auto* const limit = reason == errc::timeout ? "50ms" : "20s";
    client redis{server.url() + "?command_timeout=" + limit};
    connection direct{redis.where()};
    for (const auto& failure : {error_of([&] {
                                    return direct.round_trip(request{"GET", "lock:a"});
                                }),
                                error_of([&] { return redis.command("GET", "lock:a"); })}) {
        EXPECT_EQ(failure.code(), make_error_code(reason)) << failure.what();
        EXPECT_TRUE(failure.in_doubt());
        EXPECT_THAT(failure.text(), HasSubstr("GET \"lock:a\" on redis://" + server.where().text()));
    }
    EXPECT_TRUE(direct.is_stale());
}

TEST(BadServer, InvalidRespIsAProtocolError) {
    const std::vector<std::string> garbage{
        "HTTP/1.1 400 Bad Request\r\n\r\n"s, "\x16\x03\x03\0\x02"s, "\r\n"s, "\0"s, ":12x\r\n"s, "$-7\r\n"s, "*-7\r\n"s,
        "$1x\r\n"s, "*1\r\n?\r\n"s, "$99999999999999999999\r\n"s, "$-2147483648\r\n"s,
        // A short array header must not make the client allocate a huge amount of memory.
        "*100000000\r\n"s, "*2147483647\r\n"s, "*9223372036854775807\r\n"s, "*1\r\n*1000000000\r\n"s};
    for (const auto& bytes : garbage)
        expect_error(always(bytes), errc::protocol);
    expect_error(always(repeated("*1\r\n", 1'000'000) + ":1\r\n"), errc::protocol);  // Nested too deeply.
}

TEST(BadServer, TruncatedReplyIsAnError) {
    for (const auto how : {ending::close, ending::reset}) {
        expect_error(always_closing(how), errc::connection_lost);
        expect_error(always("$10\r\nhalf", how), errc::connection_lost);
        expect_error(always("*3\r\n:1\r\n:2\r\n", how), errc::connection_lost);
    }
    std::vector<std::jthread> waits;  // The cases run in parallel because each one waits for a timeout.
    for (const std::string bytes : {"", "*2\r\n+OK\r\n", "+OK", "$", "$536870912\r\n", "$9223372036854775807\r\n"})
        waits.emplace_back([bytes] { expect_error(always(bytes), errc::timeout); });
}

// The client's time and memory must stay bounded even if the server sends faster than the client can read.
TEST(BadServer, EndlessReplyIsAnError) {
    struct stream {
        std::string head;
        std::string rest;
        bool may_be_long = false;  // Replies to user commands may be large, unlike replies to lock requests.
    };
    for (const auto& [head, rest, may_be_long] :
         {stream{"$536870912\r\n", "x"}, {"+", "x", true}, {"+", "x"}, {"*16777216\r\n", ":1\r\n"}}) {
        const auto where = address::tcp(free_port());
        const auto listener = listen_on(where);
        const std::jthread sender{[&, head = head, rest = rest](const std::stop_token& stop) {
            unique_fd peer;
            EXPECT_TRUE(eventually(10s, [&] { return static_cast<bool>(peer = accept_from(listener)); }));
            std::string all = head;
            while (all.size() < 1U << 20U)
                all += rest;
            for (std::size_t sent = 0; !stop.stop_requested() && sent != std::string::npos;) {
                const auto count = ::send(peer.get(), all.data() + sent, all.size() - sent, MSG_NOSIGNAL);
                sent = count < 0 ? std::string::npos : sent + static_cast<std::size_t>(count);
                if (sent == all.size()) sent = head.size();  // Repeats everything after the header.
            }
        }};
        const auto before = resident_bytes();
        client redis{where.url() + "?connect_timeout=500ms&command_timeout=" + (may_be_long ? "500ms" : "20s")};
        const stopwatch since_start;
        const auto failure = may_be_long ? error_of([&] { return redis.command("GET", "a"); }) : error_of([&] {
            return mutex{redis, "a"}.try_acquire();
        });
        EXPECT_EQ(failure.code(), may_be_long ? errc::timeout : errc::protocol);
        EXPECT_LT(since_start.elapsed(), 5s);
        EXPECT_LT(resident_bytes(), before + (std::size_t{400} << 20U));
    }
}

TEST(BadServer, LargeReplyIsAccepted) {
    const fake_server strings{always("$67108864\r\n" + std::string(std::size_t{64} << 20U, 'x') + "\r\n")};
    client redis{strings.url() + "?command_timeout=30s"};
    EXPECT_EQ(redis.command("GET", "a").text().size(), std::size_t{64} << 20U);
    const fake_server arrays{always("*500000\r\n" + repeated(":7\r\n", 500'000))};
    EXPECT_EQ(client{arrays.url() + "?command_timeout=30s"}.command("GET", "a").size(), 500'000U);
}

TEST(BadServer, ImmediateCloseCostsAtMostOneConnectionPerCommand) {
    for (const auto how : {ending::close, ending::reset}) {
        const auto server = fake_server::greeting({.then = how});
        client redis{server.url()};
        for (int i = 0; i < 5; ++i)
            EXPECT_THAT(error_of([&] { return redis.command("PING"); }).reason(),
                        AnyOf(errc::connection_lost, errc::connect_failed));
        EXPECT_LE(server.connections_seen(), 5U);
    }
}

TEST(BadServer, ErrorQuotesTheReasonSentBeforeTheClose) {
    const auto full = fake_server::greeting({.bytes = "-ERR max number of clients reached\r\n", .then = ending::close});
    const auto protected_mode =
        fake_server::greeting({.bytes = "-DENIED Redis is running in protected mode\r\n", .then = ending::close});
    for (int i = 0; i < 20; ++i) {
        EXPECT_EQ(error_of([&] { return client{full.url()}.command("PING"); }).code(), errc::max_clients);
        EXPECT_EQ(error_of([&] { return client{protected_mode.url()}.command("PING"); }).code(), errc::authentication);
        EXPECT_EQ(error_of([&] { return connection{endpoint::parse(full.url() + "/5")}; }).code(), errc::max_clients);
    }
}

// An extra reply must not be mistaken for the reply to the next command.
TEST(BadServer, ExtraReplyIsNotDeliveredToNextCommand) {
    const fake_server server{always("+mine\r\n+of somebody else\r\n")};
    client redis{server.url()};
    for (int i = 0; i < 5; ++i)
        EXPECT_EQ(redis.command("PING").text(), "mine");
}

// Redis echoes the arguments of an unknown command in its error reply. The other parts of error messages are covered
// by unit/request_test.cpp and unit/endpoint_test.cpp.
TEST(ErrorMessage, OmitsSecretsEchoedByServer) {
    const auto owner = token::generate();
    const std::string password = "pass-that-nobody-may-see";
    client redis{empty_server().url()};
    for (const auto& command : {request{"NONSENSE", "lock:a", owner, password},
                                request{"CLIENT", "NONSENSE", password, owner}, request{"EVAL", "no Lua", 0, owner}}) {
        const std::string message = error_of([&] { return send_request(redis, command); }).what();
        EXPECT_THAT(message, Not(HasSubstr(password)));
        EXPECT_THAT(message, Not(HasSubstr(std::string{owner.text()})));
    }
}

TEST(ErrorMessage, TruncatesAndEscapesServerMessage) {
    for (const auto& text : {"ERR " + std::string(1'000'000, 'x'), std::string{"ERR \x1b[31m\x01 red"}}) {
        const fake_server chatty{always_error(text)};
        client redis{chatty.url()};
        const std::string message = error_of([&] { return redis.command("GET", "lock:a"); }).what();
        EXPECT_LT(message.size(), 5'000U);
        EXPECT_EQ(message.find('\x1b'), message.npos);
    }
}

// unit/protocol_test.cpp covers which replies count as invalid.
TEST(HostileServer, InvalidRepliesAreProtocolErrors) {
    std::atomic<bool> sends_garbage{false};
    const fake_server server{[&](const seen_command& command) -> fake_reply {
        const auto& name = command.arguments.at(0);
        if (sends_garbage && name != "CLIENT") return {.bytes = "$5\r\nhello\r\n"};
        if (name == "XADD") return {.bytes = "$15\r\n1795952983206-3\r\n"};
        return {.bytes = name == "SET" ? "+OK\r\n" : ":1\r\n"};
    }};
    const client redis{server.url()};
    const mutex lock{redis, "thing", {.renew_every = milliseconds{0}}};
    auto held = lock.acquire();
    const auto until = held.safe_until();
    EXPECT_TRUE(held.extend());
    sends_garbage = true;
    EXPECT_EQ(error_of([&] { return held.extend(); }).code(), errc::protocol);
    EXPECT_GE(held.safe_until(), until);
    EXPECT_EQ(held.release(), release_result::unknown);
    const auto scripts = server.commands("EVALSHA");
    EXPECT_EQ(error_of([&] { return lock.try_acquire(); }).code(), errc::protocol);
    EXPECT_TRUE(eventually(generous_timeout, [&] { return server.commands("EVALSHA") > scripts; }))
        << "the lock may have been granted, so it must be released";
}

// Treating such a reply as "busy" would make a waiter block forever on a lock that is free.
TEST(HostileServer, ReplyOfTheWrongTypeIsNeverBusy) {
    for (const std::string bytes :
         {"$5\r\nhello\r\n", "+QUEUED\r\n", ":-7\r\n", "*0\r\n", "*1\r\n$1\r\nx\r\n", "*3\r\n$-1\r\n$-1\r\n$-1\r\n"}) {
        const fake_server server{always(bytes)};
        const client redis{server.url()};
        const std::vector<acquirable> primitives{mutex{redis, "a"},
                                                 mutex{redis, "b", {.fencing = fencing::off}},
                                                 mutex{redis, "c", {.fairness = fairness::strict}},
                                                 semaphore{redis, "d", 2},
                                                 semaphore{redis, "e", 2, {.numbered = true}},
                                                 shared_mutex{redis, "f"},
                                                 shared_mutex{redis, "g"}.shared(),
                                                 multi_mutex{redis, {"h", "i"}},
                                                 quorum_mutex{{redis}, "j", {.time_limit = 5s}}};
        for (const auto& lock : primitives)
            for (const auto wait : {0s, 60s})
                EXPECT_TRUE(fails_with(errc::protocol, [&] { return lock.try_acquire_for(wait); }))
                    << lock.main_key().bytes() << ", " << wait.count() << " s: " << bytes;
    }
}

// Imitates Redis 6.0 by removing the command that the client looks for, and hiding the version from its script.
TEST(OldServer, IsRejectedWithTheRequiredVersion) {
    redis_server without_hrandfield{{.arguments = {"--rename-command", "HRANDFIELD", ""}}};
    const fake_server old{[&](const seen_command& command) -> fake_reply {
        auto arguments = command.arguments;
        if (command.text().find("REDIS_VERSION") == std::string::npos) return {":0\r\n"};
        arguments[1].insert(0, "local redis = {pcall = redis.pcall, error_reply = redis.error_reply}");
        const auto result = without_hrandfield.command(arguments);
        return {result.is_error() ? "-" + result.text + "\r\n" : ":1\r\n"};
    }};
    const client redis{old.url()};
    EXPECT_TRUE(fails_with(errc::server, "Redis 6.2 or later", [&] { return mutex{redis, "a"}.acquire(); }));
    EXPECT_TRUE(fails_with(errc::server, "Redis 6.2 or later", [&] { return semaphore{redis, "b", 1}.acquire(); }));
}

}  // namespace
}  // namespace tranca::testing
