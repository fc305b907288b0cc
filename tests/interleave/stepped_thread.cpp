#include "interleave/stepped_thread.hpp"

#include <poll.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace tranca::interleave {

namespace {

constinit thread_local stepped_thread* current_thread = nullptr;
constinit std::atomic<std::int64_t> virtual_nanoseconds{std::chrono::nanoseconds{std::chrono::hours{1}}.count()};

}  // namespace

clock::time_point virtual_now() noexcept { return clock::time_point{std::chrono::nanoseconds{++virtual_nanoseconds}}; }
void advance_virtual_clock(clock::duration time) noexcept { virtual_nanoseconds += std::chrono::nanoseconds{time}.count(); }

// By their symbols, since the headers of the C library may define these names inline.
[[gnu::visibility("default")]] int stepped_clock_gettime(clockid_t which, timespec* result) __asm__("clock_gettime");
[[gnu::visibility("default")]] int stepped_ppoll(pollfd* entries, nfds_t count, const timespec* limit, const sigset_t* mask) __asm__("ppoll");

int stepped_clock_gettime(clockid_t which, timespec* result) {
    if (current_thread == nullptr || which != CLOCK_MONOTONIC)
        return static_cast<int>(::syscall(SYS_clock_gettime, which, result));
    const auto now = std::chrono::nanoseconds{virtual_now().time_since_epoch()}.count();
    *result = {now / std::nano::den, now % std::nano::den};
    return 0;
}

int stepped_ppoll(pollfd* entries, nfds_t count, const timespec* limit, const sigset_t* mask) {
    constexpr timespec one_day{86'400, 0};
    auto time_left = limit != nullptr ? *limit : one_day;
    if (current_thread == nullptr)
        return static_cast<int>(::syscall(SYS_ppoll, entries, count, &time_left, mask, sizeof(std::uint64_t)));
    const auto until = virtual_now() + std::chrono::seconds{time_left.tv_sec} + std::chrono::nanoseconds{time_left.tv_nsec};
    for (;; current_thread->stop(until))
        if (const int ready = ::poll(entries, count, 0); ready != 0 || virtual_now() >= until) return ready;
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
    if (!has_changed_.wait_for(lock, std::chrono::seconds{20}, [&] { return turn_ == turn::caller; }))
        throw std::runtime_error("a client neither ends nor waits");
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
