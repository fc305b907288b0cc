// The threads that a renewing_guard leaves to the next one. The merge gate also runs these tests under ThreadSanitizer.
#include <sys/resource.h>

#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

class SpareThread : public library_fixture {
protected:
    [[nodiscard]] static renewing_guard hold(const connection& through, milliseconds ttl = 1h,
                                             renewal_options options = {}) {
        return renewing_guard{px_lock{through, "thing", {ttl}}.acquire(), std::move(options)};
    }

    [[nodiscard]] static std::set<std::string> thread_ids() {
        std::set<std::string> ids;
        for (const auto& each : std::filesystem::directory_iterator{"/proc/self/task"})
            ids.insert(each.path().filename());
        return ids;
    }

    /// Returns the IDs of the threads that have been started since the test began, and have not ended.
    [[nodiscard]] std::set<std::string> new_threads() const {
        auto ids = thread_ids();
        std::erase_if(ids, [&](const auto& each) { return earlier_threads.contains(each); });
        return ids;
    }

    /// A thread stays in /proc for a moment after it has been joined.
    [[nodiscard]] bool comes_to_have_new_threads(std::size_t count) const {
        return eventually(200ms, [&] { return new_threads().size() == count; });
    }

    [[nodiscard]] static long times_put_to_sleep(const std::string& id) {
        std::ifstream status{"/proc/self/task/" + id + "/status"};
        for (std::string line; std::getline(status, line);)
            if (line.starts_with("voluntary_ctxt_switches")) return std::stol(line.substr(line.find(':') + 1));
        throw std::runtime_error{"the thread has ended"};
    }

    const std::set<std::string> earlier_threads = thread_ids();
};

TEST_F(SpareThread, ServesShortHoldsWithoutWakingUp) {
    hold(redis).release();
    const auto threads = new_threads();
    ASSERT_EQ(threads.size(), 1U);
    for (const auto ttl : {3'600'000ms, 2'000ms}) {
        const auto before = times_put_to_sleep(*threads.begin());
        for (int i = 0; i < 500; ++i)
            hold(redis, ttl).release();
        EXPECT_EQ(new_threads(), threads);
        EXPECT_LT(times_put_to_sleep(*threads.begin()) - before, 100);
    }
}

TEST_F(SpareThread, WakesUpForAGuardWithAShorterTtl) {
    hold(redis).release();
    std::this_thread::sleep_for(100ms);  // A thread that has not fallen asleep yet would need no wake-up.
    const auto threads = new_threads();
    const auto held = hold(redis, 600ms);
    EXPECT_TRUE(throughout(3s, [&] { return static_cast<bool>(held); }));
    EXPECT_EQ(new_threads(), threads);
}

TEST_F(SpareThread, StaysWithAGuardThatIsRenewedOnlyLater) {
    hold(redis).release();
    const auto held = hold(redis, 6s);
    EXPECT_TRUE(throughout(7s, [&] { return static_cast<bool>(held); }));
}

TEST_F(SpareThread, IsNotLeftByAGuardThatHasBeenRenewed) {
    auto held = hold(redis, 600ms, {0s, [](auto&) {}});
    std::this_thread::sleep_for(1s);
    held.release();
    EXPECT_TRUE(comes_to_have_new_threads(0));
    held = hold(redis, 600ms);
    EXPECT_TRUE(throughout(1s, [&] { return static_cast<bool>(held); }));
}

TEST_F(SpareThread, IsLeftByAGuardThatHasOnlyRunTransactions) {
    auto held = hold(redis);
    held.transaction({{"INCR", "steps"}});
    held.commit({{"INCR", "steps"}});
    std::this_thread::sleep_for(100ms);  // A thread that either call has woken would end meanwhile.
    held = {};
    EXPECT_EQ(new_threads().size(), 1U);
}

TEST_F(SpareThread, ReportsALossAtOnceThatACallHasFound) {
    std::atomic<int> reports{0};
    redis.on_event([&](const event& seen) { reports += seen.type == event::kind::lease_lost ? 1 : 0; });
    auto held = hold(redis, 1h, {0s, [&](auto&) { ++reports; }});
    raw.del(lock_key);
    EXPECT_FALSE(held.extend());
    EXPECT_TRUE(eventually(200ms, [&] { return reports == 2; }));
}

TEST_F(SpareThread, EndsWithinASecond) {
    hold(redis).release();
    std::this_thread::sleep_for(1s);
    EXPECT_TRUE(comes_to_have_new_threads(0));
}

TEST_F(SpareThread, EndsWithItsConnection) {
    EXPECT_TRUE(takes_between(0ms, 500ms, [&] { hold(connection{server.url()}).release(); }));
    EXPECT_TRUE(comes_to_have_new_threads(0));
}

TEST_F(SpareThread, IsOneOfAtMostAHundred) {
    std::vector<renewing_guard> guards;
    for (int i = 0; i < 120; ++i)
        guards.emplace_back(px_lock{redis, std::to_string(i), {1h}}.acquire());
    guards.clear();
    EXPECT_TRUE(comes_to_have_new_threads(100));
}

TEST_F(SpareThread, EndsWithAStaticLockable) {
    const connection leaked{server.url()};
    static std::optional<lockable> in_static_storage;
    auto& adapter = in_static_storage.emplace(px_lock{leaked, "thing"});
    adapter.lock();
    in_static_storage.reset();
    EXPECT_TRUE(comes_to_have_new_threads(0));
    hold(leaked).release();  // As a later static destructor might.
    EXPECT_TRUE(comes_to_have_new_threads(0));
}

TEST_F(SpareThread, IsNotPassedOnFromAThreadWithALowerPriority) {
    const int own_nice = ::getpriority(PRIO_PROCESS, 0);
    if (own_nice == 19) GTEST_SKIP() << "there is no lower priority";
    run_on_threads(1, [&] {
        ASSERT_EQ(::setpriority(PRIO_PROCESS, 0, own_nice + 1), 0);
        hold(redis).release();
    });
    const auto held = hold(redis);
    std::this_thread::sleep_for(100ms);
    EXPECT_TRUE(comes_to_have_new_threads(2));
}

TEST_F(SpareThread, IsNotInheritedByAForkedChild) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    hold(redis).release();
    child_process child{[&] {
        const auto held = hold(redis, 600ms);
        EXPECT_TRUE(throughout(2s, [&] { return static_cast<bool>(held); }));
    }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
}

TEST_F(SpareThread, ThatHasEndedIsNotJoinedByAForkedChild) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    hold(redis).release();
    ASSERT_TRUE(eventually(generous_timeout, [&] { return new_threads().empty(); }));
    child_process child{[&] { hold(connection{server.url()}).release(); }};
    EXPECT_EQ(child.wait(generous_timeout), exited(0));
}

}  // namespace
}  // namespace tranca::testing
