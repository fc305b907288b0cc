// Tests ACL users with restricted permissions, and keys that hold foreign data.
#include "managed/contract/contract.hpp"
#include "support/documented_acl.hpp"

namespace tranca::testing {
namespace {

// Creates the same ACL user on each master.
class Permissions : public contract {
protected:
    using rules = std::vector<std::string>;

    [[nodiscard]] clients connect_with(const rules& granted) {
        clients connected;
        for (auto& node : masters)
            connected.emplace_back(users_.emplace_back(user_with(node.server, granted)).url());
        return connected;
    }
    [[nodiscard]] clients connect_without(const std::string& command) {
        return connect_with({"~*", "&*", "+@all", "-" + command});
    }

    /// Either the first attempt fails and leaves nothing behind, or the lock can be renewed and released.
    void works_or_fails_early(const acquirable& primitive, const std::string& lacking) {
        SCOPED_TRACE("without " + lacking);
        guard held;
        if (const auto failure = thrown_by([&] { held = primitive.try_acquire(); })) {
            EXPECT_EQ(failure->reason(), errc::no_permission) << failure->what();
            EXPECT_FALSE(failure->temporary());
            EXPECT_THAT(failure->what(), Not(HasSubstr(users_.back().password())));
        } else {
            ASSERT_TRUE(held);
            EXPECT_TRUE(held.extend());
            EXPECT_EQ(held.release(), release_result::released);
        }
        EXPECT_THAT(keys_left(), IsEmpty());
        flush();
    }

    /// Returns the commands that a new client and its scripts run to acquire, extend and release.
    [[nodiscard]] std::set<std::string> commands_of_a_cycle() {
        monitor_reader monitor{masters.front().server};
        for (int cycle = 0; cycle < 2; ++cycle) {  // The first cycle sends different commands than later ones.
            EXPECT_TRUE(make().acquire().extend());
            drain(redis);
        }
        std::set<std::string> names;
        for (const auto& command : monitor.take())
            names.insert(command.name());
        flush();
        return names;
    }

private:
    std::deque<acl_user> users_;
};
INSTANTIATE_FOR_ALL(Permissions);

TEST_P(Permissions, UserWithoutScriptsFailsAndAcquiresNothing) {
    const auto limited = connect_without("@scripting");
    EXPECT_TRUE(fails_with(errc::no_permission, "NOPERM", [&] { return make_on(limited).acquire(); }));
    EXPECT_THAT(keys_left(), IsEmpty());
}

TEST_P(Permissions, UserMissingOneCommandWorksOrFailsImmediately) {
    const auto commands = commands_of_a_cycle();
    ASSERT_THAT(commands, ::testing::IsSupersetOf({"EVAL", "EVALSHA"}));
    for (const auto& command : commands) {
        const auto limited = connect_without(command);
        works_or_fails_early(make_on(limited), command);
    }
}

TEST_P(Permissions, UserWithRestrictedKeysWorksOrFailsImmediately) {
    for (const auto& keys : {"~" + subject.key_of(name), "~elsewhere:*"s}) {
        const auto limited = connect_with({keys, "&*", "+@all"});
        works_or_fails_early(make_on(limited), "keys other than " + keys);
    }
}

// One key pattern covers the lock and its helper keys.
TEST_P(Permissions, DocumentedRulesAreEnough) {
    const auto granted = documented_rules();
    const auto limited = connect_with(granted), holding = connect_with(granted);
    on_each_server([](redis_server& server) { server.checked_command({"ACL", "LOG", "RESET"}); });
    make_on(limited).acquire().abandon();
    drain(limited);
    expire();
    auto held = make_on(holding).acquire();
    EXPECT_TRUE(held.extend());
    EXPECT_TRUE(rival_on(limited).try_acquire().empty());
    EXPECT_TRUE(rival_on(limited).try_acquire_for(20ms).empty());
    auto next = std::async(std::launch::async, [&] { return rival_on(limited).try_acquire_for(generous_timeout); });
    EXPECT_TRUE(wait_for_subscribed_waiter());
    EXPECT_EQ(held.release(), release_result::released);
    held = next.get();
    EXPECT_TRUE(held);
    held.release_after(5s);
    on_each_server([](redis_server& server) { EXPECT_THAT(server.checked_command({"ACL", "LOG"}).items, IsEmpty()); });
}

class PermissionsOnABusyLock : public Permissions {};
INSTANTIATE_FOR_ALL(PermissionsOnABusyLock);

// A client checks its permissions once. A script that ends early, because the lock is busy, must not pass that check.
TEST_P(PermissionsOnABusyLock, AreCheckedAsOnAFreeOne) {
    if (masters.front().raw.checked_command({"EVAL", "return redis.acl_check_cmd and 1 or 0", "0"}) == 0)
        GTEST_SKIP() << "Redis 6.2 cannot check permissions in a script";
    for (const auto& command : commands_of_a_cycle()) {
        const auto limited = connect_without(command);
        occupy();
        const auto failure = thrown_by([&] { EXPECT_TRUE(make_on(limited).try_acquire().empty()) << command; });
        EXPECT_TRUE(!failure || failure->reason() == errc::no_permission) << failure->what();
        drain(limited);
        flush();
        works_or_fails_early(make_on(limited), command);
    }
}

class ForeignKey : public contract {};
INSTANTIATE_FOR_ALL(ForeignKey);

TEST_P(ForeignKey, KeyOfAnotherTypeIsNeitherAcquiredNorModified) {
    const auto key = subject.key_of(name);
    set_wrong_type();
    guard held;
    const auto failure = thrown_by([&] { held = make().try_acquire_for(30ms); });
    EXPECT_FALSE(held);
    if (failure) {
        EXPECT_EQ(failure->reason(), errc::wrong_type);
        EXPECT_THAT(failure->what(), HasSubstr("\"" + key + "\""));
    }
    EXPECT_TRUE(has_wrong_type());
}

}  // namespace
}  // namespace tranca::testing
