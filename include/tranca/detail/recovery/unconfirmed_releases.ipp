#pragma once

#include <tranca/detail/recovery/unconfirmed_releases.hpp>

#include <algorithm>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE void unconfirmed_releases::add(entry release, std::chrono::nanoseconds now) {
    const std::lock_guard lock{mutex_};
    entries_.remove_if([now](const auto& each) { return each->expiry <= now; });
    if (entries_.empty()) slow_failures_ = 0;
    if (entries_.size() < max_size) entries_.push_back(std::make_shared<const entry>(std::move(release)));
}

TRANCA_INLINE std::shared_ptr<const unconfirmed_releases::entry> unconfirmed_releases::next(
    const key_filter& is_wanted, std::chrono::nanoseconds now) {
    const std::lock_guard lock{mutex_};
    entries_.remove_if([now](const auto& each) { return each->expiry <= now; });
    const auto found = std::find_if(entries_.begin(), entries_.end(), [&](auto& each) { return is_wanted(each->key); });
    if (found == entries_.end()) return nullptr;
    entries_.splice(entries_.end(), entries_, found);
    return entries_.back();
}

TRANCA_INLINE void unconfirmed_releases::remove(const std::shared_ptr<const entry>& finished) {
    const std::lock_guard lock{mutex_};
    entries_.remove(finished);
    ++finished_count_;
    slow_failures_ = 0;
}

TRANCA_INLINE bool unconfirmed_releases::try_begin_sweep(std::chrono::nanoseconds now) {
    const std::lock_guard lock{mutex_};
    if (now < next_sweep_) return false;
    next_sweep_ = (std::chrono::nanoseconds::max)();
    return true;
}

// A single slow failure causes no pause, because a gateway may have silently dropped just that connection.
TRANCA_INLINE void unconfirmed_releases::end_sweep(std::chrono::nanoseconds time_lost,
                                                   std::chrono::nanoseconds now) noexcept {
    const std::lock_guard lock{mutex_};
    next_sweep_ = now;
    const bool is_cheap = time_lost < std::chrono::milliseconds{100};
    if (is_cheap) return;
    ++slow_failures_;
    if (slow_failures_ > 1) next_sweep_ += 10 * time_lost;
}

TRANCA_INLINE bool unconfirmed_releases::empty() const {
    const std::lock_guard lock{mutex_};
    return entries_.empty();
}

TRANCA_INLINE std::size_t unconfirmed_releases::finished_count() const {
    const std::lock_guard lock{mutex_};
    return finished_count_;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
