#include <tranca/managed/detail/net/call.hpp>

#include <cassert>

#include <tranca/managed/detail/protocol/script.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

void call::add_waker(std::weak_ptr<waker> to_wake) {
    const std::lock_guard lock{mutex_};
    const auto state = state_.fetch_or(has_wakers);
    if ((state & done) == 0) wakers_.push_back(std::move(to_wake));
}

std::optional<error> call::failure() const noexcept {
    if (is_done()) return failure_;
    const std::lock_guard lock{mutex_};
    return failure_;
}

// The exchange fails if a write has begun since the state was read, so a call that has just been sent is not canceled.
bool call::cancel_unless_sent_after(clock::time_point time) noexcept {
    auto state = state_.load();
    if (sent_at() > time) return false;
    return state_.compare_exchange_strong(state, state | canceled);
}

// Marks the call as in flight, or returns false if it was canceled. The check and the update are one atomic step, so
// that a sender that cancels can tell whether the call was written.
bool call::begin_write(clock::time_point now) noexcept {
    assert(!is_done());
    sent_at_.store(now, std::memory_order_relaxed);  // The exchange below publishes it to cancel_unless_sent_after().
    auto state = state_.load();
    do {
        if ((state & canceled) != 0) return false;
    } while (!state_.compare_exchange_weak(state, state | written | in_flight));
    replies_.clear();
    return true;
}

// Records the outcome of an attempt, which is std::nullopt for success.
void call::set_failure(const std::optional<error>& failure) noexcept {
    if (failure && failure->in_doubt()) state_ |= lost_reply;
    if (failure || failure_) {
        const std::lock_guard lock{mutex_};
        failure_ = failure;
    }
    state_ &= ~in_flight;
}

// Returns whether the server rejected EVALSHA itself, because it is unsupported or denied by an ACL.
bool call::lacks_evalsha() const {
    const auto& first = replies_.front();
    return script::starts_with_evalsha(commands_) && first.is_error() && is_permanent(reason_in(first)) &&
           contains_words(first.text(), "evalsha");
}

// Handles NOSCRIPT and redirects. Returns true if the call should be resent, with the script's source or to another
// node. A partly executed call is never redirected, because some of its commands would run twice.
bool call::prepare_resend(bool follows_redirects) {
    if ((reason_in(replies_.front()) == errc::no_script || lacks_evalsha()) && script::starts_with_evalsha(commands_)) {
        commands_ = script::with_text(commands_);
        return true;
    }
    if (options_.has_application_script && failure_->reason() == errc::server) return false;
    const auto has_redirect = [](const owned_reply& received) { return is_redirect(reason_in(received)); };
    const auto redirected = std::ranges::find_if(replies_, has_redirect);
    const auto with_keys = std::span{replies_}.first(replies_.size() - (options_.ends_with_wait ? 1 : 0));
    const bool is_partly_executed = !is_transaction(commands_) && !std::ranges::all_of(with_keys, has_redirect);
    if (redirected == replies_.end() || is_partly_executed || !follows_redirects || options_.node) return false;
    redirect_ = parse_redirect(redirected->text(), *server_);
    if (!redirect_) return false;
    ++redirects_;
    return redirects_ <= max_redirects;
}

// Returns when to retry after a failure, or nothing to give up.
std::optional<clock::time_point> call::next_attempt(errc reason, clock::time_point now) noexcept {
    const bool has_bad_redirect = !replies_.empty() && is_redirect(reason_in(replies_.front()));
    const bool is_refused = reason == errc::max_clients && !options_.has_application_script;  // It could say so too.
    const bool is_rejection = reason == errc::try_again || reason == errc::cluster_down || is_refused;
    const bool has_not_run = is_rejection && !has_bad_redirect && !is_in_doubt();
    if (is_canceled() || is_permanent(reason) || !(options_.is_idempotent || has_not_run)) return std::nullopt;
    if (options_.ends_with_wait && is_redirect(reason)) return std::nullopt;
    redirects_ = 0;
    ++failures_;
    if (failures_ == 1 && may_be_stale(reason)) return now;
    retry_at_ = now + retry_delay(reason, failures_ / 4);  // The delay doubles every four failures.
    return retry_at_ < options_.retry_until ? std::optional{retry_at_} : std::nullopt;
}

void call::finish() noexcept {
    assert(!is_done() && (failure_ || replies_.size() == commands_.size()));
    const auto state = state_.fetch_or(done);
    if (const auto sender = sender_.lock()) sender->wake();
    if ((state & has_wakers) == 0) return;
    std::unique_lock lock{mutex_};
    const auto wakers = std::move(wakers_);
    lock.unlock();
    for (const auto& weak : wakers)
        if (const auto to_wake = weak.lock()) to_wake->wake();
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
