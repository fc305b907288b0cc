// Searches the interleavings of two or three multi_mutex clients, with and without faults.
#include "verify/interleave/managed/managed_client.hpp"

namespace tranca::interleave {
namespace {

using InterleavedMultiMutex = Interleaved;
using names = std::vector<std::string>;

// Clients that need only one name use a plain mutex.
scenario clients_for(const std::string& name, const std::vector<names>& wanted, bool waits, fault_budget faults = {}) {
    scenario result{
        .name = "multi_mutex, " + name, .clients = {}, .faults = faults, .locks = {"lock:a", "lock:b", "lock:c"}};
    for (const auto& lock_names : wanted)
        result.clients.push_back([lock_names, waits](worker& self) {
            const auto hold = [&](const auto& lock) {
                waits ? hold_when_free(self, lock, mode::exclusive, lock_names)
                      : hold_if_free(self, lock, mode::exclusive, lock_names);
            };
            if (lock_names.size() > 1) hold(multi_mutex{client_of(self), lock_names, {LEASE_FIELDS(lease_of(self))}});
            else hold(mutex{client_of(self), lock_names[0], {LEASE_FIELDS(lease_of(self))}});
        });
    result.is_free = [wanted](testing::raw_client& raw, std::size_t client, bool) {
        return std::ranges::all_of(wanted[client], [&](const auto& lock) { return raw.exists("lock:" + lock) == 0; });
    };
    return result;
}

const std::vector<names> pair{{"a", "b"}, {"b", "a"}}, ring{{"a", "b"}, {"b", "c"}, {"c", "a"}},
    with_one_mutex{{"a", "b"}, {"a"}}, with_two_mutexes{{"a", "b"}, {"a"}, {"b"}};

TEST_F(InterleavedMultiMutex, AcquiresAllLocksOrNone) {
    expect_no_violation(clients_for("single attempt", pair, false));
    expect_no_violation(clients_for("single attempt against a mutex, one fault", with_one_mutex, false, one_fault));
    expect_no_violation_in_a_sample(clients_for("a ring, single attempt, one fault", ring, false, one_fault));
}

TEST_F(InterleavedMultiMutex, IsGrantedToEveryWaiter) {
    expect_no_violation(clients_for("waiting", pair, true));
    expect_no_violation_in_a_sample(clients_for("a ring, waiting", ring, true));
    expect_no_violation_in_a_sample(clients_for("against two mutexes", with_two_mutexes, true));
}

TEST_F(InterleavedMultiMutex, SurvivesFaultsWhileWaiting) {
    expect_no_violation_in_a_sample(clients_for("waiting, two faults", pair, true, two_faults));
    expect_no_violation_in_a_sample(clients_for("against two mutexes, two faults", with_two_mutexes, true, two_faults));
    expect_no_violation_in_a_sample(clients_for("a ring, four faults", ring, true, four_faults));
    expect_no_violation_in_a_sample(without_notifications(clients_for("a ring, two faults", ring, true, two_faults)));
}

}  // namespace
}  // namespace tranca::interleave
