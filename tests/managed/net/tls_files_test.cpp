// Tests the caching and reloading of TLS certificates, and the hints in TLS error messages.
#include <sys/inotify.h>
#include <unistd.h>

namespace tranca::testing {
namespace {

class TlsFiles : public ::testing::Test {
protected:
    /// Replaces a file atomically with a new one of the same name, as happens in a cert-manager rotation.
    void install(const std::filesystem::path& source, std::string_view name) const {
        std::filesystem::copy(source, home / "next");
        std::filesystem::rename(home / "next", home / name);
    }

    [[nodiscard]] static error acquire_error(const std::string& url) {
        const client redis{url};
        return error_of([&] { return mutex(redis, "a").acquire(); });
    }

    const temporary_directory home;
    const std::string ca_option = "?ca_file=" + (home / "ca.crt").native();
};

TEST_F(TlsFiles, CaFileIsReadOnceForAllConnections) {
    redis_server server{{.tls = &certificates()}};
    install(certificates().ca(), "ca.crt");
    EXPECT_EQ(client{server.tls_url() + ca_option}.command("PING").text(), "PONG");
    const unique_fd open_events{::inotify_init1(IN_NONBLOCK | IN_CLOEXEC)};
    if (::inotify_add_watch(open_events.get(), (home / "ca.crt").c_str(), IN_OPEN) < 0) GTEST_SKIP() << "no inotify";
    for (int i = 0; i < 3; ++i)
        EXPECT_EQ(client{server.tls_url() + ca_option}.command("PING").text(), "PONG");
    std::array<char, 256> events{};
    EXPECT_EQ(::read(open_events.get(), events.data(), events.size()), -1) << "the file was opened again";
}

TEST_F(TlsFiles, CaFileIsReloadedWhenItChanges) {
    redis_server server{{.tls = &certificates()}};
    client redis{server.tls_url() + ca_option};
    install(certificates().ca(), "ca.crt");
    EXPECT_EQ(redis.command("PING").text(), "PONG");
    install(certificates().unrelated_ca(), "ca.crt");
    kill_connections(server);
    EXPECT_TRUE(fails_with(errc::tls_failed, [&] { return redis.command("PING"); }));
}

// OpenSSL finishes parsing a CA certificate during the first handshake that uses it, so each round installs it anew.
// This test matters mainly under ThreadSanitizer.
TEST_F(TlsFiles, ConcurrentHandshakesShareANewlyLoadedCa) {
    redis_server server{{.tls = &certificates()}};
    const auto url = server.tls_url() + ca_option + "&connect_timeout=20s&command_timeout=20s";
    const auto ping = [&] { EXPECT_NO_THROW(static_cast<void>(client{url}.command("PING"))); };
    for (int round = 0; round < 20; ++round) {
        install(certificates().ca(), "ca.crt");
        std::vector<std::jthread> threads;
        for (int i = 0; i < 4; ++i)
            threads.emplace_back(ping);
    }
}

TEST_F(TlsFiles, LockSurvivesClientCertificateRotation) {
    redis_server server{{.tls = &certificates(), .tls_client_certificate = true}};
    const tls_certificates next;
    install(certificates().ca(), "ca.crt");
    install(certificates().client_certificate(), "client.crt");
    install(certificates().client_key(), "client.key");
    const client redis{server.tls_url() + ca_option + "&certificate=" + (home / "client.crt").native() +
                       "&private_key=" + (home / "client.key").native()};
    auto held = mutex(redis, "a").acquire();

    install(next.client_certificate(), "client.crt");
    kill_connections(server);
    EXPECT_TRUE(held.extend()) << "the old key pair must be used until the new key is installed";

    install(next.client_key(), "client.key");
    server.checked_command({"CONFIG", "SET", "tls-ca-cert-file", next.ca().native()});
    kill_connections(server);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(TlsFiles, ErrorsSuggestAFix) {
    redis_server server{{.tls = &certificates()}};
    install(certificates().ca(), "ca.crt");
    EXPECT_THAT(acquire_error(server.tls_url() + system_ca_options).what(), HasSubstr("ca_file="));
    EXPECT_THAT(acquire_error(server.tls_url() + ca_option + "&server_name=elsewhere").what(),
                HasSubstr("server_name="));
    for (const auto* userinfo : {"", ":secret@"})
        EXPECT_THAT(acquire_error("redis://"s + userinfo + server.tls().text()).what(), HasSubstr("use rediss://"));
    EXPECT_THAT(acquire_error("rediss://" + server.tcp().text() + ca_option + "&connect_timeout=500ms").what(),
                HasSubstr("use redis://"));
}

}  // namespace
}  // namespace tranca::testing
