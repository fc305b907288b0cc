#pragma once

// Selects the poller, which is the one thread that performs all I/O for a transport at any given time.
//
// The poller is normally the I/O thread. An application thread that is the only user of its client polls for itself,
// which saves two context switches per request. Because that thread may stall, nothing else is allowed to depend on it:
// - While it sleeps in poll(), the I/O thread takes over as soon as another thread has work.
// - While any lease is being renewed, all callers are followers, which sleep until the I/O thread wakes them.
// - Callers are also followers for 100 ms after another thread or a coroutine has used the transport.
//
// The class is not thread-safe, and is guarded by the transport's mutex.

#include <cassert>
#include <thread>
#include <utility>

#include <tranca/managed/options.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class poller_role {
public:
    /// Registers a waiting thread until end_wait(), and returns whether it has become the poller.
    [[nodiscard]] bool begin_wait(std::thread::id thread, clock::time_point now, bool renews_leases) noexcept {
        if (last_user_ && *last_user_ != thread) share(now);
        last_user_ = thread;
        return ++waiters_ == 1 && !renews_leases && now >= shared_until_ && take();
    }

    /// Registers a waiter that never polls, such as a coroutine.
    void begin_following(clock::time_point now) noexcept {
        share(now);
        ++waiters_;
    }

    void end_wait() noexcept {
        assert(waiters_ > 0);
        --waiters_;
    }

    /// Makes the calling thread the poller, displacing a sleeping one. Returns false if another poller is working.
    [[nodiscard]] bool take() noexcept { return std::exchange(poller_, poller::working) != poller::working; }
    void leave() noexcept { poller_ = poller::none; }

    /// Records that the polling waiter is about to sleep in poll().
    void begin_sleep() noexcept {
        assert(has_working_poller());
        poller_ = poller::sleeping;
    }

    /// Reclaims the role after poll(). Returns false if another thread has taken it in the meantime.
    [[nodiscard]] bool end_sleep() noexcept { return has_sleeping_poller() && take(); }

    [[nodiscard]] bool has_working_poller() const noexcept { return poller_ == poller::working; }
    [[nodiscard]] bool has_sleeping_poller() const noexcept { return poller_ == poller::sleeping; }

    /// Returns whether any waiter depends on another thread to poll.
    [[nodiscard]] bool has_followers() const noexcept { return waiters_ > (has_sleeping_poller() ? 1U : 0U); }

private:
    enum class poller { none, working, sleeping };

    void share(clock::time_point now) noexcept { shared_until_ = now + milliseconds{100}; }

    poller poller_ = poller::none;
    std::size_t waiters_ = 0;
    std::optional<std::thread::id> last_user_;
    clock::time_point shared_until_ = clock::time_point::min();
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
