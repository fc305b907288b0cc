// Tests the guarantees of a lease when replies are delayed or lost.
#include "verify/interleave/managed/managed_client.hpp"

namespace tranca::interleave {
namespace {

using InterleavedLease = Interleaved;

mutex mutex_of(worker& self) { return {client_of(self), "thing", {LEASE_FIELDS(lease_of(self))}}; }
void try_once(worker& self) { hold_if_free(self, mutex_of(self)); }
void wait_for_lock(worker& self) { hold_when_free(self, mutex_of(self)); }

TEST_F(InterleavedLease, IsExtendedOnlyByItsOwner) {
    const auto extend = [](worker& self) {
        auto held = mutex_of(self).try_acquire();
        if (held.empty()) return self.record_busy();
        self.holds_until_next_request(held, {{"it"}});
        if (!held.extend()) return self.note("lost the lock");
        self.note("extended the lease");
        self.holds_until_next_request(held, {{"it"}});
        held.release();
    };
    auto setup = lock_scenario("lease, extended, one fault", times(2, extend), one_fault);
    setup.symmetric = setup.busy_only_if_held = true;
    expect_no_violation(setup);
    // The late extension of A must not shorten the longer lease of B.
    expect_holders(lock_scenario("lease, extended late", {extend, try_once, try_once}, two_faults), "A x B A x C",
                   "ABC");
}

// A grant that arrives after its lease has expired must not count, because another client may hold the lock by then.
TEST_F(InterleavedLease, StartsWhenTheRequestIsSent) {
    const fault_budget faults{{action::late_reply, action::expiry}, 2};
    expect_no_violation(lock_scenario("lease, single attempt, a late reply", times(2, try_once), faults));
    expect_no_violation(lock_scenario("lease, waiting, a late reply", {wait_for_lock, try_once}, faults));
}

// A lock that is handed over inherits the ticket's expiry, so the time spent waiting for it shortens the lease.
TEST_F(InterleavedLease, StartsWhenTheTicketIsRequested) {
    const fault_budget faults{{action::pause, action::expiry}, 2};
    expect_holders(lock_scenario("lease, handed over late", {try_once, wait_for_lock, try_once}, faults),
                   "A B B p A B+ x C", "ABC");
}

// The holder's lease ends before the waiter's next regular request.
TEST_F(InterleavedLease, WaiterRetriesWhenTheLeaseExpires) {
    const auto try_briefly = [](worker& self) { hold_if_free(self, mutex{client_of(self), "thing", {.ttl = 1s}}); };
    expect_no_violation(lock_scenario("lease, a short TTL expires", {try_briefly, wait_for_lock}, {{action::expiry}}));
}

// The reply to the acquire is lost, and so are the requests that follow. There is only one client, so the lock must
// never be reported as busy.
TEST_F(InterleavedLease, UnconfirmedGrantIsReportedAsInDoubt) {
    const auto try_alone = [](worker& self) {
        try {
            if (mutex_of(self).try_acquire().empty()) throw std::logic_error{"the client found its own lock busy"};
        } catch (const error& failure) {
            if (failure.in_doubt() || server().checked_command({"EXISTS", "lock:thing"}) == 0) throw;
            throw std::logic_error{"the lock is held, but the error is not in doubt"};
        }
    };
    const fault_budget faults{{action::lost_reply, action::lost_request}, 4};
    expect_no_violation(lock_scenario("lease, single attempt, four replies or requests are lost", {try_alone}, faults));
}

// Two clients update a fenced resource, although one of them may have lost the lock without knowing.
using InterleavedFence = Interleaved;

int number_in(const std::string& text) { return text.empty() ? 0 : std::stoi(text); }

TEST_F(InterleavedFence, LosesNoUpdateIfALeaseExpires) {
    const auto updates = std::make_shared<int>(0);
    const auto add_one = [updates](worker& self) {
        auto held = mutex_of(self).try_acquire();
        if (held.empty()) return self.record_busy();
        const auto fence = held.fence().value();
        const auto stored = fenced_read(client_of(self), "ledger", fence);
        if (stored.refused) return self.note("read rejected");
        const auto next = std::to_string(number_in(stored.value.value_or("")) + 1);
        if (!fenced_write(client_of(self), "ledger", fence, next)) return self.note("write rejected");
        self.note("has written " + next);
        ++*updates;
    };
    expect_no_violation({.name = "fenced resource, a lease ends",
                         .clients = times(2, add_one),
                         .symmetric = true,
                         .faults = {{action::expiry}},
                         .locks = {"lock:thing"},
                         .has_no_ttl = {"ledger"},
                         .is_free = no_key("lock:thing"),
                         .prepare = [updates] { *updates = 0; },
                         .violation_at_end = [updates](testing::raw_client& raw) -> std::string {
                             const auto kept = number_in(raw.checked_command({"HGET", "ledger", "value"}).text);
                             return kept == *updates ? "" : std::to_string(*updates - kept) + " updates are lost";
                         }});
}

}  // namespace
}  // namespace tranca::interleave
