// The readers/writer lock in every order of two to four clients' steps, with faults.
#include "interleave/interleave_fixture.hpp"

namespace tranca::interleave {
namespace {

using InterleavedSharedMutex = Interleaved;

shared_mutex the_shared_mutex(worker& me) { return {me.redis(), "thing", {.lease = long_lease}}; }
void try_to_write(worker& me) { hold_if_free(me, the_shared_mutex(me)); }
void try_to_read(worker& me) { hold_if_free(me, the_shared_mutex(me).shared(), mode::shared); }
void write(worker& me) { hold_when_free(me, the_shared_mutex(me)); }
void read(worker& me) { hold_when_free(me, the_shared_mutex(me).shared(), mode::shared); }

void read_then_write(worker& me) {
    const auto lock = the_shared_mutex(me);
    auto held = lock.shared().try_acquire_for(long_ttl, me.stop());
    if (held.busy()) return me.gives_up();
    me.holds({{"it"}, mode::shared, held.fence()});
    const auto changed = lock.try_upgrade_for(held, long_ttl, me.stop());
    if (changed == upgrade_result::lost) return me.note("has lost it");
    me.note(changed == upgrade_result::upgraded ? "may write" : "may not write");
    me.holds_and_releases(held, {{"it"}, changed == upgrade_result::upgraded ? mode::exclusive : mode::shared});
}

void write_then_read(worker& me) {
    const auto lock = the_shared_mutex(me);
    auto held = lock.try_acquire_for(long_ttl, me.stop());
    if (held.busy()) return me.gives_up();
    me.holds({{"it"}, mode::exclusive, held.fence()});
    if (!lock.downgrade(held)) return me.note("has lost it");
    me.holds_and_releases(held, {{"it"}, mode::shared});
}

// One letter a client: R and W try to read or write, r and w wait for it, u reads and then writes, d writes and then reads.
scenario clients(const std::string& letters, const std::string& faults = {}, fault_budget budget = {}) {
    static const std::map<char, body> bodies{{'R', try_to_read}, {'W', try_to_write},    {'r', read},
                                             {'w', write},       {'u', read_then_write}, {'d', write_then_read}};
    scenario made{.name = "shared_mutex, clients " + letters + faults, .clients = {}, .faults = budget};
    for (const char letter : letters)
        made.clients.push_back(bodies.at(letter));
    made.permits = {"lock:thing"};
    made.reservations = {"{lock:thing}:writers"};
    made.is_free = [letters](testing::raw_client& raw, std::size_t client, bool holds) {
        const auto holders = raw.must({"ZRANGEBYSCORE", "lock:thing", "2", "+inf"}).items;
        const bool reads = !holds && std::string{"Rru"}.find(letters[client]) != std::string::npos;
        if (!reads) return holders.size() == (holds ? 1U : 0U);  // a holder that waits, waits to upgrade
        const bool is_written = !holders.empty() && holders[0].text.find("|w|") != std::string::npos;
        return !is_written && raw.exists("{lock:thing}:writers") == 0;
    };
    return made;
}

TEST_F(InterleavedSharedMutex, HasReadersOrOneWriter) {
    expect_no_flaw(clients("RRW"));
    expect_no_flaw(clients("RWW"));
    expect_no_flaw(clients("RW", ", one fault", one_fault));
}

TEST_F(InterleavedSharedMutex, IsGrantedToEveryWaiter) {
    expect_no_flaw(clients("rrw", ", two requests at once", {.pairs = 1}));
    expect_no_flaw(clients("rww", ", two requests at once", {.pairs = 1}));
}

TEST_F(InterleavedSharedMutex, ChangesItsModeWithNobodyInBetween) {
    expect_no_flaw(clients("urw"));
    expect_no_flaw(clients("drw"));
    for (const auto* const two : {"ur", "uu", "dw"})
        expect_no_flaw(clients(two, ", one fault", one_fault));
}

// See the mutex's.
TEST_F(InterleavedSharedMutex, PassesOnTheWakeUpOfAWaiterThatIsStopped) {
    for (const auto* const three : {"wrr", "www", "urw"})
        expect_no_flaw_in_a_sample(clients(three, ", a stop at once", {.stops = 1, .pairs = 1}));
}

TEST_F(InterleavedSharedMutex, SurvivesFaultsWhileSomebodyWaits) {
    expect_no_flaw(clients("rw", ", one fault", one_fault));
    expect_no_flaw(clients("ww", ", one fault", one_fault));
    expect_no_flaw_in_a_sample(clients("rrw", ", one fault", one_fault));
    expect_no_flaw_in_a_sample(clients("rwrw", ", two faults", two_faults));
}

}  // namespace
}  // namespace tranca::interleave
