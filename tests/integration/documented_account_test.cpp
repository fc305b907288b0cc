// The ACL line of examples/reference.md and its additions. The contract suite runs each primitive with it, too.
#include "support/cluster_set.hpp"
#include "support/documented_rights.hpp"
#include "support/sentinel_set.hpp"

namespace tranca::testing {
namespace {

class DocumentedAccount : public redis_fixture {
protected:
    DocumentedAccount() { server.must({"ACL", "LOG", "RESET"}); }

    static void expect_no_refusal(redis_server& where) {
        const auto refusals = where.must({"ACL", "LOG"});
        EXPECT_EQ(refusals.size(), 0U) << refusals;
    }

    /// The waiter sleeps on `where` until a notice comes.
    static void expect_hand_over(redis_server& where, const acquirable& holder, const acquirable& rival) {
        auto held = holder.acquire();
        EXPECT_TRUE(held.extend());
        auto waiter = std::async(std::launch::async, [&] { return rival.try_acquire_for(2 * patience); });
        auto observer = where.raw();
        EXPECT_TRUE(eventually(patience, [&] { return sleepers_on(observer) == 1; })) << "the waiter polls";
        EXPECT_EQ(held.release(), release_result::released);
        EXPECT_EQ(waiter.get().release(), release_result::released);
        expect_no_refusal(where);
    }

    static void add_account(redis_server& where, const std::vector<std::string>& additions) {
        command_text words{"ACL", "SETUSER", "app", "on", ">password"};
        std::ranges::copy(documented_rules(additions), std::back_inserter(words));
        where.must(words);
    }
};

TEST_F(DocumentedAccount, RunsEveryPrimitiveWithoutPolling) {
    const auto user = documented_account(server);
    const client first{user.url()}, second{user.url()};
    expect_hand_over(server, mutex{first, "a"}, mutex{second, "a"});
    expect_hand_over(server, semaphore{first, "b", 1}, semaphore{second, "b", 1});
    expect_hand_over(server, semaphore{first, "c", 1, {.numbered = true}},
                     semaphore{second, "c", 1, {.numbered = true}});
    expect_hand_over(server, shared_mutex{first, "d"}, shared_mutex{second, "d"}.shared());
    expect_hand_over(server, multi_mutex{first, {"e", "{tag}f"}}, multi_mutex{second, {"e", "{tag}f"}});
    expect_hand_over(server, quorum_mutex{{first}, "g", {.time_limit = 2s}},
                     quorum_mutex{{second}, "g", {.time_limit = 2s}});
    const elector candidate{first, "h", "here:1"};
    candidate.run({}, [&](const term& current, const std::stop_token&) {
        EXPECT_EQ(candidate.leader(), current);
        EXPECT_EQ(find_locks(second).size(), 1U);
    });
    mutex{first, "i"}.acquire().abandon();
    const auto abandoned = inspect(second, "lock:i");
    EXPECT_TRUE(force_release(second, abandoned, abandoned.holders.at(0)));
    expect_no_refusal(server);
}

TEST_F(DocumentedAccount, SelectsADatabaseWithItsAddition) {
    const auto user = documented_account(server, {"+@connection"});
    const client redis{user.url() + "/5?client_name=billing"};
    EXPECT_TRUE(mutex(redis, "a").acquire());
    expect_no_refusal(server);
}

TEST_F(DocumentedAccount, WorksWithSentinelAndReplicasWithItsAdditions) {
    sentinel_set set;
    add_account(set.master(), {"+role", "+@connection"});
    const client first{set.url("app:password@")}, second{set.url("app:password@")};
    const mutex_options replicated{.replicas = {.count = 1, .within = 5s}};
    expect_hand_over(set.master(), mutex{first, "a", replicated}, mutex{second, "a", replicated});
}

TEST_F(DocumentedAccount, WorksInAClusterWithItsAdditions) {
    cluster_set set{60s};
    for (std::size_t node = 0; node < cluster_set::size; ++node)
        add_account(set.server(node), {"+@connection", "+cluster|slots"});
    const client first{set.url("app:password@")}, second{set.url("app:password@")};
    const auto slot = set.server(0).must({"CLUSTER", "KEYSLOT", "lock:a"}).integer;
    expect_hand_over(set.owner_of(static_cast<unsigned>(slot)), mutex{first, "a"}, mutex{second, "a"});
}

TEST_F(DocumentedAccount, ErrorForAnotherPrefixNamesTheKey) {
    const auto user = documented_account(server);
    const client redis{user.url()};
    const auto names = [](const std::string& key, const acquirable& lock) {
        return fails_with(errc::no_permission, key, [&] { return lock.acquire(); });
    };
    EXPECT_TRUE(names("other:a", mutex{redis, "a", {.prefix = "other:"}}));
    EXPECT_TRUE(names("other:b", semaphore{redis, "b", 1, {.prefix = "other:"}}));
    EXPECT_TRUE(mutex(redis, "a").acquire());
    EXPECT_TRUE(names("other:c", mutex{redis, "c", {.prefix = "other:"}})) << "also after the rights were checked";
}

}  // namespace
}  // namespace tranca::testing
