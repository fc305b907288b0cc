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

SUITE_OVER_EVERY_MODEL(SharedByThreads);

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
        std::optional<client> closing{std::in_place, url()};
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

SUITE_OVER_MODELS_WHERE(of.is_exact, ManyThreads);

TEST_P(ManyThreads, HoldALockableOneAtATime) {
    lockable lock{make({.ttl = 60s})};
    overlap_counter overlap{1};
    on_threads([&](std::size_t) {
        for (int i = 0; i < 20; ++i) {
            const std::scoped_lock held{lock};
            const overlap_scope inside{overlap};
        }
    });
    EXPECT_EQ(overlap.overruns(), 0u);
    EXPECT_EQ(overlap.entries(), worker_count * 20);
    EXPECT_EQ(lock.last_release(), release_result::released);
}

TEST_P(ManyThreads, NeverExceedTheLimit) {
    const auto primitive = make({.ttl = 60s, .limit = 3});
    overlap_counter overlap{of.has_limit ? 3u : 1u};
    on_threads([&](std::size_t) {
        for (int i = 0; i < 20; ++i) {
            auto held = primitive.try_acquire_for(60s);
            ASSERT_TRUE(held);
            const overlap_scope inside{overlap};
        }
    });
    EXPECT_EQ(overlap.overruns(), 0u);
}

TEST_P(ManyThreads, ExcludeEachOtherWhileConnectionsAreKilled) {
    const auto primitive = make({.ttl = 60s});
    overlap_counter overlap{1};
    std::atomic<bool> done{false};
    std::jthread killer{[&] {
        while (!done) {
            const auto entries = overlap.entries();
            kill_connections(server);
            std::this_thread::sleep_for(2ms);  // the pace of the killing
            // On a busy machine, no new connection would outlive that pause.
            static_cast<void>(eventually(100ms, [&] { return done || overlap.entries() > entries; }));
        }
    }};
    on_threads([&](std::size_t) {
        const deadline end{20s};
        for (int entered = 0; entered < 15 && !end.expired();) {
            guard held;
            // Cut twice in a row is an error. What matters is that nobody is let in beside another.
            static_cast<void>(thrown_by([&] { held = primitive.try_acquire_for(60s); }));
            if (!held) continue;
            const overlap_scope inside{overlap};
            ++entered;
        }
    });
    done = true;
    killer.join();
    EXPECT_EQ(overlap.overruns(), 0u);
    EXPECT_GT(overlap.entries(), 10u);
}

using LockablesOfTwoNames = redis_fixture;

TEST_F(LockablesOfTwoNames, AreLockedInAnyOrderWithoutADeadlock) {
    const client redis{server.url()};
    lockable one{mutex{redis, "one"}};
    lockable two{mutex{redis, "two"}};
    std::atomic<int> inside{0};
    on_threads([&](std::size_t worker) {
        for (int i = 0; i < 20; ++i) {
            std::unique_lock first{worker % 2 == 0 ? one : two, std::defer_lock};
            std::unique_lock second{worker % 2 == 0 ? two : one, std::defer_lock};
            std::lock(first, second);
            EXPECT_EQ(++inside, 1);
            --inside;
        }
    });
}

SUITE_OVER_MODELS_WHERE(of.is_sample, WatchedByThreads);

// Timers, notifiers, releases and destructions of guards and clients in every order.
TEST_P(WatchedByThreads, GuardsMayBeDestroyedWhileTheirLeasesEnd) {
    on_threads([&](std::size_t worker) {
        std::mt19937_64 random{seed("loss " + std::to_string(worker))};
        for (int i = 0; i < 30; ++i) {
            const client own{url()};
            std::atomic<int> calls{0};
            guard held;
            const auto primitive = make_on(own, {.name = "thing" + std::to_string(worker), .ttl = 12ms});
            static_cast<void>(
                thrown_by([&] { held = primitive.try_acquire_for(5s); }));  // on a slow machine it is over
            if (!held) continue;
            const std::stop_callback on_loss{held.lost(), [&] { ++calls; }};
            std::this_thread::sleep_for(std::chrono::microseconds{random() % 20'000});
            if (i % 2 == 0) held.release();
            held = {};
            EXPECT_LE(calls, 1);
        }
    });
}

TEST_P(WatchedByThreads, ManyLeasesCostTwoThreadsAndNoMoreConnectionsThanThreads) {
    std::vector<guard> held;
    for (int i = 0; i < 300; ++i) {
        held.push_back(make({.name = "thing" + std::to_string(i), .ttl = 60s}).acquire());
        EXPECT_FALSE(held.back().lost().stop_requested());
    }
    std::ifstream status{"/proc/self/status"};
    std::string line;
    while (std::getline(status, line) && !line.starts_with("Threads:")) {
    }
    EXPECT_LE(std::stoi(line.substr(8)), 8) << "the test's own threads included";
    EXPECT_LE(server.foreign_connections(), 2);
}

}  // namespace
}  // namespace tranca::testing
