#pragma once

#include <tranca/detail/renewal/guard_renewer.hpp>

#include <string>
#include <system_error>

#include <tranca/detail/system/threads.hpp>
#include <tranca/detail/util/scope_exit.hpp>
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
      phase_(held.is_released() ? phase::given_up : phase::renewing) {
    require_thread_safe(*store_);
    if (!store_->has_ttl() && (max_hold.count() > 0 || on_lost_))
        throw store_->cannot("renew", {errc::invalid_argument, "max_hold and on_lost need a lock with a TTL"});
    held_ = std::move(held);
    events_ = std::exchange(held_.lease_.events, {});
    if (!store_->has_ttl()) return;
    try {
        reserve_threads();
    } catch (const std::system_error& failure) {
        throw store_->cannot("renew", {errc::no_resources, failure.what()});
    }
}

TRANCA_INLINE void guard_renewer::reserve_threads() try {
    // The threads start with signals blocked. They adopt the signal mask of the guard's creator before they run a
    // callback, because the application's code may want to raise a signal.
    const os::signal_mask signals_of_creator;
    const auto priority = os::priority_of_this_thread();
    const auto first_renewal = clock::now() + time_until_renewal();
    thread_ = store_->renewal_threads().reserve(first_renewal, priority, [this, signals_of_creator] {
        renew_while_valid();
        wake_watcher();
        if (phase_ == phase::given_up || !events_.is_active()) return;
        signals_of_creator.apply_to_this_thread();
        report_loss();
    });
    if (!on_lost_) return;
    watcher_ = store_->renewal_threads().reserve(first_renewal, priority, [this, signals_of_creator] {
        const bool is_lost = wait_for_loss();
        if (!is_lost) return;
        signals_of_creator.apply_to_this_thread();
        call_on_lost();
    });
} catch (...) {
    give_up();
    throw;
}

// The threads sleep until the first renewal is due. If a call of the application finds the lease lost before then, they
// have to start now, so that the loss is reported without delay.
TRANCA_INLINE void guard_renewer::end_standby_if_lost() noexcept {
    if (phase_ == phase::given_up || lease_.is_valid(os::time_with_suspensions())) return;
    if (thread_) store_->renewal_threads().start_now(*thread_);
    if (watcher_) store_->renewal_threads().start_now(*watcher_);
}

TRANCA_INLINE void guard_renewer::require_thread_safe(const holder_store& store) {
    if (!store.client().is_thread_safe)
        throw store.cannot("renew", {errc::invalid_argument, "the connection is not known to be thread-safe"});
}

TRANCA_INLINE guard& guard_renewer::give_up() noexcept {
    const bool was_valid = lease_.is_valid(os::time_with_suspensions());
    // The phase must change before the lease ends, because the watcher would otherwise take that end for a loss.
    if (was_valid) phase_ = phase::given_up;
    lease_.give_up();
    wake_watcher();
    {
        const std::lock_guard lock{mutex_};
        if (!was_valid) expire_guard();
        changed_.notify_one();
    }
    for (auto* const each : {&thread_, &watcher_}) {
        if (!*each) continue;
        if (phase_ == phase::given_up) store_->renewal_threads().call_off(std::move(*each));
        else store_->renewal_threads().finish(std::move(*each));  // The thread may still have to report the loss.
    }
    if (events_.is_active()) held_.lease_.events = std::exchange(events_, {});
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
    if (time_until_renewal().count() > 0 || phase_ != phase::renewing || is_past_max_hold()) return;
    try {
        renew();
    } catch (...) {
        // The current lease stays valid, and the renewal thread retries. If no retry succeeds, the application learns
        // of the failure when the lease ends.
    }
}

TRANCA_INLINE void guard_renewer::renew() {
    expire_guard_if_ended();
    try {
        const bool is_held = held_.extend();
        if (is_held) set_cause(std::nullopt);
        else set_cause(lease_lost{"it is no longer held in Redis"});
    } catch (const error& failure) {
        set_cause(failure);
        throw;
    }
    publish();
}

TRANCA_INLINE reply guard_renewer::commit_in_turn(const command_list& commands) {
    const turn exclusive{*this};
    expire_guard_if_ended();
    change_phase(phase::renewing, phase::committing);
    try {
        auto result = write(&guard::commit, commands);
        phase_ = phase::given_up;
        return result;
    } catch (...) {
        // The failure may have ended the lease. Publish that before the phase changes back, because other threads would
        // otherwise see a valid lease for a moment.
        publish();
        change_phase(phase::committing, phase::renewing);
        throw;
    }
}

// The lease can end while the request is unanswered, and the watcher does not wait for a transaction. So until the
// outcome is known, the cause of a loss says that the request may have taken effect.
TRANCA_INLINE reply guard_renewer::write(reply (guard::*operation)(const command_list&), const command_list& commands) {
    if (!held_) return (held_.*operation)(commands);  // Throws without sending anything.
    auto cause = exchange_cause(lease_lost{"a transaction is unanswered, and may have taken effect"});
    const scope_exit settle_cause{[&] { exchange_cause(std::move(cause)); }};
    try {
        return (held_.*operation)(commands);
    } catch (const error& failure) {
        // If the lease has run out in the meantime, this failure is not the reason, but a doubt must still be reported.
        const bool explains_loss = lease_.is_valid(os::time_with_suspensions()) || failure.in_doubt();
        if (!held_ && explains_loss) cause = failure;
        throw;
    }
}

TRANCA_INLINE std::optional<error> guard_renewer::exchange_cause(std::optional<error> failure) noexcept {
    const std::lock_guard lock{watcher_mutex_};
    return std::exchange(cause_, std::move(failure));
}

// Records the failure that describe_loss() will give as the reason. Once the lease has ended, this does nothing,
// because later failures are consequences of the loss.
TRANCA_INLINE void guard_renewer::set_cause(std::optional<error> failure) noexcept {
    const std::lock_guard lock{watcher_mutex_};
    if (lease_.is_valid(os::time_with_suspensions())) cause_ = std::move(failure);
}

TRANCA_INLINE void guard_renewer::wake_watcher() noexcept {
    const std::lock_guard lock{watcher_mutex_};
    may_have_ended_.notify_one();
}

// Blocks until the lease ends, and returns true if it was lost rather than given up. If a commit is in flight at that
// moment, the watcher waits for its outcome, because a commit that succeeds is not a loss.
TRANCA_INLINE bool guard_renewer::wait_for_loss() {
    std::unique_lock lock{watcher_mutex_};
    while (lease_.is_valid(os::time_with_suspensions()))
        may_have_ended_.wait_for(lock, lease_.end() - os::time_with_suspensions());
    may_have_ended_.wait(lock, [this] { return phase_ != phase::committing; });
    return phase_ != phase::given_up;
}

TRANCA_INLINE lease_lost guard_renewer::describe_loss() {
    const auto key = '"' + printable(store_->description()) + '"';
    const bool is_intended = is_past_max_hold();
    const std::lock_guard lock{watcher_mutex_};
    const bool cause_names_key = cause_ && cause_->text().find(key) != std::string::npos;
    auto text = cause_names_key ? "the lease has ended" : "the lease on " + key + " has ended";
    if (is_intended) text += " after max_hold";
    if (!cause_) return lease_lost{is_intended ? text : text + ", because its renewal is unanswered or overdue"};
    const bool is_failed_request = cause_->reason() != errc::lease_lost;
    return lease_lost{text + ": " + (is_failed_request ? cause_->what() : cause_->text())};
}

// report_loss() and call_on_lost() run the application's callbacks, which may destroy the renewing_guard and with it
// this object. Both therefore keep what the callback needs in local variables, and use no member afterward.
TRANCA_INLINE void guard_renewer::report_loss() noexcept {
    try {
        const auto store = store_;
        events_.on_loss(*store, describe_loss().text());
    } catch (...) {
        // There is no memory for the message, so the lease_lost event is skipped. The release is still reported.
    }
}

TRANCA_INLINE void guard_renewer::call_on_lost() noexcept {
    try {
        const auto on_lost = std::move(on_lost_);
        on_lost(describe_loss());
    } catch (...) {
        // The exception is dropped, because the watcher thread has no caller that could handle it.
    }
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
