// The reason(), temporary() and in_doubt() of each way in which a request can fail.
#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

// No command stands for an acquire, and several for a transaction.
using operation = std::vector<std::vector<std::string_view>>;
using setup = std::function<fault(redis_server&, tcp_proxy&)>;

struct classified_failure {
    const char* name;
    setup cause;
    operation commands;
    errc reason;
    bool is_temporary;
    bool is_in_doubt;
};

void PrintTo(const classified_failure& row, std::ostream* out) { *out << row.name; }

[[nodiscard]] setup server_is(fault (*state)(redis_server&)) {
    return [state](redis_server& server, tcp_proxy&) { return state(server); };
}

[[nodiscard]] setup server_denies(const std::string& command) {
    return [command](redis_server& server, tcp_proxy&) {
        server.checked_command({"ACL", "SETUSER", "default", "-" + command});
        return fault{[&server] { server.checked_command({"ACL", "SETUSER", "default", "+@all"}); }};
    };
}

[[nodiscard]] setup server_replies(const std::string& message) {
    return [message](redis_server&, tcp_proxy& proxy) {
        const auto other = std::make_shared<fake_server>(always_error(message));
        proxy.redirect(other->where());
        proxy.reset_connections();
        return fault{[other] {}};
    };
}

[[nodiscard]] std::vector<classified_failure> classified_failures() {
    const setup healthy = [](auto&, auto&) { return fault{[] {}}; };
    const setup refusing = [](redis_server&, tcp_proxy& proxy) {
        proxy.refuse_connections();
        proxy.reset_connections();
        return fault{[] {}};
    };
    const setup losing_a_reply = [](redis_server&, tcp_proxy& proxy) {
        proxy.swallow_reply("INCR");
        return fault{[] {}};
    };
    const setup needing_a_password = [](redis_server& server, tcp_proxy& proxy) {
        proxy.reset_connections();
        return password_required(server, "s3cret");
    };
    const std::vector<std::string_view> write{"INCR", "n"}, long_write(20, "RPUSH");
    const std::vector<std::string_view> script{"EVAL", "return redis.call('INCR', 'n')", "0"};
    const operation acquire;
    constexpr bool temporary = true, permanent = false, in_doubt = true, no_effect = false;
    return {
        {"OrdinaryError", healthy, {{"RENAME", "missing", "b"}}, errc::server, permanent, no_effect},
        {"UnknownErrorCode", healthy, {{"XPENDING", "connection", "g"}}, errc::server, permanent, no_effect},
        {"UnknownCommand", healthy, {{"NONSENSE", "key", "s3cret"}}, errc::server, permanent, no_effect},
        {"ScriptFailsAfterAWrite",
         healthy,
         {{"EVAL", "redis.call('INCR', 'n') error('x')", "0"}},
         errc::server,
         permanent,
         in_doubt},
        {"ScriptReturnsItsOwnError",
         healthy,
         {{"EVAL", "return {err = 'ERR connection 5 not found'}", "0"}},
         errc::server,
         permanent,
         in_doubt},
        {"ErrorInExecLooksLikeAProxys",
         healthy,
         {write, {"EVAL", "return {err = 'backend bad'}", "0"}},
         errc::server,
         permanent,
         in_doubt},
        {"ScriptSaysTryAgain",
         healthy,
         {{"EVAL", "return {err = 'TRYAGAIN later'}", "0"}},
         errc::server,
         permanent,
         in_doubt},
        {"ScriptSaysLoading",
         healthy,
         {{"EVAL", "return {err = 'LOADING prices'}", "0"}},
         errc::server,
         permanent,
         in_doubt},
        {"ScriptSaysMoved",
         healthy,
         {{"EVAL", "return {err = 'MOVED 3 items'}", "0"}},
         errc::server,
         permanent,
         in_doubt},
        {"ScriptRejectsAPassword",
         healthy,
         {{"EVAL", "return {err = 'ERR invalid password'}", "0"}},
         errc::server,
         permanent,
         in_doubt},
        {"ScriptInExecSaysNoAuth",
         healthy,
         {write, {"EVAL", "return {err = 'NOAUTH guest'}", "0"}},
         errc::server,
         permanent,
         in_doubt},
        {"ScriptWithoutPassword", needing_a_password, {script}, errc::authentication, permanent, no_effect},
        {"ScriptIsDenied", server_denies("eval"), {script}, errc::no_permission, permanent, no_effect},
        {"ScriptIsUnknown",
         healthy,
         {{"EVALSHA", "0123456789012345678901234567890123456789", "0"}},
         errc::no_script,
         permanent,
         no_effect},
        {"ScriptOnABusyServer", server_is(busy_script), {script}, errc::busy_script, temporary, no_effect},
        {"ScriptOnAReplica", server_is(demoted), {script}, errc::read_only, temporary, in_doubt},
        {"ScriptAtMaxmemory", server_is(out_of_memory), {script}, errc::out_of_memory, temporary, in_doubt},
        {"ScriptWithoutReplicas", server_is(no_replicas), {script}, errc::no_replicas, temporary, in_doubt},
        {"ScriptAfterADiskError", server_is(disk_error), {script}, errc::misconf, temporary, in_doubt},
        {"ScriptDoesNotCompile", healthy, {{"EVAL", "(", "0"}}, errc::server, permanent, no_effect},
        {"TransactionIsDiscarded", healthy, {write, {"NONSENSE"}}, errc::server, permanent, no_effect},
        {"TransactionHasWrongType", healthy, {write, {"LPOP", "n"}}, errc::wrong_type, permanent, in_doubt},
        {"TransactionHasOrdinaryError",
         healthy,
         {write, {"RENAME", "missing", "b"}},
         errc::server,
         permanent,
         in_doubt},
        {"MultiIsDenied", server_denies("multi"), {write, write}, errc::no_permission, permanent, in_doubt},
        {"CommandIsDenied", server_denies("incr"), {write}, errc::no_permission, permanent, no_effect},
        {"CommandWithoutPassword", needing_a_password, {write}, errc::authentication, permanent, no_effect},
        {"LongCommandWithoutPassword", needing_a_password, {long_write}, errc::authentication, permanent, no_effect},
        {"TransactionWithoutPassword",
         needing_a_password,
         {long_write, write},
         errc::authentication,
         permanent,
         no_effect},
        {"AcquireWithoutPassword", needing_a_password, acquire, errc::authentication, permanent, no_effect},
        {"CommandIsRefused", refusing, {write}, errc::connect_failed, temporary, no_effect},
        {"AcquireIsRefused", refusing, acquire, errc::connect_failed, temporary, no_effect},
        {"CommandTimesOut", server_is(frozen), {write}, errc::timeout, temporary, in_doubt},
        {"AcquireTimesOut", server_is(frozen), acquire, errc::timeout, temporary, in_doubt},
        {"ReplyIsLost", losing_a_reply, {write}, errc::connection_lost, temporary, in_doubt},
        {"TransactionAtMaxmemory", server_is(out_of_memory), {write, write}, errc::out_of_memory, temporary, no_effect},
        {"AcquireAtMaxmemory", server_is(out_of_memory), acquire, errc::out_of_memory, temporary, no_effect},
        {"AcquireOnAReplica", server_is(demoted), acquire, errc::read_only, temporary, no_effect},
        {"AcquireWhileLoading", server_replies("LOADING the dataset"), acquire, errc::loading, temporary, no_effect},
        {"TooManyClients",
         server_replies("ERR max number of clients reached"),
         {write, write},
         errc::max_clients,
         temporary,
         no_effect},
        {"ProxyLosesItsServer", server_replies("upstream failure"), {write}, errc::unavailable, temporary, in_doubt},
        {"ServerIsAClusterNode", server_replies("MOVED 1 127.0.0.1:1"), {write}, errc::server, permanent, no_effect},
    };
}

class ErrorClassification : public redis_fixture, public ::testing::WithParamInterface<classified_failure> {};
INSTANTIATE_TEST_SUITE_P(, ErrorClassification, ::testing::ValuesIn(classified_failures()),
                         ::testing::PrintToStringParamName());

TEST_P(ErrorClassification, TellsWhetherToRetryAndWhetherItMayHaveRun) {
    const auto& expected = GetParam();
    const bool is_script = !expected.commands.empty() && expected.commands.front().front() == "EVAL";
    if (is_script && expected.reason == errc::no_replicas && raw.info("redis_version").starts_with("6."))
        GTEST_SKIP() << "Redis 6.2.6 lets scripts write despite min-replicas-to-write";
    tcp_proxy proxy{server.tcp()};
    connection redis{options_for(proxy.where(), 500ms)};
    const px_lock lock{redis, "thing"};
    lock.acquire().release();
    const auto cause = expected.cause(server, proxy);
    std::this_thread::sleep_for(200ms);  // Lets a reset reach the idle connection.
    const auto failure = error_of([&] {
        if (expected.commands.empty()) lock.try_acquire().release();
        else if (expected.commands.size() == 1) redis.command(expected.commands.front());
        else redis.transaction(expected.commands);
    });
    SCOPED_TRACE(failure.what());
    EXPECT_EQ(failure.reason(), expected.reason);
    EXPECT_EQ(failure.temporary(), expected.is_temporary);
    EXPECT_EQ(failure.in_doubt(), expected.is_in_doubt);
    EXPECT_THAT(failure.what(), Not(AnyOf(HasSubstr("s3cret"), HasSubstr("multibulk"))));
}

using ApplicationScript = library_fixture;

TEST_F(ApplicationScript, RunsOnceAndKeepsItsConnectionWhateverItReturns) {
    constexpr std::string_view write_and_fail = "redis.call('INCR', 'runs') return {err = ARGV[1]}";
    const auto run = [&](const auto& command, auto) { return redis.pipeline({command}).front(); };
    connection forwarding{function_adapter(run, delivery::at_most_once)};
    const char* const verbatim = "TRYAGAIN Multiple keys request during rehashing of slot";
    for (const std::string_view text : {"TRYAGAIN later", verbatim, "CLUSTERDOWN soon", "READONLY account",
                                        "MASTERDOWN for the night", "ASK 1 again"}) {
        raw.del("runs");
        const auto failure = error_of([&] { return proxied.command("EVAL", write_and_fail, 0, text); });
        // Only the server's exact wording passes for an error of the server.
        EXPECT_EQ(failure.reason(), text == verbatim ? errc::try_again : errc::server) << text;
        EXPECT_THROW(forwarding.command({"EVAL", write_and_fail, 0, text}), error);
        EXPECT_EQ(raw.get("runs"), "2") << text;
    }
    EXPECT_EQ(proxy.connections_seen(), 1U);
}

}  // namespace
}  // namespace tranca::testing
