#include <tranca/detail/runtime/lease.hpp>

#include <fmt/format.h>

#include <tranca/detail/runtime/io_loop.hpp>

namespace tranca::detail {

namespace {

// For a lease that cannot be watched: no memory is left, or it belongs to the parent process. To be safe, it counts as
// lost. Created with the first lease, and never destroyed.
std::stop_token stopped_token() {
    static auto* const source = new std::stop_source;
    if (!source->stop_requested()) source->request_stop();
    return source->get_token();
}

// Why a lease was lost. The key of a semaphore or shared_mutex may still exist for other holders.
const char* loss_reason(std::int64_t result, const lock_context& lock) {
    if (result != 0) return "another owner has the key";
    using enum lease_commands::kind;
    const auto type = lock.commands_of().type();
    const bool is_sorted_set = type == semaphore || type == numbered_semaphore || type == shared_mutex;
    return is_sorted_set ? "it is no longer held" : "the key was gone";
}

// The result of `work`, or the failure that it throws.
lock_result result_or_failure(const auto& work) noexcept try { return work(); } catch (const error& failure) {
    return {.failure = failure, .was_in_doubt = true};
} catch (const std::exception&) {
    return {.failure = no_memory()};
}

}  // namespace

lease::lease(std::shared_ptr<const lock_context> lock, holding&& acquired)
    : context_(std::move(lock)),
      io_(context_->client().io()),
      acquired_(std::move(acquired)),
      generation_(fork_generation()),
      fence_(context_->commands.size() == 1 ? acquired_.keys.front().fence : 0),  // several names have no common one
      begun_(clock::now()) {
    stopped_token();  // allocates now: lost() needs it when no memory is left
    restart(acquired_.lease_start);
}

lease::~lease() {
    if (!inherited()) io_.forget(*this);
}

void lease::start_renewals() {
    if (context_->times.renew_every() > milliseconds::zero()) io_.watch(shared_from_this());
}

// Restarts the lease: the server has executed a request sent at `sent`.
void lease::restart(clock::time_point sent) noexcept {
    const auto& rules = context_->times;
    valid_until_ = std::max(safe_until(), rules.safe_until(sent));
    expired_by_ = rules.expired_by(clock::now());
    const clock::duration interval = rules.renew_every();
    if (interval == clock::duration::zero()) return;
    // Round the time down, so that many leases fall due together and one command renews them.
    const auto next = sent + interval;
    schedule_renewal(next - next.time_since_epoch() % (interval / 16));
}

void lease::schedule_renewal(clock::time_point when) noexcept {
    renew_at_ = when <= context_->times.renewed_until(begun_) ? when : clock::time_point::max();
}

bool lease::held() const noexcept { return state_ == state::held && clock::now() < safe_until() && !inherited(); }

lease::due_work lease::on_timer(clock::time_point now) noexcept {
    if (state_ != state::held) return {};
    if (now >= safe_until()) return {.lost = lose("the lease ended")};
    if (now < renew_at_.load()) return {.next = next_event()};
    renew_at_ = now + (safe_until() - now) / 4 * 3;  // in case there is no reply
    expired_by_ = context_->times.expired_by(now);   // the server may execute it even then
    return {.next = next_event(), .renew = true};
}

bool lease::on_extension(std::int64_t result, clock::time_point sent) noexcept {
    if (state_ != state::held || is_retiring_) return false;
    if (result != 1) return lose(loss_reason(result, *context_));
    std::unique_lock lock{loss_mutex_};
    const bool is_in_time = clock::now() < safe_until();  // a guard that was false stays false
    if (is_in_time) {
        restart(sent);
        last_failure_.reset();
    }
    lock.unlock();
    if (!is_in_time) return lose("the lease ended");
    io_.reschedule(*this);
    return false;
}

void lease::report_lost(const char* why) noexcept {
    if (lose(why)) notify_loss();
}

void lease::on_extension_failed(const error& failure) noexcept {
    bool is_new = false;
    try {
        const std::lock_guard lock{loss_mutex_};
        is_new = !last_failure_ || last_failure_->reason() != failure.reason();
        // A time-out does not replace an earlier error, which explains more: the last retries have hardly any time.
        if (!last_failure_ || failure.reason() != errc::timeout) last_failure_ = std::make_unique<error>(failure);
    } catch (const std::exception&) {
        // No memory for the reason.
    }
    if (is_new && is_final(failure.reason())) report(event::kind::renewal_refused, failure.what());
    schedule_renewal(clock::now() + std::max(context_->times.renew_every() / 8, milliseconds{5}));
    io_.reschedule(*this);
}

bool lease::lose(const char* why) noexcept {
    auto expected = state::held;
    if (!state_.compare_exchange_strong(expected, state::lost)) return false;
    const std::lock_guard lock{loss_mutex_};
    why_lost_ = why;
    return true;
}

void lease::notify_loss() noexcept {
    // First, since a listener may wait for a thread that queues for this lock.
    leave_local_queue();
    std::optional<std::stop_source> listeners;
    std::string why;
    try {
        const std::lock_guard lock{loss_mutex_};
        listeners = loss_;
        why = why_lost_;
        if (last_failure_) why.append("; renewing it had failed: ").append(last_failure_->what());
    } catch (const std::exception&) {
        // No memory for the reason.
    }
    report(event::kind::lease_lost, why);
    if (listeners) listeners->request_stop();
}

std::stop_token lease::lost() noexcept {
    if (inherited()) return stopped_token();
    try {
        const auto self = shared_from_this();  // a listener or an event sink may destroy the guard
        std::unique_lock lock{loss_mutex_};
        if (!loss_) loss_.emplace();
        auto source = *loss_;
        lock.unlock();  // a listener may ask again
        if (clock::now() >= safe_until()) report_lost("the lease ended");
        if (state_ == state::lost) source.request_stop();
        else if (state_ == state::held && !context_->times.is_endless()) io_.watch(self);
        return source.get_token();
    } catch (const std::exception&) {
        return stopped_token();
    }
}

void lease::ensure_watched() noexcept {
    const bool is_watched = context_->times.renew_every() > milliseconds::zero();
    if (is_watched || context_->times.is_endless() || state_ != state::held) return;
    try {
        io_.watch(shared_from_this());
    } catch (const std::exception&) {
        // No thread: waiters check the lease at their deadlines.
    }
}

// Holds `request_mutex_`, so that the SET cannot follow the release.
void lease::restore_key(std::size_t index) {
    const std::unique_lock lock{request_mutex_, std::try_to_lock};
    if (!lock || !held()) return;
    const auto& commands = static_cast<const protocol&>(context_->commands_of(index));
    context_->client(index).transport().send_in_background(
        std::make_shared<call>(commands.acquire_plainly(owner(index)), call_options{}));
}

// Sends `make_request(index)` for each key, and repeats it after temporary failures while the lease lasts.
lock_result lease::set_ttl(clock::time_point valid_until, const auto& make_request) {
    const auto until = std::min(valid_until, deadline_after(context_->command_timeout()));
    return result_or_failure([&] {
        thread_caller this_thread;
        const auto calls =
            start_broadcast(this_thread, *context_, {.is_idempotent = true, .repeat_until = until}, make_request);
        return await_broadcast(this_thread, *context_, calls, until).get();
    });
}

// Listeners and event sinks may use or destroy the guard. So the functions below keep `self`, and unlock before they
// report.

bool lease::extend() {
    if (inherited()) return false;
    const auto self = shared_from_this();
    std::unique_lock lock{request_mutex_};
    bool is_lost = clock::now() >= safe_until() && lose("the lease ended");
    if (state_ == state::held) {
        expired_by_ = context_->times.expired_by(clock::now());  // the server may execute it without a reply
        const auto outcome = set_ttl(safe_until(), [&](std::size_t index) {
            return context_->commands_of(index).extend(owner(index), context_->times.ttl());
        });
        if (outcome.failure) throw context_->cannot("extend", *outcome.failure);
        is_lost = on_extension(outcome.value, outcome.sent);
    }
    lock.unlock();
    if (is_lost) notify_loss();
    return state_ == state::held;
}

release_result lease::release_until(clock::time_point until) noexcept {
    if (inherited()) return release_result::expired;
    const auto self = shared_from_this();
    std::unique_lock lock{request_mutex_};
    if (state_ == state::ended && !needs_release_) return release_result::expired;
    const auto outcome = result_or_failure([&] {
        if (!begin_release()) return lock_result{.value = 1};
        thread_caller this_thread;
        const auto calls = send_release(this_thread);
        return await_broadcast(this_thread, *context_, calls, until).get();
    });
    const auto result = end_release(outcome);
    lock.unlock();
    report(result, outcome);
    return result;
}

// Queues the release before it returns, so that a later request of this client goes behind it.
void lease::release_in_background(std::function<void(release_result)> done) noexcept {
    if (!done) done = [](release_result) {};
    if (inherited()) return done(release_result::expired);
    const auto self = shared_from_this();
    std::unique_lock lock{request_mutex_};
    if (state_ == state::ended) {
        lock.unlock();
        return done(release_result::expired);
    }
    bool is_started = false;
    const auto outcome = result_or_failure([&] {
        if (!begin_release() || clock::now() >= expired_by_.load()) return lock_result{.value = 1};
        if (context_->fake) return context_->fake->reply_to_holder();
        const auto requester = std::make_shared<io_caller>(context_->client());
        requester->start(finish_release(self, requester, send_release(*requester), done));
        is_started = true;
        return lock_result{};
    });
    if (is_started) return;
    const auto result = end_release(outcome);
    lock.unlock();
    report(result, outcome);
    done(result);
}

detached lease::finish_release([[maybe_unused]] std::shared_ptr<lease> self, std::shared_ptr<caller> requester,
                               broadcast calls, std::function<void(release_result)> done) {
    lock_result outcome;
    try {
        const auto until = std::min(deadline_after(context_->command_timeout()), expired_by_.load());
        outcome = co_await await_broadcast(*requester, *context_, calls, until);
    } catch (const std::exception&) {
        outcome.failure = no_memory();
    }
    const auto result = end_release(outcome);
    report(result, outcome);
    done(result);
}

// Ends the lease locally. True: send a release. False: the lock was passed to a local waiter.
bool lease::begin_release() noexcept {
    if (state_ != state::ended) was_held_ = held();
    is_releasing_ = true;  // before state_ changes, so that the local queue still sees a holder
    state_ = state::ended;
    io_.forget(*this);
    const bool may_pass_on = !needs_release_ && was_held_ && context_->queues;
    needs_release_ = !may_pass_on || !context_->queue().pass_on(*this);
    is_releasing_ = needs_release_.load();
    return needs_release_;
}

// The transport repeats it until it is answered, or the lease has expired.
broadcast lease::send_release(caller& requester) {
    auto calls = start_broadcast(requester, *context_, {.is_idempotent = true, .repeat_until = expired_by_},
                                 [&](std::size_t index) { return context_->commands_of(index).release(owner(index)); });
    if (is_releasing_) leave_local_queue();
    return calls;
}

void lease::leave_local_queue() noexcept {
    if (context_->queues) context_->queue().on_lease_ended(*this);
    is_releasing_ = false;
}

release_result lease::end_release(const lock_result& outcome) noexcept {
    if (is_releasing_) leave_local_queue();
    const auto& failure = outcome.failure;
    const bool may_still_run = failure && (failure->in_doubt() || !is_final(failure->reason()));
    if (outcome.was_in_doubt || may_still_run) release_unconfirmed_ = true;
    if (failure) return release_result::unknown;
    needs_release_ = false;
    // An earlier release without a reply may have freed the lock. Then 0 or -1 does not prove that the lease had ended.
    if (outcome.value < 0) return release_unconfirmed_ ? release_result::unknown : release_result::taken;
    const bool is_ours = was_held_ && (outcome.value == 1 || release_unconfirmed_);
    return is_ours ? release_result::released : release_result::expired;
}

void lease::report(release_result result, const lock_result& outcome) const noexcept {
    switch (result) {
    case release_result::released: return report(event::kind::released);
    case release_result::expired:
        return report(event::kind::release_expired, was_held_ ? "" : "the lease had ended before its release");
    case release_result::taken: return report(event::kind::release_taken);
    case release_result::unknown:
        return report(event::kind::release_unknown, outcome.failure ? outcome.failure->what() : "");
    }
}

void lease::report(event::kind what, std::string_view detail) const noexcept {
    context_->client().report(what, context_->name(), detail, clock::now() - begun_, begun_);
}

release_result lease::release_if_held() noexcept {
    if (state_ == state::ended || inherited()) return release_result::expired;
    if (clock::now() >= expired_by_.load()) {  // there is nothing to send
        release_in_background();
        return release_result::expired;
    }
    // If the server is silent, release in the background: many guards must not wait one by one.
    const auto limit = context_->is_silent() ? clock::now() : deadline_after(context_->command_timeout());
    return release_until(std::min(limit, expired_by_.load()));
}

void lease::abandon() noexcept {
    if (inherited()) return;
    const auto self = shared_from_this();
    std::unique_lock lock{request_mutex_};
    if (state_ == state::ended) return;
    const auto what = held() ? event::kind::released : event::kind::release_expired;
    end_now();
    lock.unlock();
    report(what);
}

void lease::end_now() noexcept {
    state_ = state::ended;
    io_.forget(*this);
    leave_local_queue();
}

void lease::release_after(milliseconds time) {
    if (context_->times.is_endless() && !context_->fake)
        refuse_argument("\"{}\" has no ttl that could end it", context_->name().printable());
    const auto left = ceil_milliseconds(deadline_after(std::max(time, milliseconds::zero()), begun_) - clock::now());
    if (left <= milliseconds::zero() || inherited()) {
        release();
        return;
    }
    const auto self = shared_from_this();
    std::unique_lock lock{request_mutex_};
    if (state_ != state::held) return;
    const bool has_ended = clock::now() >= safe_until();
    const auto result = has_ended ? 0 : set_last_ttl(left);
    const bool is_lost = result != 1 && lose(has_ended ? "the lease ended" : loss_reason(result, *context_));
    end_now();
    lock.unlock();
    if (is_lost) notify_loss();
    if (result == 1) report(event::kind::released);
}

// Stops the renewals, and lets the lock expire after `left`. Returns as result_of().
std::int64_t lease::set_last_ttl(milliseconds left) {
    io_.forget(*this);
    is_retiring_ = true;  // a renewal that is under way will not find our token
    const auto valid_until = safe_until();
    if (left < context_->times.ttl()) {  // the key may expire early, even without a reply
        const std::lock_guard lock{loss_mutex_};
        valid_until_ = clock::now();
    }
    const auto outcome = set_ttl(
        valid_until, [&](std::size_t index) { return context_->commands_of(index).expire(owner(index), left); });
    if (!outcome.failure) return outcome.value;
    is_retiring_ = false;
    if (!context_->times.is_endless()) io_.watch(shared_from_this());
    throw context_->cannot("extend", *outcome.failure);
}

std::shared_ptr<lease> lease::create_successor() {
    if (context_->times.renew_every() == milliseconds::zero())
        return nullptr;  // the next holder would get only the rest of the ttl
    // The key may have been deleted meanwhile. Pass on only a lease that the server has just confirmed.
    if (context_->times.safe_until(clock::now()) - safe_until() > milliseconds{100}) return nullptr;
    const auto fence = fence_.load();
    if (times_passed_on_ + 1 == fences_per_grant || (fence != 0 && (fence + 1) % fences_per_grant == 0)) return nullptr;
    auto next = std::make_shared<lease>(context_, holding{acquired_});
    next->times_passed_on_ = times_passed_on_ + 1;
    next->fence_ = fence == 0 ? 0 : fence + 1;
    next->valid_until_ = safe_until();
    next->expired_by_ = expired_by_.load();
    next->renew_at_ = std::min(next->renew_at_.load(), renew_at_.load());
    next->start_renewals();
    return next;
}

}  // namespace tranca::detail
