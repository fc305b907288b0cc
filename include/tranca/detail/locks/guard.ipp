#include <tranca/guard.hpp>

#include <tranca/detail/runtime/lease.hpp>

namespace tranca {

guard::guard(std::shared_ptr<detail::lease> held) noexcept : lease_(std::move(held)) {}

guard& guard::operator=(guard&& other) noexcept {
    if (this == &other) return *this;
    if (lease_) lease_->release_if_held();
    lease_ = std::move(other.lease_);
    return *this;
}

guard::~guard() {
    if (lease_) lease_->release_if_held();
}

guard::operator bool() const& noexcept { return lease_ && lease_->held(); }

bool guard::is_released() const noexcept { return !lease_ || lease_->is_released(); }

clock::time_point guard::safe_until() const noexcept {
    return lease_ ? lease_->safe_until() : clock::time_point::min();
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

std::span<const std::int64_t> guard::permits() const noexcept {
    return lease_ ? std::span<const std::int64_t>{lease_->acquired().permits} : std::span<const std::int64_t>{};
}

std::int64_t guard::replicas() const noexcept { return lease_ ? lease_->acquired().replicas : 0; }

bool guard::extend() { return lease_ && lease_->extend(); }

release_result guard::release() noexcept { return lease_ ? lease_->release() : release_result::expired; }

void guard::abandon() noexcept {
    if (lease_) lease_->abandon();
}

void guard::release_after(milliseconds time) {
    if (lease_) lease_->release_after(time);
}

}  // namespace tranca
