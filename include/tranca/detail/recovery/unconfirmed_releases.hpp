#pragma once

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

/// A thread-safe list of the releases that Redis has not confirmed. Times are those of os::time_with_suspensions().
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

    /// Adds a release, unless the list is full.
    void add(entry release, std::chrono::nanoseconds now);

    /// Returns the next release whose key is wanted, or null if there is none. The entry moves to the end of the list,
    /// so that threads share the work, and so that a release which keeps failing does not block the others.
    [[nodiscard]] std::shared_ptr<const entry> next(const key_filter& is_wanted, std::chrono::nanoseconds now);

    void remove(const std::shared_ptr<const entry>& finished);

    /// Returns whether the caller may sweep, in which case it must call end_sweep() afterward.
    [[nodiscard]] bool try_begin_sweep(std::chrono::nanoseconds now);

    /// `time_lost` is how long the release that has ended the sweep took to fail, or zero if none has failed.
    void end_sweep(std::chrono::nanoseconds time_lost, std::chrono::nanoseconds now) noexcept;

    [[nodiscard]] bool empty() const;

    /// Returns a number that changes with each call of remove().
    [[nodiscard]] std::size_t finished_count() const;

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

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/recovery/unconfirmed_releases.ipp>
#endif
