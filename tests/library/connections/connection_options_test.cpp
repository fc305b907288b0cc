// The options for Sentinel and Cluster, and passwords that change. libc/dns_test.cpp covers host names that do.
#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

[[nodiscard]] std::string seeds_as_text(const std::vector<server_address>& seeds) {
    std::string text;
    for (const auto& each : seeds)
        text += '(' + each.host + ' ' + std::to_string(each.port) + ')';
    return text;
}

// clang 14, with which the asan preset compiles this, has mistaken a single designator for a context factory.
TEST(ConnectionOptions, MayHaveASingleDesignator) {
    EXPECT_NO_THROW((connection{{.host = "db"}}));
    const connection missing{{.unix_socket = "/nonexistent/redis.sock"}};
    EXPECT_TRUE(fails_with(errc::connect_failed, "/nonexistent/redis.sock", [&] { missing.connect(); }));
}

TEST(ConnectionConstructor, TellsAFactoryFromANullUrl) {
    struct settings {
        operator connection::context_factory() const {
            return [] { return nullptr; };
        }
        std::mutex prevents_copies;
    };
    const settings convertible{};
    EXPECT_TRUE(fails_with(errc::connect_failed, "factory", [&] { connection{convertible}.connect(); }));
    EXPECT_TRUE(fails_with(errc::invalid_url, [] { return connection{nullptr}; }));
}

TEST(ConnectionOptions, NeedNoSchemeForAHostAndAnyPort) { EXPECT_EQ(connection_options::parse("db:7").port, 7); }

TEST(ConnectionOptions, AreParsedFromASentinelUrl) {
    for (const std::string scheme : {"redis", "rediss", "valkey", "valkeys"}) {
        SCOPED_TRACE(scheme);
        const auto options = connection_options::parse(
            scheme + "-sentinel://app:first@s1,[::1]:7000/main/5?sentinel_user=watch&sentinel_password=a%26b");
        EXPECT_EQ(seeds_as_text(options.sentinels), "(s1 26379)(::1 7000)");
        EXPECT_EQ(options.master_name, "main");
        EXPECT_EQ(options.database, 5);
        EXPECT_EQ(options.user + ' ' + options.password, "app first");
        EXPECT_EQ(options.sentinel_user + ' ' + options.sentinel_password, "watch a&b");
        EXPECT_EQ(options.tls.has_value(), scheme == "rediss" || scheme == "valkeys");
        EXPECT_TRUE(options.cluster.empty());
        EXPECT_FALSE(options.check_every.has_value());
    }
}

TEST(ConnectionOptions, AreParsedFromAClusterUrl) {
    for (const std::string scheme : {"redis", "rediss", "valkey", "valkeys"}) {
        SCOPED_TRACE(scheme);
        const auto options = connection_options::parse(scheme + "-cluster://n1,n2:7000?check_every=2s");
        EXPECT_EQ(seeds_as_text(options.cluster), "(n1 6379)(n2 7000)");
        EXPECT_EQ(milliseconds{options.check_every.value()}, 2s);
        EXPECT_EQ(options.tls.has_value(), scheme == "rediss" || scheme == "valkeys");
        EXPECT_TRUE(options.sentinels.empty());
    }
}

TEST(ConnectionOptions, InAnUnusableUrlAreRejectedWithoutThePassword) {
    const auto expect_rejection = [](const char* url, const char* reason) {
        EXPECT_THAT(error_of([&] { connection{url}; }).what(), AllOf(HasSubstr(reason), Not(HasSubstr("s3cret"))));
    };
    expect_rejection("redis-sentinel://:s3cret@a,b", "name of the master");
    expect_rejection("redis-sentinel://:s3cret@a/m?sentinel_user=watch", "needs a password");
    expect_rejection("redis-cluster://a?sentinel_password=s3cret", "need sentinels");
    expect_rejection("redis://a?sentinel_password=s3cret", "need sentinels");
    expect_rejection("redis://:s3cret@a?check_every=5", "check_every");
    expect_rejection("redis://:s3cret@a?check_every=9223372036854775807s", "too long");
}

TEST(ConnectionOptions, AreRejectedIfTheyAreIncompleteOrContradictory) {
    const auto rejects = [](const char* reason, const connection_options& options) {
        return fails_with(errc::invalid_argument, reason, [&] { return connection{options}; });
    };
    const std::vector<server_address> seeds{{"a", 1}}, without_port{{"a", 1}, {"b", 0}}, without_host{{"", 1}};
    EXPECT_TRUE(rejects("exclude each other", {.cluster = seeds, .sentinels = seeds, .master_name = "m"}));
    EXPECT_TRUE(rejects("exclude each other", {.unix_socket = "/a", .cluster = seeds}));
    EXPECT_TRUE(rejects("master_name", {.sentinels = seeds}));
    EXPECT_TRUE(rejects("master_name", {.master_name = "m"}));
    EXPECT_TRUE(rejects("port", {.cluster = without_port}));
    EXPECT_TRUE(rejects("host", {.sentinels = without_host, .master_name = "m"}));
    EXPECT_TRUE(rejects("max_connections", {.max_connections = 0, .cluster = seeds}));
    EXPECT_TRUE(rejects("set together", {.tls = tls_options{.certificate = "client.pem"}}));
    EXPECT_TRUE(rejects("check_every", {.check_every = 0ms}));
    EXPECT_TRUE(rejects("check_every", {.cluster = seeds, .check_every = -1s}));
}

class FetchPassword : public redis_fixture {
protected:
    [[nodiscard]] connection connect_with(std::function<std::string()> fetch) const {
        return connection{{.port = server.port(), .user = user.name(), .fetch_password = std::move(fetch)}};
    }

    const acl_user user{server, "app", {"~*", "+@all"}};
};

TEST_F(FetchPassword, IsCalledOnceForEachNewContext) {
    auto current = user.password();
    int calls = 0;
    const auto redis = connect_with([&] {
        ++calls;
        return current;
    });
    EXPECT_EQ(calls, 0);
    auto held = px_lock{redis, "thing"}.acquire();
    EXPECT_EQ(redis.command("ACL", "WHOAMI").text(), "app");
    EXPECT_EQ(calls, 1);

    current = "rotated";
    server.checked_command({"ACL", "SETUSER", "app", "resetpass", ">rotated"});
    kill_connections(server);
    EXPECT_TRUE(held.extend());
    EXPECT_EQ(calls, 2);
}

TEST_F(FetchPassword, FailsARequestTemporarilyWhateverItThrows) {
    int calls = 0;
    const auto redis = connect_with([&] {
        ++calls;
        if (calls == 1) throw std::runtime_error{"the vault is sealed"};
        if (calls == 2) throw 42;
        return user.password();
    });
    for (const auto* const reason : {"the vault is sealed", "unknown exception"}) {
        const auto failure = error_of([&] { return redis.command("INCR", "a"); });
        EXPECT_EQ(failure.reason(), errc::connect_failed);
        EXPECT_TRUE(failure.temporary());
        EXPECT_FALSE(failure.in_doubt());
        EXPECT_THAT(failure.what(), AllOf(HasSubstr("fetch_password"), HasSubstr(reason)));
    }
    EXPECT_EQ(redis.command("INCR", "a").integer(), 1);
}

TEST(ThrowingFactory, FailsARequestTemporarilyWhateverItThrows) {
    const connection redis{[]() -> redisContext* { throw 42; }};
    EXPECT_TRUE(fails_with(errc::connect_failed, "the context factory", [&] { redis.connect(); }));
}

TEST_F(FetchPassword, DoesNotFallBackToTheDefaultUserIfItReturnsNothing) {
    const auto redis = connect_with([] { return ""; });
    EXPECT_TRUE(thrown_by([&] { return redis.command("INCR", "a"); }));
    EXPECT_EQ(raw.exists("a"), 0);
}

TEST_F(FetchPassword, NeverHasItsResultInAnError) {
    const fake_server quoting{always_error("ERR unknown command 'AUTH', with args beginning with: 's3cret'")};
    for (const int port : {server.port(), quoting.where().port}) {
        const connection redis{{.port = port, .user = user.name(), .fetch_password = [] { return "s3cret"; }}};
        EXPECT_THAT(error_of([&] { redis.connect(); }).what(), Not(HasSubstr("s3cret")));
    }
}

TEST(ConnectionOptions, HaveNoNegativeDatabaseInAUrl) {
    EXPECT_TRUE(fails_with(errc::invalid_url, [] { return connection_options::parse("redis://host?db=-1"); }));
}

}  // namespace
}  // namespace tranca::testing
