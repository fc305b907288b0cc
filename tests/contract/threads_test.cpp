// Primitives, guards and lockables shared by threads.
#include "contract/contract.hpp"

namespace tranca::testing {
namespace {

constexpr std::size_t worker_count = 6;

/// Runs `work(number)` on that many threads and waits for them.
void on_threads(const std::function<void(std::size_t)>& work, std::size_t count = worker_count) {
    std::vector<std::jthread> threads;
    for (std::size_t i = 0; i < count; ++i)
        threads.emplace_back([&work, i] { work(i); });
}

class SharedByThreads : public contract {};
OVER_SAMPLE(SharedByThreads);

TEST_P(SharedByThreads, AGuardIsReleasedByExactlyOneOfThem) {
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

TEST_P(SharedByThreads, AClientMayBeDestroyedDuringTheirWaits) {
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

// Half of the threads use another client. So a lock goes from thread to thread, and by the server from client to client.
class ManyThreads : public contract {
protected:
    [[nodiscard]] acquirable make_for(std::size_t worker, const lock_settings& how = {}) const {
        return make_on(worker % 2 == 0 ? redis : other_, how);
    }

private:
    const clients other_ = connect();
};
OVER_SAMPLE_WHERE(subject.is_exact, ManyThreads);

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
            const auto entries = section.entries();  // so that some connections live long enough to be used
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
OVER_PRIMITIVES_WHERE(subject.is_sample, WatchedByThreads);

// Timers, notifiers, releases and destructions of guards and clients in every order.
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
                // On a busy machine the lease is over when its reply comes.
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
