// Tests the handshake of a new connection, which authenticates, selects the database and sets the client name.
#include <tranca/managed/detail/net/connection.hpp>

namespace tranca::testing {
namespace {

class ConnectionHandshake : public redis_fixture {
protected:
    [[nodiscard]] static error connect_error(const endpoint& where) {
        return error_of([&] { return connection{where}; });
    }
};

TEST_F(ConnectionHandshake, WrongPasswordFailsAndIsNotShown) {
    auto where = endpoint::parse(server.url());
    where.password = "the-wrong-one";
    EXPECT_EQ(connect_error(where).code(), errc::authentication) << "the server has no password";
    const fault secured = password_required(server, "the-right-one");
    for (const auto* user : {"", "default", "nobody"}) {
        where.user = user;
        const auto failure = connect_error(where);
        EXPECT_EQ(failure.code(), errc::authentication);
        EXPECT_FALSE(failure.temporary());
        EXPECT_THAT(failure.text(), HasSubstr("AUTH on redis://"));
        EXPECT_THAT(failure.what(), Not(HasSubstr("the-wrong-one")));
    }
    connection without_password{endpoint::parse(server.tcp().url())};
    EXPECT_EQ(error_of([&] { return without_password.command(request{"GET", "a"}); }).code(), errc::authentication);
}

TEST_F(ConnectionHandshake, IsRepeatedOnEveryNewConnection) {
    const acl_user worker{server, "w@rker:1", {"~*", "+@all"}};
    client redis{worker.url() + "/5?client_name=worker-1"};
    for (int i = 1; i <= 5; ++i) {
        EXPECT_EQ(redis.command("ACL", "WHOAMI").text(), "w@rker:1");
        EXPECT_EQ(redis.command("CLIENT", "GETNAME").text(), "worker-1");
        EXPECT_EQ(redis.command("INCR", "counter").integer(), i);
        EXPECT_EQ(kill_connections(server, "worker-1"), 1);
    }
    EXPECT_EQ(raw.dbsize(), 0);
    raw.checked_command({"SELECT", "5"});
    EXPECT_EQ(raw.get("counter"), "5");
}

TEST_F(ConnectionHandshake, ToleratesFailedSetnameButNotFailedSelect) {
    const auto no_client = user_without(server, {"client"});
    EXPECT_FALSE(connection{endpoint::parse(no_client.url() + "?client_name=worker")}.is_stale());
    const auto no_select = user_without(server, {"select"});
    const auto forbidden = connect_error(endpoint::parse(no_select.url() + "/5?client_name=worker"));
    EXPECT_EQ(forbidden.code(), errc::no_permission);
    EXPECT_THAT(forbidden.text(), HasSubstr("SELECT"));
    const auto missing = connect_error(endpoint::parse(server.url(4'711)));
    EXPECT_EQ(missing.code(), errc::server);
    EXPECT_THAT(missing.text(), HasSubstr("DB index is out of range"));
}

TEST_F(ConnectionHandshake, TakesOneRoundTrip) {
    const acl_user worker{server, "worker", {"~*", "+@all"}};
    tcp_proxy proxy{server.tcp()};
    auto where = endpoint::parse(worker.url() + "/5?client_name=worker&connect_timeout=20s");
    where.port = proxy.where().port;
    proxy.hold_reply("AUTH");
    auto connecting = std::async(std::launch::async, [&] { return connection{where}; });
    EXPECT_TRUE(proxy.wait_until_held(5s));
    EXPECT_TRUE(eventually(5s, [&] { return proxy.commands("SELECT") >= 1; }));
    EXPECT_TRUE(eventually(5s, [&] { return proxy.commands("CLIENT") >= 1; }));
    proxy.forward_held();
    EXPECT_EQ(connecting.get().command(request{"PING"}).text(), "PONG");
}

TEST_F(ConnectionHandshake, RecognizesAReplicaEvenIfRoleIsDenied) {
    const auto user = user_without(server, {"role"});
    const auto where = endpoint::parse(user.url() + "?connect_timeout=20s");
    const auto connect_to_master = [&] { return connection{where, server_role::master}; };
    EXPECT_NO_THROW(connect_to_master());
    const auto replica = demoted(server);
    EXPECT_TRUE(fails_with(errc::connect_failed, "is not a master", connect_to_master));
}

// The outcome is certain because a command is not sent until the handshake has finished.
TEST(ConnectionHandshakeTimeout, IsNotInDoubt) {
    const fake_server frozen{never_replying()};
    auto where = endpoint::parse(frozen.url() + "/5?connect_timeout=500ms");
    client redis{where};
    for (const auto& failure : {error_of([&] { return redis.command("INCR", "x"); }), error_of([&] {
                                    where.database = 0;
                                    return connection{where, server_role::master};
                                })}) {
        EXPECT_EQ(failure.code(), errc::timeout);
        EXPECT_FALSE(failure.in_doubt());
    }
    EXPECT_EQ(frozen.commands(named("ROLE")), 1U);
}

}  // namespace
}  // namespace tranca::testing
