#include <tranca/detail/net/process.hpp>

#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <pthread.h>
#include <sched.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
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

// If this code is a part of a plug-in, dlclose() must not unmap it. A name look-up may be left behind, and the threads
// of a client that the plug-in has borrowed may run it.
void pin_module() noexcept {
    Dl_info module{};
    if (::dladdr(reinterpret_cast<void*>(&pin_module), &module) != 0)
        ::dlopen(module.dli_fname, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE);
}

// When the module is loaded: later, another thread may hold the lock of the dynamic linker.
[[maybe_unused]] const bool is_module_pinned = (pin_module(), true);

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
        ++forks;
        std::ranges::for_each(sockets, ::close);
        sockets.clear();
        mutex.unlock();
    }

    std::atomic<std::uint64_t> forks{0};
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

// A thread inherits these from its creator, which may be any thread of the program. Failures leave them as they are.
void use_scheduling_of_main_thread() noexcept {
    const pid_t main_thread = ::getpid();
    const sched_param no_priority{};
    if (::sched_getscheduler(0) == SCHED_IDLE && ::sched_getscheduler(main_thread) != SCHED_IDLE)
        ::sched_setscheduler(0, SCHED_OTHER, &no_priority);
    const int nice_of_main = ::getpriority(PRIO_PROCESS, static_cast<id_t>(main_thread));
    if (nice_of_main < ::getpriority(PRIO_PROCESS, 0)) ::setpriority(PRIO_PROCESS, 0, nice_of_main);
    cpu_set_t processors, of_main;
    if (::sched_getaffinity(0, sizeof processors, &processors) != 0) return;
    if (::sched_getaffinity(main_thread, sizeof of_main, &of_main) != 0) return;
    CPU_OR(&processors, &processors, &of_main);
    ::sched_setaffinity(0, sizeof processors, &processors);
}

thread_local const std::stop_token* cancellation = nullptr;

}  // namespace

process_mark::process_mark() noexcept : forks_(&process::get().forks) {}

lease_time lease_now() noexcept {
    timespec now{};
    ::clock_gettime(CLOCK_BOOTTIME, &now);
    return lease_time{std::chrono::seconds{now.tv_sec} + std::chrono::nanoseconds{now.tv_nsec}};
}

// CLOCK_BOOTTIME minus the steady clock. Readings err low, so it keeps the largest. It ignores changes below 1 ms, so
// that conversions agree with one another.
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
    return std::thread{[work = std::move(work)] {
        use_scheduling_of_main_thread();
        work();
    }};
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

void set_cancellation(const std::stop_token& stop) noexcept { cancellation = &stop; }

clock::time_point next_cancellation_check(clock::time_point deadline) {
    if (cancellation == nullptr) return deadline;
    if (cancellation->stop_requested()) throw error(errc::stopped, "the connection is no longer needed");
    return std::min(deadline, deadline_after(milliseconds{10}));
}

bool wait_for_any(std::span<pollfd> entries, clock::time_point deadline) {
    for (auto now = clock::now();;) {
        const auto limit = time_until(next_cancellation_check(deadline), now);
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
