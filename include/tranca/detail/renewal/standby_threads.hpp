#pragma once

#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include <tranca/detail/system/host.hpp>
#include <tranca/time.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A thread that sleeps until its work is due. Only standby_threads uses the members, under its mutex.
struct standby_thread {
    /// Empty while the thread is *spare*, which means that no guard has reserved it. A spare thread exits at `due`.
    std::function<void()> work;
    clock::time_point due;
    clock::time_point wakes_at = (clock::time_point::min)();
    std::condition_variable changed;
    std::pair<int, int> priority;  ///< The scheduling priority, inherited from the creating thread.
    /// Whether the work has begun. Such a thread is never reused, so that no callback inherits the signal mask or the
    /// thread_local variables of another callback.
    bool has_started = false;
    const int process = os::cached_process_id();
    std::thread thread;
};

/// The threads of one connection's renewing guards. Most guards end before their first renewal, and starting a thread
/// would take longer than acquiring and releasing their lock. Such a guard therefore returns its sleeping thread as a
/// spare, which the next guard can usually reserve without waking it. This class is thread-safe.
class standby_threads {
public:
    /// A reserved thread. Its owner must eventually pass it to call_off() or finish().
    using reservation = std::unique_ptr<standby_thread>;

    ~standby_threads() { end_spares(); }

    /// Returns a thread that will call `work` at the time `due`. `priority` is the scheduling priority of the caller,
    /// and only a spare with the same priority is reused. Throws std::system_error if no thread can be started.
    [[nodiscard]] reservation reserve(clock::time_point due, std::pair<int, int> priority, std::function<void()> work);

    void start_now(standby_thread& reserved) noexcept;

    /// Cancels the work, and keeps the thread as a spare. If the work has already started, or no more spares can be
    /// kept, this calls finish() instead. The caller must therefore have arranged for the work to return promptly.
    void call_off(reservation reserved) noexcept;

    /// Starts the work now, and joins the thread. If called from within that work, detaches the thread instead.
    void finish(reservation reserved) noexcept;

    /// Ends and joins all spare threads. From then on, call_off() keeps no new spares.
    void end_spares() noexcept;

private:
    void run(standby_thread& self);
    static void set_due(standby_thread& sleeper, clock::time_point due) noexcept;

    std::mutex mutex_;
    std::size_t max_spares_ = 100;
    std::vector<reservation> spares_;  // The most recently used one is last.
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/renewal/standby_threads.ipp>
#endif
