#pragma once

#include <tranca/detail/leases/guard_renewer.hpp>

#include <string>
#include <system_error>

#include <tranca/detail/system/threads.hpp>
#include <tranca/detail/util/strings.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE guard_renewer::guard_renewer(guard& held, milliseconds max_hold,
                                           std::function<void(const error&)> on_lost)
    : store_(held.store_),
      max_hold_(max_hold),
      on_lost_(std::move(on_lost)),
      lease_(end_of(held)),
      is_given_up_(held.is_released()) {
    require_thread_safe(*store_);
    if (!store_->has_ttl() && (max_hold.count() > 0 || on_lost_))
        throw store_->cannot("renew", {errc::invalid_argument, "max_hold and on_lost need a lock with a TTL"});
    held_ = std::move(held);
    if (!store_->has_ttl()) return;
    try {
        thread_ = os::start_thread_without_signals([this] {
            renew_while_valid();
            if (on_lost_ && !is_given_up_) report_loss();
        });
    } catch (const std::system_error& failure) {
        throw store_->cannot("renew", {errc::no_resources, failure.what()});
    }
}

TRANCA_INLINE void guard_renewer::require_thread_safe(const holder_store& store) {
    if (!store.redis.is_thread_safe())
        throw store.cannot("renew", {errc::invalid_argument, "the connection is not known to be thread-safe"});
}

TRANCA_INLINE guard& guard_renewer::give_up() noexcept {
    const bool was_valid = lease_.is_valid(os::time_with_suspensions());
    if (was_valid) is_given_up_ = true;  // The thread must see this by the time it sees that the lease has ended.
    lease_.give_up();
    {
        const std::lock_guard lock{mutex_};
        if (!was_valid) expire_guard();
        changed_.notify_one();
    }
    const bool is_in_on_lost = thread_.get_id() == std::this_thread::get_id();
    if (is_in_on_lost) thread_.detach();
    if (thread_.joinable()) thread_.join();
    return held_;
}

TRANCA_INLINE void guard_renewer::renew_while_valid() {
    const auto retry_pause = std::min<std::chrono::nanoseconds>(whole_lease_ / 20, milliseconds{500});
    std::unique_lock lock{mutex_};
    while (time_left().count() > 0) {
        renew_if_due();
        const auto pause = (std::max)(time_until_renewal(), retry_pause);
        changed_.wait_for(lock, (std::min)(pause, time_left()));
    }
}

TRANCA_INLINE void guard_renewer::renew_if_due() noexcept {
    if (time_until_renewal().count() > 0 || is_past_max_hold()) return;
    try {
        held_.extend();
        publish();
    } catch (...) {
        // The lease runs on, and the application learns of a lasting failure when it ends.
    }
}

// The call may destroy this object.
TRANCA_INLINE void guard_renewer::report_loss() noexcept {
    try {
        const auto on_lost = std::move(on_lost_);
        const auto* const when = is_past_max_hold() ? " after max_hold" : "";
        on_lost(lease_lost{"the lease on \"" + printable(store_->description()) + "\" has ended" + when});
    } catch (...) {
        // Nobody on this thread could handle it.
    }
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
