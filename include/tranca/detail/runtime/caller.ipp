#include <tranca/detail/runtime/caller.hpp>

#include <tranca/detail/runtime/client_state.hpp>

namespace tranca::detail {

void sleeper::wake() noexcept {
    flag_.set();
    const std::lock_guard lock{mutex_};
    if (interrupt_ != nullptr) interrupt_->raise();
}

void sleeper::set_interrupt(interrupt* of_poll) noexcept {
    const std::lock_guard lock{mutex_};
    interrupt_ = of_poll;
}

void sleeper::poll(interrupt& on_wake, clock::time_point when) {
    set_interrupt(&on_wake);
    static_cast<void>(wait_for_any(entries_, flag_.take() ? clock::time_point::min() : when));
    set_interrupt(nullptr);
}

void sleeper::poll_once(transport& polled, clock::time_point when) {
    const scope_exit end_polling{[&] { polled.end_polling(); }};
    entries_.clear();
    poll(polled.poll_interrupt(), std::min(when, polled.prepare(entries_)));
    polled.receive(entries_);
    flag_.take();  // the thread now looks at all that it waits for
}

void sleeper::poll_once_as_waiter(std::span<transport* const> transports, clock::time_point when) noexcept {
    auto& on_wake = transports.front()->waiter_interrupt();
    try {
        entries_.reserve(4 * transports.size());
        entries_.assign({{on_wake.descriptor(), POLLIN, 0}});
        for (auto* const polled : transports)
            when = std::min(when, polled->prepare(entries_));
    } catch (const std::exception&) {
        std::ranges::for_each(transports, &transport::end_wait);
        std::ranges::for_each(transports, &transport::end_polling);
        return sleep_until(std::min(when, deadline_after(milliseconds{1})));  // no memory: try again soon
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

task<void> sleep_until(caller& requester, clock::time_point when) {
    while (!requester.is_stopped() && clock::now() < when)
        co_await requester.wait_until(when);
}

// Polls the transports that let it, and follows the others.
void thread_caller::begin_wait(clock::time_point when, client_list clients) {
    if (!listener_) listener_.emplace(stop_, closing_, wake_function{get_waker().get()});
    std::vector<transport*> transports;
    transports.reserve(clients.size());
    for (const auto& client : clients)
        transports.push_back(&client->transport());
    const auto followed = std::partition(transports.begin(), transports.end(), std::mem_fn(&transport::begin_wait));
    if (followed == transports.begin()) sleeper_->sleep_until(when);
    else sleeper_->poll_once_as_waiter({transports.begin(), followed}, when);
    std::for_each(followed, transports.end(), std::mem_fn(&transport::end_wait));
}

}  // namespace tranca::detail
