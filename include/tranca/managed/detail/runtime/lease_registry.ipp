#include <tranca/managed/detail/runtime/lease_registry.hpp>

#include <tranca/managed/detail/runtime/lease.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

void lease_registry::add(lease& held) {
    const std::lock_guard lock{mutex_};
    leases_.insert(&held);
    if (has_master_changed_since(held.acquired().lease_start)) held.verify();
}

void lease_registry::remove(lease& held) noexcept {
    const std::lock_guard lock{mutex_};
    leases_.erase(&held);
}

bool lease_registry::holds_any() const noexcept {
    const std::lock_guard lock{mutex_};
    return std::ranges::any_of(leases_, &lease::held);
}

void lease_registry::on_master_change() noexcept {
    const std::lock_guard lock{mutex_};
    changed_at_ = lease_now();
    std::ranges::for_each(leases_, &lease::verify);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
