// Tests that if the server lacks a command, the client either falls back or suggests a fix in its error message.

namespace tranca::testing {
namespace {

redis_server::options without_command(const std::string& command) {
    return {.arguments = {"--rename-command", command, ""}};
}

void expect_scripts_are_sent_as_text(redis_server& server, const std::string& userinfo) {
    tcp_proxy proxy{server.tcp()};
    const client redis{"redis://" + userinfo + proxy.where().text()};
    const auto use = [&](const acquirable& lock) {
        auto held = lock.acquire();
        EXPECT_TRUE(held.extend());
        EXPECT_EQ(held.release(), release_result::released);
    };
    use(mutex{redis, "a"});
    proxy.forget_commands();
    use(mutex{redis, "a"});
    use(semaphore{redis, "b", 2});
    use(shared_mutex{redis, "c"});
    use(multi_mutex{redis, {"d", "e"}});
    EXPECT_EQ(proxy.commands(named("EVALSHA")), 0U) << "the client must remember that EVALSHA is unavailable";
}

TEST(MissingCommand, WithoutEvalshaScriptsAreSentAsText) {
    redis_server server{without_command("EVALSHA")};
    expect_scripts_are_sent_as_text(server, "");
}

TEST(MissingCommand, WithoutEvalshaPermissionScriptsAreSentAsText) {
    auto& server = empty_server();
    const auto user = user_without(server, {"evalsha"});
    expect_scripts_are_sent_as_text(server, user.name() + ":" + user.password() + "@");
}

TEST(MissingCommand, WithoutStreamsTheErrorNamesFencingOff) {
    redis_server server{without_command("XADD")};
    const client redis{server.url()};
    EXPECT_TRUE(fails_with(errc::server, "fencing::off", [&] { return mutex(redis, "a").acquire(); }));
    EXPECT_TRUE(mutex(redis, "a", {.fencing = fencing::off}).try_acquire())
        << "the failed acquire must leave the lock free";
    EXPECT_TRUE(semaphore(redis, "b", 2).try_acquire());
    EXPECT_TRUE(shared_mutex(redis, "c").try_acquire());
}

TEST(MissingCommand, WithoutWaitTheErrorNamesReplicas) {
    redis_server server{without_command("WAIT")};
    const client redis{server.url()};
    const mutex replicated{redis, "a", {.replicas = {.count = 1}}};
    EXPECT_TRUE(fails_with(errc::server, "`replicas`", [&] { return replicated.acquire(); }));
    EXPECT_TRUE(mutex(redis, "a").try_acquire_for(2s)) << "the grant must be rolled back";
}

TEST(MissingCommand, WithoutScanTheErrorNamesInspect) {
    redis_server server{without_command("SCAN")};
    const client redis{server.url()};
    const auto held = mutex(redis, "a").acquire();
    EXPECT_TRUE(fails_with(errc::server, "inspect()", [&] { return find_locks(redis); }));
    EXPECT_TRUE(inspect(redis, "lock:a").held());
}

}  // namespace
}  // namespace tranca::testing
