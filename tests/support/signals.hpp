// Helpers for blocking and generating signals.
#pragma once

#include <signal.h>
#include <sys/time.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdint>
#include <ctime>
#include <thread>

namespace tranca::testing {

// Blocks signals on the calling thread until the end of the scope, and discards any SIGPIPE raised meanwhile. The
// support code needs this because some tests send thousands of signals and leave SIGPIPE at its fatal default action.
// Signals that report a crash are not blocked.
class signals_blocked {
public:
    signals_blocked() {
        sigset_t blocked;
        ::sigfillset(&blocked);
        for (const int crash : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP, SIGSYS})
            ::sigdelset(&blocked, crash);
        ::pthread_sigmask(SIG_BLOCK, &blocked, &before_);
        pipe_was_pending_ = pipe_pending();
    }

    ~signals_blocked() {
        if (!pipe_was_pending_ && pipe_pending()) discard_sigpipe();
        ::pthread_sigmask(SIG_SETMASK, &before_, nullptr);
    }

    signals_blocked(const signals_blocked&) = delete;
    signals_blocked& operator=(const signals_blocked&) = delete;

private:
    static bool pipe_pending() {
        sigset_t pending;
        ::sigpending(&pending);
        return ::sigismember(&pending, SIGPIPE) == 1;
    }

    static void discard_sigpipe() {
        sigset_t pipe;
        ::sigemptyset(&pipe);
        ::sigaddset(&pipe, SIGPIPE);
        const timespec no_wait{};
        ::sigtimedwait(&pipe, nullptr, &no_wait);
    }

    sigset_t before_{};
    bool pipe_was_pending_{false};
};

// Handles a signal until the end of the scope, and records whether it has arrived. Only one instance may exist at a
// time.
class recorded_signal {
public:
    explicit recorded_signal(int number) : number_(number) {
        has_arrived_ = false;
        before_ = ::signal(number, [](int) { has_arrived_ = true; });
    }
    ~recorded_signal() { ::signal(number_, before_); }

    [[nodiscard]] bool has_arrived() const { return has_arrived_; }

private:
    static inline std::atomic<bool> has_arrived_{false};
    int number_;
    void (*before_)(int);
};

// Raises a signal every millisecond, so that blocking system calls fail with EINTR.
//
//     const signal_storm storm;                       // SIGALRM without SA_RESTART, until the end of the scope
//     EXPECT_TRUE(is_granted(lock.try_acquire_for(1s)));
//     EXPECT_GT(storm.count(), 0u);
//
// Only one instance may exist at a time. The support code is not affected by the signals.
class signal_storm {
public:
    signal_storm() {
        seen() = 0;
        struct sigaction action {};
        action.sa_handler = [](int) { seen().fetch_add(1); };
        ::sigaction(SIGALRM, &action, &before_);
        const itimerval every_millisecond{{0, 1000}, {0, 1000}};
        ::setitimer(ITIMER_REAL, &every_millisecond, nullptr);
        // The timer runs in real time and rarely fires during a wait on the virtual clock, so a thread sends more.
        const signals_blocked inherited_by_sender;
        sender_ = std::thread{[this] {
            for (; !is_over_; std::this_thread::sleep_for(std::chrono::milliseconds{5}))
                ::kill(::getpid(), SIGALRM);
        }};
    }

    ~signal_storm() {
        is_over_ = true;
        sender_.join();
        const itimerval off{};
        ::setitimer(ITIMER_REAL, &off, nullptr);
        discard_pending_alarm();
        ::sigaction(SIGALRM, &before_, nullptr);
    }

    signal_storm(const signal_storm&) = delete;
    signal_storm& operator=(const signal_storm&) = delete;

    [[nodiscard]] std::uint64_t count() const { return seen().load(); }

private:
    static std::atomic<std::uint64_t>& seen() {
        static std::atomic<std::uint64_t> count{0};
        return count;
    }

    // Setting SIG_IGN discards a pending SIGALRM, which would kill the process once the default action is restored.
    static void discard_pending_alarm() {
        struct sigaction action {};
        action.sa_handler = SIG_IGN;
        ::sigaction(SIGALRM, &action, nullptr);
    }

    struct sigaction before_ {};
    std::atomic<bool> is_over_{false};
    std::thread sender_;
};

}  // namespace tranca::testing
