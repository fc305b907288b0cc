// Several names at once in every order of two and three clients' steps, with faults.
#include "interleave/interleave_fixture.hpp"

namespace tranca::interleave {
namespace {

using InterleavedMultiMutex = Interleaved;
using names = std::vector<std::string>;

// Those that want one name use the plain mutex.
scenario clients_for(const std::string& name, const std::vector<names>& wanted, bool waits, fault_budget faults = {}) {
    scenario made{
        .name = "multi_mutex, " + name, .clients = {}, .faults = faults, .locks = {"lock:a", "lock:b", "lock:c"}};
    for (const auto& all : wanted)
        made.clients.push_back([all, waits](worker& me) {
            const auto hold = [&](const auto& lock) {
                waits ? hold_when_free(me, lock, mode::exclusive, all) : hold_if_free(me, lock, mode::exclusive, all);
            };
            if (all.size() > 1) hold(multi_mutex{me.redis(), all, {.lease = long_lease}});
            else hold(mutex{me.redis(), all[0], {.lease = long_lease}});
        });
    made.is_free = [wanted](testing::raw_client& raw, std::size_t client, bool) {
        return std::ranges::all_of(wanted[client], [&](const auto& one) { return raw.exists("lock:" + one) == 0; });
    };
    made.refuses_only_if_held = !waits;
    return made;
}

const std::vector<names> pair{{"a", "b"}, {"b", "a"}}, ring{{"a", "b"}, {"b", "c"}, {"c", "a"}},
    beside_one{{"a", "b"}, {"a"}}, beside_two{{"a", "b"}, {"a"}, {"b"}};

TEST_F(InterleavedMultiMutex, TakesAllNamesOrNone) {
    expect_no_flaw(clients_for("a ring, tried", ring, false));
    expect_no_flaw(clients_for("tried, one fault", pair, false, one_fault));
}

TEST_F(InterleavedMultiMutex, IsGrantedToEveryWaiter) {
    expect_no_flaw(clients_for("a ring, waited for", ring, true));
    expect_no_flaw(clients_for("beside two mutexes", beside_two, true));
}

// A waiter that is woken for one name and finds another one taken passes the wake-up on.
TEST_F(InterleavedMultiMutex, PassesOnAWakeUpThatItCannotUse) {
    expect_no_flaw_in_a_sample(clients_for("beside three mutexes", {{"a", "b"}, {"a"}, {"a"}, {"b"}}, true));
    expect_no_flaw_in_a_sample(
        clients_for("waited for, a stop at once", std::vector<names>(3, pair[0]), true, {.stops = 1, .pairs = 1}));
}

TEST_F(InterleavedMultiMutex, SurvivesFaultsWhileSomebodyWaits) {
    expect_no_flaw(clients_for("waited for, one fault", pair, true, one_fault));
    expect_no_flaw(clients_for("beside a mutex, one fault", beside_one, true, one_fault));
    expect_no_flaw_in_a_sample(clients_for("beside two mutexes, one fault", beside_two, true, one_fault));
    expect_no_flaw_in_a_sample(clients_for("a ring, waited for, two faults", ring, true, two_faults));
}

}  // namespace
}  // namespace tranca::interleave
