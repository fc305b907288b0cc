#pragma once

#include <tranca/detail/recovery/unconfirmed_releases.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE void unconfirmed_releases::add(entry release, std::chrono::nanoseconds now) {
    const std::lock_guard lock{mutex_};
    entries_.remove_if([now](const auto& each) { return each->expiry <= now; });
    if (entries_.empty()) last_failure_.reset();
    if (entries_.size() < max_size) entries_.push_back(std::make_shared<const entry>(std::move(release)));
}

TRANCA_INLINE std::shared_ptr<const unconfirmed_releases::entry> unconfirmed_releases::next(
    std::chrono::nanoseconds now) {
    const std::lock_guard lock{mutex_};
    while (!entries_.empty() && entries_.front()->expiry <= now)
        entries_.pop_front();
    if (entries_.empty() || now < paused_until_) return nullptr;
    entries_.splice(entries_.end(), entries_, entries_.begin());
    return entries_.back();
}

TRANCA_INLINE void unconfirmed_releases::remove(const std::shared_ptr<const entry>& finished) {
    const std::lock_guard lock{mutex_};
    entries_.remove(finished);
    ++finished_count_;
    last_failure_.reset();
}

TRANCA_INLINE void unconfirmed_releases::on_failure(std::chrono::nanoseconds sent, std::chrono::nanoseconds now) {
    const bool is_cheap = now - sent < std::chrono::milliseconds{100};
    if (is_cheap) return;
    const std::lock_guard lock{mutex_};
    if (last_failure_ && sent >= *last_failure_) paused_until_ = now + 10 * (now - sent);
    last_failure_ = now;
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
