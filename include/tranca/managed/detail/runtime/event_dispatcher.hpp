#pragma once

// Calls client_options::on_event, and makes sure that no call outlives the objects that the application owns.

#include <condition_variable>
#include <mutex>
#include <thread>
#include <vector>

#include <tranca/managed/detail/util/callback_queue.hpp>
#include <tranca/managed/events.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

using event_handler = std::function<void(const event&)>;

/// Thread-safe. A forked child gets a new dispatcher with the same handler.
class event_dispatcher : public std::enable_shared_from_this<event_dispatcher> {
public:
    explicit event_dispatcher(std::shared_ptr<const event_handler> handler) noexcept : handler_(std::move(handler)) {}

    [[nodiscard]] bool has_handler() const noexcept { return *handler_ != nullptr; }

    /// Calls the handler on this thread.
    void deliver(const event& reported) noexcept;

    /// Calls the handler on the thread of `queue`. The event is dropped if no memory or thread is left.
    void post(callback_queue& queue, const event& reported) noexcept;

    /// While this is set, posted events are dropped so that they do not delay the completions behind them.
    void set_drops_posted_events(bool drops) noexcept { drops_posted_events_ = drops; }

    /// Drops all further events, and waits for the handlers that are running on other threads.
    void close() noexcept;

private:
    const std::shared_ptr<const event_handler> handler_;
    const process_mark owner_process_;
    std::atomic<bool> drops_posted_events_ = false;

    std::mutex mutex_;  // Guards the members below.
    std::condition_variable handler_returned_;
    std::vector<std::thread::id> running_on_;  // One entry per call, because calls can nest.
    bool is_closed_ = false;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
