// connection, with owned and borrowed contexts.
#include <fcntl.h>

#include "library/fixtures/library_fixture.hpp"
#include "library/fixtures/name_spellings.hpp"
#include "library/fixtures/spellings.hpp"
#include "support/signals.hpp"

namespace tranca::testing {
namespace {

using Connection = library_fixture;

/// Finds the socket of a connection by the port that the server sees.
[[nodiscard]] int socket_of(connection& own) {
    const auto client = own.command({"CLIENT", "LIST"}).text();
    const auto id = "id=" + std::to_string(own.command({"CLIENT", "ID"}).integer());
    for (int socket = 0; socket < 1'024; ++socket) {
        sockaddr_in local{};
        socklen_t size = sizeof local;
        if (::getsockname(socket, reinterpret_cast<sockaddr*>(&local), &size) != 0) continue;
        const auto field = id + " addr=127.0.0.1:" + std::to_string(ntohs(local.sin_port)) + ' ';
        if (local.sin_family == AF_INET && client.find(field) != std::string::npos) return socket;
    }
    return -1;
}

TEST_F(Connection, AcceptsEachSpellingInCxx20) { expect_each_spelling_to_work(redis); }

TEST_F(Connection, LocksTheNamesThatAreListedInCxx20) { expect_each_primitive_to_lock_what_it_lists(redis, raw); }

TEST_F(Connection, SharesItsPoolWithItsCopiesAndClosesItWithTheLastGuard) {
    guard held;
    {
        const connection original{proxy.url()};
        original.connect();
        held = [copy = original] { return px_lock{copy, "thing"}.acquire(); }();
    }
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(proxy.connections_seen(), 1U);
    held = {};
    EXPECT_THAT(raw.keys(), IsEmpty());
    EXPECT_TRUE(eventually(generous_timeout, [&] { return proxy.connections_open() == 0; }));
}

TEST_F(Connection, CanBeAssignedInAClassBeforeTheGuardThatUsesIt) {
    struct job {
        job(const std::string& url, const std::string& name) : own(url), held(px_lock{own, name}.acquire()) {}

        connection own;
        renewing_guard held;
    };
    job current{server.url(), "first"}, next{server.url(), "second"};
    current = std::move(next);
    EXPECT_THAT(raw.keys(), ElementsAre("lock:second"));
    EXPECT_TRUE(current.held.extend());
    EXPECT_EQ(next.own.command("PING").text(), "PONG") << "a move copies the handle";
}

TEST_F(Connection, RestoresUserAndDatabaseWhenItReconnects) {
    const acl_user user{server, "app", {"~*", "+@all"}};
    connection own{
        {.unix_socket = server.unix_socket().path, .user = "app", .password = user.password(), .database = 3}};
    own.command({"SET", "a", "1"});
    EXPECT_EQ(raw.exists("a"), 0);
    kill_connections(server);
    EXPECT_EQ(own.command({"INCR", "a"}).integer(), 2);
    EXPECT_EQ(own.command({"ACL", "WHOAMI"}).text(), "app");
}

TEST_F(Connection, AcceptsTheSchemesOfValkey) {
    EXPECT_EQ(connection{"valkey://" + server.tcp().text()}.command("PING").text(), "PONG");
    EXPECT_TRUE(connection_options::parse("valkeys://h").tls);
}

TEST_F(Connection, RecommendsTheSchemesForSeveralHosts) {
    for (const char* const url : {"sentinel://:s3cret@a", "redis://:s3cret@a,b"})
        EXPECT_THAT(error_of([&] { connection{url}; }).what(),
                    AllOf(HasSubstr("redis-sentinel://"), HasSubstr("redis-cluster://"), Not(HasSubstr("s3cret"))));
}

TEST_F(Connection, ExplainsAPortThatExpectsTls) {
    const redis_server secure{{.tls = &certificates()}};
    for (const std::string login : {"", ":s3cret@"}) {
        const px_lock lock{connection{"redis://" + login + secure.tls().text()}, "thing"};
        EXPECT_THAT(error_of([&] { return lock.try_acquire(); }).what(), HasSubstr("use rediss://"));
    }
    proxied.connect();
    proxy.swallow_reply();
    EXPECT_THAT(error_of([&] { proxied.connect(); }).what(), Not(HasSubstr("TLS")));
}

TEST_F(Connection, ReportsAReplyInHttpAsTemporary) {
    for (const auto& bytes : {http_503, http_503.substr(0, 2)}) {
        const fake_server balancer{always(bytes, ending::close)};
        for (const std::string login : {"", ":s3cret@"}) {
            const connection client{"redis://" + login + balancer.where().text()};
            const auto failure = error_of([&] { return client.command("INCR", "a"); });
            EXPECT_EQ(failure.reason(), errc::unavailable);
            EXPECT_EQ(failure.in_doubt(), login.empty()) << "a failed login sends no command";
            EXPECT_THAT(failure.what(), HasSubstr(balancer.where().text() + ": the peer answers in HTTP"));
            EXPECT_THAT(failure.what(), Not(HasSubstr("TLS")));
        }
    }
}

TEST_F(Connection, DoesNotMistakeOtherRepliesForHttp) {
    EXPECT_EQ(redis.command("ECHO", http_503).text(), http_503);
    const fake_server other{always("HELLO\r\n")};
    EXPECT_TRUE(fails_with(errc::protocol, [&] { return connection{other.url()}.command("PING"); }));
}

// hiredis keeps a bulk string behind its length, so only a status can look like HTTP.
TEST_F(Connection, DoesNotMistakeAStatusInFragmentsForHttp) {
    proxy.fragment_replies(1, 10ms);
    EXPECT_EQ(proxied.command("EVAL", "return {ok = 'HTTP/1.1'}", 0).text(), "HTTP/1.1");
}

// The earlier reply is still in the buffer of hiredis.
TEST_F(Connection, RecognizesHttpOnAContextThatHasWorked) {
    fake_server balancer{always("+PONG\r\n")};
    const connection client{balancer.url()};
    client.connect();
    balancer.reply_with(always(http_503, ending::close));
    EXPECT_TRUE(fails_with(errc::unavailable, "HTTP", [&] { return client.command("PING"); }));
}

TEST_F(Connection, DoesNotSuggestTlsOnceItHasWorked) {
    fake_server gateway{always("+PONG\r\n")};
    const connection client{gateway.url()};
    client.connect();
    gateway.reply_with(always("", ending::close));
    for (const char* const context : {"the old context", "a new context"})
        EXPECT_THAT(error_of([&] { client.connect(); }).what(), Not(HasSubstr("TLS"))) << context;
}

TEST_F(Connection, NamesTheCommandThatFailedInATransaction) {
    const auto failed = error_of([&] { redis.transaction({{"SET", "a", "x"}, {"INCR", "a"}, {"PING"}}); });
    EXPECT_THAT(failed.what(), HasSubstr("(running INCR at index 1, in a transaction that may have taken effect)"));
    const auto rejected = error_of([&] { redis.transaction({{"PING"}, {"PING"}, {"GET"}}); });
    EXPECT_THAT(rejected.what(), HasSubstr("(running GET at index 2)"));
}

TEST_F(Connection, ExplainsTheAddressOfAClusterNode) {
    const fake_server member{always_error("MOVED 1 127.0.0.1:1")};
    const px_lock lock{connection{member.url()}, "thing"};
    EXPECT_TRUE(fails_with(errc::server, "redis-cluster://", [&] { return lock.acquire(); }));
}

TEST_F(Connection, ExplainsTheAddressOfASentinel) {
    for (const auto* const rejection :
         {"ERR unknown command 'EVAL', with args beginning with: ", "ERR unknown command `EVAL`"}) {
        const fake_server sentinel{always_error(rejection)};
        EXPECT_TRUE(fails_with(errc::server, "redis-sentinel://", [&] {
            return px_lock{connection{sentinel.url()}, "thing"}.acquire();
        }));
    }
    EXPECT_THAT(error_of([&] { return redis.command("GETT", "a"); }).what(), Not(HasSubstr("sentinel")));
}

TEST_F(Connection, UsesKeepaliveUnlessItsFactoryHasConfiguredIt) {
    const auto idle_seconds = [](connection& own) {
        EXPECT_TRUE(os::has_keepalive(socket_of(own)));
        return os::get_option(socket_of(own), IPPROTO_TCP, TCP_KEEPIDLE);
    };
    connection plain{[&] { return plain_context(server.tcp()).release(); }};
    connection configured{[&] {
        auto context = plain_context(server.tcp());
        os::enable_keepalive(context->fd, 77s, 7s);
        return context.release();
    }};
    EXPECT_EQ(idle_seconds(redis), 15);
    EXPECT_EQ(idle_seconds(plain), 15);
    EXPECT_EQ(idle_seconds(configured), 77);
}

TEST_F(Connection, DisablesNagle) { EXPECT_NE(os::get_option(socket_of(redis), IPPROTO_TCP, TCP_NODELAY), 0); }

TEST_F(Connection, KeepsConnectingDespiteSignals) {
    const full_listener unresponsive;
    connection own{{.port = unresponsive.where().port, .connect_timeout = 300ms}};
    const signal_storm storm;
    EXPECT_TRUE(takes_between(
        300ms, 1s, [&] { EXPECT_TRUE(fails_with(errc::connect_failed, "timed out", [&] { own.connect(); })); }));
    EXPECT_GT(storm.count(), 0U);
}

TEST_F(Connection, ReportsAFailedHandshake) {
    connection unknown_user{{.port = server.port(), .user = "nobody", .password = "wrong"}};
    EXPECT_TRUE(fails_with(errc::authentication, "WRONGPASS", [&] { unknown_user.connect(); }));
    const auto password = password_required(server, "s3cret");
    EXPECT_TRUE(fails_with(errc::authentication, "NOAUTH", [&] { redis.connect(); }));
    connection no_database{{.port = server.port(), .password = "s3cret", .database = 99}};
    EXPECT_TRUE(fails_with(errc::server, "out of range", [&] { no_database.connect(); }));
}

TEST_F(Connection, SaysToRemoveAPasswordThatTheServerDoesNotHave) {
    const auto failure = error_of([&] { connection{{.port = server.port(), .password = "s3cret"}}.connect(); });
    EXPECT_EQ(failure.reason(), errc::authentication);
    EXPECT_THAT(failure.what(), AllOf(HasSubstr("remove the password"), Not(HasSubstr("s3cret"))));
}

TEST_F(Connection, NeedsNoPermissionForPing) {
    const acl_user user{server, "no-ping", {"~*", "+@all", "-ping"}};
    connection limited{user.url()};
    EXPECT_NO_THROW(limited.connect());
}

TEST_F(Connection, ChecksThePermissionsForLocksAndSemaphoresSeparately) {
    const acl_user user{server, "no-zrem", {"~*", "+@all", "-zrem"}};
    connection limited{{.port = server.port(), .user = "no-zrem", .password = user.password()}};
    EXPECT_TRUE(is_granted(px_lock(limited, "a").try_acquire()));
    EXPECT_TRUE(fails_with(errc::no_permission, [&] { return clock_semaphore(limited, "b", 1).acquire(); }));
}

TEST_F(Connection, IsNotInDoubtBeforeAnyClaimWasSent) {
    const connection impatient{options_for(proxy.where(), 300ms)};
    proxy.delay_replies(60'000ms, "EVAL");  // The check of the permissions.
    const auto failure = error_of([&] { return px_lock(impatient, "a").try_acquire(); });
    EXPECT_EQ(failure.reason(), errc::timeout);
    EXPECT_FALSE(failure.in_doubt());
}

TEST_F(Connection, IsNotInDoubtIfAllOfATransactionIsRejected) {
    const fake_server rejecting{always_error("NOAUTH Authentication required.")};
    const auto failure = error_of([&] { return connection{rejecting.url()}.transaction({{"INCR", "a"}}); });
    EXPECT_EQ(failure.reason(), errc::authentication);
    EXPECT_FALSE(failure.in_doubt());
}

TEST_F(Connection, NeverPrintsThePassword) {
    const fake_server quoting{always_error("ERR unknown command 'AUTH', with args beginning with: 's3cret'")};
    connection own{{.port = quoting.where().port, .password = "s3cret"}};
    EXPECT_THAT(error_of([&] { own.connect(); }).what(), AllOf(HasSubstr("AUTH"), Not(HasSubstr("s3cret"))));
    EXPECT_THAT(error_of([] { connection{"redis://:s3cret@cache", 6379}; }).what(), Not(HasSubstr("s3cret")));
}

TEST_F(Connection, RejectsBadOptions) {
    const std::vector<connection_options> bad{{.host = ""},
                                              {.host = "a\0b"s},
                                              {.host = "cache:6380,password=s3cret"},
                                              {.port = 0},
                                              {.port = 65'536},
                                              {.unix_socket = std::string(200, 'x')},
                                              {.user = "app"},
                                              {.database = -1},
                                              {.max_connections = 0},
                                              {.connect_timeout = 0ms},
                                              {.command_timeout = -1ms}};
    for (const auto& options : bad)
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { connection{options}; }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return redis.command({}); }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, [] { context_adapter{static_cast<redisContext*>(nullptr)}; }));
    EXPECT_TRUE(fails_with(errc::invalid_argument, [] { connection{connection::context_factory{}}; }));
}

TEST_F(Connection, StaysUsableAfterErrorReplies) {
    EXPECT_TRUE(fails_with(errc::server, "unknown command", [&] {
        return redis.transaction({{"NONSENSE"}, {"PING"}});
    }));
    EXPECT_TRUE(error_of([&] { return redis.transaction({{"SET", "a", "x"}, {"INCR", "a"}}); }).in_doubt());
    const auto element = redis.transaction({{"GET", "a"}})[0];
    EXPECT_EQ(element.text(), "x");
}

TEST_F(Connection, RejectsAReplyThatWouldExhaustTheStackOrTheHeap) {
    std::string nested;
    for (int depth = 0; depth < 400'000; ++depth)
        nested += "*1\r\n";
    for (const auto& bytes : {nested + ":1\r\n", "*100000000\r\n"s}) {
        const fake_server faulty{always(bytes)};
        const connection from_factory{[&] { return plain_context(faulty.where()).release(); }};
        for (const auto& own : {connection{faulty.url()}, from_factory}) {
            const auto failure = error_of([&] { return own.command("GET", "a"); });
            EXPECT_EQ(failure.reason(), errc::protocol);
            EXPECT_TRUE(failure.in_doubt());
        }
    }
}

TEST_F(Connection, AcceptsALongArrayAsDeepAsTheEntriesOfXread) {
    constexpr const char* script =
        "local entries = {} for i = 1, 1100000 do entries[i] = 1 end return {{'stream', entries}}";
    EXPECT_EQ(redis.command("EVAL", script, 0)[0][1].size(), 1'100'000U);
}

TEST_F(Connection, ReconnectsAfterItsServerWasDemoted) {
    const auto replica = demoted(server);
    EXPECT_TRUE(fails_with(errc::read_only, [&] { return proxied.command({"SET", "a", "1"}); }));
    proxy.redirect(empty_server(1).tcp());
    EXPECT_TRUE(proxied.command({"SET", "a", "1"}).succeeded());
}

// On a Unix socket, the very first write after the peer has closed raises the signal.
TEST_F(Connection, DoesNotRaiseSigpipe) {
    child_process child{[&] {
        std::signal(SIGPIPE, SIG_DFL);
        const unique_context context{::redisConnectUnix(server.unix_socket().path.c_str())};
        // The other kinds would notice the close before writing.
        connection borrowed{context_adapter{*context}};
        redis.command({"CLIENT", "KILL", "ID", borrowed.command({"CLIENT", "ID"}).integer()});
        EXPECT_TRUE(fails_with(errc::connection_lost, "Broken pipe", [&] { return borrowed.command({"PING"}); }));
        sigset_t blocked;
        ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
        EXPECT_EQ(::sigismember(&blocked, SIGPIPE), 0);
    }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
}

// The server closes the connection when it reads the size of the value, and so between two writes.
TEST_F(Connection, DoesNotRaiseSigpipeInTheMiddleOfARequest) {
    redis_server strict;
    strict.checked_command({"CONFIG", "SET", "proto-max-bulk-len", "1048576"});
    child_process child{[&] {
        std::signal(SIGPIPE, SIG_DFL);
        connection direct{options_for(strict.unix_socket())};
        connection made{[&] { return ::redisConnectUnix(strict.unix_socket().path.c_str()); }};
        const std::string value(8'000'000, 'x');
        for (auto* const through : {&direct, &made})
            EXPECT_TRUE(fails_with(errc::connection_lost, [&] { return through->command({"SET", "a", value}); }));
    }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
}

TEST_F(Connection, SendsALargeRequestDespiteSignals) {
    std::string value;
    for (int i = 0; i < 1'000'000; ++i)
        value += std::to_string(i);
    connection direct{options_for(server.unix_socket())};
    const signal_storm storm;
    auto stall = frozen(server);  // A signal then interrupts a write that has not sent anything.
    const auto thaw = call_after(200ms, [&] { stall.end(); });
    EXPECT_TRUE(direct.command({"ECHO", value}).text() == value);
    EXPECT_GT(storm.count(), 0U);
}

// A TCP socket is opened without blocking, and would report a full buffer as a timeout if it stayed that way.
TEST_F(Connection, WaitsForRoomToSendALargeRequestOverTcp) {
    connection direct{options_for(server.tcp())};
    direct.connect();
    auto stall = frozen(server);
    const auto thaw = call_after(200ms, [&] { stall.end(); });
    EXPECT_TRUE(direct.command({"SET", "a", std::string(16'000'000, 'x')}).succeeded());
}

TEST_F(Connection, TimesOutWhileSendingALargeRequest) {
    connection direct{options_for(server.unix_socket(), 300ms)};
    direct.connect();
    const auto silence = frozen(server);
    const auto failure = error_of([&] { return direct.command({"SET", "a", std::string(8'000'000, 'x')}); });
    EXPECT_EQ(failure.reason(), errc::timeout);
    EXPECT_THAT(failure.what(), HasSubstr("sending"));
    EXPECT_TRUE(failure.in_doubt());
}

TEST_F(Connection, IsInDoubtIfItBreaksWhileSendingAPipeline) {
    connection direct{options_for(server.unix_socket())};
    const std::string large(8'000'000, 'x');
    const arguments hang_up{"CLIENT", "KILL", "ID", direct.command("CLIENT", "ID").integer(), "SKIPME", "no"};
    const auto send = [&] { return direct.pipeline({{"INCR", "a"}, hang_up, {"SET", "b", large}}); };
    const auto failure = error_of(send);
    EXPECT_EQ(failure.reason(), errc::connection_lost);
    EXPECT_TRUE(failure.in_doubt());
    EXPECT_EQ(raw.get("a"), "1");
}

TEST(Encode, RejectsACommandWhoseSizeWouldOverflowInHiredis) {
    const std::string megabyte(1 << 20, 'x');
    const detail::command_words command(4'097, megabyte);
    EXPECT_TRUE(fails_with(errc::invalid_argument, "2 GiB", [&] { return hiredis::encode({command}); }));
}

TEST_F(Connection, AcceptsAnEmptyPipeline) { EXPECT_THAT(redis.pipeline({}), IsEmpty()); }

TEST_F(Connection, TimesOutOnScheduleDespiteSignals) {
    connection own{options_for(proxy.where(), 300ms)};
    own.connect();
    proxy.black_hole(direction::to_client);
    const signal_storm storm;
    EXPECT_TRUE(takes_between(300ms, 1s,
                              [&] { EXPECT_TRUE(fails_with(errc::timeout, [&] { return own.command({"PING"}); })); }));
    EXPECT_GT(storm.count(), 0U);
}

TEST_F(Connection, IsNotInheritedByOtherPrograms) {
    connection from_factory{[&] { return plain_context(server.tcp()).release(); }};
    EXPECT_EQ(::fcntl(socket_of(redis), F_GETFD), FD_CLOEXEC);
    EXPECT_EQ(::fcntl(socket_of(from_factory), F_GETFD), FD_CLOEXEC);
}

TEST_F(Connection, LeavesNoDescriptorBehind) {
    const auto before = open_descriptors();
    connection{server.url()}.connect();
    EXPECT_EQ(open_descriptors(), before);
}

TEST_F(Connection, NamesItsServerIfARequestIsUnanswered) {
    const connection own{options_for(proxy.where(), 500ms)};
    const auto get = [&] { return own.command("GET", "a"); };
    proxy.swallow_reply("GET");
    EXPECT_TRUE(fails_with(errc::connection_lost, proxy.where().text(), get));
    proxy.hold("GET");
    EXPECT_TRUE(fails_with(errc::timeout, proxy.where().text(), get));
}

// A first timeout may be the fault of one socket, whereas further ones point to the server.
TEST_F(Connection, RetriesATimeoutUnlessThePreviousOperationHasTimedOut) {
    const px_lock lock{connection{options_for(proxy.where(), 500ms)}, "thing"};
    const auto requests_until_it_gives_up = [&] {
        proxy.forget_commands();
        EXPECT_TRUE(fails_with(errc::timeout, [&] { return lock.extend("slow-token"); }));
        return proxy.commands("EVAL");
    };
    proxy.delay_replies(1'000ms, matching_regex("slow-token"));
    EXPECT_EQ(requests_until_it_gives_up(), 2U);
    EXPECT_EQ(requests_until_it_gives_up(), 1U);
    EXPECT_FALSE(lock.extend("prompt-token"));
    EXPECT_EQ(requests_until_it_gives_up(), 2U);
}

TEST_F(Connection, NamesTheRemedyIfABlockingCommandTimesOut) {
    const connection impatient{options_for(proxy.where(), 200ms)};
    const auto has_remedy = HasSubstr("block for less than command_timeout");
    for (const auto& each : command_list{{"blpop", "jobs", 5}, {"XREAD", "BLOCK", 0, "STREAMS", "log", "$"}}) {
        EXPECT_THAT(error_of([&] { return impatient.command(each); }).what(), has_remedy);
        EXPECT_THAT(error_of([&] { return impatient.pipeline({{"PING"}, each}); }).what(), has_remedy);
    }
    EXPECT_THAT(error_of([&] { return impatient.command("BLPOP", "jobs", -1); }).what(), Not(has_remedy));
    proxy.black_hole(direction::to_server);
    EXPECT_THAT(error_of([&] { return impatient.command("XREAD", "STREAMS", "log", 0); }).what(), Not(has_remedy));
}

TEST_F(Connection, IsNotInheritedWhileItConnects) {
    const auto inheritable_descriptors = [] {
        int count = 0;
        for (int descriptor = 0; descriptor < 1'024; ++descriptor)
            if (::fcntl(descriptor, F_GETFD) == 0) ++count;
        return count;
    };
    const full_listener unresponsive;
    const int before = inheritable_descriptors();
    const auto meanwhile = call_after(1s, [&] { EXPECT_EQ(inheritable_descriptors(), before); });
    EXPECT_TRUE(
        fails_with(errc::connect_failed, "timed out", [&] { connection{unresponsive.where().url()}.connect(); }));
}

TEST_F(Connection, CallsItsFactoryAgainAfterAFailure) {
    int calls = 0;
    connection own{[&] { return ++calls == 1 ? nullptr : plain_context(server.tcp()).release(); }};
    const px_lock lock{own, "thing"};
    EXPECT_TRUE(fails_with(errc::connect_failed, "lock:thing", [&] { return lock.acquire(); }));
    EXPECT_EQ(lock.acquire().release(), release_result::released);
    EXPECT_EQ(calls, 2);
}

TEST_F(Connection, ReportsTheFailureOfItsFactoryAsNotSent) {
    const connection throwing{[]() -> redisContext* { throw std::runtime_error{"no vault"}; }};
    EXPECT_TRUE(fails_with(errc::connect_failed, "no vault", [&] { throwing.connect(); }));
    const connection doubting{[]() -> redisContext* { throw doubtful(errc::authentication); }};
    const auto failure = error_of([&] { return doubting.command("INCR", "a"); });
    EXPECT_EQ(failure.reason(), errc::authentication);
    EXPECT_FALSE(failure.in_doubt());
}

class BorrowedContext : public library_fixture {
protected:
    [[nodiscard]] reply run(const char* command) {
        return reply{static_cast<redisReply*>(::redisCommand(context.get(), command))};
    }

    const unique_context context = plain_context(proxy.where());
    const context_adapter lent{*context};
    connection borrowed{lent};
    const px_lock lock{borrowed, "thing"};
};

TEST_F(BorrowedContext, RejectsUnsentCommandsAndLeavesThemIntact) {
    ::redisAppendCommand(context.get(), "ECHO mine");
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { return lock.try_acquire(); }));
    EXPECT_EQ(run("PING").text(), "mine");
}

TEST_F(BorrowedContext, NeverMistakesAnUnreadReplyForAGrant) {
    lock.acquire().abandon();
    ::redisAppendCommand(context.get(), "SET a 1");
    ::redisAppendCommand(context.get(), "SET b 2");
    ::redisBufferWrite(context.get(), nullptr);
    EXPECT_TRUE(fails_with(errc::invalid_argument, "unread replies", [&] { return lock.try_acquire(); }));
    EXPECT_EQ(::redisCommand(context.get(), "PING"), nullptr) << "the application must not get our replies either";
}

// The first of these replies is a string, like the ECHO with which a request begins.
TEST_F(BorrowedContext, NeverMistakesAnUnreadStringForItsEcho) {
    lock.acquire().abandon();
    ::redisAppendCommand(context.get(), "ECHO mine");
    ::redisAppendCommand(context.get(), "SET a 1");
    ::redisBufferWrite(context.get(), nullptr);
    EXPECT_TRUE(fails_with(errc::invalid_argument, "unread replies", [&] { return lock.try_acquire(); }));
    EXPECT_THAT(context->errstr, HasSubstr("must be reconnected"));
}

TEST_F(BorrowedContext, EndsAWaitWhenItBreaks) {
    raw.set(lock_key, "another holder");
    const auto breaker = call_after(200ms, [&] { proxy.reset_connections(); });
    EXPECT_TRUE(takes_between(100ms, 2s, [&] { EXPECT_TRUE(thrown_by([&] { return lock.try_acquire_for(5s); })); }));
}

TEST_F(BorrowedContext, UsesItsOwnTimeout) {
    proxy.delay_replies(3'000ms, "PING");
    ::redisSetTimeout(context.get(), {.tv_sec = 4, .tv_usec = 0});
    EXPECT_EQ(borrowed.command({"PING"}).text(), "PONG");
    ::redisSetTimeout(context.get(), {.tv_sec = 1, .tv_usec = 0});
    EXPECT_TRUE(fails_with(errc::timeout, [&] { return borrowed.command({"PING"}); }));
    EXPECT_NE(context->err, 0);
}

TEST_F(BorrowedContext, SurvivesAPauseOfUpTo30SecondsIfItHasNoTimeout) {
    proxy.delay_replies(29'000ms, "PING");
    EXPECT_EQ(borrowed.command({"PING"}).text(), "PONG");
    proxy.black_hole(direction::to_client);
    EXPECT_TRUE(takes_between(30s, 31s, [&] { EXPECT_TRUE(fails_with(errc::timeout, [&] { borrowed.connect(); })); }));
}

TEST_F(BorrowedContext, IsNotMonopolizedByABusyThread) {
    auto held = lock.acquire();
    proxy.delay_replies(100ms, "PING");
    const std::jthread busy{[&](const std::stop_token& stop) {
        while (!stop.stop_requested())
            borrowed.command({"PING"});
    }};
    for (int round = 0; round < 10; ++round) {
        std::this_thread::sleep_for(50ms);
        EXPECT_TRUE(takes_between(0ms, 250ms, [&] { EXPECT_TRUE(held.extend()); }));
    }
}

TEST_F(BorrowedContext, LeavesACommitInDoubtAfterAnUnreadReply) {
    for (const char* const unread : {"PING", "NONSENSE"}) {
        const auto own = plain_context(server.tcp());
        auto held = px_lock{connection{context_adapter{*own}}, "thing"}.acquire();
        ::redisAppendCommand(own.get(), unread);
        ::redisBufferWrite(own.get(), nullptr);
        EXPECT_TRUE(error_of([&] { return held.commit({{"INCR", unread}}); }).in_doubt());
        EXPECT_FALSE(held);
        EXPECT_TRUE(eventually(generous_timeout, [&] { return raw.get(unread) == "1"; }));
    }
}

TEST_F(BorrowedContext, FailsAfterAnUnreadErrorReply) {
    ::redisAppendCommand(context.get(), "NONSENSE");
    ::redisBufferWrite(context.get(), nullptr);
    EXPECT_TRUE(fails_with(errc::server, [&] { return lock.try_acquire(); }));
    EXPECT_EQ(::redisCommand(context.get(), "PING"), nullptr);
}

TEST_F(BorrowedContext, FailsIfASlowScriptMakesRedisRejectItsEcho) {
    const auto busy = busy_script(server);
    EXPECT_TRUE(fails_with(errc::busy_script, [&] { return lock.try_acquire(); }));
    EXPECT_NE(context->err, 0);
}

TEST_F(BorrowedContext, KeepsItsSocketOptions) {
    proxy.hold("PING");
    auto pong = in_background([&] { return borrowed.command({"PING"}); });
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    EXPECT_EQ(os::receive_timeout(context->fd), 0ms);
    proxy.forward_held();
    pong.get();
    EXPECT_FALSE(os::has_keepalive(context->fd));
}

TEST_F(BorrowedContext, RepeatsAFailedReleaseWhenTheGuardIsDestroyed) {
    {
        auto held = lock.acquire();
        ::redisAppendCommand(context.get(), "PING");
        EXPECT_EQ(held.release(), release_result::unknown);
        EXPECT_FALSE(held);
        EXPECT_EQ(raw.get("lock:thing"), held.owner_token());
        void* unread = nullptr;
        ::redisGetReply(context.get(), &unread);
        ::freeReplyObject(unread);
    }
    EXPECT_EQ(raw.exists("lock:thing"), 0);
}

TEST_F(BorrowedContext, CannotBeSharedWithARenewingThread) {
    EXPECT_TRUE(fails_with(errc::invalid_argument, "thread-safe", [&] { return renewing_guard{lock.acquire()}; }));
    EXPECT_THAT(raw.keys(), IsEmpty());
}

TEST_F(BorrowedContext, CanBeReplacedWhileALockIsHeld) {
    auto held = lock.acquire();
    proxy.reset_connections();
    EXPECT_TRUE(fails_with(errc::connection_lost, [&] { return held.extend(); }));
    const auto replacement = plain_context(server.tcp());
    lent.reset(*replacement);
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(BorrowedContext, IsSharedByTheCopiesOfItsAdapter) {
    connection second{lent};
    const auto replacement = plain_context(server.tcp());
    context_adapter{lent}.reset(replacement.get());
    EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { lent.reset(nullptr); }));
    proxy.reset_connections();
    EXPECT_EQ(second.command({"CLIENT", "ID"}).integer(), borrowed.command({"CLIENT", "ID"}).integer());
}

TEST_F(BorrowedContext, IsRejectedAfterForkOrIfItDoesNotBlock) {
    child_process child{[&] { EXPECT_TRUE(fails_with(errc::forked, [&] { return lock.try_acquire(); })); }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
    const unique_context nonblocking{::redisConnectNonBlock("127.0.0.1", server.port())};
    lent.reset(*nonblocking);
    EXPECT_TRUE(fails_with(errc::invalid_argument, "blocking", [&] { return lock.try_acquire(); }));
}

TEST_F(BorrowedContext, PassesResp3PushMessagesToTheApplication) {
#if HIREDIS_MAJOR < 1
    GTEST_SKIP() << "RESP3 needs hiredis 1.x; run `tests/run --preset hiredis1`";
#else
    int pushes = 0;
    context->privdata = &pushes;
    ::redisSetPushCallback(context.get(), [](void* count, void* message) {
        ++*static_cast<int*>(count);
        ::freeReplyObject(message);
    });
    for (const char* const command : {"HELLO 3", "CLIENT TRACKING ON", "GET cached"})
        ASSERT_FALSE(run(command).is_error());
    raw.set("cached", "changed");
    EXPECT_TRUE(is_granted(lock.try_acquire()));
    EXPECT_GE(pushes, 1);
#endif
}

// A proxy hides its shards, and one of them never answers for the key "lock:hung".
TEST(ShardingProxy, DelaysOneCallerAtATimeAndRarelyForAHungShard) {
    const fake_server proxy{[](const seen_command& command) {
        if (command.arguments.front() == "SET") return fake_reply{"+OK\r\n"};
        return fake_reply{command.text().find("lock:hung") == std::string::npos ? ":1\r\n" : ""};
    }};
    const connection redis{proxy.url() + "?command_timeout=500ms"};
    const px_lock healthy{redis, "healthy"}, hung{redis, "hung", {1min}};
    healthy.acquire().release();
    std::array guards{hung.acquire(), hung.acquire(), hung.acquire()};
    for (auto& each : guards)
        EXPECT_EQ(each.release(), release_result::unknown);

    const auto earlier = proxy.commands(matching_regex("lock:hung"));
    const deadline end{3s};
    run_on_threads(4, [&] {
        for (; !end.expired(); std::this_thread::sleep_for(50ms))
            EXPECT_TRUE(healthy.extend("token"));
    });
    EXPECT_EQ(proxy.commands(matching_regex("lock:hung")) - earlier, 2U);
}

using FailedRelease = library_fixture;

TEST_F(FailedRelease, DoesNotKeepItsLockBusyWhileAnotherThreadSweeps) {
    const px_lock lock{proxied, "thing"};
    std::array guards{px_lock{proxied, "first"}.acquire(), lock.acquire()};
    auto outage = disk_error(server);
    for (auto& each : guards)
        EXPECT_EQ(each.release(), release_result::unknown);
    outage.end();
    proxy.hold(matching_regex("lock:first"));
    const joining_thread sweeper{[&] { px_lock{proxied, "other"}.acquire().release(); }};
    EXPECT_TRUE(proxy.wait_until_held(generous_timeout));
    EXPECT_TRUE(is_granted(lock.try_acquire()));
    proxy.forward_held();
}

TEST(UnroutableAddress, IsReportedAtOnceWithItsReason) {
    const connection broadcast{"255.255.255.255", 6379};  // connect() fails without sending anything.
    EXPECT_TRUE(fails_with(errc::connect_failed, "unreachable", [&] { broadcast.connect(); }));
}

}  // namespace
}  // namespace tranca::testing
