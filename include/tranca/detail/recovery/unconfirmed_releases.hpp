#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include <tranca/arguments.hpp>
#include <tranca/detail/session/session.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A thread-safe list of the releases that Redis has not confirmed. Times come from os::time_with_suspensions().
///
/// A lock operation repeats the releases of its own key, or *sweeps* the list, which includes those of other keys. A
/// proxy or an adapter hides on which shard a key is, so a sweep can run into a hung shard. To keep the callers on the
/// healthy shards going, only one thread sweeps at a time, and sweeping pauses after two slow failures in a row.
class unconfirmed_releases {
public:
    struct entry {
        std::string key;
        arguments command;
        std::chrono::nanoseconds expiry;  ///< The time after which the lock is gone anyway.
    };

    static constexpr std::size_t max_size = 1'000;

    /// Adds a release. If the list is full, the release is dropped and its lock is left to expire.
    void add(entry release, std::chrono::nanoseconds now) {
        const std::lock_guard lock{mutex_};
        entries_.remove_if([now](const auto& each) { return each->expiry <= now; });
        if (entries_.empty()) slow_failures_ = 0;
        if (entries_.size() < max_size) entries_.push_back(std::make_shared<const entry>(std::move(release)));
    }

    /// Returns the next release whose key is wanted, or null if there is none. The entry moves to the end of the list,
    /// so that threads share the work, and so that a release which keeps failing does not block the others.
    [[nodiscard]] std::shared_ptr<const entry> next(const key_filter& is_wanted, std::chrono::nanoseconds now) {
        const std::lock_guard lock{mutex_};
        entries_.remove_if([now](const auto& each) { return each->expiry <= now; });
        const auto found =
            std::find_if(entries_.begin(), entries_.end(), [&](auto& each) { return is_wanted(each->key); });
        if (found == entries_.end()) return nullptr;
        entries_.splice(entries_.end(), entries_, found);
        return entries_.back();
    }

    void remove(const std::shared_ptr<const entry>& finished) {
        const std::lock_guard lock{mutex_};
        entries_.remove(finished);
        ++finished_count_;
        slow_failures_ = 0;
    }

    /// Returns whether the caller may sweep, in which case it must call end_sweep() afterward.
    [[nodiscard]] bool try_begin_sweep(std::chrono::nanoseconds now) {
        const std::lock_guard lock{mutex_};
        if (now < next_sweep_) return false;
        next_sweep_ = (std::chrono::nanoseconds::max)();
        return true;
    }

    /// Ends a sweep. If a failed release has ended it, `time_lost` is how long that request took, and otherwise it is
    /// zero. The first slow failure does not pause sweeping, because a gateway may have silently dropped just one
    /// socket.
    void end_sweep(std::chrono::nanoseconds time_lost, std::chrono::nanoseconds now) noexcept {
        const std::lock_guard lock{mutex_};
        next_sweep_ = now;
        const bool is_cheap = time_lost < std::chrono::milliseconds{100};
        if (is_cheap) return;
        ++slow_failures_;
        if (slow_failures_ > 1) next_sweep_ += 10 * time_lost;
    }

    [[nodiscard]] bool empty() const {
        const std::lock_guard lock{mutex_};
        return entries_.empty();
    }

    /// Counts the calls of remove(). By comparing two results, an attempt learns whether any thread has finished a
    /// release in between, which may have freed the attempt's lock.
    [[nodiscard]] std::size_t finished_count() const {
        const std::lock_guard lock{mutex_};
        return finished_count_;
    }

private:
    mutable std::mutex mutex_;
    std::list<std::shared_ptr<const entry>> entries_;
    std::size_t finished_count_ = 0;
    int slow_failures_ = 0;                   // Since the last release that has succeeded.
    std::chrono::nanoseconds next_sweep_{0};  // In the far future while a thread sweeps.
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
