// A thread that runs one client, and stops wherever the client would block. Its steady clock is virtual.
//
//     thread.start([&] { lock.try_acquire(); });       // returns when the client waits for its reply, or has ended
//     thread.resume();                                 // the client reads what has arrived, and runs to its next stop
//
// The library has no hook for this. The test program replaces three functions of the C library: clock_gettime(), and
// ppoll() and syscall(), in which a client waits. Other threads get the real ones.
//
// Either the caller runs or the client, never both. The program aborts if a client runs for a minute.
#pragma once

namespace tranca::interleave {

/// The clock of all stepped threads. It stands still, but for a nanosecond with each reading.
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

    /// When its wait times out.
    [[nodiscard]] clock::time_point wakes_at() const { return wakes_at_; }

    /// On the client's thread. Returns at the next resume().
    void stop(clock::time_point wakes_at);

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
