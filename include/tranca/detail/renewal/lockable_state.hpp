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

/// The lock of a lockable, and the threads that take turns on it. This does the work of a std::timed_mutex, which
/// cannot tell require() who its owner is. All members are thread-safe.
class lockable_state {
public:
    /// Throws errc::invalid_argument if a renewing_guard cannot use the lock's connection.
    explicit lockable_state(std::unique_ptr<const acquirable> lock);

    /// Deletes the state of `adapter`, or leaks it if other threads use it or, during exit(), may still do so.
    static void dispose(lockable_state* state, const void* adapter) noexcept;

    /// The wait for a turn counts as part of the acquire in its events.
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
        clock::time_point gap_end;  // Until then, the next thread leaves the lock to other processes.
        bool is_disposed = false;   // Leases are then left to expire.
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
