// rediss://. Most of these tests need hiredis_ssl, which `tests/run --preset hiredis1` provides on any machine.
#include "library/fixtures/library_fixture.hpp"
#include "support/cluster_set.hpp"
#include "support/sentinel_set.hpp"
#include "support/signals.hpp"

#ifdef TRANCA_WITH_TLS
#include <hiredis/hiredis_ssl.h>
#include <openssl/bio.h>
#endif

namespace tranca::testing {
namespace {

TEST(TlsOptions, AreParsedFromARedissUrl) {
    const auto tls = connection_options::parse(
                         "rediss://h?ca_file=/a&ca_directory=/b&certificate=/c&private_key=/d&server_name=e&verify=no")
                         .tls.value();
    EXPECT_EQ(tls.ca_file + tls.ca_directory + tls.certificate + tls.private_key + tls.server_name, "/a/b/c/de");
    EXPECT_FALSE(tls.verify);
    EXPECT_TRUE(connection_options::parse("rediss://h").tls.value().verify);
    EXPECT_TRUE(connection_options::parse("rediss://h?verify=yes").tls.value().verify);
    EXPECT_FALSE(connection_options::parse("redis://h").tls);
}

TEST(TlsOptions, AreRejectedIfTheyWouldBeIgnoredOrMisread) {
    for (const auto* const url : {"redis://h?ca_file=/a", "unix:///a?verify=yes", "rediss://h?verify=0"})
        EXPECT_TRUE(fails_with(errc::invalid_url, [&] { connection{url}; })) << url;
    for (const auto* const url :
         {"rediss://h?certificate=/c", "rediss://h?private_key=/k", "rediss://h?server_name=%00"})
        EXPECT_TRUE(fails_with(errc::invalid_argument, [&] { connection{url}; })) << url;
    EXPECT_TRUE(fails_with(errc::invalid_argument, [] { connection{{.unix_socket = "/a", .tls = tls_options{}}}; }));
}

#ifndef TRANCA_WITH_TLS

// Stands in for the tests below, so that tests/run mentions them.
TEST(Tls, AllTestsWithAServer) {
    GTEST_SKIP() << "this build has no TLS, which needs hiredis 1.x; run `tests/run --preset hiredis1`";
}

TEST(Tls, IsNotSkippedForSentinelOrClusterIfTheBuildLacksIt) {
    for (const auto* const url : {"rediss-sentinel://h/m", "rediss-cluster://h"})
        EXPECT_TRUE(fails_with(errc::tls_failed, [&] { connection{url}; })) << url;
}

TEST(Tls, SaysWhatToInstallIfTheBuildLacksIt) {
    const auto failure = error_of([] { connection{"rediss://:s3cret@h"}; });
    EXPECT_EQ(failure.reason(), errc::tls_failed);
    EXPECT_THAT(failure.what(), AllOf(HasSubstr("libssl-dev"), HasSubstr("hiredis 1.x"), HasSubstr("HIREDIS_ROOT"),
                                      Not(HasSubstr("s3cret"))));
}

#else

class Tls : public ::testing::Test {
protected:
    explicit Tls(bool needs_client_certificate = false)
        : server{{.password = "s3cret", .tls = &certificates(), .tls_client_certificate = needs_client_certificate}} {}

    [[nodiscard]] static std::string url_for(const address& where, const std::string& more = "",
                                             const std::string& host = "localhost") {
        return "rediss://:s3cret@" + host + ':' + std::to_string(where.port) +
               "/3?ca_file=" + certificates().ca().string() + more;
    }

    [[nodiscard]] static error failure_of(const std::string& url) {
        connection own{url};
        auto failure = error_of([&] { return px_lock{own, "thing"}.try_acquire(); });
        EXPECT_THAT(failure.what(), AllOf(HasSubstr("lock:thing"), Not(HasSubstr("s3cret"))));
        EXPECT_FALSE(failure.in_doubt());
        return failure;
    }

    /// Returns a function with which an application would open its own contexts.
    [[nodiscard]] static connection::context_factory opener_for(const address& where) {
        const std::shared_ptr<redisSSLContext> settings{
            ::redisCreateSSLContext(certificates().ca().c_str(), nullptr, nullptr, nullptr, nullptr, nullptr),
            ::redisFreeSSLContext};
        return [=] {
            auto context = plain_context(where);
            EXPECT_EQ(::redisInitiateSSLWithContext(context.get(), settings.get()), REDIS_OK);
            ::freeReplyObject(::redisCommand(context.get(), "AUTH s3cret"));
            return context.release();
        };
    }

    redis_server server;
    raw_client raw = server.raw();
};

TEST_F(Tls, LosesNoUpdateAmongThreadsWithSeveralContexts) {
    tcp_proxy proxy{server.tls()};
    proxy.delay_replies(1ms);
    connection redis{url_for(proxy.where())};
    const px_lock lock{redis, "thing"};
    run_on_threads(12, [&] {
        for (int round = 0; round < 5; ++round) {
            auto held = lock.acquire();
            held.commit({{"SET", "count", redis.command("INCRBY", "count", 0).integer() + 1}});
        }
    });
    EXPECT_EQ(redis.command("GET", "count").text(), "60");
    EXPECT_GT(proxy.connections_seen(), 1U);
    EXPECT_EQ(raw.exists("count"), 0) << "the URL selects database 3";
}

TEST_F(Tls, CarriesAValueOfSeveralRecords) {
    const std::string value(100'000, 'x');
    EXPECT_EQ(connection{url_for(server.tls())}.command("ECHO", value).text(), value);
}

TEST_F(Tls, KeepsALockThroughARestart) {
    connection redis{url_for(server.tls())};
    auto held = px_lock{redis, "thing", {1min}}.acquire();
    server.checked_command({"SAVE"});
    server.sigkill();
    EXPECT_TRUE(error_of([&] { return held.extend(); }).temporary());
    server.start_again();
    EXPECT_TRUE(held.extend());
    kill_connections(server);
    EXPECT_EQ(held.release(), release_result::released);
}

TEST_F(Tls, RejectsAnUntrustedServerBeforeSendingThePassword) {
    const auto logins = raw.calls("auth");
    const auto expect_rejection = [&](const std::string& url, const std::string& advice) {
        const auto failure = failure_of(url);
        EXPECT_EQ(failure.reason(), errc::tls_failed) << failure.what();
        EXPECT_THAT(failure.what(), HasSubstr(advice));
    };
    // This name resolves to 127.0.0.1, which the certificate does list.
    expect_rejection(url_for(server.tls(), "", "127.1"), "server_name=");
    expect_rejection(url_for(server.tls(), "&server_name=other.example.com"), "server_name=");
    expect_rejection(url_for(server.tls(), "&server_name=127.0.0.2"), "server_name=");
    expect_rejection(url_for(server.tls(), "&ca_file=" + certificates().unrelated_ca().string()), "ca_file=");
    expect_rejection(url_for(server.tls(), "&ca_file="), "ca_file=");
    expect_rejection(url_for(server.tls(), "&ca_file=/missing"), "cannot be read: No such file");
    EXPECT_EQ(raw.calls("auth"), logins);
}

TEST_F(Tls, AcceptsAnAddressAnotherNameOrNoVerification) {
    for (const auto& url :
         {url_for(server.tls(), "", "127.0.0.1"), url_for(server.tls(), "&server_name=localhost", "127.1"),
          url_for(server.tls(), "&ca_file=&verify=no", "127.1")})
        EXPECT_EQ(connection{url}.command("PING").text(), "PONG");
}

// The proxy parses a connection that begins in the clear. Within TLS, the server could not read a plaintext command.
TEST_F(Tls, NeverSendsACommandInTheClear) {
    tcp_proxy proxy{server.tls()};
    connection redis{url_for(proxy.where(), "&command_timeout=500ms&connect_timeout=500ms")};
    const px_lock lock{redis, "thing", {1h}};
    EXPECT_EQ(lock.acquire().commit({{"INCR", "a"}})[0].integer(), 1);
    {
        const auto stall = frozen(server);  // After a timeout, the cleanup follows on the same socket.
        EXPECT_TRUE(error_of([&] { return lock.try_acquire(); }).in_doubt());
    }
    EXPECT_TRUE(eventually(generous_timeout, [&] {
        return raw.calls("set") == 2 && raw.info("db3").starts_with("keys=1,");
    })) << "the server could read the cleanup";
    const auto logins = raw.calls("auth");
    proxy.redirect(server.tcp());
    EXPECT_TRUE(thrown_by([&] { return lock.try_acquire(); }));
    EXPECT_EQ(raw.calls("auth"), logins);
    EXPECT_EQ(proxy.commands(matching_regex("s3cret|lock:thing")), 0U);
}

TEST_F(Tls, GivesUpOnAStalledHandshakeAtItsDeadlineDespiteSignals) {
    const auto stall = frozen(server);
    const signal_storm storm;
    EXPECT_TRUE(takes_between(500ms, 900ms, [&] {
        const auto failure = failure_of(url_for(server.tls(), "&connect_timeout=500ms"));
        EXPECT_EQ(failure.reason(), errc::connect_failed);
        EXPECT_THAT(failure.what(), HasSubstr("no reply in time"));
    }));
}

TEST_F(Tls, CompletesASlowHandshakeDespiteSignals) {
    tcp_proxy proxy{server.tls()};
    proxy.delay_replies(50ms);
    const signal_storm storm;
    EXPECT_EQ(connection{url_for(proxy.where())}.command("PING").text(), "PONG");
    EXPECT_GT(storm.count(), 0U);
}

TEST_F(Tls, IgnoresAnErrorThatTheApplicationHasLeftInOpenSsl) {
    tcp_proxy proxy{server.tls()};
    connection redis{url_for(proxy.where())};
    redis.connect();
    proxy.fragment_replies(10, 1ms);
    EXPECT_EQ(::BIO_new_file("/missing", "r"), nullptr);
    EXPECT_EQ(redis.command("PING").text(), "PONG");
}

TEST_F(Tls, TimesOutOnAReplyThatTricklesIn) {
    tcp_proxy proxy{server.tls()};
    connection redis{url_for(proxy.where(), "&command_timeout=500ms")};
    redis.connect();
    proxy.fragment_replies(500, 100ms);
    const auto echo = [&] { return redis.command("ECHO", std::string(15'000, 'x')); };
    EXPECT_TRUE(takes_between(500ms, 900ms, [&] { EXPECT_TRUE(fails_with(errc::timeout, echo)); }));
}

TEST_F(Tls, IsInDoubtIfItTimesOutWhileSending) {
    connection redis{url_for(server.tls(), "&command_timeout=500ms")};
    redis.connect();
    server.freeze();
    const auto failure = error_of([&] { return redis.command("SET", "large", std::string(16'000'000, 'x')); });
    server.resume();
    EXPECT_THAT(failure.what(), HasSubstr("sending"));
    EXPECT_TRUE(failure.in_doubt());
}

TEST_F(Tls, SendsALargeRequestToAStalledServerDespiteSignals) {
    connection redis{url_for(server.tls(), "&command_timeout=60s")};
    redis.connect();
    server.freeze();
    const auto resumer = call_after(300ms, [&] { server.resume(); });
    const signal_storm storm;
    EXPECT_TRUE(redis.command("SET", "large", std::string(16'000'000, 'x')).succeeded());
}

// SIGPIPE would end this process, and a permanent error would end a wait.
TEST_F(Tls, TreatsAConnectionThatBreaksWhileConnectingAsTemporary) {
    for (const auto how : {ending::reset, ending::close}) {
        for (const auto flow : {direction::to_server, direction::to_client}) {
            for (std::size_t bytes = 1; bytes < 420; bytes += 60) {
                tcp_proxy proxy{server.tls()};
                proxy.disconnect_after(bytes, flow, how);
                const auto failure = error_of([&] { connection{url_for(proxy.where())}.connect(); });
                EXPECT_TRUE(failure.temporary()) << bytes << ": " << failure.what();
            }
        }
    }
}

TEST_F(Tls, ReadsItsCertificatesAgainAfterAFailedHandshake) {
    const temporary_directory directory;
    const auto trusted = directory.path() / "ca.pem";
    const auto trust = [&](const std::filesystem::path& authority) {
        std::filesystem::copy_file(authority, trusted, std::filesystem::copy_options::overwrite_existing);
    };
    connection redis{url_for(server.tls(), "&ca_file=" + trusted.string())};
    trust(certificates().unrelated_ca());
    EXPECT_TRUE(fails_with(errc::tls_failed, [&] { redis.connect(); }));
    trust(certificates().ca());
    redis.connect();
}

TEST_F(Tls, KeepsItsSettingsWhileItsFilesCannotBeRead) {
    const temporary_directory directory;
    const auto trusted = directory.path() / "ca.pem";
    std::filesystem::copy_file(certificates().ca(), trusted);
    auto held = px_lock{connection{url_for(server.tls(), "&ca_file=" + trusted.string())}, "thing"}.acquire();
    std::filesystem::remove(trusted);
    kill_connections(server);
    EXPECT_TRUE(held.extend());
    std::ofstream{trusted} << "-----BEGIN CERTIFICATE-----\n";
    kill_connections(server);
    EXPECT_TRUE(held.extend());
}

TEST_F(Tls, KeepsTheAuthoritiesOfTheSystemWhileTheirFileIsMissing) {
    const temporary_directory directory;
    const auto trusted = directory.path() / "ca.pem";
    std::filesystem::copy_file(certificates().ca(), trusted);
    child_process child{[&] {
        ::setenv("SSL_CERT_FILE", trusted.c_str(), 1);
        const connection redis{url_for(server.tls(), "&ca_file=")};
        redis.command("CLIENT", "KILL", "ID", redis.command("CLIENT", "ID").integer(), "SKIPME", "no");
        std::filesystem::remove(trusted);
        std::this_thread::sleep_for(1s);
        redis.connect();
    }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
}

TEST_F(Tls, GivesAForkedChildItsOwnSession) {
    connection redis{url_for(server.tls())};
    auto held = px_lock{redis, "thing"}.acquire();
    const auto id = redis.command("CLIENT", "ID").integer();
    child_process child{[&] { EXPECT_NE(redis.command("CLIENT", "ID").integer(), id); }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
    EXPECT_EQ(redis.command("CLIENT", "ID").integer(), id);
    EXPECT_EQ(held.release(), release_result::released);
}

// OpenSSL must not have shut down by then. A new process is needed, because only the first use of OpenSSL decides that.
TEST_F(Tls, ReconnectsToReleaseAStaticGuardAtExit) {
    auto program = process::start({TRANCA_TEST_STATIC_GUARD, url_for(server.tls())});
    EXPECT_EQ(program.wait(generous_timeout), exited(0));
    EXPECT_EQ(raw.calls("set"), 1);
    EXPECT_EQ(connection{url_for(server.tls())}.command("DBSIZE").integer(), 0);
}

TEST_F(Tls, WorksOnTheContextsOfAFactoryOrPool) {
    const auto open = opener_for(server.tls());
    context_pool pool{open, 1};
    connection from_factory{open}, pooled{pool.adapter()};
    for (auto* const through : {&from_factory, &pooled})
        EXPECT_EQ(px_lock(*through, "thing").acquire().release(), release_result::released);
}

TEST_F(Tls, NoticesBeforeACommitThatAProxyHasEndedTlsButKeptItsSocketOpen) {
    if (server.raw().info("redis_version").starts_with("6.")) GTEST_SKIP() << "Redis 6 sends no close_notify";
    tcp_proxy proxy{server.tls()};
    proxy.hide_closes();
    const auto open = opener_for(proxy.where());
    context_pool pool{open, 1};
    for (const auto& redis : {connection{url_for(proxy.where())}, connection{open}, connection{pool.adapter()}}) {
        auto held = px_lock{redis, "thing"}.acquire();
        kill_connections(server);
        std::this_thread::sleep_for(1s);
        EXPECT_NO_THROW(held.commit({{"INCR", "done"}}));
    }
}

TEST_F(Tls, FetchesTheCurrentPasswordWhenItReconnects) {
    std::string current = "s3cret";
    auto options = connection_options::parse(url_for(server.tls()));
    options.fetch_password = [&] { return current; };
    auto held = px_lock{connection{options}, "thing"}.acquire();
    current = "rotated";
    server.set_password(current);
    kill_connections(server);
    EXPECT_EQ(held.release(), release_result::released);
}

TEST(TlsWithSentinel, FollowsAFailoverAndFetchesOnlyThePasswordOfTheMasters) {
    sentinel_set group{{.server_password = "s3cret", .sentinel_password = "other", .tls = &certificates()}};
    auto options = connection_options::parse(group.tls_url() + "?sentinel_password=other&connect_timeout=20s");
    options.fetch_password = [] { return "s3cret"; };
    options.tls->ca_file = certificates().unrelated_ca().string();
    EXPECT_TRUE(fails_with(errc::tls_failed, [&] { connection{options}.connect(); }));

    options.tls->ca_file = certificates().ca().string();
    auto held = px_lock{connection{options}, "thing", {10min}}.acquire();
    group.wait_in_sync();
    const auto old_port = group.master_port();
    group.master().sigkill();
    auto& promoted = group.wait_for_another_master(old_port);
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(promoted.raw().exists(lock_key), 0);
}

TEST(TlsWithCluster, FollowsARedirectAndFetchesThePasswordOfEachNode) {
    cluster_set nodes{6s, &certificates()};
    nodes.set_user("app", "s3cret", "+@all");
    auto options = connection_options::parse(nodes.tls_url() + "?check_every=600s&connect_timeout=20s");
    options.user = "app";
    options.fetch_password = [] { return "s3cret"; };
    options.tls->ca_file = certificates().unrelated_ca().string();
    EXPECT_TRUE(fails_with(errc::tls_failed, [&] { connection{options}.connect(); }));

    options.tls->ca_file = certificates().ca().string();
    const connection redis{options};
    const px_lock lock{redis, "thing"};
    EXPECT_EQ(lock.acquire().release(), release_result::released);
    const auto slot = static_cast<unsigned>(redis.command("CLUSTER", "KEYSLOT", lock_key).integer());
    const auto next = (nodes.index_of(nodes.owner_of(slot)) + 1) % cluster_set::masters;
    nodes.move_slot(slot, next);
    const auto held = lock.acquire();
    EXPECT_EQ(nodes.server(next).raw().exists(lock_key), 1);
    EXPECT_THAT(nodes.server(next).checked_command({"CLIENT", "LIST"}).text, HasSubstr("user=app"));
    EXPECT_GT(nodes.error_count("MOVED"), 0);
}

class MutualTls : public Tls {
protected:
    MutualTls() : Tls(true) {}
};

TEST_F(MutualTls, NeedsAClientCertificate) {
    for (int round = 0; round < 10; ++round) {  // The server's alert races with the login.
        const auto failure = failure_of(url_for(server.tls()));
        EXPECT_EQ(failure.reason(), errc::tls_failed) << failure.what();
    }
    connection redis{url_for(server.tls(), "&certificate=" + certificates().client_certificate().string() +
                                               "&private_key=" + certificates().client_key().string())};
    EXPECT_EQ(px_lock(redis, "thing").acquire().release(), release_result::released);
}

#endif

}  // namespace
}  // namespace tranca::testing
