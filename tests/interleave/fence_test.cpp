// A fenced resource in every order of two holders' steps, one of which has lost the lock without knowing.
#include "interleave/interleave_fixture.hpp"

namespace tranca::interleave {
namespace {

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
