#pragma once

#include <tranca/guard.hpp>

#include <tranca/detail/protocol/scripted_transaction.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

TRANCA_INLINE reply guard::run_transaction(const std::vector<detail::command_words>& commands, bool releases) {
    if (empty()) throw lease_lost("nothing was written, because the guard is empty");
    try {
        const auto prepared = store_->prepare_transaction(lease_.owner, commands, releases);
        if (!*this) detail::throw_lock_not_held(store_->description());

        if (releases) store_->waiters().on_release_sent(store_->keys);
        const auto result = send_transaction(prepared);
        if (!result) detail::throw_lock_not_held(store_->description());
        detail::require_all_succeeded(result->replies, commands);
        if (result->has_released) {
            lease_.state = lease_state::released;
            store_->waiters().on_release_answered(store_->keys);
            lease_.events.on_release(*store_, release_result::released);
        }
        if (releases) release();  // Sends nothing unless the server has rejected the script's own DEL.
        return result->replies;
    } catch (const lease_lost& loss) {
        report_loss(loss.text());
        throw;
    } catch (const error& failure) {
        if (!*this) report_loss(failure.what());
        throw store_->cannot("run a transaction under", failure);
    }
}

// The guard stays false unless the outcome is known, because a late script could overwrite the holder's next write.
TRANCA_INLINE std::optional<detail::commit_outcome> guard::send_transaction(const detail::prepared_transaction& send) {
    const auto lease_end = std::exchange(lease_.end, detail::os::time_with_suspensions());
    try {
        auto result = send();
        if (result) lease_.end = lease_end;
        return result;
    } catch (const error& failure) {
        if (!failure.in_doubt()) lease_.end = lease_end;
        throw;
    }
}

TRANCA_INLINE release_result guard::release() noexcept {
    if (is_released()) return release_result::not_held;
    const bool is_in_time = *this || lease_.state == lease_state::unconfirmed_in_time;
    lease_.end = std::chrono::nanoseconds::zero();
    try {
        auto outcome = store_->release(lease_.owner);
        if (lease_.state != lease_state::held) outcome.may_have_run_before = true;
        lease_.state = lease_state::released;
        const auto result = is_in_time ? outcome.in_time() : outcome.too_late();
        lease_.events.on_release(*store_, result);
        return result;
    } catch (const error& failure) {
        return postpone_release(is_in_time, failure.what());
    } catch (...) {
        return postpone_release(is_in_time, "an exception other than tranca::error");
    }
}

TRANCA_INLINE release_result guard::postpone_release(bool is_in_time, std::string_view reason) noexcept {
    if (lease_.state == lease_state::held) store_->release_later(lease_.owner);
    lease_.state = is_in_time ? lease_state::unconfirmed_in_time : lease_state::unconfirmed_too_late;
    if (!is_in_time) report_loss("the lease had ended before it was released");
    lease_.events.on_release(*store_, release_result::unknown, reason);
    return release_result::unknown;
}

}  // namespace TRANCA_ABI
}  // namespace tranca
