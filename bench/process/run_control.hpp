#pragma once

// The start and stop control that a group of worker processes shares with its parent, in shared memory.
//
// arrive() is a barrier: each worker calls it once it is connected. The worker then runs until stopped().
// Promises no more than that: no ordering between workers.

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <limits>

namespace tranca::bench {

class run_control {
public:
    /// Worker: ready; returns when the parent said go.
    void arrive() noexcept {
        ready_.fetch_add(1);
        // Asleep, not asking again and again: hundreds of workers would leave no processor for those still to come. Not
        // atomic::wait, whose futex is private to one process.
        while (go_.load(std::memory_order_acquire) == 0)
            ::syscall(SYS_futex, &go_, FUTEX_WAIT, 0, nullptr, nullptr, 0);
    }

    [[nodiscard]] bool stopped() const noexcept { return stop_.load(std::memory_order_relaxed); }

    /// Parent.
    [[nodiscard]] int arrived() const noexcept { return ready_.load(); }
    void go() noexcept {
        go_.store(1, std::memory_order_release);
        ::syscall(SYS_futex, &go_, FUTEX_WAKE, std::numeric_limits<int>::max(), nullptr, nullptr, 0);
    }
    void stop() noexcept { stop_.store(true, std::memory_order_relaxed); }

private:
    std::atomic<int> ready_{0};
    std::atomic<std::uint32_t> go_{0};
    std::atomic<bool> stop_{false};
};

}  // namespace tranca::bench
