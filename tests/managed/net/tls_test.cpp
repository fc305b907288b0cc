// Tests TLS against a real server, with certificates that are generated for the test run.
#include <sys/socket.h>

#include <tranca/managed/detail/net/connection.hpp>

#include "support/signals.hpp"

namespace tranca::testing {
namespace {

class Tls : public ::testing::Test {
protected:
    redis_server server{{.tls = &certificates()}};
    const std::string ca_option = "?ca_file=" + certificates().ca().native();

    static void expect_works(const std::string& url) {
        EXPECT_EQ(connection{endpoint::parse(url)}.command(request{"PING"}).text(), "PONG") << url;
    }

    /// Expects the TLS handshake to fail with `code`, and returns the error message.
    [[nodiscard]] static std::string handshake_error(const std::string& url, errc code = errc::tls_failed) {
        const auto failure = error_of([&] { return connection{endpoint::parse(url)}; });
        EXPECT_EQ(failure.code(), code) << failure.what();
        EXPECT_FALSE(failure.in_doubt());
        EXPECT_THAT(failure.text(), HasSubstr("starting TLS with rediss://"));
        return failure.text();
    }
};

TEST_F(Tls, ConnectsWithTrustedCa) {
    expect_works(server.tls_url() + ca_option);
    expect_works(server.tls_url() + ca_option + "&server_name=localhost");
    expect_works("rediss://localhost:" + std::to_string(server.tls().port) + ca_option);
    const temporary_directory home;
    std::filesystem::copy(certificates().ca(), home / "ca.pem");
    auto rehash = process::start({"openssl", "rehash", home.path().native()}, {.output = home / "log"});
    ASSERT_EQ(rehash.wait(10s), (exit_status{}));
    expect_works(server.tls_url() + "?ca_directory=" + home.path().native());
    for (const auto* unchecked : {"?verify=no", "?verify=no&server_name=redis.example.com"})
        expect_works(server.tls_url() + unchecked);
}

TEST_F(Tls, RejectsUntrustedOrMismatchedCertificate) {
    for (const auto& query : {std::string{system_ca_options}, "?ca_file=" + certificates().unrelated_ca().native()})
        EXPECT_THAT(handshake_error(server.tls_url() + query), HasSubstr("certificate"));
    for (const auto* name : {"redis.example.com", "127.0.0.2", "localhos", "localhost.example.com", "::1"})
        EXPECT_THAT(handshake_error(server.tls_url() + ca_option + "&server_name=" + name), HasSubstr("mismatch"));
    // OpenSSL does not accept a name this long, which must not result in the hostname check being skipped.
    EXPECT_THAT(handshake_error(server.tls_url() + ca_option + "&server_name=" + std::string(300, 'a')),
                HasSubstr("cannot be checked"));
}

TEST_F(Tls, PresentsClientCertificateWhenRequired) {
    redis_server strict{{.tls = &certificates(), .tls_client_certificate = true}};
    const auto url_with_key = [&](const std::filesystem::path& key) {
        return strict.tls_url() + ca_option + "&certificate=" + certificates().client_certificate().native() +
               "&private_key=" + key.native();
    };
    expect_works(url_with_key(certificates().client_key()));
    EXPECT_THAT(handshake_error(url_with_key(certificates().server_key())), HasSubstr("private_key"));
    EXPECT_THAT(handshake_error(strict.tls_url() + "?ca_file=/nowhere/ca.pem"), HasSubstr("ca_file"));
    // With TLS 1.3, the server rejects a missing certificate only after the client has finished its handshake.
    const auto failure =
        error_of([&] { return connection{endpoint::parse(strict.tls_url() + ca_option)}.command(request{"PING"}); });
    EXPECT_THAT(failure.reason(), AnyOf(errc::tls_failed, errc::connection_lost)) << failure.what();
    EXPECT_THAT(failure.text(), ::testing::ContainsRegex("certificate|closed|reset|peer")) << failure.what();
}

TEST_F(Tls, SetsUserDatabaseAndClientName) {
    server.checked_command({"ACL", "SETUSER", "worker", "on", ">p@ss", "~*", "+@all"});
    const auto url = "rediss://worker:p%40ss@" + server.tls().text() + "/5" + ca_option + "&client_name=over-tls";
    connection redis{endpoint::parse(url)};
    EXPECT_EQ(redis.command(request{"ACL", "WHOAMI"}).text(), "worker");
    EXPECT_EQ(redis.command(request{"CLIENT", "GETNAME"}).text(), "over-tls");
    redis.command(request{"SET", "a", "1"});
    EXPECT_THAT(server.checked_command({"INFO", "KEYSPACE"}).text, HasSubstr("db5:keys=1"));
}

// The ClientHello is not encrypted, so the server name indication (SNI) is visible in the raw bytes.
TEST_F(Tls, SendsServerNameIndication) {
    const auto hello_to = [](const std::string& host, const std::string& query) {
        const auto where = address::tcp(free_port());
        const auto listener = listen_on(where);
        const std::jthread caller{[&] {
            static_cast<void>(
                handshake_error("rediss://" + host + ":" + std::to_string(where.port) + system_ca_options + query,
                                errc::connect_failed));
        }};
        unique_fd peer;
        EXPECT_TRUE(eventually(generous_timeout, [&] { return static_cast<bool>(peer = accept_from(listener)); }));
        std::string hello(4'096, '\0');
        const auto size = ::recv(peer.get(), hello.data(), hello.size(), 0);
        hello.resize(size > 0 ? static_cast<std::size_t>(size) : 0);
        return hello;
    };
    EXPECT_THAT(hello_to("localhost", ""), HasSubstr("localhost"));
    EXPECT_THAT(hello_to("127.0.0.1", "&server_name=redis.internal"), HasSubstr("redis.internal"));
    EXPECT_THAT(hello_to("127.0.0.1", ""), Not(HasSubstr("127.0.0.1"))) << "SNI must not contain an IP address";
}

TEST_F(Tls, PeerWithoutTlsFailsWithAReason) {
    for (const auto after : {0ms, 50ms}) {  // The peer fails either immediately or while the client is waiting.
        const auto reason = [&](const responder& respond, errc code, const std::string& limit = "20s") {
            const fake_server peer{[&](const seen_command& command) {
                auto delayed = respond(command);
                delayed.after = after;
                return delayed;
            }};
            return handshake_error(peer.tls_url() + "?verify=no&connect_timeout=" + limit, code);
        };
        EXPECT_THAT(reason(always_closing(ending::close), errc::connect_failed),
                    AnyOf(HasSubstr("closed"), HasSubstr("eof")));
        EXPECT_THAT(reason(always_closing(ending::reset), errc::connect_failed), HasSubstr("reset"));
        EXPECT_THAT(reason(garbage(), errc::tls_failed), HasSubstr("wrong version number"));
        EXPECT_THAT(reason(never_replying(), errc::connect_failed, "500ms"), HasSubstr("no reply in time"));
    }
    // A plaintext Redis port treats the ClientHello as an incomplete command and waits for the rest.
    static_cast<void>(
        handshake_error("rediss://" + server.tcp().text() + "?connect_timeout=500ms&verify=no", errc::connect_failed));
    const auto plain = endpoint::parse("redis://" + server.tls().text() + "?command_timeout=500ms");
    EXPECT_THAT(error_of([&] { return connection{plain}.command(request{"PING"}); }).reason(),
                AnyOf(errc::connection_lost, errc::protocol, errc::timeout));
}

TEST_F(Tls, TransfersLargeFragmentedMessagesDespiteSignals) {
    std::string large(std::size_t{6} << 20U, '\0');
    for (std::size_t i = 0; i < large.size(); ++i)
        large[i] = static_cast<char>(i * 131 + i / 65'537);
    tcp_proxy proxy{server.tls()};
    const signal_storm storm;
    connection redis{endpoint::parse(proxy.tls_url() + ca_option + "&command_timeout=20s&connect_timeout=20s")};
    proxy.throttle_requests(256U << 10U, 1ms);
    EXPECT_TRUE(redis.command(request{"SET", "large", large}).is_ok());
    EXPECT_TRUE(redis.command(request{"GET", "large"}).text() == large);
    proxy.fragment_replies(3, 10us);
    EXPECT_EQ(redis.round_trip(request{"PING"}.add("ECHO", "x\0y"s).add("STRLEN", "large")).size(), 3U);
    proxy.pass();
    client pipelined{redis.where()};
    EXPECT_TRUE(pipelined.command("SET", "large", large).succeeded());
    EXPECT_TRUE(pipelined.command("GET", "large").text() == large);
}

TEST_F(Tls, ConnectionsAreReusedReplacedAndClosed) {
    kill_connections(server);  // Opens the server's control connection, so that the baseline includes it.
    const auto before = open_sockets();
    {
        client redis{server.tls_url() + ca_option};
        const auto first = redis.command("CLIENT", "ID").integer();
        EXPECT_EQ(redis.command("CLIENT", "ID").integer(), first);
        for (int i = 0; i < 5; ++i) {
            kill_connections(server);
            EXPECT_EQ(redis.command("PING").text(), "PONG");
        }
        connection victim{endpoint::parse(server.tls_url() + ca_option)};
        kill_connections(server);
        const auto failure = error_of([&] { return victim.round_trip(request{"GET", "a"}); });
        EXPECT_EQ(failure.code(), errc::connection_lost);
        EXPECT_THAT(failure.text(), ::testing::MatchesRegex("GET \"a\" on rediss://[0-9.:]+: .+"));
        static_cast<void>(handshake_error(server.tls_url() + system_ca_options));
    }
    EXPECT_EQ(open_sockets(), before);
}

}  // namespace
}  // namespace tranca::testing
