// Tests what the library knows about the application's commands.
#include <gmock/gmock.h>

#include <tranca/detail/protocol/commands.hpp>

#include "support/common.hpp"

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

}  // namespace
}  // namespace tranca::testing
