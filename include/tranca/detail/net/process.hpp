#pragma once

// What the library needs from the operating system besides sockets: fork(), threads, and waits that can be interrupted.
//
// A child of fork() closes the sockets of its parent at once, without sending a byte. A direct clone() or vfork() is not detected.

#include <poll.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <stop_token>
#include <thread>

#include <tranca/options.hpp>

namespace tranca::detail {

/// Changes in a child after fork(). One atomic load.
[[nodiscard]] std::uint64_t fork_generation() noexcept;

/// A T for each process. A child after fork() makes a new one and leaks the old: a thread of the parent may have locked it.
template <class T>
class per_process {
public:
    ~per_process() {
        if (is_current(slot_)) delete slot_.load();
    }

    /// The first call in a process constructs it from `arguments`. Thread-safe.
    T& get(const auto&... arguments) const {
        auto* const found = slot_.load();
        return is_current(found) ? found->value : replace(found, std::unique_ptr<slot>{new slot{T{arguments...}}});
    }

private:
    struct slot {
        T value;
        std::uint64_t generation = fork_generation();
    };

    static bool is_current(const slot* one) noexcept { return one != nullptr && one->generation == fork_generation(); }
    T& replace(slot* old, std::unique_ptr<slot> made) const {
        return slot_.compare_exchange_strong(old, made.get()) ? made.release()->value : old->value;
    }

    mutable std::atomic<slot*> slot_{nullptr};
};

/// Makes a non-blocking stream socket that a child closes. On failure returns -1 and sets errno.
[[nodiscard]] int open_socket(int family);
void close_socket(int descriptor) noexcept;

/// Starts a thread with every signal blocked. Throws errc::no_resources if the system has none left.
[[nodiscard]] std::thread start_thread(std::function<void()> work);

/// Detaches if it is the calling thread, as when a listener destroys the client.
void join_or_detach(std::thread& thread);

/// poll(), restarted after a signal. False: the deadline has passed.
[[nodiscard]] bool wait_for_any(std::span<pollfd> entries, clock::time_point deadline) noexcept;

/// The same for one descriptor. `event`: POLLIN or POLLOUT.
[[nodiscard]] inline bool wait_for_event(int descriptor, short event, clock::time_point deadline) noexcept {
    pollfd entry{descriptor, event, 0};
    return wait_for_any({&entry, 1}, deadline);
}

/// Calls a function when either token is requested. Not in a child: it must not wake its parent's threads.
class stop_listener {
public:
    stop_listener(const std::stop_token& first, const std::stop_token& second, const std::function<void()>& call)
        : first_(first, handler{call, fork_generation()}), second_(second, handler{call, fork_generation()}) {}

private:
    struct handler {
        std::function<void()> call;
        std::uint64_t generation;
        void operator()() const noexcept {
            if (generation == fork_generation()) call();
        }
    };
    std::stop_callback<handler> first_, second_;
};

/// A flag that one thread waits for, and any thread may set. A futex: it needs one system call less than a condition variable.
class wake_flag {
public:
    void set() noexcept;

    /// Waits until it is set, and clears it. Returns at `when` at the latest.
    void wait_until(clock::time_point when) noexcept;

private:
    std::atomic<int> is_set_{0};
};

/// A flag with a descriptor for poll(). Any thread may raise it; only the waiting thread may clear it. If no descriptor is left, a wait
/// checks the flag every 20 ms.
class interrupt {
public:
    /// Either token raises it, too.
    explicit interrupt(const std::stop_token& stop = {}, const std::stop_token& closing = {});
    ~interrupt();

    void raise() noexcept;
    void clear() noexcept;
    [[nodiscard]] bool raised() const noexcept { return raised_; }

    /// Waits until descriptor `other` can be read (true), or until it is raised or `when` (false).
    bool wait_until(clock::time_point when, int other = -1) const noexcept;

    /// Readable while it is raised; -1: none was left.
    [[nodiscard]] int descriptor() const noexcept { return descriptor_; }

private:
    int descriptor_;
    std::atomic<bool> raised_{false};
    std::optional<stop_listener> listener_;
};

}  // namespace tranca::detail
