#include <tranca/managed/detail/runtime/io_loop.hpp>

#include <cassert>

#include <tranca/managed/detail/runtime/lease.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

constexpr milliseconds max_sleep_with_leases{250};
constexpr int max_resumes_per_pass = 256;

async_context::async_context(const client_state& client, std::stop_token stop, std::stop_token closing)
    : wait_context(std::move(stop), std::move(closing)), loop_(client.io().shared_from_this()) {
    loop_->start(client.where(), client.options());
    ++loop_->coroutines_;
}

async_context::~async_context() { --loop_->coroutines_; }

void async_context::start(detached coroutine) noexcept {
    const auto self = shared_from_this();  // Keeps the loop alive after the unlock.
    std::unique_lock lock{loop_->mutex_};
    waiting_ = coroutine.frame;
    if (is_urgent_) loop_->woken_.push_front(self);
    else loop_->woken_.push(self);
    loop_->unlock_and_wake(lock, clock::time_point::min());
}

void async_context::start_when_uncongested(detached coroutine) noexcept {
    const auto self = shared_from_this();
    std::unique_lock lock{loop_->mutex_};
    waiting_ = coroutine.frame;
    const bool is_first = loop_->not_started_.empty();
    loop_->not_started_.push(self);
    if (is_first) loop_->unlock_and_wake(lock, clock::time_point::min());
}

void async_context::wake() noexcept { wake_in(loop_->woken_); }
void async_context::stop_function::operator()() const noexcept { target->wake_in(target->loop_->stopped_); }

// Ignores a coroutine that has not started yet, which happens if a call that was sent for it completes early.
void async_context::wake_in(shared_list<async_context>& list) noexcept {
    const auto self = shared_from_this();
    std::unique_lock lock{loop_->mutex_};
    if (!std::exchange(is_wakeable_, false)) return;
    if (is_urgent_) list.push_front(self);
    else list.push(self);
    loop_->unlock_and_wake(lock, clock::time_point::min());
}

void async_context::listen_for_stop() {
    if (stop_.stop_possible())
        listener_ = std::make_unique<stop_listener<stop_function>>(stop_, std::stop_token{}, stop_function{this});
}

void async_context::begin_wait(clock::time_point when, client_list clients) {
    loop_->suspended_.set(*this, when);
    followed_ = clients;
}

void async_context::suspend(std::coroutine_handle<> coroutine) noexcept {
    assert(loop_->is_this_thread() && !waiting_);
    waiting_ = coroutine;
    for (const auto& client : followed_)
        client->transport().begin_following();
}

void async_context::resume() {
    assert(loop_->is_this_thread());
    if (!waiting_) return;
    loop_->suspended_.remove(*this);
    for (const auto& client : std::exchange(followed_, {}))
        client->transport().end_wait();
    std::exchange(waiting_, nullptr).resume();
}

void io_loop::start_thread_once(const endpoint& where, const client_options& options) {
    const std::lock_guard lock{mutex_};
    if (is_running_) return;
    transport_.emplace(where, options, *this);
    thread_ = start_thread([self = shared_from_this()] { self->run(); });
    is_running_ = true;
}

void io_loop::stop() noexcept {
    std::unique_lock lock{mutex_};
    stopped_at_ = clock::now();
    unlock_and_wake(lock, time_point::min());
    join_or_detach(thread_);
    notifiers_->stop();
    callbacks_->stop();
    failure_reports_->stop();
}

// The order matters, because each stage may create work for the next.
bool io_loop::has_work() const noexcept {
    return coroutines_ > 0 || notifiers_->has_work() || callbacks_->has_work() || failure_reports_->has_work();
}

// `acquired` shares a queue with the completions, so that it is reported before the caller gets its guard.
// Failures have a queue of their own, because their handler often writes to a log.
void io_loop::report_later(const event& reported) const noexcept {
    events_->post(is_failure(reported.type) ? *failure_reports_ : *callbacks_, reported);
}

void io_loop::report_exception(std::string_view key) const noexcept {
    report_later({event::kind::background_error, key, current_error().what()});
}

// On the callback thread, the running completions are further up the stack, and no other thread can run the rest.
void io_loop::await_completions() noexcept {
    assert(!is_this_thread() && "the I/O thread must not run application code");
    const bool is_nested = callbacks_->is_this_thread();
    while (pending_completions > (is_nested ? running_completions.load() : 0)) {
        events_->set_drops_posted_events(true);
        if (!is_nested || !callbacks_->run_next()) std::this_thread::sleep_for(1ms);
    }
    events_->set_drops_posted_events(false);
}

// Steady-clock timers stop while the machine is suspended, but leases keep expiring. Capping the sleep ensures that an
// expiry is detected soon after the machine resumes.
static clock::time_point wake_time_for(lease_time event) noexcept {
    const auto now = lease_now();
    return clock::now() + (std::clamp(event, now, now + max_sleep_with_leases) - now);
}

void io_loop::watch(lease& held) {
    notifiers_->start();
    std::unique_lock lock{mutex_};
    held.is_watched_ = true;
    schedule(lock, held);
}

void io_loop::reschedule(lease& held) noexcept {
    std::unique_lock lock{mutex_};
    if (watched_.contains(held)) schedule(lock, held);
}

void io_loop::schedule(std::unique_lock<std::mutex>& lock, lease& held) noexcept {
    const auto when = held.next_event();
    watched_.set(held, when);
    unlock_and_wake(lock, wake_time_for(when));
}

// Keeps the planned wake-up, so that the next lease need not wake the thread.
void io_loop::forget(lease& ended) noexcept {
    if (!ended.is_watched_) return;
    const std::lock_guard lock{mutex_};
    watched_.remove(ended);
    ended.is_watched_ = false;
}

void io_loop::on_topology_change(const topology_change& change) noexcept {
    report_later({event::kind::topology_changed, {}, change.description});
    if (change.may_have_lost_data) leases_.on_master_change();
}

void io_loop::on_discovery_outage(const error& failure) noexcept {
    report_later({event::kind::discovery_failed, {}, failure.what()});
}

void io_loop::request_poller(time_point when) noexcept {
    if (when == time_point::max() || is_this_thread()) return;  // The I/O thread checks the transport before sleeping.
    std::unique_lock lock{mutex_};
    unlock_and_wake(lock, when);
}

// Unlocks first, since the woken thread locks the mutex at once.
void io_loop::unlock_and_wake(std::unique_lock<std::mutex>& lock, time_point when) noexcept {
    const bool must_wake = when < sleeps_until_;  // Always false while the thread is awake.
    if (must_wake) sleeps_until_ = time_point::min();
    earliest_wake_ = std::min(earliest_wake_, when);
    lock.unlock();
    if (must_wake) sleeper_.wake();
}

void io_loop::run() {
    thread_id_ = std::this_thread::get_id();
    while (!may_end()) {
        try {
            check_leases();
            resume_coroutines(clock::now());
            wait_for_work();
        } catch (...) {
            report_exception();  // An interrupted renewal is due again before its lease ends.
            std::this_thread::sleep_for(1ms);
        }
    }
}

// Resumes a bounded number of coroutines, so that renewals and replies do not have to wait for all of them.
void io_loop::resume_coroutines(time_point now) {
    std::unique_lock lock{mutex_};
    const bool must_wake_all = std::exchange(must_wake_all_, false);
    lock.unlock();
    while (must_wake_all && !suspended_.empty()) {
        suspended_.first().wake();
        suspended_.remove(suspended_.first());
    }
    is_uncongested_ = !transport_->is_congested(now);
    callbacks_->begin_batch();
    const scope_exit end_batch{[this] { callbacks_->end_batch(); }};
    for (int count = 0; count < max_resumes_per_pass; ++count) {
        const auto requester = next_to_resume(now);
        if (!requester) return;
        requester->resume();
    }
}

std::shared_ptr<async_context> io_loop::next_to_resume(time_point now) {
    const std::lock_guard lock{mutex_};
    const auto take_first = [](shared_list<async_context>& list) {
        list.front().is_wakeable_ = true;
        return list.pop();
    };
    if (!woken_.empty()) return take_first(woken_);
    if (!suspended_.empty() && suspended_.first_time() <= now) return suspended_.first().shared_from_this();
    if (!is_uncongested_ || !has_deferred_coroutines()) return nullptr;
    return take_first(stopped_.empty() ? not_started_ : stopped_);
}

void io_loop::wake_all() noexcept {
    std::unique_lock lock{mutex_};
    must_wake_all_ = true;
    unlock_and_wake(lock, time_point::min());
}

bool io_loop::may_end() noexcept {
    std::unique_lock lock{mutex_};
    sleeps_until_ = time_point::min();
    const auto stopped_at = stopped_at_;
    lock.unlock();
    return stopped_at && (clock::now() >= *stopped_at + 1s || transport_->is_unresponsive() ||
                          !transport_->has_calls_to_deliver(*stopped_at));
}

void io_loop::check_leases() {
    const auto now = lease_now();
    std::vector<due_lease> due;
    std::unique_lock lock{mutex_};
    while (!watched_.empty() && watched_.first_time() <= now) {
        auto held = watched_.first().weak_from_this().lock();
        watched_.remove(watched_.first());
        if (!held) continue;  // The lease's destructor is waiting for mutex_ in forget().
        const auto work = held->on_timer(now);
        if (const auto next = held->next_event(); next != lease_time::max()) watched_.set(*held, next);
        lock.unlock();
        if (work == lease_state::work::report_loss) notifiers_->post(held);
        else if (work != lease_state::work::none) due.push_back({std::move(held), work == lease_state::work::verify});
        held.reset();  // Must precede the lock, because ~lease() locks mutex_.
        lock.lock();
    }
    lock.unlock();
    if (!due.empty()) renew(due, now);
}

void io_loop::wait_for_work() {
    const auto now = clock::now();
    std::unique_lock lock{mutex_};
    if (earliest_wake_ <= now) earliest_wake_ = time_point::max();  // This pass serves all wake-ups that are due.
    lock.unlock();
    if (transport_->poll_if_needed(now)) sleeper_.poll_once(*transport_, plan_wait(time_point::max()));
    else sleeper_.sleep_until(plan_wait(transport_->poller_needed_at()));
}

// Decides when the next wait ends, and publishes that for other threads.
clock::time_point io_loop::plan_wait(time_point poller_needed_at) noexcept {
    const std::lock_guard lock{mutex_};
    if (!woken_.empty() || must_wake_all_ || (is_uncongested_ && has_deferred_coroutines())) return time_point::min();
    // earliest_wake_ applies even if its lease has ended, which saves the next lease from having to wake the thread.
    auto until = std::min(poller_needed_at, earliest_wake_);
    if (!suspended_.empty()) until = std::min(until, suspended_.first_time());
    if (!watched_.empty()) until = std::min(until, wake_time_for(watched_.first_time()));
    if (stopped_at_ || has_deferred_coroutines()) until = std::min(until, deadline_after(1ms));
    return sleeps_until_ = until;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
