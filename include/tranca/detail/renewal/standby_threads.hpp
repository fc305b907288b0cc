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
    std::function<void()> work;  ///< Empty while the thread is spare, in which case it ends at `due`.
    clock::time_point due;
    clock::time_point wakes_at = (clock::time_point::min)();
    std::condition_variable changed;
    std::pair<int, int> priority;  ///< That of its creator, which it has inherited.
    /// A thread ends after its work, so that no callback inherits the signal mask or the thread_locals of another.
    bool has_started = false;
    const int process = os::cached_process_id();
    std::thread thread;
};

/// The threads of one connection's renewing guards. Most guards end before their first renewal, and starting a thread
/// would take longer than acquiring and releasing their lock. Such a guard therefore leaves its thread to the next one,
/// which can usually take it without waking it. This class is thread-safe.
class standby_threads {
public:
    /// Must be passed to call_off() or finish() in the end.
    using reservation = std::unique_ptr<standby_thread>;

    ~standby_threads() { end_spares(); }

    /// Returns a thread that will call `work` at the time `due`. `priority` is that of the calling thread. Throws
    /// std::system_error if none can be started.
    [[nodiscard]] reservation reserve(clock::time_point due, std::pair<int, int> priority, std::function<void()> work);

    void start_now(standby_thread& reserved) noexcept;

    /// Makes the thread spare. If its work has started, or there are enough spares, this calls finish() instead, so the
    /// work must then return promptly.
    void call_off(reservation reserved) noexcept;

    /// Starts the work now and waits for it, unless the work itself is the caller.
    void finish(reservation reserved) noexcept;

    /// Also keeps no spares from then on.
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
