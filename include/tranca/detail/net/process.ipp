#include <tranca/detail/net/process.hpp>

#include <fcntl.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <mutex>
#include <set>

#include <tranca/error.hpp>

namespace tranca::detail {

namespace {

struct process {
    // Never destroyed: threads may still use it while the process exits.
    static process& get() {
        static auto* const instance = new process;
        return *instance;
    }

    process() {
        ::pthread_atfork([] { get().mutex.lock(); }, [] { get().mutex.unlock(); }, [] { get().become_child(); });
    }

    void become_child() {
        ++generation;
        std::ranges::for_each(sockets, ::close);
        sockets.clear();
        mutex.unlock();
    }

    std::atomic<std::uint64_t> generation{1};
    std::mutex mutex;  // held during fork()
    std::set<int> sockets;
};

// A program may start with a standard stream closed. If a socket took that number, the program's output would go to the
// server.
int above_standard_streams(int descriptor) noexcept {
    if (descriptor < 0 || descriptor > STDERR_FILENO) return descriptor;
    const int moved = ::fcntl(descriptor, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    const int failure = errno;
    ::close(descriptor);
    errno = failure;
    return moved;
}

}  // namespace

std::uint64_t fork_generation() noexcept { return process::get().generation.load(std::memory_order_relaxed); }

int open_socket(int family) {
    auto& self = process::get();
    const std::lock_guard lock{self.mutex};
    const int descriptor = above_standard_streams(::socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
    if (descriptor < 0) return descriptor;
    try {
        self.sockets.insert(descriptor);
    } catch (...) {
        ::close(descriptor);
        throw;
    }
    return descriptor;
}

void close_socket(int descriptor) noexcept {
    auto& self = process::get();
    const std::lock_guard lock{self.mutex};
    self.sockets.erase(descriptor);
    ::close(descriptor);
}

std::thread start_thread(std::function<void()> work) try {
    sigset_t all, before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);  // the new thread inherits the mask
    const auto restore = [](sigset_t* mask) { pthread_sigmask(SIG_SETMASK, mask, nullptr); };
    const std::unique_ptr<sigset_t, decltype(restore)> at_scope_end{&before, restore};
    return std::thread{std::move(work)};
} catch (const std::system_error& failure) {
    throw error(errc::no_resources, "starting a thread: " + failure.code().message());
}

void join_or_detach(std::thread& thread) {
    if (thread.get_id() == std::this_thread::get_id()) thread.detach();
    else if (thread.joinable()) thread.join();
}

// From zero to 24 hours.
static timespec time_until(clock::time_point deadline, clock::time_point now) noexcept {
    const std::chrono::nanoseconds left = std::clamp(deadline, now, now + std::chrono::hours{24}) - now;
    return {static_cast<time_t>(left.count() / std::nano::den), static_cast<long>(left.count() % std::nano::den)};
}

bool wait_for_any(std::span<pollfd> entries, clock::time_point deadline) noexcept {
    for (auto now = clock::now();;) {
        const auto limit = time_until(deadline, now);
        const int ready = ::ppoll(entries.data(), entries.size(), &limit, nullptr);
        if (ready > 0 || (ready < 0 && errno != EINTR))
            return true;  // the next call on the descriptor reports a failure
        now = clock::now();
        if (now >= deadline) return false;
    }
}

void wake_flag::set() noexcept {
    if (state_.exchange(is_set) == has_sleeper) ::syscall(SYS_futex, &state_, FUTEX_WAKE_PRIVATE, 1);
}

void wake_flag::wait_until(clock::time_point when) noexcept {
    for (auto now = clock::now(); now < when; now = clock::now()) {
        int state = is_clear;
        if (!state_.compare_exchange_strong(state, has_sleeper) && state == is_set) break;
        const auto left = time_until(when, now);
        // SYS_futex takes two longs, even on a 32-bit system with a 64-bit time_t.
        const std::array<long, 2> limit{static_cast<long>(left.tv_sec), left.tv_nsec};
        ::syscall(SYS_futex, &state_, FUTEX_WAIT_PRIVATE, has_sleeper,
                  when == clock::time_point::max() ? nullptr : limit.data());
    }
    take();
}

interrupt::interrupt(const std::stop_token& stop, const std::stop_token& closing)
    : descriptor_(above_standard_streams(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK))) {
    listener_.emplace(stop, closing, [this] { raise(); });
}

interrupt::~interrupt() {
    listener_.reset();
    if (descriptor_ >= 0) ::close(descriptor_);
}

void interrupt::raise() noexcept {
    if (!raised_.exchange(true)) ::eventfd_write(descriptor_, 1);
}

// Keeps the flag if raise() has not yet written to the eventfd. Otherwise the eventfd would stay readable.
void interrupt::clear() noexcept {
    eventfd_t count = 0;
    if (raised_ && ::eventfd_read(descriptor_, &count) == 0) raised_ = false;
}

void interrupt::wait_until(clock::time_point when) const noexcept {
    while (!raised()) {
        const auto until = descriptor_ >= 0 ? when : std::min(when, deadline_after(milliseconds{20}));
        if (wait_for_event(descriptor_, POLLIN, until) || until == when) return;
    }
}

}  // namespace tranca::detail
