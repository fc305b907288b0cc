#pragma once

// Which thread has acquired which lease, for event::kind::waits_for_itself. Only a client that reports events keeps it.

#include <map>

#include <tranca/detail/runtime/lease.hpp>

namespace tranca::detail {

/// Thread-safe.
class thread_leases {
public:
    /// The calling thread has acquired it.
    void add(const std::shared_ptr<lease>& held);

    /// Does the calling thread hold something that may keep it from getting this lock?
    [[nodiscard]] bool may_block(const lock_context& wanted);

private:
    using thread_and_key = std::pair<std::thread::id, std::size_t>;  // the hash of the key

    [[nodiscard]] static thread_and_key entry_for(const key& name) noexcept;
    [[nodiscard]] std::vector<std::shared_ptr<lease>> held_by_this_thread(const key& name);

    std::mutex mutex_;
    std::multimap<thread_and_key, std::weak_ptr<lease>> leases_;
    std::size_t added_since_cleanup_ = 0;
};

}  // namespace tranca::detail
