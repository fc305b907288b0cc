#include <tranca/managed/detail/util/threads.hpp>

#include <algorithm>
#include <array>

#include <tranca/error.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

// If this code is in a plugin, dlclose() must not unmap it, because an abandoned DNS resolution or the threads of a
// client that the plugin has borrowed may still be running it. The module is pinned at load time, because later another
// thread may hold the dynamic linker's lock.
[[maybe_unused]] const bool is_module_pinned = (os::pin_module(), true);

thread_local const std::stop_token* cancellation = nullptr;

}  // namespace

std::thread start_thread(std::function<void()> work) try {
    return os::start_thread(std::move(work));
} catch (const std::system_error& failure) {
    throw error(errc::no_resources, "starting a thread: " + failure.code().message());
}

void join_or_detach(std::thread& thread) {
    if (thread.get_id() == std::this_thread::get_id()) thread.detach();
    else if (thread.joinable()) thread.join();
}

void set_cancellation(const std::stop_token& stop) noexcept { cancellation = &stop; }

clock::time_point next_cancellation_check(clock::time_point deadline) {
    if (cancellation == nullptr) return deadline;
    if (cancellation->stop_requested()) throw error(errc::stopped, "the connection is no longer needed");
    return std::min(deadline, deadline_after(milliseconds{10}));
}

bool wait_for_any(std::span<os::poll_entry> entries, clock::time_point deadline) {
    for (auto now = clock::now();;) {
        const auto limit = std::clamp(next_cancellation_check(deadline), now, now + std::chrono::hours{24}) - now;
        if (os::poll(entries, limit) != 0) return true;  // If poll() failed, the caller's next I/O reports the error.
        now = clock::now();
        if (now >= deadline) return false;
    }
}

void sleep_until_readable(int descriptor) {
    assert(cancellation != nullptr);
    const interrupt canceled{*cancellation};
    if (canceled.descriptor() < 0) throw error(errc::no_resources, "no file descriptor is available");
    std::array<os::poll_entry, 2> entries{{{descriptor, os::readable, 0}, {canceled.descriptor(), os::readable, 0}}};
    while (os::poll(entries, std::chrono::hours{24}) == 0) {
    }
    if (canceled.raised()) throw error(errc::stopped, "the connection is no longer needed");
}

interrupt::interrupt(const std::stop_token& stop, const std::stop_token& closing)
    : listener_(stop, closing, [this] { raise(); }) {}

void interrupt::raise() noexcept {
    if (!raised_.exchange(true)) event_.signal();
}

// The flag stays set if a concurrent raise() has not signaled the event yet. Otherwise the descriptor would become
// readable with the flag clear, and would never be reset.
void interrupt::clear() noexcept {
    if (raised_ && (descriptor() < 0 || event_.reset())) raised_ = false;
}

void interrupt::wait_until(clock::time_point when) const {
    while (!raised()) {
        const auto until = descriptor() >= 0 ? when : std::min(when, deadline_after(milliseconds{20}));
        if (wait_for_event(descriptor(), os::readable, until) || until == when) return;
    }
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
