#include <tranca/managed/detail/runtime/lease.hpp>

#include <cassert>

#include <tranca/managed/detail/protocol/hand_off.hpp>
#include <tranca/managed/detail/runtime/io_loop.hpp>
#include <tranca/managed/detail/runtime/replication.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

// The threads of a client may pass a mutex among themselves for this long before other processes get their turn.
constexpr milliseconds max_local_passing_time{100};

// Returns a stop token that is already triggered. A lease that cannot be watched, because resources are exhausted or it
// belongs to the parent process, is reported as lost to be safe. The source is leaked so that it is usable at exit.
std::stop_token stopped_token() {
    static auto* const source = new std::stop_source;
    if (!source->stop_requested()) source->request_stop();
    return source->get_token();
}

// Returns the reason for the loss that an extension's result implies, or null if the extension succeeded.
const char* loss_reason_for(ownership result, const lock_context& lock) {
    if (result == ownership::ours) return nullptr;
    if (result == ownership::foreign) return "another owner has the key";
    return lock.commands_of().has_shared_key() ? "the lock is no longer held" : "the key was gone";
}

event::kind event_for(release_result result) {
    switch (result) {
    case release_result::released: return event::kind::released;
    case release_result::taken: return event::kind::release_taken;
    case release_result::unknown: return event::kind::release_unknown;
    default: return event::kind::release_expired;
    }
}

// Calls `work`, and converts any exception to a failed result.
lock_result result_or_failure(const auto& work) noexcept try { return work(); } catch (...) {
    return {.failure = current_error(), .was_in_doubt = true};
}

}  // namespace

broadcast lease_backend::send(wait_context& requester, const lock_context& lock, const call_options& options,
                              const request_maker& make_request) const {
    return start_broadcast(requester, lock, options, make_request);
}

task<lock_result> lease_backend::await(wait_context& requester, const lock_context& lock, const broadcast& calls,
                                       wait_limit limit) const {
    return await_broadcast(requester, lock, calls, limit);
}

lease::lease(std::shared_ptr<const lock_context> lock, holding&& acquired)
    : context_(std::move(lock)),
      io_(context_->client().io()),
      acquired_(std::move(acquired)),
      fence_(context_->commands.size() == 1 ? acquired_.keys.front().fence : 0),  // A multi_mutex has one per key.
      state_(context_->times, acquired_.lease_start, granted_at_) {
    assert(acquired_.keys.size() == context_->key_count());
    if (context_->is_writer) state_.become_writer();
    held_until_.store(state_.held_until(), std::memory_order_relaxed);
    // Both allocate on first use, and lost() and release() need them even when memory is exhausted.
    stopped_token();
    static_cast<void>(backend());
}

lease::~lease() {
    if (owner_process_.is_inherited()) return;
    for (const auto& client : context_->clients)
        if (client->uses_discovery()) client->io().leases().remove(*this);
    io_.forget(*this);
    if (is_counted_ && state_.end(lease_now())) publish_state();
}

// A forked child skips the mutex, which may be locked forever. That is safe because nothing changes the state there.
lease_state lease::state() const noexcept {
    if (owner_process_.is_inherited()) return state_;
    const std::lock_guard lock{mutex_};
    return state_;
}

// Calls `change` under the mutex, with the current time if it takes an argument, and then publishes the new state.
auto lease::change_state(const auto& change) noexcept {
    const std::lock_guard lock{mutex_};
    const scope_exit publish{[this] { publish_state(); }};
    if constexpr (std::invocable<decltype(change)>) return change();
    else return change(lease_now());
}

// Updates the atomic copies of the state that other threads read without the mutex.
void lease::publish_state() noexcept {
    assert(state_.valid_until() <= state_.expired_by());
    if (state_.held_until() == lease_time::min()) ended_at_ = std::min(ended_at_.load(), clock::now());
    held_until_.store(state_.held_until(), std::memory_order_release);
    has_ended_.store(state_.has_ended(), std::memory_order_release);
    is_committing_.store(state_.is_committing(), std::memory_order_release);
    if (std::exchange(is_counted_, state_.is_renewed()) == state_.is_renewed()) return;
    for (const auto& client : context_->clients)
        client->renewed_leases() += is_counted_ ? 1 : -1;
}

const lease_backend& lease::backend() const {
    static const auto* const redis = new lease_backend;  // Leaked, because static guards use it at exit.
    return context_->backend ? *context_->backend : *redis;
}

// A deadline that has passed is checked again under the mutex, because a renewal may be updating it. This ensures that
// the result never changes from false back to true.
bool lease::held() const noexcept {
    const auto now = lease_now();
    return !owner_process_.is_inherited() && (now < held_until_.load() || now < state().held_until());
}

clock::time_point lease::safe_until() const noexcept {
    return std::min({valid_until(), ended_at_.load(), is_inherited() ? forked_at() : clock::time_point::max()});
}

holder_id lease::holder(std::size_t index) const noexcept {
    holder_id result{owner(index), acquired_.permits};
    result.is_writer = is_writer();
    return result;
}

void lease::become_writer() noexcept {
    change_state([&] { state_.become_writer(); });
}

void lease::before_downgrade() noexcept {
    change_state([&](lease_time now) { state_.before_downgrade(now); });
}

bool lease::add_guard() noexcept {
    auto count = guards_.load();
    while (count > 0 && !guards_.compare_exchange_weak(count, count + 1)) {
    }
    return count > 0;
}

// Renewal.

void lease::activate() {
    for (const auto& client : context_->clients)
        if (client->uses_discovery()) client->io().leases().add(*this);
    if (context_->times.renew_every() == milliseconds::zero()) return;
    change_state([&] { state_.start_renewals(); });
    io_.watch(*this);
}

void lease::verify() noexcept try {
    if (!held()) return;
    change_state([&](lease_time now) { state_.on_master_change(now); });
    watch();
} catch (...) {
    io_.report_exception(context_->name().bytes());
}

void lease::on_verified(lease_time sent) noexcept {
    change_state([&] { state_.on_verified(sent); });
    io_.reschedule(*this);
}

void lease::watch() {
    if (next_event() != lease_time::max()) io_.watch(*this);
}

lease_state::work lease::on_timer(lease_time now) noexcept {
    return change_state([&] { return state_.on_timer(now); });
}

void lease::on_renewal(ownership result, lease_time sent) noexcept {
    if (apply_extension(result, sent)) io_.notifiers().post(shared_from_this());
    else if (result == ownership::ours && held())
        context_->client().report(event::kind::renewed, context_->name(), {}, {}, begun_);
}

void lease::on_unacknowledged_renewal(lease_time sent) noexcept {
    change_state([&](lease_time now) { state_.on_unacknowledged_renewal(sent, now); });
    io_.reschedule(*this);
}

void lease::on_renewal_failed(const error& failure) noexcept {
    change_state([&](lease_time now) { state_.renew_soon(now); });
    io_.reschedule(*this);
    record_failure(failure);
}

void lease::record_failure(const error& failure) noexcept {
    const bool is_new = change_state([&] {
        const bool differs = !last_failure_ || last_failure_->reason() != failure.reason();
        // A timeout does not replace an earlier, more informative error, because the last retries have hardly any time.
        if (!last_failure_ || failure.reason() != errc::timeout) last_failure_.reset(new (std::nothrow) error{failure});
        return differs;
    });
    if (is_new && is_permanent(failure.reason())) report(event::kind::renewal_refused, failure.what());
}

// Returns true if this call marked the lease as lost, in which case the caller must announce the loss.
bool lease::apply_extension(ownership result, lease_time sent) noexcept {
    const bool is_lost = change_state([&](lease_time now) {
        if (result == ownership::ours && now < state_.held_until()) last_failure_.reset();
        return state_.on_extension(loss_reason_for(result, *context_), sent, now);
    });
    io_.reschedule(*this);
    if (result == ownership::ours && !is_lost) renew_helper_keys_if_due(sent);
    return is_lost;
}

// This is separate from the renewal, because a Cluster rejects multi-key requests while a migration splits their keys.
void lease::renew_helper_keys_if_due(lease_time now) noexcept {
    const auto interval = context_->commands_of().helper_renewal_interval();
    const bool is_due = interval && change_state([&] {
                            if (now < helper_keys_renewed_at_ + *interval) return false;
                            helper_keys_renewed_at_ = now;
                            return true;
                        });
    if (!is_due) return;
    send_in_background(*context_, 0, [&] { return context_->commands_of().renew_helper_keys(); });
}

void lease::restore_key(std::size_t index) {
    assert(context_->is_quorum());
    if (!held()) return;
    const auto& commands = context_->commands_of(index);
    // The request leaves a ticket, because otherwise waiters could keep handing that master to each other. It uses EVAL
    // rather than EVALSHA, because a resend after NOSCRIPT could arrive after the release.
    auto restore = script::with_text(commands.acquire(owner(index), ticket{}));
    if (const auto ttl = renewal_ttl(lease_now()); ttl > context_->times.ttl())
        restore.add_request(script::with_text(commands.extend(owner(index), ttl)));
    context_->client(index).transport().send_in_background(std::make_shared<call>(std::move(restore), call_options{}));
    // A concurrent release may have been queued ahead of the request above.
    if (!held()) detail::release_in_background(*context_, index, owner(index), /*acquire_may_arrive_late=*/false);
    change_state([&](lease_time now) { state_.renew_soon(now); });
    io_.reschedule(*this);
}

// Sends `make_request(index)` for each key, and repeats it after temporary failures while the lease lasts.
lock_result lease::send_while_valid(const lease_backend::request_maker& make_request) {
    const wait_limit limit{context_->reply_timeout(), valid_until()};
    return result_or_failure([&] {
        blocking_context this_thread;
        const call_options options{
            .is_idempotent = true, .retry_until = limit.end(), .allows_unconfirmed_route = true, .is_urgent = true};
        const auto calls = backend().send(this_thread, *context_, options, make_request);
        auto outcome = backend().await(this_thread, *context_, calls, limit).get();
        if (outcome.failure)
            std::ranges::for_each(calls, &call::cancel);  // Nothing may be resent once the caller has the error.
        return outcome;
    });
}

// Callbacks of lost() and event handlers may destroy the guard, so the functions below hold `self` while they report.

bool lease::extend(milliseconds ttl) {
    if (owner_process_.is_inherited()) return false;
    const auto self = shared_from_this();
    if (lose_if_expired()) report_loss();
    if (!held()) return false;

    const lease_clock_offset offset;
    const auto begun = lease_now();
    const auto ttl_to_send = std::max(ttl, renewal_ttl(begun));
    record_possible_ttl(ttl_to_send);
    const auto outcome = send_while_valid(
        [&](std::size_t index) { return context_->commands_of(index).extend(holder(index), ttl_to_send); });
    record_possible_ttl(ttl_to_send);  // Repeated because the server may have executed the request only now.
    if (outcome.failure) throw context_->wrap_error("extend", *outcome.failure);

    const auto sent = outcome.value == ownership::ours ? offset.lease_time_of(outcome.sent) : begun;
    // The master's reply suffices for the lock's own TTL, unless renewals must be acknowledged too.
    const bool is_conclusive = outcome.value != ownership::ours || !covers_renewals(context_->replicas) || !held();
    if (is_conclusive) conclude_extension(outcome.value, sent);
    const bool is_longer = ttl > context_->times.ttl();
    const bool needs_replicas = !is_conclusive || (is_longer && is_wanted(context_->replicas));
    if (held() && needs_replicas) conclude_extension(replicate_extension(ttl_to_send), sent);
    if (held() && is_longer) prolong(ttl, sent);
    return held();
}

void lease::conclude_extension(ownership result, lease_time sent) {
    if (apply_extension(result, sent)) report_loss();
    if (result != ownership::ours && held())
        throw context_->wrap_error("extend",
                                   error{errc::try_again, "the lock was downgraded or committed concurrently"});
}

void lease::record_possible_ttl(milliseconds ttl) noexcept {
    change_state([&](lease_time now) { state_.record_possible_ttl(ttl, now); });
}

// Returns `ours` once the replicas have the extension, or `absent` if the lock is gone.
ownership lease::replicate_extension(milliseconds ttl) try {
    const scope_exit after_renewals{[&] { record_possible_ttl(ttl); }};  // WAIT follows another renewal.
    blocking_context this_thread;
    auto holders = acquired_.holders();
    holders.front().is_writer = is_writer();
    static_cast<void>(await_replicas(this_thread, *context_, holders, ttl, context_->replicas.within).get());
    return ownership::ours;
} catch (const error& failure) {
    if (failure.reason() != errc::lease_lost) throw context_->wrap_error("extend", failure);
    return ownership::absent;
}

// Starts to rely on a longer TTL.
void lease::prolong(milliseconds ttl, lease_time sent) {
    change_state([&](lease_time now) { state_.prolong(ttl, sent, now); });
    io_.reschedule(*this);
    // The helper keys must last as long, even if this process freezes next. After a failure, a renewal catches up.
    const auto& commands = context_->commands_of();
    if (commands.helper_renewal_interval())
        static_cast<void>(send_while_valid([&](std::size_t) { return commands.renew_helper_keys(); }));
}

// Loss.

// Returns true if this call marked the lease as lost, in which case the caller must announce the loss.
bool lease::lose_if_expired() noexcept {
    return change_state([&](lease_time now) { return state_.lose_if_expired(now); });
}

std::stop_token lease::lost() noexcept try {
    if (owner_process_.is_inherited()) return stopped_token();
    const auto self = shared_from_this();
    std::unique_lock lock{mutex_};
    if (!loss_.stop_possible()) loss_ = std::stop_source{};
    if (!signals_of_listener_) signals_of_listener_.emplace();
    auto source = loss_;
    lock.unlock();
    if (lose_if_expired()) report_loss();
    if (state().loss_reason() != nullptr) source.request_stop();
    else watch();
    return source.get_token();
} catch (...) {
    io_.report_exception(context_->name().bytes());
    return stopped_token();
}

void lease::ensure_watched() noexcept try {
    if (context_->times.renew_every() == milliseconds::zero()) watch();
} catch (...) {
    io_.report_exception(context_->name().bytes());  // Waiters still check the lease when they wake.
}

void lease::mark_lost(const char* reason) noexcept {
    const auto self = shared_from_this();
    if (change_state([&] { return state_.lose(reason); })) report_loss();
}

// Runs on a notifier thread. The event is posted elsewhere so that a slow handler cannot delay the next loss.
// The thread unblocks signals for the callbacks, because they would otherwise be unable to raise one.
void lease::run() noexcept {
    const os::signal_mask own_signals;
    std::unique_lock lock{mutex_};
    signals_of_listener_.value_or(own_signals).apply_to_this_thread();
    lock.unlock();
    auto reason = announce_loss();
    own_signals.apply_to_this_thread();
    report_later(event::kind::lease_lost, std::move(reason));
}

// Triggers the lost() stop token, and returns the reason to report in the event.
std::string lease::announce_loss() noexcept try {
    leave_local_queue();  // Comes first, because a callback may wait for a thread that is queued for this lock.
    std::unique_lock lock{mutex_};
    auto loss = loss_;
    lock.unlock();
    loss.request_stop();
    lock.lock();
    const std::string reason = state_.loss_reason();
    return last_failure_ ? reason + "; renewal had failed: " + last_failure_->what() : reason;
} catch (const std::bad_alloc&) {
    return {};
}

// Transactions, which transaction.ipp sends.

bool lease::begin_transaction(bool is_commit) noexcept {
    if (owner_process_.is_inherited()) return false;
    return change_state([&](lease_time now) { return state_.begin_transaction(is_commit, now); });
}

void lease::end_transaction() noexcept {
    change_state([&] { state_.end_transaction(); });
}

void lease::end_commit() noexcept {
    const bool is_lost = change_state([&] { return state_.end_commit(); });
    if (is_lost) report_loss();
}

// Release.

release_result lease::release_within(milliseconds time, const std::optional<delayed_release>& wanted) noexcept {
    const auto ended = begin_release(wanted);
    if (!ended) return release_result::not_held;
    const auto self = shared_from_this();
    if (pass_on(*ended)) return end_release({.value = ownership::ours});
    return end_release(result_or_failure([&] {
        blocking_context this_thread;
        const auto calls = send_release(this_thread, steady_time_of(ended->expired_by()));
        return backend().await(this_thread, *context_, calls, wait_limit{time}).get();
    }));
}

release_result lease::release_on_destruction() noexcept {
    if (has_ended_) return release_result::not_held;
    const auto current = state();
    const auto now = lease_now();
    if (now >= current.expired_by()) {
        release_in_background();  // Sends nothing, because the key has expired.
        return release_result::expired;
    }
    // Do not wait for an unresponsive server, because destroying many guards would then take one timeout each.
    if (!owner_process_.is_inherited() && context_->is_unresponsive()) return release_within(milliseconds::zero());
    return release_within(std::min(context_->command_timeout(), ceil_milliseconds(current.expired_by() - now)));
}

// Queues the release before returning, so that later requests of this client are executed after it.
void lease::release_in_background(const std::shared_ptr<release_listener>& listener) noexcept {
    const auto ended = is_released() && !listener ? std::nullopt : begin_release();
    if (!ended) {
        if (listener) listener->on_release(release_result::not_held);
        return;
    }
    const auto self = shared_from_this();
    const bool needs_no_request = pass_on(*ended) || lease_now() >= ended->expired_by();
    if (needs_no_request) {
        end_release({.value = ownership::ours}, listener.get());
        return;
    }
    const auto start = result_or_failure([&] {
        const auto requester = std::make_shared<async_context>(context_->client());
        const auto expired_by = steady_time_of(ended->expired_by());
        const wait_limit limit{context_->command_timeout(), expired_by};
        requester->start(await_release(self, requester, send_release(*requester, expired_by), limit, listener));
        return lock_result{};
    });
    if (start.failure) end_release(start, listener.get());
}

detached lease::await_release([[maybe_unused]] std::shared_ptr<lease> self, std::shared_ptr<wait_context> requester,
                              broadcast calls, wait_limit limit, std::shared_ptr<release_listener> listener) {
    lock_result outcome;
    try {
        outcome = co_await backend().await(*requester, *context_, calls, limit);
    } catch (...) {
        outcome.failure = current_error();
    }
    end_release(outcome, listener.get());
}

// Ends the lease locally and returns its final state, or nullopt if there is nothing to release.
std::optional<lease_state> lease::begin_release(const std::optional<delayed_release>& wanted) noexcept {
    if (owner_process_.is_inherited()) return std::nullopt;
    const auto ended = change_state([&](lease_time now) {
        if (!state_.has_ended()) delayed_release_ = wanted;
        return state_.begin_release(now) ? std::optional{state_} : std::nullopt;
    });
    if (ended) io_.forget(*this);
    return ended;
}

// Returns true if another waiter of this client has taken the lock over, in which case no release is sent.
bool lease::pass_on(const lease_state& ended) noexcept {
    return context_->queues && !delayed_release_ && ended.may_pass_on() && context_->queue().pass_on(*this);
}

// The transport retries the release until it is answered or the lease has expired.
broadcast lease::send_release(wait_context& requester, clock::time_point expired_by) {
    return send_release(requester, expired_by, [this](std::size_t index) {
        const auto& commands = context_->commands_of(index);
        if (!delayed_release_) return commands.release(holder(index));
        const auto ttl = std::max(ceil_milliseconds(delayed_release_->ends_at - clock::now()), milliseconds{1});
        return commands.transfer(holder(index), {delayed_release_->successor, acquired_.permits}, ttl);
    });
}

broadcast lease::send_release(wait_context& requester, clock::time_point expired_by,
                              const lease_backend::request_maker& make_request) {
    std::ranges::for_each(acquired_.pending_acquires, &call::cancel);
    const call_options options{
        .is_idempotent = true, .retry_until = expired_by, .is_release = true, .allows_unconfirmed_route = true};
    auto calls = backend().send(requester, *context_, options, make_request);
    leave_local_queue();
    if (!delayed_release_ && acquired_.needs_repeated_release())
        for (std::size_t index = 0; index < calls.size(); ++index)
            repeat_release(*context_, index, acquired_.keys[index].first_owner(), calls[index]);
    return calls;
}

release_result lease::end_release(const lock_result& outcome, release_listener* listener) noexcept {
    // Before a transfer is confirmed, a release of the old owner token could free the lock.
    if (delayed_release_ && !outcome.failure && acquired_.needs_repeated_release())
        for (std::size_t index = 0; index < context_->key_count(); ++index)
            repeat_release(*context_, index, acquired_.keys[index].first_owner(), nullptr);
    const auto result = change_state([&] { return state_.end_release(outcome); });
    if (result != release_result::released) leave_local_queue();  // send_release() may not have been reached.
    std::string_view detail = outcome.failure ? outcome.failure->what() : "";
    if (result == release_result::expired && !state().has_ended_in_time())
        detail = "the lease had ended before its release";
    if (listener != nullptr) {
        // A handler on this thread could destroy the client, which would wait for the listener's completion.
        report_later(event_for(result), detail);
        listener->on_release(result);
    } else {
        report(event_for(result), detail);
    }
    return result;
}

bool lease::may_have_successor() const {
    if (context_->times.renew_every() == milliseconds::zero())
        return false;  // The next holder would get only the remainder of the TTL.
    const auto now = lease_now();
    const bool has_longer_ttl = state().expired_by() > context_->times.expired_by(now);  // See guard::extend(ttl).
    if (now - granted_at_ > max_local_passing_time || has_longer_ttl) return false;
    if (io_.leases().has_master_changed_since(acquired_.lease_start)) return false;
    const auto fence = fence_.load();
    const bool has_no_fence_left =
        times_passed_on_ + 1U == fences_per_grant || (fence != 0 && (fence + 1) % fences_per_grant == 0);
    return !has_no_fence_left;
}

std::shared_ptr<lease> lease::create_successor() {
    assert(has_ended_ && "two threads would hold the lock");
    if (!may_have_successor()) return nullptr;
    const auto fence = fence_.load();
    auto next = std::make_shared<lease>(context_, holding{acquired_});
    next->granted_at_ = granted_at_;
    next->times_passed_on_ = static_cast<std::uint8_t>(times_passed_on_ + 1);
    next->fence_ = fence == 0 ? 0 : fence + 1;
    next->state_ = state().successor(lease_now());
    next->held_until_ = next->state_.held_until();
    return next;
}

// Ending a lease without releasing the lock.

bool lease::end_silently() noexcept {
    if (owner_process_.is_inherited() || !change_state([&](lease_time now) { return state_.end(now); })) return false;
    io_.forget(*this);
    leave_local_queue();
    return true;
}

void lease::abandon() noexcept {
    const auto self = shared_from_this();
    if (end_silently()) report(state().has_ended_in_time() ? event::kind::released : event::kind::release_expired);
}

// Transfers, which end the lease but leave the lock held under a new owner token.

release_result lease::release_after(milliseconds time) {
    const auto ends_at = deadline_after(std::max(time, milliseconds::zero()), begun_);
    if (ends_at <= clock::now() || !held()) return release();
    return release_within(context_->command_timeout(), delayed_release{token::generate(), ends_at});
}

std::string lease::hand_off(milliseconds wait) {
    const auto name = context_->name().printable();
    if (!context_->allows_hand_off)
        reject_argument("cannot hand off \"{}\": only a mutex or semaphore can be handed off", name);
    const hand_off_offer offer{token::generate(), context_->commands_of().weight()};
    auto text = hand_off_text(context_->commands_of(), offer);
    const auto ended = held() ? begin_release() : std::nullopt;
    if (!ended) throw lease_lost("cannot hand off \"" + name + "\"");
    const auto self = shared_from_this();
    const auto outcome = make_offer(holder_id::for_offer(offer.owner, acquired_.permits), wait, *ended);
    end_release(outcome);
    if (outcome.failure) throw context_->wrap_error("hand off", *outcome.failure);
    if (outcome.value != ownership::ours) throw lease_lost("cannot hand off \"" + name + "\"");
    return text;
}

// The transfer lasts for at most one TTL, because nobody can adopt the lock if its reply is lost. Once it is confirmed,
// the caller gets its string even if the second step fails, since that step may still take effect.
lock_result lease::make_offer(const holder_id& offer, milliseconds wait, const lease_state& ended) noexcept {
    // This leaves time for the transport's retries, because the caller cannot repeat a hand-off.
    const wait_limit limit{3 * context_->command_timeout()};
    const auto ttl = std::min(wait, context_->times.ttl());
    auto transferred = result_or_failure([&] {
        blocking_context this_thread;
        const auto calls = send_release(this_thread, steady_time_of(ended.expired_by()), [&](std::size_t) {
            return context_->commands_of().transfer(holder(), offer, ttl);
        });
        return backend().await(this_thread, *context_, calls, limit).get();
    });
    if (transferred.failure || transferred.value != ownership::ours || wait == ttl) return transferred;
    const auto& commands = context_->commands_of();
    auto lengthened = result_or_failure([&] { return send_and_wait(*context_, commands.extend(offer, wait)); });
    if (commands.helper_renewal_interval())
        send_in_background(*context_, 0, [&] { return commands.renew_helper_keys(); });
    return lengthened.failure ? transferred : lengthened;
}

void lease::leave_local_queue() noexcept {
    if (context_->queues) context_->queue().on_lease_ended(*this);
}

void lease::report(event::kind what, std::string_view detail) const noexcept {
    context_->client().report(what, context_->name(), detail, clock::now() - begun_, begun_);
}

void lease::report_later(event::kind what, std::string_view detail) const noexcept {
    io_.report_later({what, context_->name().bytes(), detail, clock::now() - begun_, begun_});
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
