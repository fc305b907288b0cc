#include <tranca/detail/runtime/io_loop.hpp>

#include <tranca/detail/runtime/lease.hpp>

namespace tranca::detail {

using namespace std::chrono_literals;

constexpr std::size_t max_notifiers = 4;

io_caller::io_caller(const connection_pool& pool, std::stop_token stop)
    : caller(std::move(stop), pool.closing()), loop_(pool.io().shared_from_this()) {
    loop_->start();
    timer_ = timers{{until_, this}}.extract({until_, this});
}

void io_caller::start(std::coroutine_handle<> coroutine) noexcept {
    waiting_ = coroutine;
    wake();
}

void io_caller::wake() noexcept {
    const auto self = shared_from_this();  // owns the loop, which is used after the unlock
    std::unique_lock lock{loop_->mutex_};
    if (loop_->woken_.contains(*this)) return;
    loop_->woken_.push(self);
    loop_->unlock_and_wake(lock, clock::time_point::min());
}

void io_caller::suspend_until(clock::time_point when, std::coroutine_handle<> waiting) {
    timer_.value().first = until_ = when;
    waiting_ = waiting;
    loop_->suspended_.insert(std::move(timer_));
}

void io_caller::resume() {
    if (auto timer = loop_->suspended_.extract({until_, this})) timer_ = std::move(timer);
    if (waiting_) std::exchange(waiting_, nullptr).resume();
}

void io_loop::start_threads() {
    const std::lock_guard lock{mutex_};
    if (is_running_) return;
    signals_ = std::make_shared<io_signals>();
    if (signals_->wake.descriptor() < 0) throw error(errc::no_resources, "no descriptor is left for the I/O thread");
    if (notifiers_.empty()) add_notifier();
    thread_ = start_thread([self = shared_from_this()] { self->run(); });
    is_running_ = true;
}

void io_loop::stop() noexcept {
    std::unique_lock lock{mutex_};
    stops_at_ = deadline_after(1s);
    has_lost_.notify_all();
    unlock_and_wake(lock, time_point::min());
    join_or_detach(thread_);
    std::ranges::for_each(notifiers_, join_or_detach);
}

void io_loop::submit_all(std::span<submission> all) {
    start();
    std::unique_lock lock{mutex_};
    std::ranges::move(all, std::back_inserter(inbox_));
    unlock_and_wake(lock, time_point::min());
}

bool io_loop::end_session(std::uint64_t session) noexcept {
    {
        const std::lock_guard lock{mutex_};
        std::erase_if(inbox_, [&](const submission& one) { return one.session == session; });
    }
    bool is_free = true;
    for (auto& each : channels_)
        if (each.server().session == session) is_free = each.end_session() && is_free;
    return is_free;
}

void io_loop::drain(time_point until) noexcept {
    std::unique_lock lock{mutex_};
    if (!is_running_ || thread_.get_id() == std::this_thread::get_id()) return;
    unlock_and_wake(lock, time_point::min());
    lock.lock();
    became_idle_.wait_until(lock, until, [&] { return is_idle_ && inbox_.empty(); });
}

bool io_loop::adopt_connections(const lock_context& lock) {
    bool caller_may_need_it = false;
    for (std::size_t i = 0; i < lock.servers.size(); ++i) {
        const auto slot_key = lock.part(i).name().bytes();
        const target to{lock.servers[i], slot_key};
        const std::lock_guard guard{mutex_};
        if (std::ranges::find(connected_, to) != connected_.end()) continue;
        auto idle = lock.servers[i]->take_idle(slot_key);
        if (!idle) continue;
        adopted_.emplace_back(to, std::move(*idle));
        connected_.push_back(to);
        caller_may_need_it = std::this_thread::get_id() != thread_.get_id();
    }
    return caller_may_need_it;
}

void io_loop::watch(const std::shared_ptr<lease>& held) {
    start();
    std::unique_lock lock{mutex_};
    const auto when = held->next_event();
    watched_.erase({held->next_check_, held.get()});
    watched_.emplace(when, held.get());
    held->next_check_ = when;
    unlock_and_wake(lock, when);
}

void io_loop::reschedule(lease& held) noexcept {
    std::unique_lock lock{mutex_};
    auto node = watched_.extract({held.next_check_, &held});
    if (!node) return;
    node.value().first = held.next_check_ = held.next_event();
    watched_.insert(std::move(node));
    unlock_and_wake(lock, held.next_check_);
}

void io_loop::forget(lease& ended) noexcept {
    const std::lock_guard lock{mutex_};
    watched_.erase({ended.next_check_, &ended});
}

void io_loop::post_loss(std::shared_ptr<lease> lost) noexcept try {
    const std::lock_guard lock{mutex_};
    if (lost_.contains(*lost)) return;
    lost_.push(std::move(lost));
    has_lost_.notify_one();
    if (notifiers_.size() < std::min(++pending_losses_, max_notifiers)) add_notifier();
} catch (const std::exception&) {
    // No thread is left: an existing notifier will do it.
}

// Unlocks first, since the woken thread locks the mutex at once. A release does not update `wakes_at_`: one useless wake-up later is
// cheaper than a wake-up for each release.
void io_loop::unlock_and_wake(std::unique_lock<std::mutex>& lock, time_point when) noexcept {
    wakes_at_ = std::min(wakes_at_, when);
    const bool must_wake = when < poll_ends_at_;  // never if it is awake
    if (must_wake) poll_ends_at_ = time_point::min();
    lock.unlock();
    if (must_wake) signals_->wake.raise();
}

void io_loop::add_notifier() {
    notifiers_.reserve(max_notifiers);  // so that push_back() cannot throw once the thread runs
    notifiers_.push_back(start_thread([self = shared_from_this()] { self->run_notifier(); }));
}

void io_loop::run_notifier() {
    for (std::unique_lock lock{mutex_};; --pending_losses_) {
        has_lost_.wait(lock, [&] { return stops_at_ || !lost_.empty(); });
        auto next = lost_.pop();
        if (!next) return;
        lock.unlock();
        next->notify_loss();
        next.reset();  // the last owner's destructor takes the lock
        lock.lock();
    }
}

void io_loop::run() {
    for (;;) {
        try {
            step(clock::now());
            if (may_end()) return;
            poll(plan_poll());
        } catch (const std::exception&) {
            // No memory: try again soon. An interrupted renewal is due again before its lease ends.
            signals_->wake.wait_until(clock::now() + 10ms);
        }
    }
}

void io_loop::step(time_point now) {
    take_inbox();
    check_leases(now);
    resume_callers(now);
    for (auto& each : channels_)
        each.serve(now, to_requeue_);
    std::erase_if(channels_, [](const channel& each) { return each.can_be_removed(); });
    for (auto& one : std::exchange(to_requeue_, {}))
        enqueue(std::move(one));
}

void io_loop::take_inbox() {
    std::unique_lock lock{mutex_};
    signals_->wake.clear();
    is_idle_ = false;
    poll_ends_at_ = time_point::min();
    auto all = std::exchange(inbox_, {});
    auto given = std::exchange(adopted_, {});
    lock.unlock();
    for (auto& one : all)
        enqueue(std::move(one));
    for (auto& [to, redis] : given)
        channel_to(to).adopt(std::move(redis));
}

void io_loop::enqueue(submission one) noexcept try {
    channel_to(target{one}).add(std::move(one));
} catch (const std::exception&) {
    one.finish(no_memory());  // its caller waits for a result
}

channel& io_loop::channel_to(const target& to) {
    const auto found = std::ranges::find_if(channels_, [&](const auto& one) { return one.takes_requests(to); });
    return found != channels_.end() ? *found : channels_.emplace_back(to, signals_);
}

void io_loop::resume_callers(time_point now) {
    const auto take_woken = [&] {
        const std::lock_guard lock{mutex_};
        return woken_.pop();
    };
    while (const auto requester = take_woken())
        requester->resume();
    while (!suspended_.empty() && suspended_.begin()->first <= now)
        suspended_.begin()->second->shared_from_this()->resume();
}

bool io_loop::has_work() const {
    const auto has_none = [](const channel& each) { return each.is_idle() || each.is_out_of_reach(); };
    return !suspended_.empty() || !std::ranges::all_of(channels_, has_none);
}

bool io_loop::may_end() {
    const std::lock_guard lock{mutex_};
    return stops_at_ && inbox_.empty() && woken_.empty() && (clock::now() >= *stops_at_ || !has_work());
}

void io_loop::check_leases(time_point now) {
    std::vector<std::shared_ptr<lease>> due;
    std::unique_lock lock{mutex_};
    while (!watched_.empty() && watched_.begin()->first <= now) {
        auto node = watched_.extract(watched_.begin());
        auto held = node.value().second->weak_from_this().lock();
        if (!held) continue;  // its destructor is waiting for `mutex_` in forget()
        const auto [next, is_due, is_lost] = held->on_timer(now);
        node.value().first = held->next_check_ = next;
        if (next != time_point::max()) watched_.insert(std::move(node));
        lock.unlock();
        if (is_lost) post_loss(held);
        if (is_due) due.push_back(std::move(held));
        held.reset();  // the last owner's destructor takes the lock
        lock.lock();
    }
    lock.unlock();
    if (!due.empty()) renew(due, now);
}

// Decides when the next poll ends, and publishes the state of the loop for other threads.
clock::time_point io_loop::plan_poll() {
    const auto now = clock::now();
    auto until = suspended_.empty() ? time_point::max() : suspended_.begin()->first;
    for (const auto& each : channels_)
        until = std::min(until, each.next_time(now));
    const std::lock_guard lock{mutex_};
    connected_.clear();
    for (const auto& each : channels_)
        if (each.has_shared_connection()) connected_.push_back(each.server());
    if (!inbox_.empty() || !woken_.empty()) return now;
    is_idle_ = !has_work();
    if (is_idle_) became_idle_.notify_all();
    if (stops_at_) until = is_idle_ ? now : std::min(until, *stops_at_);
    if (wakes_at_ <= now) wakes_at_ = time_point::max();
    // With nothing to watch it still wakes at `wakes_at_`, so that the next lease need not wake it.
    return poll_ends_at_ = std::min(until, watched_.empty() ? wakes_at_ : watched_.begin()->first);
}

void io_loop::poll(time_point until) {
    descriptors_ = {{signals_->wake.descriptor(), POLLIN, 0}};
    for (const auto& each : channels_)
        if (each.awaited_descriptor() >= 0) descriptors_.push_back({each.awaited_descriptor(), POLLIN, 0});
    if (!wait_for_any(descriptors_, until)) return;
    auto entry = descriptors_.begin();
    for (auto& each : channels_)
        if (each.awaited_descriptor() >= 0 && (++entry)->revents != 0) each.set_readable();
}

}  // namespace tranca::detail
