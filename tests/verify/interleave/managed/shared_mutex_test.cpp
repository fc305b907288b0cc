// Searches the interleavings of two to four shared_mutex clients, with and without faults.
#include "verify/interleave/managed/managed_client.hpp"

namespace tranca::interleave {
namespace {

using InterleavedSharedMutex = Interleaved;

shared_mutex the_shared_mutex(worker& self) { return {client_of(self), "thing", {LEASE_FIELDS(lease_of(self))}}; }
void try_to_write(worker& self) { hold_if_free(self, the_shared_mutex(self)); }
void try_to_read(worker& self) { hold_if_free(self, the_shared_mutex(self).shared(), mode::shared); }
void write(worker& self) { hold_when_free(self, the_shared_mutex(self)); }
void read(worker& self) { hold_when_free(self, the_shared_mutex(self).shared(), mode::shared); }

void read_then_write(worker& self) {
    const auto lock = the_shared_mutex(self);
    auto held = lock.shared().try_acquire_for(long_wait, self.stop());
    if (held.empty()) return self.gives_up();
    self.holds(held, {{"it"}, mode::shared});
    const auto changed = lock.try_upgrade_for(held, long_wait, self.stop());
    if (changed == upgrade_result::lost) return self.note("lost the lock");
    self.note(changed == upgrade_result::upgraded ? "upgraded" : "not upgraded");
    self.holds_and_releases(held, {{"it"}, changed == upgrade_result::upgraded ? mode::exclusive : mode::shared});
}

void write_then_read(worker& self) {
    const auto lock = the_shared_mutex(self);
    auto held = lock.try_acquire_for(long_wait, self.stop());
    if (held.empty()) return self.gives_up();
    self.holds_until_next_request(held, {{"it"}});
    if (!lock.downgrade(held)) return self.note("lost the lock");
    self.holds_and_releases(held, {{"it"}, mode::shared});
}

// Each letter is a client: R and W try once to read or write, r and w wait, u upgrades and d downgrades.
scenario clients(const std::string& letters, const std::string& faults = {}, fault_budget budget = {}) {
    static const std::map<char, body> bodies{{'R', try_to_read}, {'W', try_to_write},    {'r', read},
                                             {'w', write},       {'u', read_then_write}, {'d', write_then_read}};
    scenario result{.name = "shared_mutex, clients " + letters + faults, .clients = {}, .faults = budget};
    for (const char letter : letters)
        result.clients.push_back(bodies.at(letter));
    result.permits = "lock:thing";
    result.is_free = [letters](testing::raw_client& raw, std::size_t client, bool holds) {
        const auto holders = live_holders(raw, "lock:thing");
        const bool reads = !holds && std::string{"Rru"}.find(letters[client]) != std::string::npos;
        if (!reads) return holders.size() == (holds ? 1U : 0U);  // a waiting holder is upgrading
        return holders.empty() || holders[0].text.find("|w|") == std::string::npos;
    };
    return result;
}

TEST_F(InterleavedSharedMutex, HasReadersOrOneWriter) {
    expect_no_violation(clients("RRW"));
    expect_no_violation(clients("RWW"));
    expect_no_violation(clients("RW", ", one fault", one_fault));
}

TEST_F(InterleavedSharedMutex, IsGrantedToEveryWaiter) {
    expect_no_violation(clients("rrw"));
    expect_no_violation(clients("rww"));
}

TEST_F(InterleavedSharedMutex, UpgradesAndDowngradesAtomically) {
    expect_no_violation(clients("urw"));
    expect_no_violation(clients("drw"));
    for (const auto* const two : {"ur", "uu", "dw"})
        expect_no_violation(clients(two, ", one fault", one_fault));
}

// The readers behind a writer that gives up are admitted at once.
TEST_F(InterleavedSharedMutex, IsNotKeptByACanceledWaiter) {
    expect_no_violation(clients("rwr", ", a cancellation", {{action::stop}}));
    expect_no_violation(clients("urw", ", a cancellation", {{action::stop}}));
}

// An upgrade reuses the reader's owner token, so it may receive a notification that was meant for the reader.
TEST_F(InterleavedSharedMutex, SurvivesLostLateAndRepeatedNotifications) {
    expect_no_violation(clients("uw", ", notification faults", notification_faults));
    expect_no_violation(clients("urw", ", a repeated notification", {{action::repeated_notification}}));
}

TEST_F(InterleavedSharedMutex, SurvivesFaultsWhileWaiting) {
    expect_no_violation(clients("rw", ", one fault", one_fault));
    expect_no_violation(clients("ww", ", one fault", one_fault));
    for (const auto* const letters : {"rwrw", "uudw"}) {
        expect_no_violation_in_a_sample(clients(letters, ", four faults", four_faults));
        expect_no_violation_in_a_sample(without_notifications(clients(letters, ", four faults", four_faults)));
    }
}

}  // namespace
}  // namespace tranca::interleave
