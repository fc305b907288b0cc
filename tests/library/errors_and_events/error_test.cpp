// Tests the exception type, its codes, and the mapping from Redis error replies to codes.
#include <gmock/gmock.h>

#include <tranca/detail/protocol/error_reply.hpp>
#include <tranca/release_result.hpp>

#include "support/common.hpp"

namespace tranca::testing {
namespace {

static_assert(std::is_error_code_enum_v<errc>);
static_assert(std::is_base_of_v<std::system_error, error>);
static_assert(std::is_base_of_v<error, lease_lost>);
static_assert(std::is_nothrow_copy_constructible_v<error>, "copying an exception must not throw");
static_assert(!std::is_convertible_v<int, errc>);

/// Enumerates the error codes, whose numbers have gaps.
std::vector<errc> every_code() {
    std::vector<errc> all;
    for (int value = 1; value < 100; ++value)
        if (error_category().message(value) != "unknown error") all.push_back(static_cast<errc>(value));
    return all;
}

TEST(Errc, EveryCodeHasDistinctMessage) {
    std::set<std::string> messages;
    for (const auto code : every_code())
        messages.insert(make_error_code(code).message());
    EXPECT_EQ(messages.size(), 31U);
    EXPECT_EQ(every_code().size(), 31U);
    EXPECT_EQ(error_category().message(0), "unknown error");
    EXPECT_STREQ(error_category().name(), "tranca");
}

TEST(Errc, IsPrintedAsTheNameOfItsEnumerator) {
    // A name that was inserted in the wrong place would shift at least one of these.
    EXPECT_EQ(to_string(errc::invalid_argument), "invalid_argument");
    EXPECT_EQ(to_string(errc::cluster_down), "cluster_down");
    EXPECT_EQ(to_string(errc::unavailable), "unavailable");
    EXPECT_EQ(to_string(errc{}), "unknown");
    for (const int retired : {28, 31, 34})
        EXPECT_EQ(to_string(static_cast<errc>(retired)), "unknown");
    EXPECT_EQ((std::ostringstream{} << errc::timeout).str(), "timeout");
}

TEST(ReleaseResult, IsPrintedAsTheNameOfItsEnumerator) {
    std::ostringstream names;
    for (const auto result : {release_result::released, release_result::expired, release_result::taken,
                              release_result::unknown, release_result::not_held})
        names << result << ' ';
    EXPECT_EQ(names.str(), "released expired taken unknown not_held ");
}

TEST(Errc, IsTemporaryWheneverARetryMayHelp) {
    const std::set<errc> server_states{errc::out_of_memory, errc::read_only,    errc::loading,     errc::busy_script,
                                       errc::try_again,     errc::cluster_down, errc::master_down, errc::no_replicas,
                                       errc::misconf,       errc::unblocked,    errc::max_clients, errc::unavailable};
    const std::set<errc> others{errc::connect_failed, errc::timeout, errc::connection_lost,
                                errc::moved,          errc::ask,     errc::no_resources};
    for (const auto code : every_code()) {
        EXPECT_EQ((error{code, "x"}.temporary()), server_states.contains(code) || others.contains(code));
    }
}

TEST(Errc, KeepsItsOrderAndRange) {
    using enum errc;
    EXPECT_THAT(
        every_code(),
        ::testing::ElementsAreArray(
            {invalid_argument, invalid_url,   connect_failed, tls_failed,    timeout,   connection_lost, protocol,
             authentication,   no_permission, wrong_type,     out_of_memory, read_only, loading,         busy_script,
             try_again,        cluster_down,  master_down,    no_replicas,   misconf,   moved,           ask,
             no_script,        unblocked,     max_clients,    server,        stopped,   lease_lost,      forked,
             unknown_master,   no_resources,  unavailable}));
    EXPECT_EQ(static_cast<int>(timeout), 5);
    EXPECT_EQ(static_cast<int>(unavailable), 33);
}

TEST(ErrorKind, HasAMessage) {
    using enum error_kind;
    std::vector<std::string> messages;
    for (const auto kind : {temporary, invalid_use, misconfigured, lease_lost, stopped, unexpected, error_kind{}})
        messages.push_back(make_error_condition(kind).message());
    EXPECT_THAT(messages, ElementsAre("temporary", "invalid use", "misconfigured", "lease lost", "stopped",
                                      "unexpected", "unknown"));
    EXPECT_STREQ(make_error_condition(temporary).category().name(), "tranca kind");
}

TEST(Errc, HasExactlyOneKind) {
    using enum error_kind;
    for (const auto reason : every_code()) {
        const auto code = make_error_code(reason);
        int matches = 0;
        for (const auto kind : {temporary, invalid_use, misconfigured, error_kind::lease_lost, stopped, unexpected}) {
            EXPECT_EQ(code == kind, code == std::error_condition{kind});
            matches += code == kind ? 1 : 0;
        }
        EXPECT_EQ(matches, 1) << code.message();
    }
    EXPECT_TRUE(make_error_code(errc::authentication) == misconfigured);
    EXPECT_FALSE(make_error_code(std::errc::io_error) == temporary);
}

TEST(Error, WhatContainsTheTextAndTheMessageOfItsCode) {
    const error failure{errc::no_replicas, "SET \"lock:a\" on redis://h:1: NOREPLICAS Not enough good replicas"};
    EXPECT_EQ(failure.text(), "SET \"lock:a\" on redis://h:1: NOREPLICAS Not enough good replicas");
    EXPECT_THAT(failure.what(), HasSubstr(failure.text()));
    EXPECT_THAT(failure.what(), HasSubstr(make_error_code(errc::no_replicas).message()));
    for (const auto code : every_code())
        EXPECT_EQ(failure.code() == code, code == errc::no_replicas);
    EXPECT_FALSE(failure.in_doubt());
}

TEST(Error, DoesNotRepeatTheMessageOfItsCodeIfItQuotesAnother) {
    const error cause{errc::timeout, "GET"};
    EXPECT_STREQ(error(errc::timeout, cause.what()).what(), cause.what());
}

TEST(Error, CopyOutlivesOriginal) {
    auto original = std::make_unique<error>(errc::moved, "GET", effect::in_doubt);
    const error copy = *original;
    original.reset();
    EXPECT_EQ(copy.text(), "GET");
    EXPECT_EQ(copy.reason(), errc::moved);
    EXPECT_TRUE(copy.in_doubt());
}

struct known_reply {
    std::string text;
    errc meaning;
};

void expect_all(const std::vector<known_reply>& replies, const std::string& before = "",
                const std::string& after = "") {
    for (const auto& [text, meaning] : replies)
        EXPECT_EQ(make_error_code(classify_error_reply(before + text + after)), make_error_code(meaning))
            << before + text + after;
}

// The known replies are worded as in Redis 7.0.15.
TEST(ErrorReply, IsClassifiedByItsFirstWord) {
    expect_all({
        {"NOAUTH Authentication required.", errc::authentication},
        {"WRONGPASS invalid username-password pair or user is disabled.", errc::authentication},
        {"DENIED Redis is running in protected mode because protected mode is enabled", errc::authentication},
        {"NOPERM this user has no permissions to run the 'set' command", errc::no_permission},
        {"WRONGTYPE Operation against a key holding the wrong kind of value", errc::wrong_type},
        {"OOM command not allowed when used memory > 'maxmemory'.", errc::out_of_memory},
        {"READONLY You can't write against a read only replica.", errc::read_only},
        {"LOADING Redis is loading the dataset in memory", errc::loading},
        {"BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.", errc::busy_script},
        {"TRYAGAIN Multiple keys request during rehashing of slot", errc::try_again},
        {"CLUSTERDOWN Hash slot not served", errc::cluster_down},
        {"MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.", errc::master_down},
        {"NOREPLICAS Not enough good replicas to write.", errc::no_replicas},
        {"MISCONF Redis is configured to save RDB snapshots", errc::misconf},
        {"MOVED 3999 127.0.0.1:6381", errc::moved},
        {"ASK 3999 127.0.0.1:6381", errc::ask},
        {"NOSCRIPT No matching script. Please use EVAL.", errc::no_script},
        {"UNBLOCKED force unblock from blocking operation, instance state changed", errc::unblocked},
        {"READONLY", errc::read_only},
        // These prefixes have no dedicated error code, although some start like one that does.
        {"CROSSSLOT Keys in request don't hash to the same slot", errc::server},
        {"EXECABORT Transaction discarded because of previous errors.", errc::server},
        {"NOTBUSY No scripts in execution right now.", errc::server},
        {"BUSYKEY Target key name already exists.", errc::unavailable},
        {"ASKING is not for you", errc::unavailable},
        {"busy doing nothing", errc::unavailable},
        {" ", errc::unavailable},
        {"", errc::unavailable},
    });
}

TEST(ErrorReply, GenericErrorIsClassifiedByItsMessage) {
    expect_all({
        {"ERR max number of clients reached", errc::max_clients},
        {"ERR max number of clients + cluster connections reached", errc::max_clients},
        {"ERR invalid password", errc::authentication},
        {"ERR AUTH <password> called without any password configured for the default user.", errc::authentication},
        {"ERR Attempted to access a non local key in a cluster node", errc::try_again},  // Valkey 9.1
        {"ERR Client sent AUTH, but no password is set", errc::authentication},
        {"ERR syntax error", errc::server},
        {"ERR", errc::unavailable},
        // The server echoes the client's input, which must not be mistaken for an error prefix.
        {"ERR unknown command 'x-ASK', with args beginning with: 'to-BUSY' ", errc::server},
        {"ERR unknown command '-OOM ', with args beginning with: ", errc::server},
        {"ERR unknown command 'x', with args beginning with: OOM ", errc::server},
        {"ERR unknown command 'invalid password'", errc::server},
    });
}

TEST(ErrorReply, ProxyErrorIsTemporaryUnlessCommandIsInvalid) {
    expect_all({
        {"upstream failure", errc::unavailable},  // Envoy
        {"no upstream host", errc::unavailable},
        {"unsupported command 'WAIT'", errc::server},
        {"invalid request", errc::server},
        {"ERR Connection refused", errc::unavailable},  // twemproxy
        {"ERR Bad file descriptor", errc::unavailable},
        {"ERR subscription to the backend was lost", errc::unavailable},
        {"upstream queue overflow", errc::unavailable},
        {"LOADING scripts are not allowed yet", errc::loading},
        {"ERR Connection timed out", errc::unavailable},
        {"ERR Invalid argument", errc::unavailable},
        {"ERR server connection close", errc::unavailable},              // predixy
        {"ERR max concurrent connections exceeded", errc::max_clients},  // Upstash
    });
}

TEST(ErrorReply, IsSearchedOnlyForWholeWords) {
    EXPECT_TRUE(contains_words("Backend", "backend"));
    EXPECT_TRUE(contains_words("AZ", "az"));
    EXPECT_TRUE(contains_words("no backend, sorry", "backend"));
    EXPECT_FALSE(contains_words("mybackend", "backend"));
    EXPECT_FALSE(contains_words("backends", "backend"));
}

TEST(ErrorReply, OfProtectedModeRejectsTheWholeConnection) {
    EXPECT_TRUE(rejects_connection("DENIED Redis is running in protected mode because protected mode is enabled"));
    EXPECT_FALSE(rejects_connection("DENIED by the application's script"));
}

TEST(ErrorReply, AbortedTransactionNamesTheReason) {
    expect_all({{"OOM command not allowed when used memory > 'maxmemory'.", errc::out_of_memory},
                {"READONLY You can't write against a read only replica.", errc::read_only},
                {"NOREPLICAS Not enough good replicas to write.", errc::no_replicas}},
               "EXECABORT Transaction discarded because of: ");
}

// Redis 6.2 puts a dash before errors from its own checks of a script's commands, but not before errors that the
// commands return.
TEST(ErrorReply, Redis6ScriptErrorIsClassifiedByTheWordAfterItsPrefix) {
    const std::string call = "ERR Error running script (call to f_83e03ec05d6a3b6fb48483accf5e594597b6058f): ";
    expect_all({{"READONLY You can't write against a read only replica.", errc::read_only},
                {"OOM command not allowed when used memory > 'maxmemory'.", errc::out_of_memory},
                {"MISCONF Redis is configured to save RDB snapshots", errc::misconf},
                {"BUSYGROUP Consumer Group name already exists", errc::server}},
               call + "@user_script:2: @user_script: 2: -");
    expect_all({{"WRONGTYPE Operation against a key holding the wrong kind of value", errc::wrong_type},
                {"The user executing the script can't run this command or subcommand", errc::no_permission},
                {"ERR value is not an integer or out of range", errc::server},
                {"user_script:1: attempt to perform arithmetic on a nil value", errc::server}},
               call + "@user_script:2: ");
    expect_all({{"@user_script: 1: -READONLY You can't write against a read only replica.", errc::read_only}});
}

TEST(ErrorReply, NewerScriptErrorIsClassifiedByItsFirstWord) {
    for (const auto* const location :
         {" script: 8b2c77ae3a6a5b6e1a0ae0b2ca2d7c50ab8b2b9c, on @user_script:2.", " script: on @user_script:1.", ""})
        expect_all(
            {{"READONLY You can't write against a read only replica.", errc::read_only},
             {"OOM command not allowed when used memory > 'maxmemory'.", errc::out_of_memory},
             {"WRONGTYPE Operation against a key holding the wrong kind of value", errc::wrong_type},
             {"ERR The user executing the script can't run this command or subcommand", errc::no_permission},
             {"ERR The user executing the script can't access at least one of the keys mentioned in the "
              "command arguments",
              errc::no_permission},
             {"ERR ACL failure in script: User jo has no permissions to run the 'set' command", errc::no_permission},
             {"ERR ACL failure in script: No permissions to access a key", errc::no_permission},
             {"NOPERM No permissions to access database", errc::no_permission},
             {"ERR Unknown command called from script", errc::server}},
            "", location);
}

}  // namespace
}  // namespace tranca::testing
