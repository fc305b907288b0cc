#pragma once

#include <tranca/guard.hpp>

#include <tranca/detail/protocol/scripted_transaction.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

TRANCA_INLINE reply guard::run_transaction(const std::vector<detail::command_words>& commands, bool releases) {
    if (empty()) throw lease_lost("this call was not sent, because the guard is empty");
    const auto lock = [this] { return '"' + detail::printable(store_->description()) + '"'; };
    try {
        const auto prepared = store_->prepare_transaction(lease_.owner, commands, releases);
        if (lease_.end == end_after_commit)
            throw lease_lost("this call was not sent, because the guard of " + lock() + " has already committed");
        if (!*this) throw lease_lost("this call was not sent, because " + lock() + " is no longer held");

        if (releases) store_->waiters().on_release_sent(store_->keys);
        const auto result = send_transaction(prepared);
        if (!result) throw lease_lost("nothing was written by this call, because " + lock() + " is no longer held");
        detail::require_all_succeeded(result->replies, commands);
        if (result->has_released) {
            lease_.state = lease_state::released;
            store_->waiters().on_release_answered(store_->keys);
            lease_.events.on_release(*store_, release_result::released);
        }
        if (releases) {
            release();  // Sends nothing unless the server has rejected the script's own DEL.
            lease_.end = end_after_commit;
        }
        return result->replies;
    } catch (const lease_lost& loss) {
        report_loss(loss.text());
        throw;
    } catch (const error& failure) {
        const std::string request = releases ? "the commit" : "the transaction";
        const auto doubt = request + " under " + lock() + " may have taken effect: " + failure.text();
        const auto described =
            failure.in_doubt() ? detail::with_text(failure, doubt) : store_->cannot("run a transaction under", failure);
        if (!*this) report_loss(described.what());
        throw error{described};
    }
}

// The guard is made false before the script is sent, and gets its lease back only if the script has found the lock or
// has certainly not run. If the outcome is in doubt, the holder must stop writing, because the script could still reach
// the server and overwrite the holder's next write.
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

// When a release fails, it takes the following path. File names are relative to detail/.
//
// 1. The store may retry within this call, for example once after a lost connection. The rules are in
//    recovery/recovery_policy.hpp. If the store gives up, it throws.
// 2. postpone_release() passes the owner token to release_later() (leases/server_store.ipp), which adds the release to
//    the connection's list in recovery/unconfirmed_releases.hpp. The caller gets release_result::unknown, and the event
//    handler gets release_unknown.
// 3. Once Redis has answered a later lock operation of the connection, recovery::repeat_releases()
//    (recovery/recovery.ipp) resends the release. No background thread does so.
// 4. The guard is false, but does not count as released, so another call or the destructor tries again too.
// 5. If no attempt gets through, the lock remains until its TTL ends, or forever if it has none.
//
// A redlock uses neither `recovery` nor that list. Its store retries in quorum/majority_store.hpp, and the thread of
// each master resends its failed releases with its next request (quorum/link_policy.hpp), so an idle quorum resends
// nothing.
TRANCA_INLINE release_result guard::release() noexcept {
    if (is_released()) return release_result::not_held;
    const bool is_in_time = *this || lease_.state == lease_state::unconfirmed_in_time;
    end_lease();
    try {
        auto outcome = store_->release(lease_.owner);
        // If an earlier call has failed, its request may have deleted the key, so a missing key proves no loss.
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
