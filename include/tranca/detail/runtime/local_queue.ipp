#include <tranca/detail/runtime/local_queue.hpp>

#include <tranca/detail/runtime/lease.hpp>

namespace tranca::detail {

std::shared_ptr<per_process<local_queue>> queue_registry::find(const key& name, std::string options_key) {
    const std::lock_guard lock{mutex_};
    auto& known = queues_[{std::string{name.bytes()}, std::move(options_key)}];
    if (auto found = known.lock()) return found;
    auto made = std::make_shared<per_process<local_queue>>();
    known = made;
    if (++created_since_cleanup_ > 64 && 2 * created_since_cleanup_ > queues_.size()) {
        std::erase_if(queues_, [](const auto& each) { return each.second.expired(); });
        created_since_cleanup_ = 0;
    }
    return made;
}

std::vector<std::shared_ptr<lease>> queue_registry::holders(std::string_view name) {
    std::vector<std::shared_ptr<lease>> all;
    const std::lock_guard lock{mutex_};
    for (const auto& [queue_key, known] : queues_)
        if (const auto queue = known.lock(); queue && queue_key.first == name) all.push_back(queue->get().holder());
    std::erase(all, nullptr);
    return all;
}

// Also true during a release: a request sent meanwhile would overtake the waiters that the release wakes.
bool local_queue::is_held() const noexcept {
    const auto holder = holder_.lock();
    return holder && (holder->held() || holder->is_releasing());
}

std::shared_ptr<lease> local_queue::holder() {
    const std::lock_guard lock{mutex_};
    return holder_.lock();
}

bool local_queue::is_idle() {
    const std::lock_guard lock{mutex_};
    return is_turn_free();
}

bool local_queue::has_overdue_waiter() {
    const std::lock_guard lock{mutex_};
    return std::ranges::any_of(waiters_, [now = clock::now()](const waiter* each) { return each->deadline <= now; });
}

void local_queue::assign_turn(std::unique_lock<std::mutex> lock) noexcept {
    if (is_turn_taken_ || waiters_.empty() || is_held()) return;
    is_turn_taken_ = true;
    serve_first(std::move(lock), {.turn = true});
}

// Unlocks before it wakes the thread, which locks the mutex at once.
void local_queue::serve_first(std::unique_lock<std::mutex> lock, entry got) noexcept {
    waiters_.front()->got = std::move(got);
    const auto to_wake = waiters_.front()->to_wake;
    waiters_.pop_front();
    lock.unlock();
    to_wake->wake();
}

task<local_queue::entry> local_queue::enter(caller& requester, clock::time_point deadline) {
    waiter mine{requester, nullptr, deadline};
    {
        const std::lock_guard lock{mutex_};
        if (is_turn_free()) {
            is_turn_taken_ = true;
            co_return entry{.turn = true};
        }
        if (leave_if_over(mine)) co_return std::move(*mine.got);
        mine.to_wake = requester.get_waker();
        waiters_.push_back(&mine);
        if (const auto holder = holder_.lock()) holder->ensure_watched();
    }
    for (;;) {
        {
            std::unique_lock lock{mutex_};
            if (leave_if_over(mine)) co_return std::move(*mine.got);
            assign_turn(std::move(lock));  // the lease may have ended without a notice
        }
        // Past the deadline, wait until the thread with the turn has its reply.
        co_await requester.wait_until(clock::now() < deadline ? deadline : clock::time_point::max());
    }
}

// True: the wait is over, `mine.got` has its result, and `mine` is no longer in the queue.
bool local_queue::leave_if_over(waiter& mine) noexcept {
    if (mine.got) return true;
    const bool is_stopped = mine.requester.is_stopped();
    const bool is_reply_due = !is_held() && !is_refused_;
    if (!is_stopped && (clock::now() < mine.deadline || is_reply_due)) return false;
    mine.got = entry{.must_ask = !is_stopped && !is_held()};
    std::erase(waiters_, &mine);
    return true;
}

// Ends the waits whose deadline is in this range: with the failure, or else as "taken".
void local_queue::end_waits(clock::time_point first, clock::time_point last,
                            const std::optional<error>& failure) noexcept {
    std::erase_if(waiters_, [&](waiter* each) {
        if (each->deadline < first || each->deadline > last) return false;
        each->got = entry{.failure = failure};
        each->to_wake->wake();
        return true;
    });
}

void local_queue::on_refusal() noexcept {
    const std::lock_guard lock{mutex_};
    is_refused_ = true;
    end_waits(clock::time_point::min(), clock::now(), std::nullopt);
}

void local_queue::on_failure(const error& failure) noexcept {
    const std::lock_guard lock{mutex_};
    end_waits(clock::time_point::min(), clock::now(), failure);
}

void local_queue::on_giving_up(const error& failure) noexcept {
    const std::lock_guard lock{mutex_};
    end_waits(clock::time_point::max(), clock::time_point::max(), failure);
}

void local_queue::set_holder(const std::shared_ptr<lease>& held) noexcept {
    holder_ = held;
    if (!waiters_.empty()) held->ensure_watched();
}

void local_queue::end_turn(const std::shared_ptr<lease>& acquired) noexcept {
    std::unique_lock lock{mutex_};
    is_contended_ = is_refused_;
    is_turn_taken_ = is_refused_ = false;
    if (acquired) set_holder(acquired);
    if (acquired && !waiters_.empty()) end_waits(clock::time_point::min(), clock::now(), std::nullopt);
    assign_turn(std::move(lock));
}

bool local_queue::pass_on(lease& holder) noexcept try {
    std::unique_lock lock{mutex_};
    auto next = !waiters_.empty() && holder_.lock().get() == &holder ? holder.create_successor() : nullptr;
    if (!next) return false;
    set_holder(next);
    serve_first(std::move(lock), {.passed_lease = std::move(next)});
    return true;
} catch (const std::exception&) {
    return false;  // no memory: it is released instead
}

void local_queue::on_lease_ended(const lease& holder) noexcept {
    std::unique_lock lock{mutex_};
    if (holder_.lock().get() == &holder) holder_.reset();
    assign_turn(std::move(lock));
}

}  // namespace tranca::detail
