// The library that the virtual_time launcher loads into every process with LD_PRELOAD. It replaces the functions of
// the C library that read a clock or wait with a timeout, as far as the tests, libstdc++ and Redis use them.
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <poll.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <limits>
#include <string_view>

#include "shared_clock.hpp"

namespace tranca::virtual_time {

// The replacements are named by their symbols, because the system headers may define the same names inline.
int virtual_clock_gettime(clockid_t, timespec*) __asm__("clock_gettime");
int virtual_gettimeofday(timeval*, struct timezone*) __asm__("gettimeofday");
time_t virtual_seconds(time_t*) __asm__("time");
int virtual_ppoll(pollfd*, nfds_t, const timespec*, const sigset_t*) __asm__("ppoll");
int virtual_poll(pollfd*, nfds_t, int) __asm__("poll");
int virtual_ppoll_chk(pollfd*, nfds_t, const timespec*, const sigset_t*, std::size_t) __asm__("__ppoll_chk");
int virtual_poll_chk(pollfd*, nfds_t, int, std::size_t) __asm__("__poll_chk");
int virtual_epoll_wait(int, epoll_event*, int, int) __asm__("epoll_wait");
int virtual_nanosleep(const timespec*, timespec*) __asm__("nanosleep");
int virtual_usleep(useconds_t) __asm__("usleep");
int virtual_clockwait(pthread_cond_t*, pthread_mutex_t*, clockid_t, const timespec*) __asm__("pthread_cond_clockwait");
int virtual_timedwait(pthread_cond_t*, pthread_mutex_t*, const timespec*) __asm__("pthread_cond_timedwait");
long virtual_syscall(long, long, long, long, long, long, long) __asm__("syscall");
FILE* virtual_fopen64(const char*, const char*) __asm__("fopen64");

namespace {

constinit shared_clock* clock = nullptr;  // Null while earlier libraries, such as an allocator, initialize themselves.

[[noreturn]] void fail(const char* message) {
    std::fprintf(stderr, "virtual_time: %s\n", message);
    std::abort();
}

// Finds the function that `replacement` hides. An ordinary static variable will not do, as its guard calls syscall().
template <auto replacement>
auto original(const char* name) {
    static constinit std::atomic<void*> address{nullptr};
    if (address == nullptr) address = ::dlsym(RTLD_NEXT, name);
    return reinterpret_cast<decltype(replacement)>(address.load());
}

[[gnu::constructor]] void attach() {
    const char* const path = std::getenv(clock_variable);
    const int file = path != nullptr ? ::open(path, O_RDWR | O_CLOEXEC) : -1;
    void* const memory = ::mmap(nullptr, sizeof(shared_clock), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (memory == MAP_FAILED) fail("cannot map the launcher's clock");
    ::close(file);
    clock = static_cast<shared_clock*>(memory);

    struct sigaction action {};
    action.sa_handler = [](int) {};
    action.sa_flags = SA_RESTART;  // Calls with a timeout are interrupted regardless, and no others should be.
    ::sigaction(wake_signal, &action, nullptr);
}

timespec to_timespec(nanoseconds time) { return {time.count() / std::nano::den, time.count() % std::nano::den}; }

bool is_wall_clock(clockid_t which) { return which == CLOCK_REALTIME || which == CLOCK_REALTIME_COARSE; }

// The machine seems to have been suspended for a day, so that code fails if it mixes the lease and steady clocks.
nanoseconds offset_of(clockid_t which) {
    if (is_wall_clock(which)) return clock->wall_clock_offset;
    return which == CLOCK_BOOTTIME ? std::chrono::days{1} : nanoseconds{0};
}

timer& claim_timer() {
    const pid_t self = ::gettid();
    for (std::size_t index = 0; index < clock->timers.size(); ++index) {
        auto& entry = clock->timers[index];
        pid_t nobody = 0;
        if (entry.thread != nobody || !entry.thread.compare_exchange_strong(nobody, self)) continue;
        while (clock->timers_used <= index)
            ++clock->timers_used;
        entry.process = ::getpid();
        return entry;
    }
    fail("too many threads are waiting");
}

// Blocks or unblocks wake_signal on this thread until the end of the scope.
struct wake_signal_mask {
    explicit wake_signal_mask(int how) {
        sigset_t wake;
        ::sigemptyset(&wake);
        ::sigaddset(&wake, wake_signal);
        ::pthread_sigmask(how, &wake, &previous);
    }
    ~wake_signal_mask() { ::pthread_sigmask(SIG_SETMASK, &previous, nullptr); }

    sigset_t previous{};
};

// Makes a blocking call that the launcher interrupts at `deadline`. The call receives its timeout, which is either zero
// or decades, and therefore serves equally as a duration and as a point in time.
template <class Call>
auto call_with_timer(nanoseconds deadline, const Call& call) {
    constexpr timespec no_wait{};
    if (clock->now() >= deadline) return call(&no_wait);

    auto& entry = claim_timer();
    entry.real_timeout = {std::numeric_limits<std::int32_t>::max(), 0};
    entry.deadline = deadline;

    const auto result = call(&entry.real_timeout);

    entry.deadline = never;
    entry.thread = 0;
    return result;
}

}  // namespace

int virtual_clock_gettime(clockid_t which, timespec* result) {
    const bool is_cpu_time = which < 0 || which == CLOCK_PROCESS_CPUTIME_ID || which == CLOCK_THREAD_CPUTIME_ID;
    if (clock == nullptr || is_cpu_time) return original<virtual_clock_gettime>("clock_gettime")(which, result);
    // No two readings are equal, even where the wall clock is rounded to microseconds.
    const nanoseconds resolution{is_wall_clock(which) ? 1000 : 1};
    *result = to_timespec(clock->advance(resolution) + offset_of(which));
    return 0;
}

int virtual_gettimeofday(timeval* result, struct timezone* zone) {
    timespec now{};
    virtual_clock_gettime(CLOCK_REALTIME, &now);
    if (result != nullptr) *result = {now.tv_sec, now.tv_nsec / 1000};
    if (zone != nullptr) *zone = {};
    return 0;
}

time_t virtual_seconds(time_t* result) {
    timespec now{};
    virtual_clock_gettime(CLOCK_REALTIME, &now);
    if (result != nullptr) *result = now.tv_sec;
    return now.tv_sec;
}

int virtual_ppoll(pollfd* entries, nfds_t count, const timespec* timeout, const sigset_t* mask) {
    const auto call = original<virtual_ppoll>("ppoll");
    if (clock == nullptr || timeout == nullptr) return call(entries, count, timeout, mask);
    const auto deadline = clock->now() + to_duration(*timeout);

    // The C library copies this timeout before the system call, so an early signal has to stay pending until then.
    const wake_signal_mask blocked{SIG_BLOCK};
    sigset_t during = mask != nullptr ? *mask : blocked.previous;
    ::sigdelset(&during, wake_signal);
    const int callers_errno = errno;
    for (;;) {
        errno = callers_errno;
        const int ready =
            call_with_timer(deadline, [&](const timespec* real) { return call(entries, count, real, &during); });
        const bool has_expired = clock->now() >= deadline;
        if (has_expired && ready < 0 && errno == EINTR)
            continue;  // Data may have arrived while the process was stopped.
        if (has_expired || ready != 0) return ready;
    }
}

int virtual_poll(pollfd* entries, nfds_t count, int milliseconds) {
    const auto timeout = to_timespec(std::chrono::milliseconds{milliseconds});
    return virtual_ppoll(entries, count, milliseconds < 0 ? nullptr : &timeout, nullptr);
}

// Code that is compiled with _FORTIFY_SOURCE, as on Ubuntu, calls these two variants.
int virtual_ppoll_chk(pollfd* entries, nfds_t count, const timespec* timeout, const sigset_t* mask, std::size_t) {
    return virtual_ppoll(entries, count, timeout, mask);
}

int virtual_poll_chk(pollfd* entries, nfds_t count, int milliseconds, std::size_t) {
    return virtual_poll(entries, count, milliseconds);
}

int virtual_epoll_wait(int epoll, epoll_event* events, int count, int milliseconds) {
    const auto call = original<virtual_epoll_wait>("epoll_wait");
    if (milliseconds <= 0) return call(epoll, events, count, milliseconds);
    pollfd entry{.fd = epoll, .events = POLLIN, .revents = 0};
    const int ready = virtual_poll(&entry, 1, milliseconds);
    return ready > 0 ? call(epoll, events, count, 0) : ready;
}

int virtual_nanosleep(const timespec* duration, timespec* remaining) {
    if (clock == nullptr) return original<virtual_nanosleep>("nanosleep")(duration, remaining);
    const auto deadline = clock->now() + to_duration(*duration);
    const int result = virtual_ppoll(nullptr, 0, duration, nullptr);
    if (result != 0 && remaining != nullptr)
        *remaining = to_timespec(std::max(deadline - clock->now(), nanoseconds{0}));
    return result;
}

int virtual_usleep(useconds_t microseconds) {
    const auto duration = to_timespec(std::chrono::microseconds{microseconds});
    return virtual_nanosleep(&duration, nullptr);
}

int virtual_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t which, const timespec* until) {
    const auto call = original<virtual_clockwait>("pthread_cond_clockwait");
    if (clock == nullptr) return call(condition, mutex, which, until);
    const auto deadline = to_duration(*until) - offset_of(which);
    const wake_signal_mask unblocked{SIG_UNBLOCK};
    call_with_timer(deadline, [&](const timespec* real) { return call(condition, mutex, CLOCK_MONOTONIC, real); });
    return clock->now() >= deadline ? ETIMEDOUT : 0;
}

// A condition variable does not reveal which clock it was created with, but the two clocks are decades apart.
int virtual_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex, const timespec* until) {
    const bool is_wall_time = to_duration(*until) > std::chrono::years{30};
    return virtual_clockwait(condition, mutex, is_wall_time ? CLOCK_REALTIME : CLOCK_MONOTONIC, until);
}

// std::future and the library wait on futexes through syscall(). Their callers must expect spurious wakeups.
long virtual_syscall(long number, long word, long flags, long value, long timeout, long fifth, long sixth) {
    const auto call = original<virtual_syscall>("syscall");
    const int operation = static_cast<int>(flags) & FUTEX_CMD_MASK;
    const bool is_wait = number == SYS_futex && (operation == FUTEX_WAIT || operation == FUTEX_WAIT_BITSET);
    if (clock == nullptr || !is_wait || timeout == 0) return call(number, word, flags, value, timeout, fifth, sixth);

    const auto time = to_duration(*reinterpret_cast<const timespec*>(timeout));
    const clockid_t which = (flags & FUTEX_CLOCK_REALTIME) != 0 ? CLOCK_REALTIME : CLOCK_MONOTONIC;
    const auto deadline = operation == FUTEX_WAIT ? clock->now() + time : time - offset_of(which);
    const wake_signal_mask unblocked{SIG_UNBLOCK};
    const long result = call_with_timer(deadline, [&](const timespec* real) {
        return call(number, word, flags & ~FUTEX_CLOCK_REALTIME, value, reinterpret_cast<long>(real), fifth, sixth);
    });
    if (result < 0 && (errno == EINTR || errno == ETIMEDOUT)) errno = clock->now() >= deadline ? ETIMEDOUT : EINTR;
    return result;
}

// Valkey 9.1 reads the CPU's timestamp counter, which runs in real time, if this file says that it is reliable.
FILE* virtual_fopen64(const char* path, const char* mode) {
    return original<virtual_fopen64>("fopen64")(std::string_view{path} == "/proc/cpuinfo" ? "/dev/null" : path, mode);
}

}  // namespace tranca::virtual_time
