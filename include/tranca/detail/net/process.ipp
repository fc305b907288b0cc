#include <tranca/detail/net/process.hpp>

#include <algorithm>
#include <mutex>
#include <set>

#include <tranca/detail/system/host.hpp>
#include <tranca/error.hpp>

namespace tranca::inline v1::detail {

namespace {

// If this code is a part of a plug-in, dlclose() must not unmap it. A name look-up may be left behind, and the threads
// of a client that the plug-in has borrowed may run it.
// This runs when the module is loaded: later, another thread may hold the lock of the dynamic linker.
[[maybe_unused]] const bool is_module_pinned = (os::pin_module(), true);

struct process {
    // Never destroyed: threads may still use it while the process exits.
    static process& get() {
        static auto* const instance = new process;
        return *instance;
    }

    process() {
        os::call_around_fork([] { get().mutex.lock(); }, [] { get().mutex.unlock(); }, [] { get().become_child(); });
    }

    void become_child() {
        ++forks;
        std::ranges::for_each(sockets, os::close);
        sockets.clear();
        mutex.unlock();
    }

    std::atomic<std::uint64_t> forks{0};
    std::mutex mutex;  // held during fork()
    std::set<int> sockets;
};

thread_local const std::stop_token* cancellation = nullptr;

}  // namespace

process_mark::process_mark() noexcept : forks_(&process::get().forks) {}

lease_time lease_now() noexcept { return lease_time{os::time_with_suspensions()}; }

// The clock of leases minus the steady clock. Readings err low, so it keeps the largest. It ignores changes below 1 ms,
// so that conversions agree with one another.
static clock::duration time_suspended() noexcept {
    static std::atomic<clock::duration> known{clock::duration::min()};
    const auto with_suspensions = lease_now().time_since_epoch();
    const auto reading = with_suspensions - clock::now().time_since_epoch();
    if (reading - milliseconds{1} > known.load()) known = reading;
    return known;
}

lease_clock_offset::lease_clock_offset() noexcept : offset_(time_suspended()) {}

clock::time_point steady_time_of(lease_time time) noexcept {
    if (time == lease_time::max()) return clock::time_point::max();
    return clock::time_point{time.time_since_epoch() - time_suspended()};
}

int open_socket(int family) {
    auto& self = process::get();
    const std::lock_guard lock{self.mutex};
    const int descriptor = os::open_socket(family);
    if (descriptor < 0) return descriptor;
    try {
        self.sockets.insert(descriptor);
    } catch (...) {
        os::close(descriptor);
        throw;
    }
    return descriptor;
}

void close_socket(int descriptor) noexcept {
    auto& self = process::get();
    const std::lock_guard lock{self.mutex};
    self.sockets.erase(descriptor);
    os::close(descriptor);
}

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
        if (os::poll(entries, limit) != 0) return true;  // the next call on the descriptor reports a failure
        now = clock::now();
        if (now >= deadline) return false;
    }
}

interrupt::interrupt(const std::stop_token& stop, const std::stop_token& closing)
    : listener_(stop, closing, [this] { raise(); }) {}

void interrupt::raise() noexcept {
    if (!raised_.exchange(true)) event_.signal();
}

// Keeps the flag if raise() has not yet signalled the event. Otherwise the descriptor would stay readable.
void interrupt::clear() noexcept {
    if (raised_ && (descriptor() < 0 || event_.reset())) raised_ = false;
}

void interrupt::wait_until(clock::time_point when) const {
    while (!raised()) {
        const auto until = descriptor() >= 0 ? when : std::min(when, deadline_after(milliseconds{20}));
        if (wait_for_event(descriptor(), os::readable, until) || until == when) return;
    }
}

}  // namespace tranca::inline v1::detail
