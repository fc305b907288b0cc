#include <tranca/managed/detail/runtime/ticket_limiter.hpp>

#include <algorithm>

#include <tranca/managed/detail/protocol/failure.hpp>
#include <tranca/managed/detail/protocol/protocol.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

constexpr std::size_t short_wait_allowance = 8;  // As a multiple of max_queued_waiters.

ticket_limiter::place::place(ticket_limiter& limiter, std::string_view key, std::int64_t weight,
                             wait_context& requester, clock::time_point deadline)
    : limiter_(limiter),
      requester_(requester),
      deadline_(deadline),
      is_short_(deadline <= deadline_after(max_ticket_ttl)) {
    // Allocated first, so that a failure leaves no empty entry in a map.
    place_list node{this};
    weight_map own_weight;
    own_weight.try_emplace(weight);

    position_ = node.begin();
    const std::lock_guard lock{limiter_.mutex_};
    lock_ = limiter_.locks_.try_emplace({std::string{key}, is_short_}).first;
    weight_ = lock_->second.insert(own_weight.extract(weight)).position;
    list_ = &waiters().waiting;
    list_->splice(list_->end(), node);
}

ticket_limiter::place::~place() {
    const std::lock_guard lock{limiter_.mutex_};
    const auto now = clock::now();
    const bool was_too_late = was_held_back_ && list_ == &waiters().admitted && now >= deadline_;
    list_->erase(position_);
    auto& waiting = waiters().waiting;
    if (was_too_late && !waiting.empty() && has_free_ticket() && waiting.back()->deadline_ > waiting.front()->deadline_)
        admit(*waiting.back(), now);
    admit_waiters();
    if (waiters().admitted.empty() && waiters().uncounted.empty()) lock_->second.erase(weight_);
    if (lock_->second.empty()) limiter_.locks_.erase(lock_);
}

task<bool> ticket_limiter::place::wait_for_admission() {
    while (!requester_.is_stopped()) {
        std::unique_lock lock{limiter_.mutex_};
        admit_waiters();
        if (failure_) throw not_in_doubt(*failure_);
        if (list_ != &waiters().waiting) co_return true;
        if (clock::now() >= deadline_) {
            move_to(waiters().uncounted);
            if (waiters().failure) throw not_in_doubt(*waiters().failure);
            co_return !waiters().is_busy;  // The lock may be free, which one attempt finds out.
        }
        was_held_back_ = true;
        const auto next_check = waiters().admitted.front()->active_at_ + max_ticket_ttl;
        lock.unlock();
        co_await requester_.wait_until(std::min(deadline_, next_check));
    }
    co_return false;
}

void ticket_limiter::place::on_reply(bool was_busy) noexcept {
    const std::lock_guard lock{limiter_.mutex_};
    waiters().is_busy = was_busy;
    waiters().failure.reset();
    mark_active();
}

// Other errors, such as limit_differs, may concern only the handle of this waiter.
void ticket_limiter::place::on_failure(const error& failure) noexcept {
    const std::lock_guard lock{limiter_.mutex_};
    if (failure.temporary()) waiters().failure = failure;
    mark_active();
}

void ticket_limiter::place::mark_active() noexcept {
    active_at_ = clock::now();
    move_to(waiters().admitted);
}

void ticket_limiter::place::fail_untimed_waits(const error& failure) {
    const auto shared = std::make_shared<const error>(failure);
    const std::lock_guard lock{limiter_.mutex_};
    for (auto next = waiters().waiting.begin(); next != waiters().waiting.end();) {
        auto& other = **next;
        ++next;
        if (other.deadline_ != clock::time_point::max()) continue;
        other.failure_ = shared;
        other.move_to(waiters().uncounted);
        other.requester_.get_waker()->wake();
    }
}

void ticket_limiter::place::move_to(place_list& target) noexcept {
    target.splice(target.end(), *list_, position_);
    list_ = &target;
}

// A waiter that has not refreshed its ticket before that expired is stalled, and no longer counts.
void ticket_limiter::place::admit_waiters() noexcept {
    auto& waiting = waiters().waiting;
    auto& admitted = waiters().admitted;
    const auto now = clock::now();
    while (!admitted.empty() && now >= admitted.front()->active_at_ + max_ticket_ttl)
        admitted.front()->move_to(waiters().uncounted);
    while (!waiting.empty() && has_free_ticket())
        admit(*waiting.front(), now);
}

void ticket_limiter::place::admit(place& next, clock::time_point now) noexcept {
    next.active_at_ = now;
    next.move_to(waiters().admitted);
    if (&next != this) next.requester_.get_waker()->wake();
}

// Once the allowance is used up, a weight that has less than an equal share still gets tickets.
bool ticket_limiter::place::has_free_ticket() const noexcept {
    const auto is_allowed = [this](std::size_t tickets) {
        return tickets / (is_short_ ? short_wait_allowance : 1) < limiter_.max_tickets_;
    };
    const auto& weights = lock_->second;
    std::size_t tickets = 0;
    for (const auto& each : weights)
        tickets += each.second.admitted.size();
    return is_allowed(tickets) || is_allowed(waiters().admitted.size() * weights.size());
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
