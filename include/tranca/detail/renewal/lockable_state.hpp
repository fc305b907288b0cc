#pragma once

#include <memory>
#include <mutex>
#include <thread>
#include <utility>

#include <tranca/acquirable.hpp>
#include <tranca/detail/util/fifo_condition.hpp>
#include <tranca/detail/util/process_local.hpp>
#include <tranca/renewing_guard.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The state of a lockable: its distributed lock, and the local threads that take turns on it. A thread's *turn* lasts
/// from the start of its acquire until it unlocks or the acquire fails. A std::timed_mutex could serialize the turns
/// too, but could not tell require() which thread owns it. All members are thread-safe.
class lockable_state {
public:
    /// Throws errc::invalid_argument if a renewing_guard cannot use the lock's connection.
    explicit lockable_state(std::unique_ptr<const acquirable> lock);

    /// Deletes `state` when its lockable, whose address is `adapter`, is destroyed. The state is leaked instead if
    /// other threads are using it, or if exit() may be running, because other threads keep going during exit().
    static void dispose(lockable_state* state, const void* adapter) noexcept;

    /// Waits for this thread's turn, and then acquires the lock. Events report both waits together as one acquire.
    [[nodiscard]] bool try_lock_until(const wait_limit& limit);

    /// Releases the lock if it is held, and lets the next thread take its turn.
    void end_turn() noexcept;

    void require();

private:
    struct turns {
        std::mutex mutex;  // Never held during a request.
        fifo_condition ended;
        std::thread::id owner;  // The thread that holds the lock or is acquiring it.
        renewing_guard held;
        clock::time_point held_since;
        // The next thread delays its acquire until this time, so that other processes can find the lock free.
        clock::time_point gap_end;
        bool is_disposed = false;  // Set by dispose(). From then on, leases are not renewed and so expire.
    };

    /// Waits in FIFO order until no other thread has its turn, and returns false after the timeout.
    [[nodiscard]] bool take_turn(milliseconds timeout);

    void keep(renewing_guard held) noexcept;

    const std::unique_ptr<const acquirable> lock_;
    process_local<turns> turns_;
    lockable_state* next_leaked_ = nullptr;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/renewal/lockable_state.ipp>
#endif
