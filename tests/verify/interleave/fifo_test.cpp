// Searches the interleavings of fifo_lock and read_write_lock. A worker has only one context, so it never sends BLPOP.
#include "verify/interleave/interleave_fixture.hpp"

namespace tranca::interleave {
namespace {

const std::string helper_prefix = "lock:thing:{lock:thing}:";

// A fixed pause has no jitter, and a short TTL limits the number of polls behind a crashed holder.
const lock_options steady_polls{.ttl = 3s, .poll = 500ms, .max_poll = 500ms};

// Lets 10 microseconds pass for the clients and the queue, because all waits would otherwise begin at the same time.
void arrive_after_the_others(worker& self) {
    advance_virtual_clock(10us);
    const auto queue = helper_prefix + "waiters";
    for (const auto& ticket : self.raw().checked_command({"ZRANGE", queue, "0", "-1"}).items)
        self.raw().checked_command({"ZINCRBY", queue, "-0.01", ticket.text});
}

template <class Lock>
constexpr mode mode_of = std::is_same_v<Lock, read_lock> ? mode::shared : mode::exclusive;

template <class Lock>
void waits_for(worker& self) {
    arrive_after_the_others(self);
    hold_when_free(self, Lock{self.redis(), "thing", steady_polls}, mode_of<Lock>);
}

template <class Lock>
void tries(worker& self) {
    hold_if_free(self, Lock{self.redis(), "thing", steady_polls}, mode_of<Lock>);
}

scenario queue_scenario(const std::string& name, std::vector<body> clients, fault_budget faults = {}) {
    auto result = lock_scenario(name, std::move(clients), faults);
    result.permits = helper_prefix + "readers";
    result.tickets = {helper_prefix + "waiters", helper_prefix + "waiters-seen"};
    if (!faults.kinds.empty()) return result;
    result.violation_at_end = [](testing::raw_client& raw) {
        for (const auto& key : raw.keys())
            if (key != helper_prefix + "fences") return key + " is left behind";
        return std::string{};
    };
    return result;
}

class InterleavedQueue : public Interleaved {
protected:
    // Returns a client that waits for the lock, and checks that it has overtaken nobody.
    //
    // A client's second request takes its ticket, whose place is late by the time that the request was in flight. The
    // third one corrects that, because a poll is sent and executed in the same step.
    template <class Lock>
    body in_order() {
        return [this](worker& self) {
            arrive_after_the_others(self);
            std::set<const worker*> had_ticket;
            for (const auto& earlier : waiting_)
                if (earlier.client->request_count() >= 2) had_ticket.insert(earlier.client);
            waiting_.push_back({&self, mode_of<Lock>});
            auto held = Lock{self.redis(), "thing", steady_polls}.try_acquire_for(long_wait, self.stop());
            const auto own = std::ranges::find(waiting_, &self, &arrival::client);
            const bool has_overtaken = std::any_of(waiting_.begin(), own, [&](const arrival& earlier) {
                const bool is_ahead = had_ticket.contains(earlier.client) || earlier.client->request_count() >= 3;
                return is_ahead && (earlier.how == mode::exclusive || mode_of<Lock> == mode::exclusive);
            });
            waiting_.erase(own);
            if (held.empty()) return self.gives_up();
            if (has_overtaken) throw std::logic_error{self.letter() + " overtakes a waiter"};
            self.holds_and_releases(held, {{"it"}, mode_of<Lock>});
        };
    }

private:
    struct arrival {
        const worker* client;
        mode how;
    };

    std::vector<arrival> waiting_;
};

TEST_F(InterleavedQueue, IsNeededBecauseAWaiterForAFencedLockCanBeOvertaken) {
    expect_violation(queue_scenario("fenced_lock, order", times(3, in_order<fenced_lock>()), {{action::timer}}),
                     "overtakes a waiter");
}

TEST_F(InterleavedQueue, FifoLockServesWaitersInOrder) {
    auto setup = queue_scenario("fifo_lock, order", times(3, in_order<fifo_lock>()));
    setup.symmetric = true;
    expect_no_violation(setup);
    setup.name = "fifo_lock, order with an early poll";
    setup.faults = {{action::timer}};
    expect_no_violation(setup);
}

// B arrives before C, but its ticket is in flight for half a second.
TEST_F(InterleavedQueue, DelayedTicketGetsItsPlaceOnlyWhenItIsRenewed) {
    const auto setup =
        queue_scenario("fifo_lock, a delayed ticket", times(3, waits_for<fifo_lock>), {{action::timer}, 2});
    expect_holders(setup, "A B C C t B A C", "ACB");
    expect_holders(setup, "A B C C t B t B A C", "ABC");
}

TEST_F(InterleavedQueue, ReadersAndWritersDoNotOvertakeEachOther) {
    const auto reader = in_order<read_lock>();
    const auto writer = in_order<fifo_lock>();
    expect_no_violation(queue_scenario("two readers and a writer, order", {reader, reader, writer}));
    expect_no_violation(queue_scenario("a reader and two writers, order", {reader, writer, writer}));
}

TEST_F(InterleavedQueue, FifoLockIsHeldByOneDespiteFaults) {
    auto setup = queue_scenario("fifo_lock, one fault", times(2, waits_for<fifo_lock>), one_fault);
    setup.symmetric = true;
    expect_no_violation(setup);
    expect_no_violation_in_a_sample(queue_scenario("fifo_lock and fenced_lock, two faults",
                                                   {waits_for<fifo_lock>, waits_for<fifo_lock>, tries<fenced_lock>},
                                                   two_faults));
}

TEST_F(InterleavedQueue, ReadersExcludeAllOtherLocksDespiteFaults) {
    const body reader = waits_for<read_lock>;
    const body writer = waits_for<fifo_lock>;
    expect_no_violation(queue_scenario("read_write_lock, one fault", {reader, writer}, one_fault));
    expect_no_violation_in_a_sample(queue_scenario("read_write_lock and px_lock, two faults",
                                                   {reader, reader, writer, tries<px_lock>}, two_faults));
}

TEST_F(InterleavedQueue, ReadersShareTheLock) {
    expect_holders(queue_scenario("readers", times(3, tries<read_lock>)), "A B C", "ABC");
}

TEST_F(InterleavedQueue, FreeLockIsBusyAfterAWaiterHasCrashed) {
    const auto setup = queue_scenario("fifo_lock, a crashed waiter",
                                      {tries<fifo_lock>, waits_for<fifo_lock>, tries<fifo_lock>, waits_for<fifo_lock>},
                                      {{action::crash}});
    expect_holders(setup, "A B B B! A C D", "AD");
}

}  // namespace
}  // namespace tranca::interleave
