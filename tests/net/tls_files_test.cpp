// When the files of TLS are read, and what its errors advise.
#include <sys/inotify.h>
#include <unistd.h>

namespace tranca::testing {
namespace {

class TlsFiles : public ::testing::Test {
protected:
    /// As cert-manager does it: by a new file with the same name.
    void install(const std::filesystem::path& source, std::string_view name) const {
        std::filesystem::copy(source, home / "next");
        std::filesystem::rename(home / "next", home / name);
    }

    [[nodiscard]] static error refusal_at(const std::string& url) {
        const client redis{url};
        return error_of([&] { return mutex(redis, "a").acquire(); });
    }

    const temporary_directory home;
    const std::string trusting = "?ca_file=" + (home / "ca.crt").native();
};

TEST_F(TlsFiles, AuthoritiesAreReadOnceForAllConnections) {
    redis_server server{{.tls = &certificates()}};
    install(certificates().ca(), "ca.crt");
    EXPECT_EQ(client{server.tls_url() + trusting}.command("PING").text(), "PONG");
    const unique_fd openings{::inotify_init1(IN_NONBLOCK | IN_CLOEXEC)};
    if (::inotify_add_watch(openings.get(), (home / "ca.crt").c_str(), IN_OPEN) < 0) GTEST_SKIP() << "no inotify";
    for (int i = 0; i < 3; ++i)
        EXPECT_EQ(client{server.tls_url() + trusting}.command("PING").text(), "PONG");
    std::array<char, 256> events{};
    EXPECT_EQ(::read(openings.get(), events.data(), events.size()), -1) << "the file was opened again";
}

TEST_F(TlsFiles, AuthorityIsReadAgainWhenItChanges) {
    redis_server server{{.tls = &certificates()}};
    client redis{server.tls_url() + trusting};
    install(certificates().ca(), "ca.crt");
    EXPECT_EQ(redis.command("PING").text(), "PONG");
    install(certificates().unrelated_ca(), "ca.crt");
    kill_connections(server);
    EXPECT_TRUE(fails_with(errc::tls_failed, [&] { return redis.command("PING"); }));
}

TEST_F(TlsFiles, LockOutlivesTheRotationOfTheClientCertificate) {
    redis_server server{{.tls = &certificates(), .tls_client_certificate = true}};
    const tls_certificates next;
    install(certificates().ca(), "ca.crt");
    install(certificates().client_certificate(), "client.crt");
    install(certificates().client_key(), "client.key");
    const client redis{server.tls_url() + trusting + "&certificate=" + (home / "client.crt").native() +
                       "&private_key=" + (home / "client.key").native()};
    auto held = mutex(redis, "a").acquire();

    install(next.client_certificate(), "client.crt");
    kill_connections(server);
    EXPECT_TRUE(held.extend()) << "the old pair serves until the new key is there, too";

    install(next.client_key(), "client.key");
    server.must({"CONFIG", "SET", "tls-ca-cert-file", next.ca().native()});
    kill_connections(server);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(TlsFiles, ErrorsNameTheCure) {
    redis_server server{{.tls = &certificates()}};
    install(certificates().ca(), "ca.crt");
    EXPECT_THAT(refusal_at(server.tls_url() + system_authorities).what(), HasSubstr("ca_file="));
    EXPECT_THAT(refusal_at(server.tls_url() + trusting + "&server_name=elsewhere").what(), HasSubstr("server_name="));
    for (const auto* userinfo : {"", ":secret@"})
        EXPECT_THAT(refusal_at("redis://"s + userinfo + server.tls().text()).what(), HasSubstr("use rediss://"));
    EXPECT_THAT(refusal_at("rediss://" + server.tcp().text() + trusting + "&connect_timeout=500ms").what(),
                HasSubstr("use redis://"));
}

}  // namespace
}  // namespace tranca::testing
