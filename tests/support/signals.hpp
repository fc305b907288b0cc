// signals: keeps signals away from the support code.
//
//     const signals_blocked quiet;     // until the end of the scope, on this thread
//
// Tests send signals by the thousand and leave SIGPIPE at its default, deadly action; a SIGPIPE raised inside the scope
// is swallowed. Signals that report a crash stay as they are.
#pragma once

#include <signal.h>
#include <sys/time.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <ctime>
#include <thread>

namespace tranca::testing {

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
        if (!pipe_was_pending_ && pipe_pending()) swallow_pipe();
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

    static void swallow_pipe() {
        sigset_t pipe;
        ::sigemptyset(&pipe);
        ::sigaddset(&pipe, SIGPIPE);
        const timespec at_once{};
        ::sigtimedwait(&pipe, nullptr, &at_once);
    }

    sigset_t before_{};
    bool pipe_was_pending_{false};
};

// A signal every millisecond that interrupts whatever system call the process is in.
//
//     const signal_storm storm;                       // SIGALRM without SA_RESTART, until the end of the scope
//     EXPECT_TRUE(lock.try_acquire_for(1s));
//     EXPECT_GT(storm.count(), 0u);
//
// One at a time. The threads and calls of the support code are not disturbed by it.
class signal_storm {
public:
    signal_storm() {
        seen() = 0;
        struct sigaction action {};
        action.sa_handler = [](int) { seen().fetch_add(1); };
        ::sigaction(SIGALRM, &action, &before_);
        const itimerval every_millisecond{{0, 1000}, {0, 1000}};
        ::setitimer(ITIMER_REAL, &every_millisecond, nullptr);
        // That timer runs in real time, of which a wait on the virtual clock takes almost none.
        const signals_blocked inherited_by_sender;
        sender_ = std::jthread{[](const std::stop_token& stop) {
            for (; !stop.stop_requested(); std::this_thread::sleep_for(std::chrono::milliseconds{5}))
                ::kill(::getpid(), SIGALRM);
        }};
    }

    ~signal_storm() {
        sender_ = {};
        const itimerval off{};
        ::setitimer(ITIMER_REAL, &off, nullptr);
        ignore_the_last_one();
        ::sigaction(SIGALRM, &before_, nullptr);
    }

    signal_storm(const signal_storm&) = delete;
    signal_storm& operator=(const signal_storm&) = delete;

    [[nodiscard]] std::uint64_t count() const { return seen().load(); }

private:
    static std::atomic<std::uint64_t>& seen() {
        static constinit std::atomic<std::uint64_t> count{0};
        return count;
    }

    // Ignoring a signal discards one that is still pending, which would otherwise meet the old, deadly action.
    static void ignore_the_last_one() {
        struct sigaction action {};
        action.sa_handler = SIG_IGN;
        ::sigaction(SIGALRM, &action, nullptr);
    }

    struct sigaction before_ {};
    std::jthread sender_;
};

}  // namespace tranca::testing
