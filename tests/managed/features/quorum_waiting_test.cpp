// Tests waiting for a quorum_mutex: notifications, cancellation, split votes and resource usage.
#include <tranca/managed/detail/runtime/lock.hpp>

#include "managed/features/quorum_fixture.hpp"
#include "managed/support/event_loop.hpp"

namespace tranca::testing {
namespace {

class QuorumWait : public quorum_fixture {
protected:
    static std::size_t subscribed_waiters_at(std::size_t number) {
        auto raw = node(number).raw();
        return subscribed_waiters(raw);
    }

    /// Waits until one of the three masters has `count` subscribed waiters, and returns its index.
    static std::size_t master_with_waiters(std::size_t count) {
        std::size_t number = 0;
        EXPECT_TRUE(eventually(generous_timeout, [&] { return subscribed_waiters_at(++number %= 3) == count; }));
        return number;
    }
};

// Two threads and a coroutine all wait on the only master, so each holder must wake the next.
TEST_F(QuorumWait, SleepsUntilAReleaseWakesIt) {
    const quorum_clients holder{urls(1)}, third{urls(1)};
    auto held = holder.lock(quorum_with_ttl(60s)).acquire();
    std::atomic<int> served = 0;
    const auto wait = [&] { served += quorum_clients{urls(1)}.lock().try_acquire_for(30s).empty() ? 0 : 1; };
    const std::jthread first{wait}, second{wait};
    event_loop events;
    async::acquire(third.lock(), 30s, events.executor(), [&](auto, async::guard got) { served += got ? 1 : 0; });
    auto raw = node(0).raw();
    ASSERT_TRUE(eventually(generous_timeout, [&] { return subscribed_waiters(raw) == 3; }));
    raw.reset_stats();
    EXPECT_TRUE(throughout(2s, [&] { return served == 0; }));
    EXPECT_LT(raw.calls("evalsha"), 3 * 15);  // Each waiter retries all masters after 0.25, 0.5, 1 and 2 s.
    held.release();
    EXPECT_TRUE(events.run_until(1'500ms, [&] { return served == 3; }));
}

TEST_F(QuorumWait, ContinuesIfTheMasterItWaitsOnFreezes) {
    const quorum_clients others{urls(3)};
    auto held = held_on_all(others.lock(quorum_with_ttl(60s)), 3);
    std::jthread waiter{[&] { EXPECT_TRUE(mine.lock().try_acquire_for(60s)); }};
    const auto silence = frozen(node(master_with_waiters(1)));
    const stopwatch since_release;
    held.release();
    waiter.join();
    EXPECT_LT(since_release.elapsed(), 10s);
}

// Cancellation must not wait for the 20 s quorum timeout.
TEST_F(QuorumWait, EndsImmediatelyOnAStopRequestOrClientDestruction) {
    auto own = std::make_unique<quorum_clients>(urls(3));
    const auto lock = own->lock(quorum_with_ttl(30s, 20s));
    static_cast<void>(held_on_all(lock, 3).release());
    const std::array silence{frozen(node(0)), frozen(node(1))};
    std::stop_source stop;
    const stopwatch since_start;
    {
        const auto stopping = call_after(100ms, [&] { stop.request_stop(); });
        EXPECT_TRUE(lock.try_acquire_for(60s, stop.get_token()).empty());
    }
    const auto closing = call_after(100ms, [&] { own.reset(); });
    EXPECT_TRUE(fails_with(errc::stopped, [&] { return lock.acquire(); }));
    EXPECT_LT(since_start.elapsed(), 5s);
}

// Clients that start simultaneously split the votes, which must not turn into a livelock.
TEST_F(QuorumWait, ResolvesSplitVotes) {
    constexpr int contenders = 8;
    constexpr int rounds = 10;
    critical_section section{node(4)};
    std::vector<std::jthread> threads;
    for (int i = 0; i < contenders; ++i)
        threads.emplace_back([&] {
            const quorum_clients own{urls(4)};  // An even number of masters splits more often.
            for (int round = 0; round < rounds; ++round) {
                const auto held = own.lock(quorum_with_ttl(30s)).try_acquire_for(60s);
                if (!held) return;
                section.enter_and_leave();
            }
        });
    threads.clear();
    EXPECT_EQ(section.entries(), std::size_t{contenders * rounds});
}

TEST_F(QuorumWait, LeaksNoResourcesWithAFrozenMaster) {
    const auto descriptors_before = open_descriptors();
    {
        const quorum_clients own{urls(3)};
        const auto cycle = [lock = own.lock()] { EXPECT_TRUE(lock.try_acquire_for(generous_timeout)); };
        for (int i = 0; i < 10; ++i)
            cycle();
        const auto silence = frozen(node(0));
        const auto descriptors = open_descriptors();
        const auto threads = thread_count();
        for (int i = 0; i < 500; ++i)
            cycle();
        EXPECT_LE(open_descriptors(), descriptors + 20);
        EXPECT_LE(thread_count(), threads + 2);
    }
    EXPECT_TRUE(eventually(generous_timeout, [&] { return open_descriptors() <= descriptors_before; }));
}

TEST_F(QuorumWait, FirstWaitOfAClientSurvivesABriefFreeze) {
    auto all = urls(3);
    for (auto& url : all)
        url += "?command_timeout=20s";
    const quorum_clients own{all};
    std::optional silence{std::array{frozen(node(0)), frozen(node(1))}};
    const auto thawing = call_after(400ms, [&] { silence.reset(); });
    EXPECT_TRUE(own.lock(quorum_with_ttl(30s, 50ms)).acquire());
}

// The test checks the queue instead of the grants, because a waiter that retries all masters during a handover may
// overtake.
TEST_F(QuorumWait, WaitersQueueOnOneMasterInOrderHoweverTheyListTheMasters) {
    const std::array<quorum_clients, 4> processes{
        quorum_clients{urls(3)}, quorum_clients{{node(2).url(), node(1).url(), node(0).url()}},
        quorum_clients{{node(1).unix_url(), node(2).unix_url(), node(0).unix_url()}},
        quorum_clients{{node(2).unix_url(), node(0).url(), node(1).unix_url()}}};
    auto held = held_on_all(mine.lock(quorum_with_ttl(60s)), 3);
    std::vector<std::jthread> waiters;
    std::size_t master = 0;
    for (const auto& process : processes) {
        auto options = quorum_with_ttl();
        options.label = std::to_string(waiters.size());
        waiters.emplace_back([lock = process.lock(options)] { EXPECT_TRUE(lock.try_acquire_for(60s)); });
        master = master_with_waiters(waiters.size());
    }
    std::string labels;
    for (const auto& ticket : node(master).checked_command({"ZRANGE", helper_key(lock_key, "queue"), "0", "-1"}).items)
        labels += ticket.text.back();
    EXPECT_EQ(labels, "0123");
    held.release();
}

TEST_F(QuorumWait, StaleKeyOnTheFirstMasterDoesNotBlockWaiters) {
    const quorum_clients others{urls(3)};
    auto held = held_on_all(others.lock(quorum_with_ttl(60s)), 3);
    auto waiter = std::async(std::launch::async, [&] { return mine.lock().try_acquire_for(generous_timeout); });
    const auto first = master_with_waiters(1);
    node(first).checked_command({"SET", lock_key, std::string(token::size, 'f') + "-crashed", "PX", "60000"});
    const stopwatch since_release;
    held.release();
    EXPECT_FALSE(waiter.get().empty());
    EXPECT_LT(since_release.elapsed(), 5s);
    EXPECT_TRUE(mine.lock().try_acquire_for(generous_timeout));
}

TEST_F(QuorumWait, DoesNotKeepARestartedMasterFromTheHolder) {
    const quorum_clients others{urls(3)};
    auto options = quorum_with_ttl(60s);
    options.renew_every = 2s;
    const auto held = held_on_all(others.lock(options), 3);
    const auto holder_value = value(0);
    const std::jthread waiter{[&](const std::stop_token& stop) {
        EXPECT_TRUE(mine.lock(quorum_with_ttl(3s, 200ms)).try_acquire_for(60s, stop).empty());
    }};
    const auto first = master_with_waiters(1);
    node(first).checked_command({"DEL", lock_key});
    EXPECT_TRUE(eventually(generous_timeout, [&] { return value(first) == holder_value; }));
    EXPECT_TRUE(held);
}

TEST_F(QuorumWait, IncreasesItsTimeoutForDistantMasters) {
    std::deque<tcp_proxy> links;
    std::vector<std::string> distant_urls;
    for (std::size_t i = 0; i < 3; ++i) {
        links.emplace_back(node(i).tcp()).delay_replies(120ms);
        distant_urls.push_back(links.back().url());
    }
    const quorum_clients distant{distant_urls};
    const auto lock = distant.lock(quorum_with_ttl(10s, 50ms));
    EXPECT_TRUE(lock.try_acquire_for(generous_timeout));
    EXPECT_TRUE(fails_with(errc::timeout, [&] { return lock.try_acquire(); }));
}

// The near client tries again before the notification reaches the distant one, and finds all other masters free.
TEST_F(QuorumWait, DistantWaiterIsNotStarvedByANearClient) {
    std::deque<tcp_proxy> links;
    std::vector<std::string> distant_urls;
    for (std::size_t i = 0; i < 3; ++i) {
        links.emplace_back(node(i).tcp()).delay_requests(10ms);
        distant_urls.push_back(links.back().url());
    }
    const quorum_clients distant{distant_urls};
    const auto options = quorum_with_ttl(5s);  // With this TTL, a waiter keeps a master's grant for 500 ms.
    auto held = held_on_all(mine.lock(options), 3);
    std::atomic<bool> is_served = false;
    const std::jthread waiter{
        [&](const std::stop_token& stop) { is_served = !distant.lock(options).try_acquire_for(60s, stop).empty(); }};
    master_with_waiters(1);
    int overtakings = 0;
    for (; !is_served && overtakings < 6; ++overtakings) {
        held.release();
        held = mine.lock(options).acquire();
        static_cast<void>(eventually(1s, [&] { return is_served.load(); }));  // Holds the lock for up to a second.
    }
    EXPECT_LE(overtakings, 3);
}

// The holder has lost the first master, so every waiter is granted that master in turn and considers itself next. After
// another master dies they need both remaining ones, where they are queued in different orders.
TEST_F(QuorumWait, WaitersQueuedInDifferentOrdersAcquireDespiteADeadMaster) {
    const auto options = quorum_with_ttl(3s, 200ms);
    auto held = held_on_all(mine.lock(quorum_with_ttl(60s)), 3);
    std::vector<std::jthread> waiters;
    for (int i = 0; i < 5; ++i)
        waiters.emplace_back([&] { EXPECT_TRUE(quorum_clients{urls(3)}.lock(options).try_acquire_for(30s)); });
    const auto first = master_with_waiters(5);
    client first_client{node(first).url()};
    run_idempotent(state_of(first_client),
                   lease_of(held)->context().commands_of().release(lease_of(held)->owner(first)));
    const auto queue = helper_key(lock_key, "queue");
    EXPECT_TRUE(eventually(generous_timeout, [&] {
        return node((first + 1) % 3).checked_command({"ZCARD", queue}).integer >= 3;
    }));
    node((first + 2) % 3).sigkill();
    held.release();
}

// The waiter wins two masters while it is queued on the third. The default options suffice, because a wait increases
// its timeout as needed.
TEST_F(QuorumWait, ReleaseAfterWithdrawsTheTicketOnTheThirdMaster) {
    const quorum_clients others{urls(3)};
    std::vector<guard> rivals;
    for (std::size_t i = 0; i < 3; ++i) {
        node(i).checked_command({"SET", helper_key(lock_key, "rank"), std::to_string(i)});
        rivals.push_back(mutex{others[i], "thing"}.acquire());
    }
    const auto has_waiter = [](std::size_t number) {
        return node(number)
                   .checked_command({"EXISTS", helper_key(lock_key, "queue"), helper_key(lock_key, "tickets")})
                   .integer > 0;
    };
    auto waiter = std::async(std::launch::async, [&] { return mine.lock({}).try_acquire_for(3 * generous_timeout); });
    EXPECT_TRUE(eventually(generous_timeout, [&] { return has_waiter(0); }));
    rivals[0].release();
    EXPECT_TRUE(eventually(generous_timeout, [&] { return has_waiter(1); }));
    rivals[2].release();
    EXPECT_EQ(waiter.get().release_after(1h), release_result::released);
    EXPECT_TRUE(eventually(max_ticket_ttl / 2, [&] { return !has_waiter(1); }));
    rivals[1].release();
    EXPECT_FALSE(exists(1));
}

// Only the first wait after a handover begins in the queue of the first master, which may have restarted.
TEST_F(QuorumWait, TriesAllMastersFirstAfterAFailedWait) {
    const quorum_clients others{urls(3)};
    const auto lock = mine.lock();
    auto held = held_on_all(others.lock(), 3);
    auto handed_over = std::async(std::launch::async, [&] { return !lock.try_acquire_for(generous_timeout).empty(); });
    master_with_waiters(1);
    held.release();
    ASSERT_TRUE(handed_over.get());
    held = held_on_all(others.lock(), 3);
    EXPECT_TRUE(lock.try_acquire_for(50ms).empty());
    EXPECT_FALSE(lock_of(lock)->context().queue().is_contended());
}

TEST_F(QuorumWait, RespectsItsDeadlineIfTheMasterItWaitsOnFreezes) {
    auto all = urls(3);
    for (auto& url : all)
        url += "?command_timeout=60s";
    const quorum_clients patient{all};
    const auto held = held_on_all(mine.lock(), 3);
    auto wait = std::async(std::launch::async, [&] { return patient.lock().try_acquire_for(5s).empty(); });
    const auto silence = frozen(node(master_with_waiters(1)));
    EXPECT_EQ(wait.wait_for(30s), std::future_status::ready);
}

}  // namespace
}  // namespace tranca::testing
