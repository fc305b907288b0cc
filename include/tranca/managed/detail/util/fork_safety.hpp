#pragma once

// Keeps a child process from using the state of its parent. The child closes the library's sockets right after fork(),
// without sending anything. A direct clone() or vfork() is not detected.

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>

#include <tranca/managed/detail/config.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Records which process created an object. Each copy of the library in a process, as in a plugin, counts forks
/// separately, so a mark points to the counter of the copy that created it.
class process_mark {
public:
    process_mark() noexcept;

    /// Returns whether the mark was inherited through fork(). This costs only one atomic load.
    [[nodiscard]] bool is_inherited() const noexcept {
        return forks_->load(std::memory_order_relaxed) != forks_before_;
    }

private:
    const std::atomic<std::uint64_t>* forks_;
    std::uint64_t forks_before_ = *forks_;
};

/// Returns when this process was forked, or the epoch if it was not.
[[nodiscard]] std::chrono::steady_clock::time_point forked_at() noexcept;

/// Holds a separate T for each process. A forked child creates a new one and leaks the inherited one, whose mutexes may
/// have been locked by a thread that does not exist in the child.
template <class T>
class per_process {
public:
    ~per_process() {
        if (is_current(slot_)) delete slot_.load();
    }

    /// Returns this process's T, constructing it from `arguments` on first use. Thread-safe.
    T& get(const auto&... arguments) const {
        auto* const known = slot_.load();
        return is_current(known) ? known->value : replace(known, arguments...);
    }

private:
    struct slot {
        T value;
        process_mark made_in{};
    };

    static bool is_current(const slot* known) noexcept { return known != nullptr && !known->made_in.is_inherited(); }
    [[gnu::noinline]] T& replace(slot* old, const auto&... arguments) const {
        std::unique_ptr<slot> fresh{new slot{T{arguments...}}};
        return slot_.compare_exchange_strong(old, fresh.get()) ? fresh.release()->value : old->value;
    }

    mutable std::atomic<slot*> slot_{nullptr};
};

/// Locks a mutex that a child process must be able to use, and makes fork() wait meanwhile. All instances exclude each
/// other, so keep the critical section short and do not nest them.
class fork_safe_lock {
public:
    explicit fork_safe_lock(std::mutex& mutex);

private:
    std::lock_guard<std::mutex> no_fork_, lock_;
};

/// Creates a non-blocking stream socket that is closed in a forked child. On failure, returns -1 and sets
/// os::last_error().
[[nodiscard]] int open_socket(int family);
void close_socket(int descriptor) noexcept;

}  // namespace tranca::inline TRANCA_ABI::managed::detail
