#include <tranca/managed/detail/runtime/thread_leases.hpp>

#include <cassert>

namespace tranca::inline TRANCA_ABI::managed::detail {

std::uint64_t this_thread_number() noexcept {
    static std::atomic<std::uint64_t> last_number{0};
    thread_local const std::uint64_t number = ++last_number;
    return number;
}

thread_leases::thread_and_key thread_leases::entry_for(const key& name) noexcept {
    return {this_thread_number(), std::hash<std::string_view>{}(name.bytes())};
}

void thread_leases::add(const std::shared_ptr<lease>& held) {
    assert(held->context().is_recursive);
    const std::lock_guard lock{mutex_};
    leases_.emplace(entry_for(held->context().name()), held);
    if (2 * ++added_since_cleanup_ < leases_.size()) return;
    std::erase_if(leases_, [](const auto& entry) { return entry.second.expired(); });
    added_since_cleanup_ = 0;
}

std::vector<std::shared_ptr<lease>> thread_leases::acquired_by_this_thread(const key& name) {
    std::vector<std::shared_ptr<lease>> result;
    const std::lock_guard lock{mutex_};
    for (auto [entry, end] = leases_.equal_range(entry_for(name)); entry != end; ++entry)
        if (auto held = entry->second.lock(); held && !held->is_released()) result.push_back(std::move(held));
    return result;
}

std::shared_ptr<lease> thread_leases::reenter(const lock_context& wanted) {
    for (auto& held : acquired_by_this_thread(wanted.name())) {
        if (held->context().name() != wanted.name()) continue;
        if (!held->held() && !held->is_released()) throw lease_lost("this thread's lease on the lock has ended");
        if (held->add_guard()) return held;
    }
    return nullptr;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
