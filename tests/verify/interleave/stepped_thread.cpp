#include "verify/interleave/stepped_thread.hpp"

#include <dlfcn.h>
#include <poll.h>
#include <pthread.h>

#include "support/seed.hpp"

namespace tranca::interleave {

namespace {

constinit thread_local stepped_thread* current_thread = nullptr;
constinit std::atomic<std::int64_t> virtual_nanoseconds{std::chrono::nanoseconds{std::chrono::hours{1}}.count()};

// Only one stepped thread runs at a time, so these need no lock.
constinit std::uint64_t token_count = 0;
std::mt19937_64 token_jitter;

// Returns the C library's version of a function.
template <class Function>
Function original(const char* name) {
    static void* const address = ::dlsym(RTLD_NEXT, name);
    return reinterpret_cast<Function>(address);
}

clock::time_point time_after(const timespec& limit) {
    return virtual_now() + std::chrono::seconds{limit.tv_sec} + std::chrono::nanoseconds{limit.tv_nsec};
}

}  // namespace

clock::time_point virtual_now() noexcept { return clock::time_point{std::chrono::nanoseconds{++virtual_nanoseconds}}; }
void advance_virtual_clock(clock::duration time) noexcept {
    virtual_nanoseconds += std::chrono::nanoseconds{time}.count();
}

void restart_token_sequence() { token_jitter.seed(testing::seed("token jitter")); }

// These are defined by symbol name, because the C library's headers may define the functions inline.
[[gnu::visibility("default")]] int stepped_clock_gettime(clockid_t which, timespec* result) __asm__("clock_gettime");
[[gnu::visibility("default")]] int stepped_ppoll(pollfd* entries, nfds_t count, const timespec* limit,
                                                 const sigset_t* mask) __asm__("ppoll");
[[gnu::visibility("default")]] int stepped_poll(pollfd* entries, nfds_t count, int timeout) __asm__("poll");
[[gnu::visibility("default")]] int stepped_getentropy(unsigned char* bytes, std::size_t size) __asm__("getentropy");
[[gnu::visibility("default")]] int stepped_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t which,
                                                     const timespec* until) __asm__("pthread_cond_clockwait");

// An owner token affects a schedule in two ways: Redis sorts members with equal scores by it, and the library derives
// its retry jitter from the last byte. A counter followed by a seeded byte keeps tokens unique and both repeatable.
int stepped_getentropy(unsigned char* bytes, std::size_t size) {
    if (current_thread == nullptr) return original<decltype(&stepped_getentropy)>("getentropy")(bytes, size);
    auto value = ++token_count * 256 + token_jitter() % 256;
    for (auto index = size; index > 0; value /= 256)
        bytes[--index] = static_cast<unsigned char>(value % 256);
    return 0;
}

int stepped_clock_gettime(clockid_t which, timespec* result) {
    if (which == CLOCK_BOOTTIME) which = CLOCK_MONOTONIC;  // no client is ever suspended
    if (current_thread == nullptr || which != CLOCK_MONOTONIC)
        return original<decltype(&stepped_clock_gettime)>("clock_gettime")(which, result);
    const auto now = std::chrono::nanoseconds{virtual_now().time_since_epoch()}.count();
    *result = {now / std::nano::den, now % std::nano::den};
    return 0;
}

int stepped_ppoll(pollfd* entries, nfds_t count, const timespec* limit, const sigset_t* mask) {
    if (current_thread == nullptr) return original<decltype(&stepped_ppoll)>("ppoll")(entries, count, limit, mask);
    for (const auto until = time_after(*limit);; current_thread->stop(until))
        if (const int ready = original<decltype(&stepped_poll)>("poll")(entries, count, 0);
            ready != 0 || virtual_now() >= until)
            return ready;
}

int stepped_poll(pollfd* entries, nfds_t count, int timeout) {
    if (current_thread == nullptr || count != 1 || entries->fd != current_thread->stepped_socket)
        return original<decltype(&stepped_poll)>("poll")(entries, count, timeout);
    const timespec limit{timeout / 1'000, timeout % 1'000 * 1'000'000};
    return stepped_ppoll(entries, count, &limit, nullptr);
}

// A waiter sleeps here between its polls. It is its client's only thread, so nobody else needs the mutex or notifies
// it.
int stepped_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t which, const timespec* until) {
    if (current_thread == nullptr)
        return original<decltype(&stepped_clockwait)>("pthread_cond_clockwait")(condition, mutex, which, until);
    const clock::time_point end{std::chrono::seconds{until->tv_sec} + std::chrono::nanoseconds{until->tv_nsec}};
    while (virtual_now() < end)
        current_thread->stop(end);
    return ETIMEDOUT;
}

stepped_thread::~stepped_thread() {
    {
        const std::lock_guard lock{mutex_};
        turn_ = turn::nobody;
        has_changed_.notify_all();
    }
    thread_.join();
}

void stepped_thread::run() {
    current_thread = this;
    std::unique_lock lock{mutex_};
    for (;;) {
        has_changed_.wait(lock, [&] { return turn_ != turn::caller; });
        if (turn_ == turn::nobody) return;
        lock.unlock();
        std::exchange(work_, nullptr)();
        lock.lock();
        has_ended_ = true;
        turn_ = turn::caller;
        has_changed_.notify_all();
    }
}

void stepped_thread::start(std::function<void()> work) {
    work_ = std::move(work);
    has_ended_ = false;
    resume();
}

void stepped_thread::resume() {
    if (has_ended_) return;
    std::unique_lock lock{mutex_};
    turn_ = turn::client;
    lock.unlock();
    has_changed_.notify_all();
    lock.lock();
    if (!has_changed_.wait_for(lock, std::chrono::seconds{60}, [&] { return turn_ == turn::caller; }))
        GTEST_LOG_(FATAL) << "a client ran for a minute without blocking";
}

void stepped_thread::stop(clock::time_point wakes_at) {
    std::unique_lock lock{mutex_};
    wakes_at_ = wakes_at;
    turn_ = turn::caller;
    lock.unlock();
    has_changed_.notify_all();
    lock.lock();
    has_changed_.wait(lock, [&] { return turn_ == turn::client; });
}

}  // namespace tranca::interleave
