#pragma once

#include <condition_variable>
#include <list>
#include <mutex>
#include <thread>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A recursive mutex that serves threads in the order of their arrival. With a standard mutex, a busy thread could keep
/// a shared connection to itself until the leases of the others expire.
class fifo_mutex {
public:
    void lock() {
        std::unique_lock guard{mutex_};
        const bool is_nested = depth_ > 0 && holder_ == std::this_thread::get_id();
        if (!is_nested) {
            auto& place = queue_.emplace_back();
            place.wait(guard, [&] { return &queue_.front() == &place; });
            holder_ = std::this_thread::get_id();
        }
        ++depth_;
    }

    void unlock() noexcept {
        const std::lock_guard guard{mutex_};
        --depth_;
        if (depth_ > 0) return;
        queue_.pop_front();
        if (!queue_.empty()) queue_.front().notify_one();
    }

    /// Returns whether no thread is using the mutex. This never blocks, so a forked child may call it.
    [[nodiscard]] bool is_idle() noexcept {
        const std::unique_lock guard{mutex_, std::try_to_lock};
        return guard && queue_.empty();
    }

private:
    std::mutex mutex_;
    std::list<std::condition_variable> queue_;  // The first element belongs to the holder.
    std::thread::id holder_;
    int depth_ = 0;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
