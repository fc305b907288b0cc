// Checks the virtual clock that the default suite relies on; see support/virtual_time/launcher.cpp.
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>

namespace tranca::testing {
namespace {

class VirtualTime : public redis_fixture {
protected:
    void SetUp() override {
        if (std::getenv("TRANCA_VIRTUAL_CLOCK") == nullptr) GTEST_SKIP() << "the tests run in real time";
    }

    /// Stays runnable for a span of real time. The system call bypasses the virtual clock.
    static void compute_for(milliseconds span) {
        const auto real_now = [] {
            timespec now{};
            ::syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &now);
            return std::chrono::seconds{now.tv_sec} + std::chrono::nanoseconds{now.tv_nsec};
        };
        for (const auto end = real_now() + span; real_now() < end;) {
        }
    }
};

TEST_F(VirtualTime, EndsEveryKindOfWaitOnTime) {
    std::mutex mutex;
    std::unique_lock lock{mutex};
    std::condition_variable condition;
    std::promise<void> promise;
    const auto never = [] { return false; };
    EXPECT_TRUE(takes_between(5s, 5100ms, [] { std::this_thread::sleep_for(5s); }));
    EXPECT_TRUE(takes_between(5s, 5100ms, [] { ::poll(nullptr, 0, 5'000); }));
    EXPECT_TRUE(takes_between(5s, 5100ms, [&] { promise.get_future().wait_for(5s); }));
    EXPECT_TRUE(takes_between(5s, 5100ms, [&] { condition.wait_for(lock, 5s, never); }));
    EXPECT_TRUE(
        takes_between(5s, 5100ms, [&] { condition.wait_until(lock, std::chrono::system_clock::now() + 5s, never); }));
}

TEST_F(VirtualTime, PollReportsDataThatArrivedWhileTheProcessWasStopped) {
    const unique_fd event{::eventfd(0, 0)};
    child_process reader{[&] {
        pollfd entry{.fd = event.get(), .events = POLLIN, .revents = 0};
        return ::poll(&entry, 1, 1'000);
    }};
    std::this_thread::sleep_for(100ms);
    reader.freeze();
    ::eventfd_write(event.get(), 1);
    std::this_thread::sleep_for(2s);
    reader.resume();
    EXPECT_EQ(reader.wait(generous_timeout), exited(1));
}

TEST_F(VirtualTime, IsSharedWithTheServer) {
    raw.set("key", "value", 20s);
    std::this_thread::sleep_for(19'900ms);
    EXPECT_EQ(raw.exists("key"), 1);
    std::this_thread::sleep_for(200ms);
    EXPECT_EQ(raw.exists("key"), 0);
}

TEST_F(VirtualTime, DoesNotJumpWhileAnotherProcessWorks) {
    child_process worker{[] { compute_for(300ms); }};
    EXPECT_EQ(worker.wait(150ms), exited(0));
}

TEST_F(VirtualTime, AdvancesWhileAProcessNeverBlocks) {
    child_process worker{[] { compute_for(1h); }};
    EXPECT_EQ(worker.wait(10ms), std::nullopt);
}

}  // namespace
}  // namespace tranca::testing
