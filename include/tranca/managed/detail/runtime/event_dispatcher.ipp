#include <tranca/managed/detail/runtime/event_dispatcher.hpp>

#include <algorithm>

#include <tranca/managed/detail/util/scope_exit.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

void event_dispatcher::deliver(const event& reported) noexcept try {
    const auto self = shared_from_this();  // The handler may destroy the client.
    std::unique_lock lock{mutex_};
    if (is_closed_) return;
    running_on_.push_back(std::this_thread::get_id());
    lock.unlock();
    const scope_exit leave{[&] {
        if (owner_process_.is_inherited()) return;  // The handler has forked.
        lock.lock();
        running_on_.erase(std::ranges::find(running_on_, std::this_thread::get_id()));
        handler_returned_.notify_all();
    }};
    (*handler_)(reported);
} catch (...) {
    // The handler is the only place where this could be reported.
}

void event_dispatcher::post(callback_queue& queue, const event& reported) noexcept try {
    if (!has_handler()) return;
    queue.post([self = shared_from_this(), copy = reported, name = std::string{reported.key},
                detail = std::string{reported.detail}]() mutable {
        copy.key = name;
        copy.detail = detail;
        if (!self->drops_posted_events_) self->deliver(copy);
    });
} catch (...) {
    // Reporting this would take another event.
}

void event_dispatcher::close() noexcept {
    const auto is_this_thread = [](std::thread::id thread) { return thread == std::this_thread::get_id(); };
    std::unique_lock lock{mutex_};
    is_closed_ = true;
    handler_returned_.wait(lock, [&] { return std::ranges::all_of(running_on_, is_this_thread); });
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
