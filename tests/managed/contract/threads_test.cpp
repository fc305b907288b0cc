// Tests primitives, guards and lockables that are shared between threads.
#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

constexpr std::size_t worker_count = 6;

/// Runs `work(index)` on `count` threads and joins them.
void on_threads(const std::function<void(std::size_t)>& work, std::size_t count = worker_count) {
    std::vector<std::jthread> threads;
    for (std::size_t i = 0; i < count; ++i)
        threads.emplace_back([&work, i] { work(i); });
}

class SharedByThreads : public contract {};
INSTANTIATE_FOR_SAMPLE(SharedByThreads);

TEST_P(SharedByThreads, ExactlyOneThreadReleasesAGuard) {
    for (int i = 0; i < 20; ++i) {
        auto held = make().acquire();
        std::atomic<int> released{0};
        on_threads([&](std::size_t worker) {
            if (worker % 3 == 0) static_cast<void>(held.extend());
            static_cast<void>(static_cast<bool>(held));
            static_cast<void>(held.lost().stop_requested());
            if (held.release() == release_result::released) ++released;
        });
        EXPECT_EQ(released, 1);
        EXPECT_EQ(holders(), 0);
    }
    EXPECT_EQ(events.size(), 0u) << events.text();
}

TEST_P(SharedByThreads, ClientMayBeDestroyedWhileThreadsWait) {
    std::mt19937_64 random{seed("closing")};
    occupy();
    for (int round = 0; round < 10; ++round) {
        std::optional closing{connect()};
        const auto primitive = make_on(*closing);
        std::atomic<int> stopped{0};
        std::vector<std::jthread> waiters;
        for (std::size_t i = 0; i < worker_count; ++i)
            waiters.emplace_back([&] {
                if (fails_with(errc::stopped, [&] { return primitive.acquire(); })) ++stopped;
            });
        std::this_thread::sleep_for(std::chrono::microseconds{random() % 3'000});
        closing.reset();
        waiters.clear();
        EXPECT_EQ(stopped, static_cast<int>(worker_count));
    }
    EXPECT_TRUE(is_foreign());
}

// Half of the threads use a second client, so that the lock changes hands both locally and through the server.
class ManyThreads : public contract {
protected:
    [[nodiscard]] acquirable make_for(std::size_t worker, const lock_settings& settings = {}) const {
        return make_on(worker % 2 == 0 ? redis : other_, settings);
    }

private:
    const clients other_ = connect();
};
INSTANTIATE_FOR_SAMPLE_WHERE(subject.has_bounded_holders, ManyThreads);

TEST_P(ManyThreads, HoldALockableOneAtATime) {
    std::array locks{lockable{make_for(0)}, lockable{make_for(1)}};
    critical_section section{masters.front().server};
    on_threads([&](std::size_t worker) {
        for (int i = 0; i < 20; ++i) {
            const std::scoped_lock held{locks[worker % 2]};
            section.enter_and_leave();
        }
    });
}

TEST_P(ManyThreads, NeverExceedTheLimit) {
    critical_section section{masters.front().server, subject.has_limit ? 2 : 1};
    on_threads([&](std::size_t worker) {
        const auto primitive = make_for(worker, {.limit = 2});
        for (int i = 0; i < 20; ++i) {
            const auto held = primitive.try_acquire_for(60s);
            ASSERT_TRUE(held);
            section.enter_and_leave();
        }
    });
}

TEST_P(ManyThreads, ExcludeEachOtherWhileConnectionsAreKilled) {
    critical_section section{masters.front().server};
    const std::jthread killer{[&](const std::stop_token& stop) {
        while (!stop.stop_requested()) {
            kill_all_connections();
            // Waiting for progress lets some connections live long enough to be used.
            const auto entries = section.entries();
            static_cast<void>(
                eventually(generous_timeout, [&] { return stop.stop_requested() || section.entries() > entries; }));
        }
    }};
    on_threads([&](std::size_t worker) {
        const auto primitive = make_for(worker);
        for (int i = 0; i < 10; ++i) {
            const auto held = primitive.try_acquire_for(60s);
            ASSERT_TRUE(held);
            section.enter_and_leave();
        }
    });
}

using LockablesOfTwoNames = redis_fixture;

TEST_F(LockablesOfTwoNames, AreLockedInAnyOrderWithoutADeadlock) {
    const client redis{server.url()};
    lockable one{mutex{redis, "one"}};
    lockable two{mutex{redis, "two"}};
    critical_section section{server};
    on_threads([&](std::size_t worker) {
        for (int i = 0; i < 20; ++i) {
            const std::scoped_lock both{worker % 2 == 0 ? one : two, worker % 2 == 0 ? two : one};
            section.enter_and_leave();
        }
    });
}

class WatchedByThreads : public contract {};
INSTANTIATE_FOR_ALL_WHERE(subject.is_sample, WatchedByThreads);

// Random delays make timers, loss callbacks, releases and the destruction of guards and clients race with each other.
TEST_P(WatchedByThreads, GuardsMayBeDestroyedWhileTheirLeasesEnd) {
    std::atomic<int> grants{0};
    on_threads([&](std::size_t worker) {
        std::mt19937_64 random{seed("loss " + std::to_string(worker))};
        const lock_settings brief{.name = "thing" + std::to_string(worker), .ttl = 12ms, .renew_every = 0ms};
        for (int i = 0; i < 10; ++i) {
            event_log log;
            {
                const auto own = connect("", log.options());
                guard held;
                // On a busy machine, the lease may expire before the reply arrives.
                if (thrown_by([&] { held = make_on(own, brief).try_acquire_for(1s); })) continue;
                ++grants;
                const loss_watch loss{held};
                std::this_thread::sleep_for(std::chrono::microseconds{random() % 20'000});
                if (i % 2 == 0) held.release();
                held = {};
            }
            EXPECT_LE(log.count(event::kind::lease_lost), 1) << log.text();
        }
    });
    EXPECT_GT(grants, 0);
}

}  // namespace
}  // namespace tranca::testing
