// Searches the interleavings of two or three multi_mutex clients, with and without faults.
#include "verify/interleave/interleave_fixture.hpp"

namespace tranca::interleave {
namespace {

using InterleavedMultiMutex = Interleaved;
using names = std::vector<std::string>;

// Clients that need only one name use a plain mutex.
scenario clients_for(const std::string& name, const std::vector<names>& wanted, bool waits, fault_budget faults = {}) {
    scenario result{
        .name = "multi_mutex, " + name, .clients = {}, .faults = faults, .locks = {"lock:a", "lock:b", "lock:c"}};
    for (const auto& its_names : wanted)
        result.clients.push_back([its_names, waits](worker& self) {
            const auto hold = [&](const auto& lock) {
                waits ? hold_when_free(self, lock, mode::exclusive, its_names)
                      : hold_if_free(self, lock, mode::exclusive, its_names);
            };
            if (its_names.size() > 1) hold(multi_mutex{self.redis(), its_names, {.lease = self.lease()}});
            else hold(mutex{self.redis(), its_names[0], {.lease = self.lease()}});
        });
    result.is_free = [wanted](testing::raw_client& raw, std::size_t client, bool) {
        return std::ranges::all_of(wanted[client], [&](const auto& lock) { return raw.exists("lock:" + lock) == 0; });
    };
    return result;
}

const std::vector<names> pair{{"a", "b"}, {"b", "a"}}, ring{{"a", "b"}, {"b", "c"}, {"c", "a"}},
    beside_one{{"a", "b"}, {"a"}}, beside_two{{"a", "b"}, {"a"}, {"b"}};

TEST_F(InterleavedMultiMutex, TakesAllNamesOrNone) {
    expect_no_violation(clients_for("tried", pair, false));
    expect_no_violation(clients_for("tried beside a mutex, one fault", beside_one, false, one_fault));
    expect_no_violation_in_a_sample(clients_for("a ring, tried, one fault", ring, false, one_fault));
}

TEST_F(InterleavedMultiMutex, IsGrantedToEveryWaiter) {
    expect_no_violation(clients_for("waited for", pair, true));
    expect_no_violation_in_a_sample(clients_for("a ring, waited for", ring, true));
    expect_no_violation_in_a_sample(clients_for("beside two mutexes", beside_two, true));
}

TEST_F(InterleavedMultiMutex, SurvivesFaultsWhileSomebodyWaits) {
    expect_no_violation_in_a_sample(clients_for("waited for, two faults", pair, true, two_faults));
    expect_no_violation_in_a_sample(clients_for("beside two mutexes, two faults", beside_two, true, two_faults));
    expect_no_violation_in_a_sample(clients_for("a ring, four faults", ring, true, four_faults));
    expect_no_violation_in_a_sample(without_notifications(clients_for("a ring, two faults", ring, true, two_faults)));
}

}  // namespace
}  // namespace tranca::interleave
