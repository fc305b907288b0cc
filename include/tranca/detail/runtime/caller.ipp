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

void sleeper::poll_once(std::span<transport* const> transports, clock::time_point when) noexcept {
    try {
        entries_.clear();
        entries_.reserve(4 * transports.size());
        for (auto* const polled : transports)
            when = std::min(when, polled->prepare(entries_));
        set_interrupt(&transports.front()->poll_interrupt());
        static_cast<void>(wait_for_any(entries_, flag_.take() ? clock::time_point::min() : when));
        set_interrupt(nullptr);
        for (auto* const polled : transports)
            polled->receive(entries_);
    } catch (const std::exception&) {
        sleep_until(std::min(when, deadline_after(milliseconds{1})));  // no memory: try again soon
    }
    for (auto* const polled : transports)
        polled->end_polling();
    flag_.take();  // the thread now looks at all that it waits for
}

// Polls the transports that have no poller, and follows the others.
void thread_caller::begin_wait(clock::time_point when, client_list clients) {
    if (!listener_) listener_.emplace(stop_, closing_, wake_function{get_waker().get()});
    std::vector<transport*> transports;
    transports.reserve(clients.size());
    for (const auto& client : clients)
        transports.push_back(&client->transport());
    const auto followed = std::partition(transports.begin(), transports.end(), std::mem_fn(&transport::poll_or_follow));
    if (followed == transports.begin()) sleeper_->sleep_until(when);
    else sleeper_->poll_once({transports.begin(), followed}, when);
    std::for_each(followed, transports.end(), std::mem_fn(&transport::stop_following));
}

}  // namespace tranca::detail
