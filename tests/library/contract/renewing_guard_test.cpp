// renewing_guard. The merge gate also runs these tests under ThreadSanitizer.
#include "library/fixtures/connection_fixture.hpp"
#include "support/signals.hpp"

namespace tranca::testing {
namespace {

static_assert(!std::is_copy_constructible_v<renewing_guard> && std::is_nothrow_move_assignable_v<renewing_guard>);
static_assert(!std::is_constructible_v<bool, renewing_guard>, "a temporary guard would release at once");

class Renewing : public connection_fixture {
protected:
    static constexpr milliseconds ttl{1'500};

    [[nodiscard]] static command_match renewal() { return matching_regex("PEXPIRE"); }

    [[nodiscard]] fault renewals_rejected() {
        inspect({"ACL", "SETUSER", "default", "-pexpire"});
        return fault{[this] { inspect({"ACL", "SETUSER", "default", "+pexpire"}); }};
    }

    /// Returns options whose on_lost records its calls.
    [[nodiscard]] renewal_options reporting(milliseconds max_hold = 0ms) {
        const auto record = [this](const error& loss) {
            EXPECT_EQ(loss.reason(), errc::lease_lost);
            last_loss = loss.text();
            ++losses;
        };
        return {max_hold, record};
    }

    std::string last_loss;
    std::atomic<int> losses{0};
    const px_lock job{redis, "job", {ttl}};
    const std::shared_ptr<connection> other = connect_directly();
    const px_lock rival{*other, "job"};
};
INSTANTIATE_FOR_CONNECTIONS_WITH(Renewing, can_reconnect);

TEST_P(Renewing, KeepsALockAndAPermitThroughARestartAndThenCommits) {
    const atomic_semaphore permits{redis, "calls", 1, {ttl}};
    renewing_guard held{job.acquire()};
    const renewing_guard permit{permits.acquire()};
    const auto are_held = [&] { return held && permit; };
    EXPECT_TRUE(throughout(5 * ttl, are_held));
    EXPECT_LE(proxy.commands(renewal()), 40U);

    server.checked_command({"SAVE"});
    server.sigkill();
    EXPECT_TRUE(throughout(300ms, are_held));
    server.start_again();
    EXPECT_TRUE(throughout(5 * ttl, are_held));
    EXPECT_EQ(permits.available(), 0);
    EXPECT_EQ(held.commit({{"INCR", "done"}})[0].integer(), 1);
    EXPECT_FALSE(held);
    EXPECT_FALSE(is_locked(job));
}

TEST_P(Renewing, TurnsFalseBeforeARivalGetsTheLockAlthoughARenewalHangs) {
    const renewing_guard held{job.acquire()};
    proxy.black_hole(direction::to_server);
    const auto next = rival.acquire();
    EXPECT_TRUE(takes_between(0ms, 100ms, [&] { EXPECT_FALSE(held); }));
    proxy.pass();
}

TEST_P(Renewing, IsFalseIfItsGuardHasExpiredBefore) {
    auto expired = job.acquire();
    const auto next = rival.acquire();
    const renewing_guard held{std::move(expired)};
    EXPECT_FALSE(held);
}

// Each call gets a guard of its own, because the first call that notices the loss would cover for the others.
TEST_P(Renewing, StaysFalseIfARenewalIsAnsweredTooLate) {
    proxy.delay_replies(800ms, renewal());
    const auto renewed_too_late = [&](const char* name, milliseconds max_hold = 0ms) {
        renewing_guard held{px_lock{redis, name, {10s, 9s}}.acquire(), {max_hold}};
        std::this_thread::sleep_for(1'200ms);  // The renewal was sent after 330 ms, so it would last until 1,320 ms.
        EXPECT_FALSE(held) << name;
        proxy.forget_commands();
        return held;
    };
    EXPECT_EQ(renewed_too_late("detach").detach(), "");
    EXPECT_THROW(renewed_too_late("commit").commit({{"INCR", "done"}}), lease_lost);
    // After max_hold, a transaction does not try to renew first.
    EXPECT_THROW(renewed_too_late("transaction", 500ms).transaction({{"INCR", "done"}}), lease_lost);
    EXPECT_FALSE(renewed_too_late("extend").extend());
    EXPECT_EQ(proxy.commands(renewal()), 0U);
    EXPECT_EQ(inspect({"DBSIZE"}), 0) << "nothing was written, and each lock was released";
}

TEST_P(Renewing, RenewsAfterAThirdOfItsLease) {
    const renewing_guard held{px_lock{redis, "job", {5s}}.acquire()};
    const auto is_renewed = [&] { return proxy.commands(renewal()) > 0; };
    EXPECT_TRUE(takes_between(1'300ms, 1'900ms, [&] { EXPECT_TRUE(eventually(generous_timeout, is_renewed)); }));
}

TEST_P(Renewing, ReportsAtOnceALossThatATransactionFindsBetweenTwoRenewals) {
    redis.on_event([&](const auto& next) { losses += next.type == tranca::event::kind::lease_lost ? 1 : 0; });
    renewing_guard held{px_lock{redis, "job", {5s}}.acquire(), reporting()};
    std::this_thread::sleep_for(1'700ms);
    inspect({"DEL", job.main_key()});
    EXPECT_THROW(held.transaction({{"INCR", "done"}}), lease_lost);
    EXPECT_FALSE(held);
    EXPECT_TRUE(eventually(500ms, [&] { return losses == 2; }));
}

TEST_P(Renewing, NoticesADeletedKeyAtItsNextRenewal) {
    const renewing_guard held{job.acquire()};
    inspect({"DEL", job.main_key()});
    EXPECT_TRUE(eventually(ttl / 2, [&] { return !held; }));
    EXPECT_FALSE(is_locked(job));
}

TEST_P(Renewing, ReportsADeletedKeyOnce) {
    renewing_guard held{job.acquire(), reporting()};
    inspect({"DEL", job.main_key()});
    EXPECT_TRUE(eventually(ttl / 2, [&] { return losses > 0; }));
    EXPECT_FALSE(held.extend());
    std::this_thread::sleep_for(2 * ttl);
    held = {};
    EXPECT_EQ(losses, 1);
    EXPECT_THAT(last_loss, AllOf(HasSubstr("lock:job"), HasSubstr("no longer held")));
}

TEST_P(Renewing, ReportsAnOutageOnceWhenTheLeaseEnds) {
    renewing_guard held{job.acquire(), reporting(ttl / 2)};
    const auto lease_end = held.safe_until();
    server.sigkill();
    proxy.refuse_connections();
    ASSERT_TRUE(eventually(2 * ttl, [&] { return losses > 0; }));
    EXPECT_GE(clock::now(), lease_end);
    EXPECT_LT(clock::now(), lease_end + ttl / 10) << "the key has not expired yet";
    held = {};
    EXPECT_EQ(losses, 1);
    EXPECT_THAT(last_loss, HasSubstr("cannot extend"));
}

TEST_P(Renewing, ReportsALossWhenTheGuardTurnsFalseAlthoughARenewalHangs) {
    renewing_guard held{px_lock{redis, "job", {10s, 9s}}.acquire(), reporting()};
    const auto lease_end = held.safe_until();
    proxy.black_hole(direction::to_server);
    ASSERT_TRUE(eventually(generous_timeout, [&] { return losses > 0; }));
    EXPECT_GE(clock::now(), lease_end);
    EXPECT_LT(clock::now(), lease_end + 200ms) << "the renewal times out 330 ms after the end of the lease";
    EXPECT_THAT(last_loss, HasSubstr("unanswered"));
    proxy.pass();
}

TEST_P(Renewing, ReportsNoLossIfACommitSucceedsAfterTheEndOfTheLease) {
    renewing_guard held{px_lock{redis, "job", {10s, 9'500ms}}.acquire(), reporting()};
    proxy.delay_replies(700ms, matching_regex(" INCR "));
    held.commit({{"INCR", "done"}});
    held = {};
    EXPECT_EQ(losses, 0);
}

TEST_P(Renewing, CallsOnLostWithTheSignalMaskOfItsCreator) {
    const auto can_raise_a_signal = [&] {
        const recorded_signal raised{SIGUSR1};
        renewing_guard held{job.acquire(), {0s, [](const error&) { std::raise(SIGUSR1); }}};
        inspect({"DEL", job.main_key()});
        EXPECT_FALSE(held.extend());
        held.release();
        return raised.has_arrived();
    };
    EXPECT_TRUE(can_raise_a_signal());
    const signals_blocked blocked;
    EXPECT_FALSE(can_raise_a_signal());
}

TEST_P(Renewing, ReportsALossThatTheApplicationHasFound) {
    renewing_guard held{job.acquire(), reporting()};
    inspect({"DEL", job.main_key()});
    EXPECT_THROW(held.commit({{"INCR", "done"}}), lease_lost);
    held.release();
    EXPECT_EQ(losses, 1);
    EXPECT_THAT(last_loss, HasSubstr("nothing was written"));
}

TEST_P(Renewing, BlamesALossOnACommitInDoubtEvenIfItOutlastsTheLease) {
    for (const auto lease : {5'000ms, timeout / 2}) {
        inspect({"DEL", job.main_key()});
        renewing_guard held{px_lock{redis, "job", {10s, 10s - lease}}.acquire(), reporting()};
        proxy.hold_reply(matching_regex(" INCR "));
        const auto failure = error_of([&] { return held.commit({{"INCR", "done"}}); });
        proxy.pass();
        held.release();
        EXPECT_THAT(failure.what(), HasSubstr("may have taken effect"));
        EXPECT_EQ(last_loss, "the lease has ended: " + std::string{failure.what()});
    }
}

TEST_P(Renewing, SaysThatATransactionMayHaveTakenEffectIfTheLeaseEndsBeforeItsReply) {
    renewing_guard held{px_lock{redis, "job", {10s, 10s - timeout / 2}}.acquire(), reporting()};
    proxy.hold_reply(matching_regex(" INCR "));
    EXPECT_TRUE(error_of([&] { return held.transaction({{"INCR", "done"}}); }).in_doubt());
    proxy.pass();
    held.release();
    EXPECT_THAT(last_loss, HasSubstr("may have taken effect"));
}

TEST_P(Renewing, DoesNotBlameALossOnATransactionThatWasAnswered) {
    for (const auto* const command : {"INCR", "MISSPELLED"}) {
        inspect({"DEL", job.main_key()});
        renewing_guard held{job.acquire(), reporting(1ms)};
        EXPECT_EQ(thrown_by([&] { return held.transaction({{command, "done"}}); }).has_value(), command != "INCR"s);
        ASSERT_TRUE(eventually(generous_timeout, [&] { return !held; }));
        held.release();
        EXPECT_THAT(last_loss, ::testing::EndsWith("has ended after max_hold"));
    }
}

TEST_P(Renewing, DoesNotBlameALossOnACommitThatWasRejectedTooLate) {
    renewing_guard held{px_lock{redis, "job", {10s, 10s - timeout / 4}}.acquire(), reporting()};
    proxy.delay_replies(timeout / 2, matching_regex(" MISSPELLED "));
    EXPECT_FALSE(error_of([&] { return held.commit({{"MISSPELLED", "done"}}); }).in_doubt());
    held.release();
    EXPECT_THAT(last_loss, HasSubstr("its renewal is unanswered or overdue"));
}

TEST_P(Renewing, SaysThatItHasAlreadyCommitted) {
    renewing_guard held{job.acquire(), reporting()};
    const auto commit = [&] { return held.commit({{"INCR", "done"}}); };
    commit();
    EXPECT_TRUE(fails_with(errc::lease_lost, "already committed", commit));
    held.release();
    EXPECT_TRUE(fails_with(errc::lease_lost, "already committed", commit));
    EXPECT_EQ(losses, 0);
}

TEST_P(Renewing, BlamesALossOnTheLastFailedRenewal) {
    renewing_guard held{job.acquire(), reporting()};
    auto outage = disk_error(server);
    EXPECT_TRUE(fails_with(errc::misconf, [&] { return held.extend(); }));
    outage.end();
    const auto rejection = renewals_rejected();
    const auto failure = error_of([&] { return held.extend(); });
    EXPECT_TRUE(held);
    ASSERT_TRUE(eventually(generous_timeout, [&] { return losses > 0; }));
    EXPECT_THAT(last_loss, HasSubstr(failure.what()));
}

// max_hold stops the background renewals, which would record the failure again.
TEST_P(Renewing, BlamesALossOnAFailedRenewalDespiteALaterTransaction) {
    renewing_guard held{job.acquire(), reporting(1ms)};
    const auto rejection = renewals_rejected();
    const auto failure = error_of([&] { return held.extend(); });
    held.transaction({{"INCR", "done"}});
    ASSERT_TRUE(eventually(generous_timeout, [&] { return losses > 0; }));
    EXPECT_THAT(last_loss, HasSubstr(failure.what()));
}

TEST_P(Renewing, DoesNotBlameALossOnFailuresThatItHasSurvived) {
    renewing_guard held{job.acquire(), reporting(1ms)};
    auto rejection = renewals_rejected();
    EXPECT_THROW(held.extend(), error);
    rejection.end();
    EXPECT_TRUE(held.extend());
    EXPECT_TRUE(fails_with(errc::wrong_type, [&] { return held.transaction({{"LLEN", job.main_key()}}); }));
    ASSERT_TRUE(eventually(generous_timeout, [&] { return losses > 0; }));
    EXPECT_THAT(last_loss, ::testing::EndsWith("has ended after max_hold"));
}

TEST_P(Renewing, ReportsALossBeforeItsReleaseReturnsAlthoughARenewalHangs) {
    renewing_guard held{px_lock{redis, "job", {10s, 9s}}.acquire(), reporting()};
    proxy.delay_replies(900ms, renewal());
    ASSERT_TRUE(eventually(2s, [&] { return !held; }));
    held.release();
    EXPECT_EQ(losses, 1);
}

TEST_P(Renewing, StopsAfterMaxHoldEvenIfTheJobKeepsWriting) {
    const stopwatch since_start;
    renewing_guard held{job.acquire(), reporting(2 * ttl)};
    const auto is_lost = [&] { return thrown_by([&] { return held.transaction({{"INCR", "steps"}}); }).has_value(); };
    ASSERT_TRUE(eventually(4 * ttl, is_lost));
    EXPECT_GT(since_start.elapsed(), 2 * ttl);
    EXPECT_LT(since_start.elapsed(), 3 * ttl);
    EXPECT_TRUE(is_granted(rival.try_acquire_for(ttl)));
    held = {};
    EXPECT_EQ(losses, 1);
    EXPECT_THAT(last_loss, HasSubstr("max_hold"));
}

TEST_P(Renewing, IsExtendedOnRequestAfterMaxHold) {
    renewing_guard held{job.acquire(), reporting(1ms)};
    EXPECT_TRUE(throughout(2 * ttl, [&] { return held.extend(); }));
    EXPECT_EQ(losses, 0);
    EXPECT_TRUE(eventually(ttl, [&] { return losses == 1; }));
}

TEST_P(Renewing, ReportsNoLossOfALockThatItHasGivenUp) {
    const std::vector<std::function<void(renewing_guard&)>> ways{[](auto& held) { held.release(); },
                                                                 [](auto& held) {
                                                                     held.commit({{"INCR", "done"}});
                                                                 },
                                                                 [](auto& held) { held.abandon(); },
                                                                 [](auto& held) { static_cast<void>(held.detach()); },
                                                                 [](auto& held) { held = {}; }};
    for (const auto& give_up : ways) {
        renewing_guard held{job.acquire(), reporting()};
        give_up(held);
        std::this_thread::sleep_for(ttl);
    }
    EXPECT_EQ(losses, 0);
}

TEST_P(Renewing, WaitsInItsReleaseForOnLostAndIgnoresItsException) {
    std::atomic<bool> has_begun{false}, has_ended{false};
    const auto slow_and_throwing = [&](const error&) {
        has_begun = true;
        std::this_thread::sleep_for(300ms);
        has_ended = true;
        throw 42;
    };
    renewing_guard held{job.acquire(), {0s, slow_and_throwing}};
    inspect({"DEL", job.main_key()});
    ASSERT_TRUE(eventually(ttl, [&] { return has_begun.load(); }));
    EXPECT_EQ(held.release(), release_result::expired);
    EXPECT_TRUE(has_ended);
}

// This happens if on_lost closes a session, and is then left with the last reference to it.
TEST_P(Renewing, MayBeDestroyedByItsOnLost) {
    std::promise<std::unique_ptr<renewing_guard>> last_reference;
    std::atomic<bool> is_destroyed{false};
    const auto destroy = [&](const error&) {
        last_reference.get_future().get().reset();
        is_destroyed = true;
    };
    const auto threads = thread_count();
    last_reference.set_value(std::make_unique<renewing_guard>(job.acquire(), renewal_options{1ms, destroy}));
    ASSERT_TRUE(eventually(generous_timeout, [&] { return is_destroyed && thread_count() <= threads; }));
    EXPECT_FALSE(is_locked(job));
}

TEST_P(Renewing, RejectsOptionsThatItCannotHonor) {
    auto held = job.acquire();
    EXPECT_TRUE(fails_with(errc::invalid_argument, "max_hold", [&] { return renewing_guard{std::move(held), {-1s}}; }));
    EXPECT_TRUE(held);
    auto forever = naive_lock{redis, "naive"}.acquire();
    for (const auto& options : {renewal_options{1ms}, reporting()})
        EXPECT_TRUE(fails_with(errc::invalid_argument, "TTL", [&] {
            return renewing_guard{std::move(forever), options};
        }));
    EXPECT_TRUE(forever);
}

TEST_P(Renewing, KeepsALockableForAStandardGuard) {
    lockable adapter{job};
    const std::lock_guard held{adapter};
    EXPECT_TRUE(rival.try_acquire_for(2 * ttl).empty());
    EXPECT_NO_THROW(adapter.require());
}

TEST_P(Renewing, ReleasesAfterARenewalThatIsInProgress) {
    renewing_guard held{job.acquire()};
    proxy.hold(renewal());
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    const auto resumer = call_after(200ms, [&] {
        EXPECT_FALSE(held);
        proxy.forward_held();
    });
    EXPECT_EQ(held.release(), release_result::released);
    proxy.forget_commands();
    std::this_thread::sleep_for(ttl);
    EXPECT_THAT(proxy.commands(), IsEmpty());
    EXPECT_TRUE(held.is_released());
}

TEST_P(Renewing, IsFalseForOtherThreadsWhileItsCommitIsUnanswered) {
    renewing_guard held{job.acquire()};
    proxy.hold_reply(matching_regex(" INCR "));
    auto writer = in_background([&] { return held.commit({{"INCR", "done"}}); });
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    EXPECT_FALSE(held);
    proxy.forward_held();
    writer.get();
}

TEST_P(Renewing, GoesOnAfterTransactionsAndAFailedCommit) {
    renewing_guard held{job.reading({{"GET", "steps"}}).acquire()};
    for (int step = 0; step < 20; ++step) {
        held.transaction({{"INCR", "steps"}});
        std::this_thread::sleep_for(100ms);
    }
    EXPECT_TRUE(fails_with(errc::wrong_type, [&] { return held.commit({{"LPOP", "steps"}}); }));
    const renewing_guard moved = std::move(held);
    EXPECT_TRUE(throughout(ttl, [&] { return moved && moved.safe_until() > clock::now(); }));
    EXPECT_TRUE(moved.replies()[0].is_nil());
    EXPECT_EQ(inspect({"GET", job.main_key()}), moved.owner_token());
}

// In such a loop, the renewal thread may never get the mutex, so a transaction has to perform a renewal that is due. To
// leave nothing to the scheduler, this test keeps that thread away by making it pause after a failure.
TEST_P(Renewing, IsNotStarvedByTransactionsInATightLoop) {
    renewing_guard held{px_lock{redis, "job", {15s}}.acquire()};
    {
        const auto rejection = renewals_rejected();
        ASSERT_TRUE(eventually(generous_timeout, [&] { return proxy.commands(renewal()) > 0; }));
        std::this_thread::sleep_for(100ms);  // The pause lasts 500 ms.
    }
    EXPECT_GT(held.transaction({{"PTTL", job.main_key()}})[0].integer(), 13'000);
}

TEST_P(Renewing, StopsWhenItIsDetached) {
    renewing_guard held{job.acquire()};
    const auto token = held.detach();
    EXPECT_TRUE(job.extend(token));
    EXPECT_FALSE(held);
    EXPECT_TRUE(eventually(2 * ttl, [&] { return !is_locked(job); }));
}

TEST_P(Renewing, StopsWhenItIsAbandoned) {
    renewing_guard held{job.acquire()};
    EXPECT_FALSE(held.is_released());
    held.abandon();
    const auto now = clock::now();
    EXPECT_LT(held.safe_until(), now);
    held = {};
    EXPECT_TRUE(is_locked(job));
    EXPECT_TRUE(eventually(2 * ttl, [&] { return !is_locked(job); }));
}

TEST_P(Renewing, NeedsNoThreadForABusyLockOrOneWithoutATtl) {
    const auto taken = rival.acquire();
    const auto threads = thread_count();
    renewing_guard busy{job.try_acquire()};
    const renewing_guard forever{naive_lock{redis, "naive"}.acquire()};
    EXPECT_TRUE(busy.empty() && !busy && forever);
    EXPECT_THROW(busy.transaction({{"INCR", "done"}}), lease_lost);
    EXPECT_THROW(busy.commit({{"INCR", "done"}}), lease_lost);
    EXPECT_EQ(thread_count(), threads);
}

TEST_P(Renewing, StaysWithTheParentThatForksDuringARenewal) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    renewing_guard held{job.acquire()};
    proxy.hold(renewal());
    ASSERT_TRUE(proxy.wait_until_held(generous_timeout));
    child_process child{[&] {
        EXPECT_FALSE(held);
        EXPECT_FALSE(held.extend());
        EXPECT_THROW(held.commit({{"INCR", "done"}}), lease_lost);
        EXPECT_EQ(held.release(), release_result::not_held);
        held = {};
    }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
    proxy.forward_held();
    EXPECT_TRUE(throughout(ttl, [&] { return held && is_locked(job); }));
}

}  // namespace
}  // namespace tranca::testing
