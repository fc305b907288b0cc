#include <tranca/managed/detail/runtime/wait_context.hpp>

#include <tranca/managed/detail/runtime/client_state.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

void sleeper::wake() noexcept {
    flag_.set();
    if (interrupt_ == nullptr) return;
    const std::lock_guard lock{mutex_};
    if (auto* const active = interrupt_.load()) active->raise();
}

void sleeper::poll(interrupt& on_wake, clock::time_point when) {
    interrupt_ = &on_wake;
    static_cast<void>(wait_for_any(entries_, flag_.take() ? clock::time_point::min() : when));
    const std::lock_guard lock{mutex_};
    interrupt_ = nullptr;
}

void sleeper::poll_once(transport& polled, clock::time_point when) {
    const scope_exit end_polling{[&] {
        polled.end_polling();
        flag_.take();  // A pending wake-up is redundant, because the thread is about to check for work.
    }};
    entries_.clear();
    poll(polled.poll_interrupt(), std::min(when, polled.prepare(entries_)));
    polled.receive(entries_);
}

// The I/O thread may take over the poller role while this thread sleeps, in which case end_sleep() returns false.
void sleeper::poll_once_as_waiter(std::span<transport* const> transports, clock::time_point when) noexcept {
    auto& on_wake = transports.front()->waiter_interrupt();
    try {
        entries_.reserve(4 * transports.size());
        entries_.clear();
        entries_.push_back({on_wake.descriptor(), os::readable, 0});
        for (auto* const polled : transports)
            when = std::min(when, polled->prepare(entries_));
    } catch (const std::bad_alloc&) {
        std::ranges::for_each(transports, &transport::end_wait);
        std::ranges::for_each(transports, &transport::end_polling);
        return sleep_until(std::min(when, deadline_after(milliseconds{1})));  // Memory may be available again soon.
    }
    std::ranges::for_each(transports, &transport::begin_sleep);
    poll(on_wake, when);
    on_wake.clear();
    for (auto* const polled : transports) {
        if (!polled->end_sleep()) continue;
        polled->receive(entries_);
        polled->end_polling();
    }
    flag_.take();
}

void sleeper::wait_until(clock::time_point when, client_list clients) {
    transports_.clear();
    for (const auto& client : clients)
        transports_.push_back(&client->transport());
    const auto followed = std::partition(transports_.begin(), transports_.end(), std::mem_fn(&transport::begin_wait));
    if (followed == transports_.begin()) sleep_until(when);
    else poll_once_as_waiter({transports_.begin(), followed}, when);
    std::for_each(followed, transports_.end(), std::mem_fn(&transport::end_wait));
}

task<void> sleep_until(wait_context& requester, clock::time_point when) {
    while (!requester.is_stopped() && clock::now() < when)
        co_await requester.wait_until(when);
}

void blocking_context::begin_wait(clock::time_point when, client_list clients) {
    if (!listener_ && (stop_.stop_possible() || closing_.stop_possible()))
        listener_.emplace(stop_, closing_, wake_function{sleeper_.get()});
    sleeper_->wait_until(when, clients);
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
