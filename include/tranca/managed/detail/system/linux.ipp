// Linux optimizations: futex, eventfd, sub-millisecond timeouts with ppoll(), and atomic socket flags.

#include <tranca/managed/detail/system/native.hpp>

#ifdef TRANCA_SYSTEM_LINUX

#include <linux/futex.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>

#include <algorithm>

namespace tranca::inline TRANCA_ABI::managed::detail::os {

static timespec timespec_of(std::chrono::nanoseconds time) noexcept {
    return {static_cast<time_t>(time.count() / std::nano::den), static_cast<long>(time.count() % std::nano::den)};
}

void wake_flag::set() noexcept {
    if (state_.exchange(is_set) == has_sleeper) ::syscall(SYS_futex, &state_, FUTEX_WAKE_PRIVATE, 1);
}

void wake_flag::wait_until(std::chrono::steady_clock::time_point when) noexcept {
    using clock = std::chrono::steady_clock;
    for (auto now = clock::now(); now < when; now = clock::now()) {
        int state = is_clear;
        if (!state_.compare_exchange_strong(state, has_sleeper) && state == is_set) break;
        const auto left = timespec_of(std::min(when, now + std::chrono::hours{24}) - now);
        // SYS_futex takes two longs, even on a 32-bit system with a 64-bit time_t.
        const std::array<long, 2> limit{static_cast<long>(left.tv_sec), left.tv_nsec};
        ::syscall(SYS_futex, &state_, FUTEX_WAIT_PRIVATE, has_sleeper,
                  when == clock::time_point::max() ? nullptr : limit.data());
    }
    take();
}

int poll(std::span<poll_entry> entries, std::chrono::nanoseconds limit) noexcept {
    const auto time = timespec_of(limit);
    const int ready = ::ppoll(native_entries(entries), entries.size(), &time, nullptr);
    return ready < 0 && errno == EINTR ? 0 : ready;
}

event::event() noexcept
    : read_end_(above_standard_streams(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK))), write_end_(read_end_) {}

void event::signal() const noexcept { ::eventfd_write(write_end_, 1); }

bool event::reset() const noexcept {
    eventfd_t count = 0;
    return ::eventfd_read(read_end_, &count) == 0;
}

int open_socket(int family) noexcept {
    return above_standard_streams(::socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail::os

#endif
