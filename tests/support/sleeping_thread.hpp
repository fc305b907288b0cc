// Runs a blocking call on a new thread, and lets the test wait until that thread is blocked.
//
//     sleeping_thread waiter{[&] { held = lock.acquire(); }};
//     ASSERT_TRUE(waiter.wait_until_blocked());  // The thread is now waiting for the lock.
#pragma once

#include <poll.h>
#include <signal.h>
#include <unistd.h>

namespace tranca::testing {

class sleeping_thread {
public:
    template <class Body>
    explicit sleeping_thread(Body body)
        : thread_{[this, run = std::move(body)]() mutable {
              thread_id_ = ::gettid();
              run();
              done_ = true;
          }} {}

    [[nodiscard]] bool wait_until_blocked() const {
        int asleep = 0;  // Several consecutive samples rule out a brief wait, such as one in the allocator.
        return eventually(std::chrono::seconds{5}, [&] {
            asleep = state() == 'S' ? asleep + 1 : 0;
            return asleep == 3;
        });
    }
    [[nodiscard]] bool done_within(std::chrono::milliseconds limit) const {
        return eventually(limit, [&] { return done_.load(); });
    }
    [[nodiscard]] bool done() const { return done_; }

    /// Suspends the thread in a signal handler until the fault ends. Call this only while the thread is blocked.
    [[nodiscard]] fault stalled() {
        ::signal(SIGUSR1, [](int) {
            const int interrupted_errno = errno;
            for (is_stalled = true; is_stalled;)
                ::poll(nullptr, 0, 5);
            errno = interrupted_errno;
        });
        ::pthread_kill(thread_.native_handle(), SIGUSR1);
        wait_or_throw(generous_timeout, "the thread did not receive the signal", [] { return is_stalled.load(); });
        return fault{[] { is_stalled = false; }};
    }

private:
    static inline std::atomic<bool> is_stalled{false};  // Only one thread can be stalled at a time.

    // Returns the state letter from the thread's stat file, which looks like "4711 (name) S ...".
    [[nodiscard]] char state() const {
        if (thread_id_ == 0 || done_) return '?';
        std::string line;
        std::getline(std::ifstream{"/proc/self/task/" + std::to_string(thread_id_) + "/stat"}, line);
        const auto name_ends = line.rfind(')');
        return name_ends == std::string::npos ? '?' : line.at(name_ends + 2);
    }

    std::atomic<pid_t> thread_id_{0};
    std::atomic<bool> done_{false};
    std::jthread thread_;
};

}  // namespace tranca::testing
