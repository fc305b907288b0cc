#pragma once

#include <tranca/detail/leases/guard_renewer.hpp>

#include <system_error>

#include <tranca/detail/system/threads.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE guard_renewer::guard_renewer(guard& held) : store_(held.store_), lease_(end_of(held)) {
    if (!store_->redis.is_thread_safe())
        throw store_->cannot("renew", {errc::invalid_argument, "the connection is not known to be thread-safe"});
    held_ = std::move(held);
    try {
        if (store_->has_ttl()) thread_ = os::start_thread_without_signals([this] { renew_while_valid(); });
    } catch (const std::system_error& failure) {
        throw store_->cannot("renew", {errc::no_resources, failure.what()});
    }
}

TRANCA_INLINE guard_renewer::~guard_renewer() {
    give_up();
    if (thread_.joinable()) thread_.join();
}

TRANCA_INLINE guard& guard_renewer::give_up() noexcept {
    const bool was_valid = lease_.is_valid(os::time_with_suspensions());
    lease_.give_up();
    const std::lock_guard lock{mutex_};
    if (!was_valid) expire_guard();
    changed_.notify_one();
    return held_;
}

TRANCA_INLINE void guard_renewer::renew_while_valid() {
    const auto retry_pause = std::min<std::chrono::nanoseconds>(whole_lease_ / 20, milliseconds{500});
    std::unique_lock lock{mutex_};
    while (time_left().count() > 0) {
        if (time_until_renewal().count() <= 0) try_to_extend();
        if (time_left().count() > 0) changed_.wait_for(lock, (std::max)(time_until_renewal(), retry_pause));
    }
}

TRANCA_INLINE void guard_renewer::try_to_extend() noexcept {
    try {
        held_.extend();
        publish();
    } catch (...) {
        // The lease runs on, and the application learns of a lasting failure when it ends.
    }
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
