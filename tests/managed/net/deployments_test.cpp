// Smoke tests for Sentinel and Redis Cluster with the ACL rules from docs/managed/acl.md.
// tests/managed/system covers both in depth.
#include <tranca/managed/detail/topology/slot_map.hpp>

#include "support/cluster_set.hpp"
#include "support/documented_acl.hpp"
#include "support/sentinel_set.hpp"

namespace tranca::testing {
namespace {

/// Checks that a waiter gets the lock through a Pub/Sub notification, and that `master` logs no ACL violation.
void expect_hand_over(redis_server& master, const std::string& url, const mutex_options& options = {}) {
    const client first{url}, second{url};
    auto held = mutex{first, "thing", options}.acquire();
    EXPECT_TRUE(held.extend());
    auto waiter = std::async(std::launch::async,
                             [&] { return mutex(second, "thing", options).try_acquire_for(2 * generous_timeout); });
    auto observer = master.raw();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return subscribed_waiters(observer) == 1; }))
        << "the waiter fell back to polling";
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_EQ(waiter.get().release(), release_result::released);
    EXPECT_THAT(master.checked_command({"ACL", "LOG"}).items, IsEmpty());
}

TEST(Sentinel, HandsALockOverOnTheMaster) {
    sentinel_set set;
    set.set_down_after(1min);  // Prevents a spurious failover on a busy machine.
    add_documented_user(set.master(), {"+wait"});
    expect_hand_over(set.master(), set.url("app:password@"), {.replicas = {.count = 1, .within = 5s}});
}

TEST(Cluster, HandsALockOverOnTheNodeOfItsHashSlot) {
    cluster_set set{60s};
    for (std::size_t node = 0; node < cluster_set::size; ++node)
        add_documented_user(set.server(node), {"+asking", "+cluster|slots", "+cluster|myid"});
    expect_hand_over(set.owner_of(hash_slot(lock_key)), set.url("app:password@"));
}

}  // namespace
}  // namespace tranca::testing
