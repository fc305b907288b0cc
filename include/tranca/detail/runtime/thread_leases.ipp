#include <tranca/detail/runtime/thread_leases.hpp>

namespace tranca::detail {

thread_leases::thread_and_key thread_leases::entry_for(const key& name) noexcept {
    return {std::this_thread::get_id(), std::hash<std::string_view>{}(name.bytes())};
}

void thread_leases::add(const std::shared_ptr<lease>& held) {
    const std::lock_guard lock{mutex_};
    for (const auto& commands : held->context().commands)
        leases_.emplace(entry_for(commands->name()), held);
    if (2 * ++added_since_cleanup_ < leases_.size()) return;
    std::erase_if(leases_, [](const auto& entry) { return entry.second.expired(); });
    added_since_cleanup_ = 0;
}

std::vector<std::shared_ptr<lease>> thread_leases::held_by_this_thread(const key& name) {
    std::vector<std::shared_ptr<lease>> result;
    const std::lock_guard lock{mutex_};
    for (auto [entry, end] = leases_.equal_range(entry_for(name)); entry != end; ++entry)
        if (auto held = entry->second.lock(); held && held->held()) result.push_back(std::move(held));
    return result;
}

// A semaphore blocks its holder only if the limit is too small for both.
bool thread_leases::may_block(const lock_context& wanted) {
    return std::ranges::any_of(wanted.commands, [&](const auto& commands) {
        auto [weight, limit] = commands->demand();
        for (const auto& held : held_by_this_thread(commands->name()))
            weight += held->context().commands_of().demand().weight;
        return weight > limit;
    });
}

}  // namespace tranca::detail
