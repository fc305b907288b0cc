#include <tranca/managed/detail/runtime/quorum_master.hpp>

#include <cassert>

#include <tranca/managed/detail/runtime/driver.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

// Fencing tokens grow regardless of any clock for as long as the masters remember the last one.
constexpr milliseconds quorum_fence_ttl = std::chrono::minutes{15};

// An error in the second reply only means that the master has seen a larger fencing token.
static acquire_result read_attempt(const lock_context& lock, call& answered) {
    if (answered.replies().front().is_error()) throw *answered.failure();
    return lock.commands_of().read(answered.replies().first(1));
}

ownership read_vote(const lock_context& lock, call& answered) {
    return std::holds_alternative<grant>(read_attempt(lock, answered)) ? ownership::ours : ownership::absent;
}

void quorum_master::send_attempt(bool is_plain, bool leaves_ticket, std::uint64_t fence) {
    assert(!is_plain || (!attempt_ && !needs_release_ && "SET NX is not idempotent"));
    end_attempt();
    const auto waiting = leaves_ticket ? std::optional{listen()} : std::nullopt;
    auto commands = is_plain ? lock_.commands_of().acquire_fast(owner_) : lock_.commands_of().acquire(owner_, waiting);
    if (fence != 0) commands.add_request(script::with_text(store_fence(id_of(fence))));
    attempt_ = start_call(requester_, lock_, index_, std::move(commands));
}

// A notification only triggers another attempt, so the ticket needs no stamp.
ticket quorum_master::listen() {
    if (!listener_) listener_.emplace(subscriptions(), owner_, *requester_.get_waker());
    listener_->take();
    channel_ = subscriptions().channel_of(address_of(lock_.client(index_).where()));
    needs_release_ = true;
    return {.channel = channel_};
}

quorum_vote quorum_master::vote() const try {
    if (!attempt_) return {quorum_vote::kind::not_sent};
    if (!attempt_->is_done() || attempt_->replies().empty()) return {quorum_vote::kind::unknown};
    const auto result = read_attempt(lock_, *attempt_);
    if (const auto* const reason = std::get_if<busy_reply>(&result))
        return {.type = quorum_vote::kind::busy, .has_overtaken = attempt_->has_overtaken(), .reason = *reason};
    return {.type = quorum_vote::kind::granted,
            .has_stored_fence = !attempt_->failure() && !attempt_->replies().back().is_nil()};
} catch (const error&) {
    return {quorum_vote::kind::unknown};  // await_broadcast() reports the error if it matters.
}

void quorum_master::on_failure() noexcept {
    if (attempt_ && attempt_->is_in_doubt()) acquire_may_arrive_late_ = true;
}

request quorum_master::store_fence(std::string_view id) const {
    const auto name = lock_.name().bytes();
    return scripts::quorum_store_fence.call({name, helper_key(name, "fences")}, owner_, id, quorum_fence_ttl);
}

task<queue_result> quorum_master::wait_in_queue(clock::time_point until, milliseconds reply_timeout) {
    needs_release_ = true;
    auto limit = wait_limit::after(until, reply_timeout);
    driver one_key{requester_, lock_, index_, owner_, limit, {.deadline = until, .use = token_use::quorum}};
    try {
        const bool is_granted = co_await one_key.run();
        if (!is_granted) co_return queue_result::still_busy;
        co_return one_key.was_busy() ? queue_result::handed_over : queue_result::was_free;
    } catch (const error& failure) {
        if (failure.in_doubt()) acquire_may_arrive_late_ = true;
        co_return queue_result::failed;
    }
}

void quorum_master::subscribe_if_busy() {
    if (const auto last = vote(); last.type == quorum_vote::kind::busy)
        subscriptions().on_lock_busy(attempt_->server(), channel_, last.reason.is_subscription_seen);
}

void quorum_master::test_subscription() {
    subscriptions().on_notification_missed(address_of(lock_.client(index_).where()));
}

void quorum_master::end_attempt() noexcept {
    const auto ended = std::exchange(attempt_, nullptr);
    if (!ended) return;
    ended->cancel();
    if (may_have_acquired(*ended)) needs_release_ = true;
    if (ended->has_lost_reply()) acquire_may_arrive_late_ = true;
}

std::shared_ptr<call> quorum_master::release() noexcept {
    end_attempt();
    if (!needs_release_) return nullptr;
    needs_release_ = false;
    return release_in_background(lock_, index_, owner_, std::exchange(acquire_may_arrive_late_, false));
}

std::shared_ptr<call> quorum_master::release_and_replace_token() {
    end_attempt();
    if (!needs_release_) return nullptr;
    auto sent = release();
    listener_.reset();
    owner_ = owner_.successor();
    return sent;
}

void quorum_master::move_into(holding& acquired, std::uint64_t fence) {
    assert(attempt_ && acquired.keys.size() == index_);
    acquired.keys.push_back({owner_, fence});
    if (!attempt_->is_done()) acquired.pending_acquires.push_back(attempt_);
    if (acquire_may_arrive_late_ || attempt_->has_lost_reply()) acquired.acquire_may_arrive_late = true;
    attempt_.reset();
    needs_release_ = false;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
