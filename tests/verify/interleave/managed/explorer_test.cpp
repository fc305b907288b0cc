// The search must find a deliberate bug in the notifications.
#include "verify/interleave/managed/managed_client.hpp"

namespace tranca::interleave {
namespace {

using Explorer = Interleaved;

TEST_F(Explorer, FindsAReleaseThatNotifiesNobody) {
    const auto hold = [](worker& self) {
        auto held =
            mutex{client_of(self), "thing", {LEASE_FIELDS(lease_of(self))}}.try_acquire_for(long_wait, self.stop());
        if (!held) return;
        self.holds_until_next_request(held, {{"it"}});
        client_of(self).command("DEL", "lock:thing");
        held.abandon();
    };
    expect_violation(lock_scenario("a release that notifies nobody", times(2, hold)), "sleeps while the lock is free");
}

}  // namespace
}  // namespace tranca::interleave
