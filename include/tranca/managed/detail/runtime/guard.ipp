#include <tranca/managed/guard.hpp>

#include <tranca/detail/protocol/scripted_transaction.hpp>
#include <tranca/managed/detail/runtime/lease.hpp>

namespace tranca::inline TRANCA_ABI::managed {

guard::guard(std::shared_ptr<detail::lease> held) noexcept
    : lease_(std::move(held)), event_scope_(lease_ ? lease_->context().client().event_scope() : nullptr) {}

guard::guard(guard&& other) noexcept { *this = std::move(other); }

guard& guard::operator=(guard&& other) noexcept {
    if (this == &other) return *this;
    release_at_end_of_scope();
    lease_ = std::move(other.lease_);
    share_.store(other.share_, std::memory_order_relaxed);
    dropped_at_.store(other.dropped_at_, std::memory_order_relaxed);
    event_scope_ = std::move(other.event_scope_);
    return *this;
}

guard::~guard() { release_at_end_of_scope(); }

guard::drop_result guard::drop_share() noexcept {
    if (!lease_) return {false};
    if (!lease_->context().is_recursive) return {true};
    auto before = share_state::held;
    const bool is_first_call = share_.compare_exchange_strong(before, share_state::being_dropped);
    if (!is_first_call) return {before == share_state::last};  // The last guard may retry a failed release.
    const bool was_last = !lease_->is_inherited() && lease_->remove_guard();
    if (!was_last) dropped_at_ = clock::now();
    share_ = was_last ? share_state::last : share_state::dropped;
    if (was_last || lease_->is_inherited()) return {was_last};
    return {false, lease_->held() ? release_result::released : release_result::expired};
}

// A commit ends the lease before it clears is_committing(), so the checks must be in this order.
guard::operator bool() const& noexcept { return has_share() && !lease_->is_committing() && lease_->held(); }

bool guard::is_released() const noexcept { return !has_share() || lease_->is_released(); }

clock::time_point guard::safe_until() const noexcept {
    if (has_share() && lease_->is_committing()) return std::min(lease_->safe_until(), clock::now());
    return lease_ ? std::min(lease_->safe_until(), dropped_at_.load()) : clock::time_point::min();
}

std::stop_token guard::lost() const noexcept { return lease_ ? lease_->lost() : std::stop_token{}; }

std::optional<std::uint64_t> guard::fence() const noexcept {
    const auto number = lease_ ? lease_->fence() : 0;
    return number == 0 ? std::nullopt : std::optional{number};
}

std::optional<std::uint64_t> guard::fence(std::string_view name) const noexcept {
    if (!lease_) return std::nullopt;
    const auto& lock = lease_->context();
    for (std::size_t index = 0; index < lock.commands.size(); ++index)
        if (lock.name(index).bytes().substr(lock.prefix_size) == name)
            return lock.commands.size() == 1 ? fence() : lease_->acquired().keys[index].fence;
    return std::nullopt;
}

std::span<const std::int64_t> guard::permit_numbers() const noexcept {
    return lease_ ? std::span<const std::int64_t>{lease_->acquired().permits} : std::span<const std::int64_t>{};
}

std::int64_t guard::replicas() const noexcept { return lease_ ? lease_->acquired().replicas : 0; }

bool guard::extend() { return has_share() && lease_->extend(lease_->context().times.ttl()); }

bool guard::extend(timespan ttl) {
    detail::require_positive(ttl, "ttl");
    return has_share() && lease_->extend(ttl);
}

reply guard::transaction(const command_list& commands) {
    if (empty()) throw lease_lost("nothing was written, because the guard is empty");
    if (!has_share()) detail::throw_lock_not_held(lease_->context().name().bytes());
    return lease_->transaction(commands);
}

reply guard::commit(const command_list& commands) {
    if (!empty() && !lease_->context().is_recursive) return lease_->commit(commands);
    auto replies = transaction(commands);
    release();  // Drops only the share of this guard.
    return replies;
}

release_result guard::release() noexcept {
    const auto [must_end_lease, result] = drop_share();
    return must_end_lease ? lease_->release() : result;
}

release_result guard::release_at_end_of_scope() noexcept {
    const auto [must_end_lease, result] = drop_share();
    return must_end_lease ? lease_->release_on_destruction() : result;
}

void guard::release_in_background() noexcept {
    if (is_released() || !drop_share().must_end_lease) return;
    const auto client = lease_->context().clients.front();  // An event handler may destroy this guard.
    lease_->release_in_background();
    const bool process_may_end = client->closing().stop_requested();
    if (process_may_end && !client->is_unresponsive()) client->drain();
}

void guard::abandon() noexcept {
    if (drop_share().must_end_lease) lease_->abandon();
}

release_result guard::release_after(timespan time) {
    const auto [must_end_lease, result] = drop_share();
    return must_end_lease ? lease_->release_after(time) : result;
}

std::string guard::hand_off(timespan wait) {
    detail::require_positive(wait, "the time to wait for an adopter");
    if (!lease_) throw lease_lost("cannot hand off an empty guard");
    return lease_->hand_off(wait);
}

}  // namespace tranca::inline TRANCA_ABI::managed
