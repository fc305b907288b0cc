// The threads of a renewal, a quorum or a lookup: what they inherit, and what happens if they start late or never.
#include <dlfcn.h>
#include <pthread.h>

#include <tranca/detail/system/resolver.hpp>

#include "library/fixtures/named_sentinel_fixture.hpp"

namespace {

constexpr int plenty_of_threads = 1'000'000;
thread_local int threads_left = plenty_of_threads;
thread_local bool is_next_thread_late = false;

using thread_body = std::function<void*()>;

void* start_late(void* argument) {
    const std::unique_ptr<thread_body> body{static_cast<thread_body*>(argument)};
    std::this_thread::sleep_for(std::chrono::seconds{3});
    return (*body)();
}

}  // namespace

extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes, void* (*start)(void*),
                              void* argument) noexcept {
    static const auto real = reinterpret_cast<decltype(&pthread_create)>(::dlsym(RTLD_NEXT, "pthread_create"));
    if (threads_left == 0) return EAGAIN;
    --threads_left;
    if (!is_next_thread_late) return real(thread, attributes, start, argument);
    is_next_thread_late = false;
    return real(thread, attributes, start_late, new thread_body{[=] { return start(argument); }});
}

namespace tranca::testing {
namespace {

class RenewalThread : public library_fixture {
protected:
    /// Holds a lock until it has been renewed, and calls `inspect` on the thread that sends the renewal.
    void inspect_renewal(const std::function<void()>& inspect) const {
        const auto holder = std::this_thread::get_id();
        std::atomic<bool> has_renewed{false};
        const auto forward = [&](const auto& command, auto) {
            if (std::this_thread::get_id() != holder && !has_renewed) {
                inspect();
                has_renewed = true;
            }
            return redis.command(command);
        };
        const connection observed{function_adapter(forward, delivery::at_most_once, thread_safety::thread_safe)};
        const renewing_guard held{px_lock{observed, "thing", {3s}}.acquire()};
        EXPECT_TRUE(eventually(generous_timeout, [&] { return has_renewed.load(); }));
    }

    /// Returns a guard whose first renewal was due 200 ms ago, and whose second thread therefore waits for a loss.
    [[nodiscard]] renewing_guard hold_past_first_renewal() {
        renewing_guard held{px_lock{redis, "thing", {4s, 1s}}.acquire(), {0s, [this](auto&) { is_lost = true; }}};
        std::this_thread::sleep_for(1'200ms);
        return held;
    }

    std::atomic<bool> is_lost{false};
};

TEST_F(RenewalThread, ThatCannotStartLeavesNoLockBehind) {
    const renewal_options needing_two_threads{.on_lost = [](const error&) {}};
    for (const int available : {0, 1}) {
        threads_left = available;
        EXPECT_TRUE(fails_with(errc::no_resources, lock_key,
                               [&] { return renewing_guard(px_lock(redis, "thing").acquire(), needing_two_threads); }));
        threads_left = plenty_of_threads;
        EXPECT_THAT(raw.keys(), IsEmpty());
    }
}

TEST_F(RenewalThread, ThatSleepsDoesNotDelayARelease) {
    auto held = hold_past_first_renewal();
    EXPECT_TRUE(takes_between(0ms, 400ms, [&] { held.release(); }));
}

TEST_F(RenewalThread, ThatStartsLateDoesNotDelayARelease) {
    is_next_thread_late = true;
    auto held = hold_past_first_renewal();
    EXPECT_TRUE(takes_between(0ms, 400ms, [&] { held.release(); }));
}

TEST_F(RenewalThread, ThatStartsLateDoesNotDelayOnLost) {
    is_next_thread_late = true;
    auto held = hold_past_first_renewal();
    raw.del(lock_key);
    EXPECT_FALSE(held.extend());
    EXPECT_TRUE(eventually(400ms, [&] { return is_lost.load(); }));
}

TEST_F(RenewalThread, IsNotStartedForAShortHoldAfterTheFirst) {
    const auto hold_briefly = [&] { renewing_guard{px_lock{redis, "thing"}.acquire(), {0s, [](auto&) {}}}.release(); };
    const auto unlimited = threads_left;
    for (int i = 0; i < 200; ++i)
        hold_briefly();
    EXPECT_LE(unlimited - threads_left, 20) << "two, and two more after each pause of the machine";
}

TEST_F(RenewalThread, BlocksSignalsExceptThoseOfACrash) {
    sigset_t blocked{};
    inspect_renewal([&] { ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked); });
    for (const int number : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS})
        EXPECT_EQ(::sigismember(&blocked, number), 0) << number;
    EXPECT_EQ(::sigismember(&blocked, SIGTERM), 1);
}

TEST_F(RenewalThread, ReportsALossWithTheSignalMaskOfItsCreator) {
    sigset_t blocked{};
    ::sigfillset(&blocked);
    redis.on_event([&](const event& seen) {
        if (seen.type == event::kind::lease_lost) ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
    });
    renewing_guard held{px_lock{redis, "thing"}.acquire()};
    raw.del(lock_key);
    EXPECT_FALSE(held.extend());
    held.release();
    EXPECT_EQ(::sigismember(&blocked, SIGTERM), 0);
}

TEST_F(RenewalThread, IsNotPinnedToTheCpuOfItsCreator) {
    cpu_set_t main_thread_cpus;
    ASSERT_EQ(::sched_getaffinity(::getpid(), sizeof main_thread_cpus, &main_thread_cpus), 0);
    if (CPU_COUNT(&main_thread_cpus) == 1) GTEST_SKIP() << "there is only one CPU";
    run_on_threads(1, [&] {
        cpu_set_t cpus{};
        CPU_SET(static_cast<std::size_t>(::sched_getcpu()), &cpus);
        ASSERT_EQ(::sched_setaffinity(0, sizeof cpus, &cpus), 0);
        inspect_renewal([&] { ::sched_getaffinity(0, sizeof cpus, &cpus); });
        EXPECT_TRUE(CPU_EQUAL(&cpus, &main_thread_cpus));
    });
}

using QuorumThread = library_fixture;

TEST_F(QuorumThread, ThatCannotStartIsStartedByTheNextAttempt) {
    const redlock lock{quorum{{redis}}, "thing"};
    threads_left = 0;
    EXPECT_TRUE(fails_with(errc::no_resources, lock_key, [&] { return lock.try_acquire(); }));
    threads_left = plenty_of_threads;
    EXPECT_TRUE(is_granted(lock.try_acquire_for(generous_timeout)));
}

using ThreadForALookup = named_sentinel_fixture;

TEST_F(ThreadForALookup, ThatCannotStartLeavesTheLookupToTheCaller) {
    time_out_once(redis);
    delay_lookups(2s, {sentinel.where().port});
    threads_left = 0;
    EXPECT_EQ(master_of(redis), "new");
    threads_left = plenty_of_threads;
}

TEST_F(ThreadForALookup, IsNotStartedForAnIpv6Address) {
    os::timed_resolver resolver;
    resolver.set_timeout(1s);
    const auto unlimited = threads_left;
    EXPECT_THAT(resolver.look_up("fe80::1%eth0", 1).addresses, Not(IsEmpty()));
    EXPECT_EQ(threads_left, unlimited);
}

TEST_F(ThreadForALookup, IsNotStartedForAnIpv4Address) {
    const connection by_address{"redis-sentinel://" + sentinel.where().text() + "/main"};
    const auto unlimited = threads_left;
    time_out_once(by_address);
    EXPECT_EQ(master_of(by_address), "new");
    EXPECT_EQ(threads_left, unlimited);
}

}  // namespace
}  // namespace tranca::testing
