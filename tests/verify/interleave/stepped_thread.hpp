// A thread that runs one client on a virtual clock, and pauses wherever the client would block.
//
//     thread.start([&] { lock.try_acquire(); });       // returns when the client waits for its reply, or has ended
//     thread.resume();                                 // the client reads what has arrived, and runs to its next stop
//
// The library has no hook for this, so the test program interposes clock_gettime(), getentropy(), poll(), ppoll()
// and pthread_cond_clockwait(). Other threads get the real functions.
//
// The caller and the client never run at the same time. The program aborts if a client runs for a minute without
// blocking.
#pragma once

namespace tranca::interleave {

/// The clock of all stepped threads. On its own, it advances by only one nanosecond per reading.
[[nodiscard]] clock::time_point virtual_now() noexcept;
void advance_virtual_clock(clock::duration time) noexcept;

/// Makes the next owner tokens carry the same retry jitter as those of every other schedule.
void restart_token_sequence();

class stepped_thread {
public:
    stepped_thread() : thread_([this] { run(); }) {}
    ~stepped_thread();
    stepped_thread(const stepped_thread&) = delete;
    stepped_thread& operator=(const stepped_thread&) = delete;

    void start(std::function<void()> work);
    void resume();

    [[nodiscard]] bool has_ended() const { return has_ended_; }

    /// Returns the time at which the client's current wait times out.
    [[nodiscard]] clock::time_point wakes_at() const { return wakes_at_; }

    /// Pauses until the next resume(). Must be called on the client's thread.
    void stop(clock::time_point wakes_at);

    /// The socket of the client's connection. poll() pauses only for this one, because the checks have connections too.
    int stepped_socket = -1;

private:
    enum class turn { caller, client, nobody };

    void run();

    std::mutex mutex_;
    std::condition_variable has_changed_;
    turn turn_ = turn::caller;
    std::function<void()> work_;
    bool has_ended_ = true;
    clock::time_point wakes_at_{};
    std::thread thread_;
};

}  // namespace tranca::interleave
