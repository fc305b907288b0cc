// Tests that the ACL rules in docs/managed/acl.md are sufficient.
// contract/permissions_test.cpp runs each primitive with them.
#include "support/documented_acl.hpp"

namespace tranca::testing {
namespace {

class DocumentedAcl : public redis_fixture {
protected:
    DocumentedAcl() { server.checked_command({"ACL", "LOG", "RESET"}); }
    void TearDown() override { EXPECT_THAT(server.checked_command({"ACL", "LOG"}).items, IsEmpty()); }
};

TEST_F(DocumentedAcl, ElectsALeader) {
    const auto user = documented_user(server);
    const client redis{user.url()};
    const elector candidate{redis, "a", "here:1"};
    candidate.run({}, [&](const term& current, const std::stop_token&) { EXPECT_EQ(candidate.leader(), current); });
}

TEST_F(DocumentedAcl, FindsAndForceReleasesLocks) {
    const auto user = documented_user(server);
    const client redis{user.url()};
    multi_mutex{redis, {"a", "{tag}b"}}.acquire().abandon();
    semaphore{redis, "c", 2, {.numbered = true}}.acquire().abandon();
    const auto abandoned = find_locks(redis, "*");
    EXPECT_EQ(abandoned.size(), 3U);
    for (const auto& state : abandoned)
        EXPECT_TRUE(force_release(redis, state, state.holders.at(0))) << state.name;
}

TEST_F(DocumentedAcl, UpgradesAndDowngrades) {
    const auto user = documented_user(server);
    const client redis{user.url()};
    const shared_mutex lock{redis, "a"};
    auto held = lock.shared().acquire();
    auto other = lock.shared().acquire();
    auto upgrade = std::async(std::launch::async, [&] { return lock.try_upgrade_for(held, generous_timeout); });
    EXPECT_TRUE(wait_until_subscribed(1));
    auto reader = std::async(std::launch::async, [&] { return lock.shared().try_acquire_for(generous_timeout); });
    EXPECT_TRUE(wait_until_subscribed(2));
    other.release();
    EXPECT_EQ(upgrade.get(), upgrade_result::upgraded);
    EXPECT_TRUE(lock.downgrade(held));
    EXPECT_TRUE(reader.get());
}

TEST_F(DocumentedAcl, SelectsDatabaseWithAdditionalRules) {
    const auto user = documented_user(server, {"+client|setname", "+select"});
    const client redis{user.url() + "/5?client_name=billing"};
    EXPECT_TRUE(mutex(redis, "a").acquire());
}

using RestrictedKeyPattern = redis_fixture;

TEST_F(RestrictedKeyPattern, ErrorForAnotherPrefixNamesTheKey) {
    const auto user = documented_user(server);
    const client redis{user.url()};
    const auto error_names_key = [](const std::string& key, const acquirable& lock) {
        return fails_with(errc::no_permission, key, [&] { return lock.acquire(); });
    };
    EXPECT_TRUE(error_names_key("other:a", mutex{redis, "a", {.prefix = "other:"}}));
    EXPECT_TRUE(error_names_key("other:b", semaphore{redis, "b", 1, {.prefix = "other:"}}));
    EXPECT_TRUE(mutex(redis, "a").acquire());
    EXPECT_TRUE(error_names_key("other:c", mutex{redis, "c", {.prefix = "other:"}}))
        << "after a successful permission check";
}

}  // namespace
}  // namespace tranca::testing
