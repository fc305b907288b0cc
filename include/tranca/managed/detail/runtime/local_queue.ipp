#include <tranca/managed/detail/runtime/local_queue.hpp>

#include <cassert>

#include <tranca/managed/detail/runtime/lease.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

std::shared_ptr<per_process<local_queue>> queue_registry::find(const std::shared_ptr<const protocol>& commands,
                                                               std::size_t options) {
    const std::lock_guard lock{mutex_};
    auto& known = queues_.try_emplace({commands->name().bytes(), options}, registration{commands}).first->second.queue;
    if (auto queue = known.lock()) return queue;
    auto queue = std::make_shared<per_process<local_queue>>();
    known = queue;
    if (++created_since_cleanup_ > 64 && 2 * created_since_cleanup_ > queues_.size()) {
        std::erase_if(queues_, [](const auto& item) { return item.second.queue.expired(); });
        created_since_cleanup_ = 0;
    }
    return queue;
}

std::vector<std::shared_ptr<lease>> queue_registry::holders(std::string_view name) {
    std::vector<std::shared_ptr<lease>> leases;
    const std::lock_guard lock{mutex_};
    for (auto item = queues_.lower_bound({name, 0}); item != queues_.end() && item->first.first == name; ++item)
        if (const auto queue = item->second.queue.lock()) leases.push_back(queue->get().holder());
    std::erase(leases, nullptr);
    return leases;
}

bool local_queue::is_held() const noexcept {
    const auto holder = holder_.lock();
    return holder && holder->is_held_or_releasing();
}

std::shared_ptr<lease> local_queue::holder() {
    const std::lock_guard lock{mutex_};
    return holder_.lock();
}

bool local_queue::has_waiters() noexcept {
    const std::lock_guard lock{mutex_};
    return !waiters_.empty();
}

bool local_queue::try_take_turn() noexcept {
    const std::lock_guard lock{mutex_};
    if (is_turn_taken_ || !waiters_.empty() || is_held()) return false;
    keep_turn();
    return is_turn_taken_ = true;
}

task<local_queue::entry> local_queue::enter(wait_context& requester, clock::time_point deadline, milliseconds ttl,
                                            std::shared_ptr<lease>& passed_lease) {
    const auto turn_timeout = std::clamp(ttl, milliseconds{250}, max_ticket_ttl);
    for (;;) {
        waiter self{requester.get_waker(), deadline};
        const auto result = co_await wait_in_queue(requester, self, turn_timeout);
        if (self.failure) throw not_in_doubt(*self.failure);
        passed_lease = std::move(self.passed_lease);
        if (result != entry::passed_lease) co_return result;
        passed_lease->activate();
        if (passed_lease->held()) co_return result;
        std::exchange(passed_lease, nullptr)->end_silently();  // The lease ended before this waiter woke up.
    }
}

task<local_queue::entry> local_queue::wait_in_queue(wait_context& requester, waiter& self, milliseconds turn_timeout) {
    std::unique_lock lock{mutex_};
    const auto position = waiters_.insert(waiters_.end(), &self);
    has_had_waiters_ = true;
    if (const auto holder = holder_.lock()) holder->ensure_watched();
    for (;; lock = std::unique_lock{mutex_}) {
        if (self.result) co_return *self.result;
        if (requester.is_stopped() || clock::now() >= self.deadline) {
            waiters_.erase(position);
            const auto result = requester.is_stopped() || is_held() ? entry::not_acquired : entry::bypass;
            assign_turn(std::move(lock));
            co_return result;
        }
        const auto next_check = end_turn_if_stalled(turn_timeout);
        assign_turn(std::move(lock));  // The lease may have expired without on_lease_ended() being called yet.
        co_await requester.wait_until(std::min(self.deadline, next_check));
    }
}

// Returns when to check again. If the stalled thread resumes, two threads wait on the server, which is harmless.
clock::time_point local_queue::end_turn_if_stalled(milliseconds turn_timeout) noexcept {
    const auto now = clock::now(), turn_ends_at = turn_kept_at_.load() + turn_timeout;
    if (now >= turn_ends_at) is_turn_taken_ = false;
    return is_turn_taken_ ? turn_ends_at : now + turn_timeout;
}

void local_queue::assign_turn(std::unique_lock<std::mutex> lock) noexcept {
    if (is_turn_taken_ || waiters_.empty() || is_held()) return;
    is_turn_taken_ = true;
    keep_turn();
    serve_first(std::move(lock), entry::turn);
}

// Unlocks before it wakes the thread, which locks the mutex at once.
void local_queue::serve_first(std::unique_lock<std::mutex> lock, entry result) noexcept {
    assert(lock.owns_lock() && !waiters_.empty() && !waiters_.front()->result);
    waiters_.front()->result = result;
    const auto to_wake = waiters_.front()->to_wake;
    waiters_.pop_front();
    lock.unlock();
    to_wake->wake();
}

void local_queue::fail_untimed_waits(const error& failure) noexcept {
    const std::lock_guard lock{mutex_};
    waiters_.remove_if([&](waiter* queued) {
        if (queued->deadline != clock::time_point::max()) return false;
        queued->result = entry::not_acquired;
        queued->failure = failure;
        queued->to_wake->wake();
        return true;
    });
}

void local_queue::set_holder(const std::shared_ptr<lease>& held) noexcept {
    holder_ = held;
    if (!waiters_.empty()) held->ensure_watched();
}

void local_queue::end_turn(const std::shared_ptr<lease>& acquired) noexcept {
    std::unique_lock lock{mutex_};
    is_turn_taken_ = false;
    if (acquired) set_holder(acquired);
    assign_turn(std::move(lock));
}

bool local_queue::pass_on(lease& holder) noexcept try {
    if (!has_had_waiters_) return false;
    std::unique_lock lock{mutex_};
    auto next = !waiters_.empty() && holder_.lock().get() == &holder ? holder.create_successor() : nullptr;
    if (!next) return false;
    set_holder(next);
    waiters_.front()->passed_lease = std::move(next);
    serve_first(std::move(lock), entry::passed_lease);
    return true;
} catch (const std::bad_alloc&) {
    return false;  // The caller releases the lock instead.
}

void local_queue::on_lease_ended(const lease& holder) noexcept {
    std::unique_lock lock{mutex_};
    if (holder_.lock().get() == &holder) holder_.reset();
    assign_turn(std::move(lock));
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
