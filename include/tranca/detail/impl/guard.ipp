#pragma once

#include <tranca/guard.hpp>

#include <tranca/detail/leases/guarded_transaction.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

TRANCA_INLINE reply guard::run_transaction(const std::vector<detail::command_words>& commands, bool releases) {
    if (empty()) throw lease_lost("nothing was written, because the guard is empty");
    try {
        const detail::guarded_transaction script{*store_, lease_.owner, commands, releases};
        if (!*this) detail::throw_lock_not_held(store_->description());

        if (releases) store_->waiters().on_release_sent(store_->keys);
        const auto result = send_transaction(script);
        detail::require_all_succeeded(result[0], commands);
        lease_.is_released = result[1].succeeded();
        if (lease_.is_released) {
            store_->waiters().on_release_answered(store_->keys);
            lease_.events.on_release(*store_, release_result::released);
        }
        if (releases) release();  // Sends nothing unless the server has rejected the script's own DEL.
        return result[0];
    } catch (const lease_lost& loss) {
        report_loss(loss.text());
        throw;
    } catch (const error& failure) {
        if (!*this) report_loss(failure.what());
        throw store_->cannot("run a transaction under", failure);
    }
}

// The guard stays false unless the outcome is known, because a late script could overwrite the holder's next write.
TRANCA_INLINE reply guard::send_transaction(const detail::guarded_transaction& script) {
    const auto lease_end = std::exchange(lease_.end, detail::os::time_with_suspensions());
    try {
        auto result = script.send();
        if (!result.is_nil()) {
            lease_.end = lease_end;
            return result;
        }
    } catch (const error& failure) {
        if (!failure.in_doubt()) lease_.end = lease_end;
        throw;
    }
    detail::throw_lock_not_held(store_->description());
}

TRANCA_INLINE release_result guard::release() noexcept {
    if (is_released()) return release_result::not_held;
    if (*this) {
        lease_.was_given_up_in_time = true;
        lease_.end = detail::os::time_with_suspensions();
    }
    try {
        const auto result = run_release();
        lease_.events.on_release(*store_, result);
        return result;
    } catch (const error& failure) {
        return postpone_release(failure.what());
    } catch (...) {
        return postpone_release("an exception other than tranca::error");
    }
}

TRANCA_INLINE release_result guard::run_release() {
    store_->waiters().on_release_sent(store_->keys);
    const auto found = store_->begin(detail::operation::repeatable).run([this] { return send_release(); });
    lease_.is_released = true;
    store_->waiters().on_release_answered(store_->keys);

    if (lease_.was_given_up_in_time && found == detail::ownership::ours) return release_result::released;
    const bool may_have_run_twice = lease_.is_release_in_doubt || store_->redis.may_resend();
    if (lease_.was_given_up_in_time && may_have_run_twice) return release_result::unknown;
    return found == detail::ownership::foreign ? release_result::taken : release_result::expired;
}

TRANCA_INLINE release_result guard::postpone_release(std::string_view reason) noexcept {
    if (lease_.may_release_later) store_->release_later(lease_.owner);
    lease_.may_release_later = false;
    lease_.is_release_in_doubt = true;
    if (!lease_.was_given_up_in_time) report_loss("the lease had ended before it was released");
    lease_.events.on_release(*store_, release_result::unknown, reason);
    return release_result::unknown;
}

TRANCA_INLINE detail::ownership guard::send_release() {
    try {
        return store_->release(lease_.owner);
    } catch (const error& failure) {
        if (failure.in_doubt()) lease_.is_release_in_doubt = true;
        throw;
    }
}

}  // namespace TRANCA_ABI
}  // namespace tranca
