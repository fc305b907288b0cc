#pragma once

// Decides which thread does the I/O of a transport. One thread at a time, the poller, does all of it.
//
// That is the I/O thread, unless one thread of the program is the only user of the client. That thread writes and reads
// for itself, which saves two thread switches. But it may be stalled at any time, so nobody else may depend on it:
// - While it sleeps in poll(), the I/O thread takes the role over as soon as anybody else has work.
// - While any lease is renewed, callers only follow: they sleep until the I/O thread wakes them.
// - They also follow for 100 ms after another thread or a coroutine has used the transport.
//
// Not thread-safe: the transport locks it. It reads no clock.

#include <cassert>
#include <thread>
#include <utility>

#include <tranca/options.hpp>

namespace tranca::inline v2::detail {

class poller_role {
public:
    /// A thread begins to wait. True: it is the poller. Either way it counts as a waiter until end_wait().
    [[nodiscard]] bool begin_wait(std::thread::id thread, clock::time_point now, bool renews_leases) noexcept {
        if (last_user_ && *last_user_ != thread) share(now);
        last_user_ = thread;
        return ++waiters_ == 1 && !renews_leases && now >= shared_until_ && take();
    }

    /// Somebody begins to wait who never polls, such as a coroutine.
    void begin_following(clock::time_point now) noexcept {
        share(now);
        ++waiters_;
    }

    void end_wait() noexcept {
        assert(waiters_ > 0);
        --waiters_;
    }

    /// Makes the calling thread the poller, also in place of one that sleeps. False: another poller is at work.
    [[nodiscard]] bool take() noexcept { return std::exchange(poller_, poller::working) != poller::working; }
    void leave() noexcept { poller_ = poller::none; }

    /// A waiter that is the poller goes to sleep in poll().
    void begin_sleep() noexcept {
        assert(has_working_poller());
        poller_ = poller::sleeping;
    }

    /// False: another thread has taken the role meanwhile.
    [[nodiscard]] bool end_sleep() noexcept { return has_sleeping_poller() && take(); }

    [[nodiscard]] bool has_working_poller() const noexcept { return poller_ == poller::working; }
    [[nodiscard]] bool has_sleeping_poller() const noexcept { return poller_ == poller::sleeping; }

    /// Does anybody wait who does not poll?
    [[nodiscard]] bool has_followers() const noexcept { return waiters_ > (has_sleeping_poller() ? 1U : 0U); }

private:
    enum class poller { none, working, sleeping };

    void share(clock::time_point now) noexcept { shared_until_ = now + milliseconds{100}; }

    poller poller_ = poller::none;
    std::size_t waiters_ = 0;
    std::optional<std::thread::id> last_user_;
    clock::time_point shared_until_ = clock::time_point::min();
};

}  // namespace tranca::inline v2::detail
