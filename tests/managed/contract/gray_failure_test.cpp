// Tests that a slow or stalled thread, callback or client does not harm the healthy ones.
#include <tranca/managed/detail/util/scope_exit.hpp>

#include "managed/contract/contract.hpp"
#include "support/sleeping_thread.hpp"

namespace tranca::testing {
namespace {

/// Blocks every thread that calls it, until it is opened or the test ends.
class blocker {
public:
    ~blocker() { open(); }

    [[nodiscard]] auto function() const {
        return [shared = shared_](const auto&...) {
            ++shared->blocked;
            shared->is_open.wait(false);
        };
    }
    [[nodiscard]] int blocked() const { return shared_->blocked; }
    void open() {
        shared_->is_open = true;
        shared_->is_open.notify_all();
    }

private:
    struct state {
        std::atomic<int> blocked = 0;
        std::atomic<bool> is_open = false;
    };
    std::shared_ptr<state> shared_ = std::make_shared<state>();
};

class GrayFailure : public contract_with_proxies {
protected:
    const lock_settings renewed_often{.name = "renewed", .renew_every = 100ms};

    /// Flushes repeatedly, because a quorum's renewal may restore one master before the next one is flushed.
    [[nodiscard]] bool flush_until(const std::function<bool()>& condition) {
        return eventually(generous_timeout, [&] {
            flush();
            return condition();
        });
    }

    [[nodiscard]] static bool is_renewed(const guard& held) {
        const auto end = held.safe_until() + 300ms;
        return eventually(5s, [&] { return held.safe_until() > end; });
    }
};
INSTANTIATE_FOR_SAMPLE(GrayFailure);

TEST_P(GrayFailure, StalledWaiterDoesNotDelayOtherThreads) {
    const auto others = connect();
    const auto taken = rival_on(others).acquire();
    std::stop_source stop;
    sleeping_thread waiter{[&] { EXPECT_TRUE(make().try_acquire_for(60s, stop.get_token()).empty()); }};
    const fault ends_the_wait{[&] { stop.request_stop(); }};
    ASSERT_TRUE(wait_for_subscribed_waiter() && waiter.wait_until_blocked());
    const auto stall = waiter.stalled();
    const auto held = make(renewed_often).try_acquire();
    ASSERT_TRUE(held);
    EXPECT_TRUE(is_renewed(held));
}

client_options on_failure(const std::function<void()>& handler) {
    return {.on_event = [handler](const event& happening) {
        if (is_failure(happening.type)) handler();
    }};
}

TEST_P(GrayFailure, SlowHandlerOrExecutorDoesNotDelayRenewal) {
    for (const bool blocks_handler : {true, false}) {
        blocker slow;
        const auto own = connect("", {.on_event = [blocks_handler, block = slow.function()](const event& happening) {
                                     if (blocks_handler && happening.type == event::kind::renewed) block();
                                 }});
        const scope_exit unblock{[&] { slow.open(); }};
        const auto held = make_on(own, renewed_often).acquire();
        const auto executor = [block = slow.function()](const std::function<void()>& work) { block(), work(); };
        if (!blocks_handler) async::acquire(make_on(own), 0ms, executor, [](const auto&, auto) {});
        ASSERT_TRUE(eventually(generous_timeout, [&] { return slow.blocked() > 0; }));
        EXPECT_TRUE(is_renewed(held)) << blocks_handler;
    }
}

TEST_P(GrayFailure, SlowCallbacksDoNotDelayOtherLossReports) {
    constexpr int count = 12;
    blocker slow;
    const auto own = connect("", on_failure(slow.function()));
    std::vector<guard> guards;
    std::deque<std::stop_callback<std::function<void()>>> callbacks;
    for (int i = 0; i < count; ++i) {
        guards.push_back(make_on(own, {.name = "thing" + std::to_string(i), .renew_every = 100ms}).acquire());
        callbacks.emplace_back(guards.back().lost(), slow.function());
    }
    EXPECT_TRUE(flush_until([&] { return slow.blocked() >= count; }));
    slow.open();
}

TEST_P(GrayFailure, SlowEventHandlerDoesNotDelayCompletions) {
    std::atomic<bool> has_completed = false;
    blocker slow;
    const auto own = connect("", on_failure(slow.function()));
    auto held = make_on(own, renewed_often).acquire();
    EXPECT_TRUE(flush_until([&] { return slow.blocked() > 0; }));
    async::acquire(
        make_on(own), 0ms, [](const auto& work) { work(); }, [&](const auto&, auto) { has_completed = true; });
    EXPECT_TRUE(eventually(generous_timeout, [&] { return has_completed.load(); }));
    slow.open();
}

TEST_P(GrayFailure, WaiterWhoseRepliesAreLostDoesNotKeepTheLock) {
    const lock_settings brief{.ttl = 2s};
    const auto slow = connect_through_proxies(short_timeouts);
    static_cast<void>(make_on(slow, brief).try_acquire_for(generous_timeout));
    drain(slow);
    for (auto& proxy : proxies)
        proxy.black_hole(direction::to_client);
    reset_stats();
    const std::jthread waiter{[&](const std::stop_token& stop) {
        static_cast<void>(thrown_by([&] { return make_on(slow, brief).try_acquire_for(60s, stop); }));
    }};
    ASSERT_TRUE(eventually(generous_timeout, [&] { return holders() == 1; }));
    EXPECT_TRUE(rival(brief).try_acquire_for(4 * brief.ttl));
}

TEST_P(GrayFailure, AcquireThatArrivesAfterItsReleaseIsReleasedAgain) {
    const auto slow = connect_through_proxies(short_timeouts);
    const auto lock = make_on(slow, {.ttl = 60s});
    static_cast<void>(lock.try_acquire_for(generous_timeout));
    drain(slow);
    for (auto& proxy : proxies)
        proxy.hold(any_command());
    EXPECT_TRUE(thrown_by([&] { return lock.try_acquire(); }));
    ASSERT_TRUE(eventually_on_majority([](tcp_proxy& proxy) { return proxy.connections_seen() > 1; }));
    // This request is ordered after the release.
    EXPECT_TRUE(make_on(slow, {.name = "other"}).try_acquire_for(generous_timeout));
    monitor_reader monitor{masters.front().server};
    for (auto& proxy : proxies)
        proxy.forward_held();
    ASSERT_TRUE(eventually(generous_timeout, [&] { return !monitor.take().empty(); }));
    EXPECT_TRUE(eventually(30s, [&] { return holders() == 0; }));
}

}  // namespace
}  // namespace tranca::testing
