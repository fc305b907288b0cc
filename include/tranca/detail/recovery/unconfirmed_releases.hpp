#pragma once

#include <chrono>
#include <cstddef>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>

#include <tranca/arguments.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// A thread-safe list of the releases that Redis has not confirmed. Times are those of os::time_with_suspensions().
class unconfirmed_releases {
public:
    struct entry {
        arguments command;
        std::chrono::nanoseconds expiry;  ///< The time after which the lock is gone anyway.
    };

    static constexpr std::size_t max_size = 1'000;

    /// Adds a release, unless the list is full.
    void add(entry release, std::chrono::nanoseconds now);

    /// Returns the next release to send, or null if none is due. The entry moves to the end of the list, so that
    /// threads share the work, and so that one which keeps failing does not block the others.
    [[nodiscard]] std::shared_ptr<const entry> next(std::chrono::nanoseconds now);

    void remove(const std::shared_ptr<const entry>& finished);

    /// Records a release that has failed although Redis had just answered another request. If that keeps happening, one
    /// shard of a Cluster is down, so the releases pause in order not to slow down the locks on the others.
    void on_failure(std::chrono::nanoseconds sent, std::chrono::nanoseconds now);

    [[nodiscard]] bool empty() const;

    /// Returns a number that changes with each call of remove().
    [[nodiscard]] std::size_t finished_count() const;

private:
    mutable std::mutex mutex_;
    std::list<std::shared_ptr<const entry>> entries_;
    std::size_t finished_count_ = 0;
    std::optional<std::chrono::nanoseconds> last_failure_;
    std::chrono::nanoseconds paused_until_{0};
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca

#ifndef TRANCA_COMPILED_LIB
#include <tranca/detail/recovery/unconfirmed_releases.ipp>
#endif
