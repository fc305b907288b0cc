// TLS against a real server, with certificates made on the spot.
#include <sys/socket.h>

#include <tranca/detail/net/connection.hpp>

#include "support/signals.hpp"

namespace tranca::testing {
namespace {

class Tls : public ::testing::Test {
protected:
    redis_server server{{.tls = &certificates()}};
    const std::string trusting = "?ca_file=" + certificates().ca().native();

    static void expect_works(const std::string& url) {
        EXPECT_EQ(connection{endpoint::parse(url)}.command(request{"PING"}).text(), "PONG") << url;
    }

    /// Why no connection is made.
    [[nodiscard]] static std::string refusal(const std::string& url, errc code = errc::tls_failed) {
        const auto failure = error_of([&] { return connection{endpoint::parse(url)}; });
        EXPECT_EQ(failure.code(), code) << failure.what();
        EXPECT_FALSE(failure.in_doubt());
        EXPECT_THAT(failure.text(), HasSubstr("starting TLS with rediss://"));
        return failure.text();
    }
};

TEST_F(Tls, WorksWithATrustedAuthority) {
    expect_works(server.tls_url() + trusting);
    expect_works(server.tls_url() + trusting + "&server_name=localhost");
    expect_works("rediss://localhost:" + std::to_string(server.tls().port) + trusting);
    const temporary_directory home;
    std::filesystem::copy(certificates().ca(), home / "ca.pem");
    auto rehash = process::start({"openssl", "rehash", home.path().native()}, {.output = home / "log"});
    ASSERT_EQ(rehash.wait(10s), (exit_status{}));
    expect_works(server.tls_url() + "?ca_directory=" + home.path().native());
    for (const auto* unchecked : {"?verify=no", "?verify=no&server_name=redis.example.com"})
        expect_works(server.tls_url() + unchecked);
}

TEST_F(Tls, RefusesACertificateThatItCannotTrust) {
    for (const auto& query : {std::string{system_authorities}, "?ca_file=" + certificates().unrelated_ca().native()})
        EXPECT_THAT(refusal(server.tls_url() + query), HasSubstr("certificate"));
    for (const auto* name : {"redis.example.com", "127.0.0.2", "localhos", "localhost.example.com", "::1"})
        EXPECT_THAT(refusal(server.tls_url() + trusting + "&server_name=" + name), HasSubstr("mismatch"));
    // OpenSSL does not take such a name, and would not check it.
    EXPECT_THAT(refusal(server.tls_url() + trusting + "&server_name=" + std::string(300, 'a')),
                HasSubstr("cannot be checked"));
}

TEST_F(Tls, ShowsItsCertificateWhereTheServerAsksForOne) {
    redis_server strict{{.tls = &certificates(), .tls_client_certificate = true}};
    const auto identified = [&](const std::filesystem::path& key) {
        return strict.tls_url() + trusting + "&certificate=" + certificates().client_certificate().native() +
               "&private_key=" + key.native();
    };
    expect_works(identified(certificates().client_key()));
    EXPECT_THAT(refusal(identified(certificates().server_key())), HasSubstr("private_key"));
    EXPECT_THAT(refusal(strict.tls_url() + "?ca_file=/nowhere/ca.pem"), HasSubstr("ca_file"));
    // With TLS 1.3 the server says no after the client's part of the handshake is over.
    const auto failure =
        error_of([&] { return connection{endpoint::parse(strict.tls_url() + trusting)}.command(request{"PING"}); });
    EXPECT_THAT(failure.reason(), AnyOf(errc::tls_failed, errc::connection_lost)) << failure.what();
    EXPECT_THAT(failure.text(), ::testing::ContainsRegex("certificate|closed|reset|peer")) << failure.what();
}

TEST_F(Tls, SetsUserDatabaseAndClientName) {
    server.must({"ACL", "SETUSER", "worker", "on", ">p@ss", "~*", "+@all"});
    const auto url = "rediss://worker:p%40ss@" + server.tls().text() + "/5" + trusting + "&client_name=over-tls";
    connection redis{endpoint::parse(url)};
    EXPECT_EQ(redis.command(request{"ACL", "WHOAMI"}).text(), "worker");
    EXPECT_EQ(redis.command(request{"CLIENT", "GETNAME"}).text(), "over-tls");
    redis.command(request{"SET", "a", "1"});
    EXPECT_THAT(server.must({"INFO", "KEYSPACE"}).text, HasSubstr("db5:keys=1"));
}

// The first thing a client says, in the clear: among others, whom it wants to talk to (SNI).
TEST_F(Tls, NamesTheServerInItsHello) {
    const auto hello_to = [](const std::string& host, const std::string& query) {
        const auto where = address::tcp(free_port());
        const auto listener = listen_on(where);
        const std::jthread caller{[&] {
            static_cast<void>(
                refusal("rediss://" + host + ":" + std::to_string(where.port) + system_authorities + query,
                        errc::connect_failed));
        }};
        unique_fd guest;
        EXPECT_TRUE(eventually(generous_timeout, [&] { return static_cast<bool>(guest = accept_from(listener)); }));
        std::string hello(4'096, '\0');
        const auto size = ::recv(guest.get(), hello.data(), hello.size(), 0);
        hello.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
        return hello;
    };
    EXPECT_THAT(hello_to("localhost", ""), HasSubstr("localhost"));
    EXPECT_THAT(hello_to("127.0.0.1", "&server_name=redis.internal"), HasSubstr("redis.internal"));
    EXPECT_THAT(hello_to("127.0.0.1", ""), Not(HasSubstr("127.0.0.1"))) << "an address is no name";
}

TEST_F(Tls, PeerWithoutTlsFailsWithAReason) {
    for (const auto after : {0ms, 50ms}) {  // at once, and when the handshake is under way
        const auto reason = [&](const responder& respond, errc code, const std::string& limit = "20s") {
            const fake_server peer{[&](const seen_command& command) {
                auto delayed = respond(command);
                delayed.after = after;
                return delayed;
            }};
            return refusal(peer.tls_url() + "?verify=no&connect_timeout=" + limit, code);
        };
        EXPECT_THAT(reason(closing(ending::close), errc::connect_failed), AnyOf(HasSubstr("closed"), HasSubstr("eof")));
        EXPECT_THAT(reason(closing(ending::reset), errc::connect_failed), HasSubstr("reset"));
        EXPECT_THAT(reason(garbage(), errc::tls_failed), HasSubstr("wrong version number"));
        EXPECT_THAT(reason(never_replying(), errc::connect_failed, "500ms"), HasSubstr("no reply in time"));
    }
    // A Redis that speaks no TLS waits for the rest of a command.
    static_cast<void>(
        refusal("rediss://" + server.tcp().text() + "?connect_timeout=500ms&verify=no", errc::connect_failed));
    const auto plain = endpoint::parse("redis://" + server.tls().text() + "?command_timeout=500ms");
    EXPECT_THAT(error_of([&] { return connection{plain}.command(request{"PING"}); }).reason(),
                AnyOf(errc::connection_lost, errc::protocol, errc::timeout));
}

TEST_F(Tls, CarriesLargeArgumentsAndRepliesInPiecesAlsoUnderSignals) {
    std::string large(std::size_t{6} << 20U, '\0');
    for (std::size_t i = 0; i < large.size(); ++i)
        large[i] = static_cast<char>(i * 131 + i / 65'537);
    tcp_proxy proxy{server.tls()};
    const signal_storm storm;
    connection redis{endpoint::parse(proxy.tls_url() + trusting + "&command_timeout=20s&connect_timeout=20s")};
    proxy.throttle_requests(256U << 10U, 1ms);
    EXPECT_TRUE(redis.command(request{"SET", "large", large}).is_ok());
    EXPECT_TRUE(redis.command(request{"GET", "large"}).text() == large);
    proxy.fragment_replies(3, 10us);
    EXPECT_EQ(redis.round_trip(request{"PING"}.add("ECHO", "x\0y"s).add("STRLEN", "large")).size(), 3U);
    proxy.pass();
    client pipelined{redis.where()};
    EXPECT_TRUE(pipelined.command("SET", "large", large).is_ok());
    EXPECT_TRUE(pipelined.command("GET", "large").text() == large);
}

TEST_F(Tls, ConnectionsAreReusedReplacedAndClosed) {
    kill_connections(server);  // by a connection of the test, which stays
    const auto before = open_sockets();
    {
        client redis{server.tls_url() + trusting};
        const auto first = redis.command("CLIENT", "ID").integer();
        EXPECT_EQ(redis.command("CLIENT", "ID").integer(), first);
        for (int i = 0; i < 5; ++i) {
            kill_connections(server);
            EXPECT_EQ(redis.command("PING").text(), "PONG");
        }
        connection victim{endpoint::parse(server.tls_url() + trusting)};
        kill_connections(server);
        const auto failure = error_of([&] { return victim.round_trip(request{"GET", "a"}); });
        EXPECT_EQ(failure.code(), errc::connection_lost);
        EXPECT_THAT(failure.text(), ::testing::MatchesRegex("GET \"a\" on rediss://[0-9.:]+: .+"));
        static_cast<void>(refusal(server.tls_url() + system_authorities));
    }
    EXPECT_EQ(open_sockets(), before);
}

}  // namespace
}  // namespace tranca::testing
