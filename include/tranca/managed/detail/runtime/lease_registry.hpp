#pragma once

// The leases that have a key on the servers of one client, so that they can be verified after a change of master.
// Unlike the timers of the I/O thread, it includes leases that are never renewed and those of a quorum.
//
// Only a client that needs_discovery() uses it. Thread-safe.

#include <atomic>
#include <mutex>
#include <unordered_set>

#include <tranca/managed/detail/util/lease_clock.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class lease;

class lease_registry {
public:
    /// Adds a lease, and verifies it if the master has changed since it was requested.
    void add(lease& held);

    /// Must be called before the lease is destroyed.
    void remove(lease& held) noexcept;

    [[nodiscard]] bool holds_any() const noexcept;
    [[nodiscard]] bool has_master_changed_since(lease_time time) const noexcept { return changed_at_.load() >= time; }

    /// Verifies all leases.
    void on_master_change() noexcept;

private:
    mutable std::mutex mutex_;
    std::unordered_set<lease*> leases_;
    std::atomic<lease_time> changed_at_{lease_time::min()};
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
