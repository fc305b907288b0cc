// Tests the lease state machine without a server, threads or a clock.
#include <tranca/managed/detail/protocol/lease_state.hpp>

namespace tranca::testing {
namespace {

class LeaseState : public ::testing::Test {
protected:
    using work = lease_state::work;

    LeaseState() { state.start_renewals(); }

    [[nodiscard]] release_result release_at(lease_time now, const lock_result& outcome) {
        EXPECT_TRUE(state.begin_release(now));
        return state.end_release(outcome);
    }

    const lease_time start{1'000h};
    const lease_times times{{.ttl = 48s, .max_hold = 40s}};  // Renewals are due every 16 s, rounded to 200 ms.
    lease_state state{times, start, start};
    const lock_result no_reply{.failure = error{errc::timeout, "", effect::in_doubt}};
};

TEST_F(LeaseState, CountsFromWhenTheRenewalWasSent) {
    EXPECT_EQ(state.on_timer(start + 15s), work::none);
    EXPECT_EQ(state.on_timer(start + 16s), work::renew);
    EXPECT_FALSE(state.on_extension(nullptr, start + 16s, start + 20s));
    EXPECT_EQ(state.held_until(), times.safe_until(start + 16s));
    EXPECT_EQ(state.next_event(), start + 32s);
}

TEST_F(LeaseState, BatchesRenewalsBySchedulingThemSlightlyEarly) {
    for (const milliseconds ttl : {30ms, 1'500ms, 2'997ms, 10'000ms, 120'000ms}) {
        const lease_times rules{{.ttl = ttl}};
        const clock::duration interval = rules.renew_every();
        std::set<lease_time> due;
        for (auto sent = start; sent < start + interval; sent += interval / 1'000) {
            state = {rules, sent, sent};
            state.start_renewals();
            const auto early_by = sent + interval - state.next_event();
            ASSERT_GE(early_by, 0ms) << ttl.count();
            ASSERT_LT(early_by, std::min<clock::duration>(interval / 4, 250ms)) << ttl.count();
            due.insert(state.next_event());
        }
        EXPECT_LE(std::ssize(due), std::max<std::int64_t>(interval / 200ms, 4) + 1) << ttl.count();
    }
}

TEST_F(LeaseState, RetriesUnansweredRenewalThenReportsLossOnce) {
    int renewals = 0;
    while (state.on_timer(state.next_event()) == work::renew)
        ++renewals;
    EXPECT_EQ(renewals, 2);  // A third renewal would come after max_hold.
    EXPECT_STREQ(state.loss_reason(), "the lease ended");
    EXPECT_EQ(state.next_event(), lease_time::max());
    EXPECT_FALSE(state.lose("again"));
}

// Otherwise the I/O thread would never leave its loop over the leases that are due.
TEST_F(LeaseState, NextEventIsAlwaysInTheFuture) {
    const auto last_moment = state.held_until() - 1ns;
    const lease_times unlimited{{.ttl = 48s}};
    state = {unlimited, start, start};
    state.start_renewals();
    EXPECT_EQ(state.on_timer(last_moment), work::renew);
    EXPECT_GT(state.next_event(), last_moment);
}

TEST_F(LeaseState, LateExtensionReplyDoesNotReviveLease) {
    const auto end = state.held_until();
    EXPECT_TRUE(state.on_extension(nullptr, end - 1s, end));
    EXPECT_EQ(state.held_until(), lease_time::min());
}

TEST_F(LeaseState, OutOfOrderReplyDoesNotShortenLease) {
    EXPECT_FALSE(state.on_extension(nullptr, start + 9s, start + 10s));
    EXPECT_FALSE(state.on_extension(nullptr, start + 1s, start + 10s));
    EXPECT_EQ(state.held_until(), times.safe_until(start + 9s));
}

TEST_F(LeaseState, RetriesFailedRenewalEarly) {
    EXPECT_EQ(state.on_timer(start + 16s), work::renew);
    state.renew_soon(start + 17s);
    EXPECT_EQ(state.next_event(), start + 19s);
}

TEST_F(LeaseState, SuccessorIsNotRenewedUntilItsHolderWakes) {
    auto next = state.successor(start + 50ms);
    EXPECT_EQ(next.next_event(), state.held_until());
    next.start_renewals();
    EXPECT_EQ(next.next_event(), state.next_event());
}

TEST_F(LeaseState, LateReleaseReportsExpiredEvenIfKeyExisted) {
    EXPECT_EQ(release_at(state.held_until(), {.value = ownership::ours}), release_result::expired);
    EXPECT_FALSE(state.begin_release(start));
}

TEST_F(LeaseState, ReleaseCanBeRetriedAfterLostReply) {
    EXPECT_EQ(release_at(start, no_reply), release_result::unknown);
    EXPECT_EQ(state.held_until(), lease_time::min());
    EXPECT_EQ(release_at(start + 1h, {.value = ownership::absent}), release_result::released)
        << "the first attempt already released the lock";
}

TEST_F(LeaseState, RenewalDoesNotShortenALongerExtension) {
    state.prolong(1h, start, start);
    EXPECT_FALSE(state.on_extension(nullptr, start + 1s, start + 2s));
    EXPECT_EQ(state.held_until(), times.with_ttl(1h).safe_until(start));
    EXPECT_GT(state.expired_by(), start + 1h);
}

TEST_F(LeaseState, RenewalsCoverTheRestOfALongerExtension) {
    EXPECT_EQ(state.renewal_ttl(start), 48s);
    state.prolong(1h, start, start + 1s);
    EXPECT_EQ(state.renewal_ttl(start + 10min), 50min);
    EXPECT_EQ(state.renewal_ttl(start + 1h - 1s), 48s);
}

TEST_F(LeaseState, IgnoresAFailedRenewalThatADowngradeMayHaveOvertaken) {
    state.become_writer();
    state.before_downgrade(start + 2s);
    EXPECT_FALSE(state.on_extension("gone", start + 1s, start + 3s));
    EXPECT_EQ(state.held_until(), times.safe_until(start));
    EXPECT_TRUE(state.on_extension("gone", start + 4s, start + 5s));
}

TEST_F(LeaseState, LongerExtensionDoesNotReviveLease) {
    const auto end = state.held_until();
    state.prolong(1h, start, end);
    EXPECT_EQ(state.held_until(), end);
}

TEST_F(LeaseState, IsRenewedAfterAChangeOfMasterUntilTheNewOneReplies) {
    state.on_master_change(start + 2s);
    EXPECT_FALSE(state.on_extension(nullptr, start + 1s, start + 2s)) << "a reply from the former master";
    EXPECT_EQ(state.on_timer(start + 2s), work::renew);
    EXPECT_EQ(state.on_timer(start + 3s), work::renew);
    EXPECT_FALSE(state.on_extension(nullptr, start + 3s, start + 3s));
    EXPECT_EQ(state.next_event(), start + 19s);
}

TEST_F(LeaseState, IsOnlyVerifiedAfterMaxHold) {
    EXPECT_FALSE(state.on_extension(nullptr, start + 32s, start + 32s));
    state.on_master_change(start + 41s);
    EXPECT_EQ(state.on_timer(start + 41s), work::verify);
    state.on_verified(start + 41s);
    EXPECT_EQ(state.next_event(), times.safe_until(start + 32s));
}

TEST_F(LeaseState, IsNotPassedOnAfterARejectionDuringItsCommit) {
    ASSERT_TRUE(state.begin_transaction(true, start));
    EXPECT_FALSE(state.on_extension("another owner has the key", start, start));
    state.end_transaction();
    ASSERT_TRUE(state.begin_release(start));
    EXPECT_FALSE(state.may_pass_on());
}

}  // namespace
}  // namespace tranca::testing
