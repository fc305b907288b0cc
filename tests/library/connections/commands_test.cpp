// Tests what the library knows about the application's commands.
#include <tranca/detail/protocol/commands.hpp>

#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

bool is_stateful(const arguments& command) { return changes_state(words_of(command)); }

TEST(Commands, ThatChangeTheStateOfAConnectionAreDetected) {
    for (const auto* name : {"SELECT", "select", "AUTH", "HELLO", "RESET", "MULTI", "WATCH", "SUBSCRIBE", "PSUBSCRIBE",
                             "SSUBSCRIBE", "MONITOR", "READONLY", "READWRITE", "ASKING", "QUIT"})
        EXPECT_TRUE(is_stateful({name, "x"})) << name;
    for (const auto* name : {"SETNAME", "setname", "SETINFO", "REPLY", "TRACKING", "CACHING", "NO-EVICT", "NO-TOUCH"})
        EXPECT_TRUE(is_stateful({"CLIENT", name, "x"})) << name;
    EXPECT_TRUE(is_stateful({"SCRIPT", "DEBUG", "YES"}));
    const command_list others{{"PING"},   {"SET", "SELECT", "MULTI"},   {"SELECTED"}, {""},
                              {"CLIENT"}, {"CLIENT", "KILL", "SETNAME"}};
    for (const auto& other : others)
        EXPECT_FALSE(is_stateful(other)) << other.front();
}

using ReadOnlyCommands = library_fixture;

TEST_F(ReadOnlyCommands, AreNotWritesForRedis) {
    int known = 0;
    for (const auto& command : raw.checked_command({"COMMAND"}).items) {
        if (!only_reads(command[0].text)) continue;
        ++known;
        for (const auto& flag : command[2].items)
            EXPECT_THAT(flag.text, Not(AnyOf("write", "may_replicate"))) << command[0].text;
    }
    EXPECT_GT(known, 50);
}

using KeysOfCommand = library_fixture;

TEST_F(KeysOfCommand, AreThoseThatRedisReports) {
    for (std::string_view text :
         {"HINCRBY a f 1", "del a b c", "SMOVE a b m", "LMOVE a b LEFT LEFT", "COPY a b REPLACE", "MSET a 1 b 2",
          "BITOP AND a b c", "ZUNIONSTORE a 2 b c WEIGHTS 1 2", "ZINTER 2 a b WITHSCORES", "SORT a ALPHA STORE b",
          "GEORADIUS a 0 0 1 km STORE b", "XGROUP CREATE a g 0", "XREADGROUP GROUP g c STREAMS a b > >",
          "EVAL s 2 a b c"}) {
        detail::command_words command;
        while (!text.empty())
            command.push_back(take_item(text, " "));
        const bool is_known = !redis.command({"COMMAND", "INFO", command.front()})[0].is_nil();
        if (!is_known && raw.info("redis_version").starts_with("6.0.")) continue;
        detail::command_words query{"COMMAND", "GETKEYS"};
        query.insert(query.end(), command.begin(), command.end());
        const auto reported = redis.command(query);
        std::vector<std::string> expected;
        for (std::size_t i = 0; i < reported.size(); ++i)
            expected.push_back(reported[i].text());
        EXPECT_THAT(keys_of(command), ::testing::UnorderedElementsAreArray(expected)) << command.front();
    }
}

TEST_F(KeysOfCommand, AreNeitherPasswordsNorValues) {
    EXPECT_THAT(keys_of({"AUTH", "s3cret"}), IsEmpty());
    EXPECT_THAT(keys_of({"MSETEX", "2", "a", "1", "b", "2", "EX", "9"}), ElementsAre("a", "b"));
    EXPECT_THAT(keys_of({"EVAL", "a script without a number of keys"}), IsEmpty());
}

}  // namespace
}  // namespace tranca::testing
