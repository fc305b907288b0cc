#pragma once

// Records which thread holds which recursive_mutex.

#include <map>

#include <tranca/managed/detail/runtime/lease.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Returns an ID for the calling thread that, unlike a std::thread::id, is never reused.
[[nodiscard]] std::uint64_t this_thread_number() noexcept;

/// Thread-safe.
class thread_leases {
public:
    /// Records that the calling thread has acquired this lease.
    void add(const std::shared_ptr<lease>& held);

    /// Adds a guard to the calling thread's lease on this recursive_mutex and returns it, or null if there is none.
    /// Throws lease_lost if that lease was lost.
    [[nodiscard]] std::shared_ptr<lease> reenter(const lock_context& wanted);

private:
    using thread_and_key = std::pair<std::uint64_t, std::size_t>;  // The thread number and the hash of the key.

    [[nodiscard]] static thread_and_key entry_for(const key& name) noexcept;
    [[nodiscard]] std::vector<std::shared_ptr<lease>> acquired_by_this_thread(const key& name);

    std::mutex mutex_;
    std::multimap<thread_and_key, std::weak_ptr<lease>> leases_;
    std::size_t added_since_cleanup_ = 0;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
