// What a holder may rely on when replies about its lease come late or not at all.
#include "interleave/interleave_fixture.hpp"

namespace tranca::interleave {
namespace {

using InterleavedLease = Interleaved;

constexpr std::chrono::milliseconds short_ttl{60};  // so short that a schedule can wait for its end

mutex mutex_for(worker& me, std::chrono::milliseconds ttl) {
    return {me.redis(), "thing", {.lease = {.ttl = ttl, .renew_every = 0ms}}};
}
body try_for(std::chrono::milliseconds ttl) {
    return [ttl](worker& me) { hold_if_free(me, mutex_for(me, ttl)); };
}
body wait_for(std::chrono::milliseconds ttl) {
    return [ttl](worker& me) { hold_when_free(me, mutex_for(me, ttl)); };
}

TEST_F(InterleavedLease, IsExtendedByItsOwnerAlone) {
    const auto extend = [](worker& me) {
        auto held = mutex_for(me, long_ttl).try_acquire();
        if (held.busy()) return me.is_refused();
        me.holds_until_next_request({{"it"}});
        if (!held.extend()) return me.note("has lost it");
        me.note("has extended it");
        me.holds_until_next_request({{"it"}});
        held.release();
    };
    auto what = of_a_lock("lease, extended, one fault", times(2, extend), one_fault);
    what.alike = what.refuses_only_if_held = true;
    expect_no_flaw(what);
}

// A waiter with a longer ttl does not lengthen the holder's lease.
TEST_F(InterleavedLease, OfACrashedHolderEndsWhileAnotherWaits) {
    auto what =
        of_a_lock("lease, waited for with a longer one, a crash", {try_for(10s), wait_for(long_ttl)}, {.crashes = 1});
    what.span = 10s;
    what.ttls = {10s, long_ttl};
    expect_no_flaw(what);
}

// Who receives a grant when its lease is over has nothing, and another may have it.
TEST_F(InterleavedLease, CountsFromBeforeTheRequest) {
    for (auto what :
         {of_a_lock("lease, tried, a late reply", {try_for(short_ttl), try_for(long_ttl)}, {.late_replies = 1}),
          of_a_lock("lease, waited for, a late reply", {wait_for(short_ttl)}, {.late_replies = 1})}) {
        what.span = short_ttl;
        what.ttls = {short_ttl, long_ttl};
        expect_no_flaw(what);
    }
}

// The reply to the acquire is lost, and so is the release that follows.
TEST_F(InterleavedLease, UnconfirmedGrantIsReportedAsInDoubt) {
    auto what = of_a_lock("lease, tried, a reply and two requests are lost", times(2, try_for(long_ttl)),
                          {.lost_replies = 1, .lost_requests = 2, .together = 3});
    what.alike = what.refuses_only_if_held = true;
    expect_no_flaw(what);
}

// A fenced resource in every order of two holders' steps, one of which has lost the lock without knowing.
using InterleavedFence = Interleaved;

int number_in(const std::string& text) { return text.empty() ? 0 : std::stoi(text); }

TEST_F(InterleavedFence, LosesNoUpdateIfALeaseEnds) {
    const auto updates = std::make_shared<int>(0);
    const auto add_one = [updates](worker& me) {
        auto held = mutex{me.redis(), "thing", {.lease = long_lease}}.try_acquire();
        if (held.busy()) return me.is_refused();
        const auto fence = held.fence().value();
        const auto found = fenced_read(me.redis(), "ledger", fence);
        if (found.refused) return me.note("may not read");
        const auto next = std::to_string(number_in(found.value.value_or("")) + 1);
        if (!fenced_write(me.redis(), "ledger", fence, next)) return me.note("may not write");
        me.note("has written " + next);
        ++*updates;
    };
    expect_no_flaw({.name = "fenced resource, a lease ends",
                    .clients = times(2, add_one),
                    .alike = true,
                    .faults = {.expiries = 1},
                    .locks = {"lock:thing"},
                    .has_no_ttl = {"ledger"},
                    .is_free = no_key("lock:thing"),
                    .prepare = [updates] { *updates = 0; },
                    .flaw_at_end = [updates](testing::raw_client& raw) -> std::string {
                        const auto kept = number_in(raw.must({"HGET", "ledger", "value"}).text);
                        return kept == *updates ? "" : std::to_string(*updates - kept) + " updates are lost";
                    }});
}

}  // namespace
}  // namespace tranca::interleave
