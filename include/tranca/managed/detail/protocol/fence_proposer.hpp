#pragma once

#include <mutex>

#include <tranca/detail/protocol/fence.hpp>
#include <tranca/managed/detail/protocol/key.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Returns the smallest fencing token whose stream ID is larger than `id`.
[[nodiscard]] inline std::uint64_t fence_after(std::string_view id) {
    if (const auto fence = fence_of(id); fence != 0) return fence + fences_per_grant;
    // That millisecond has no fencing token left, so take the first one of the next.
    return fence_of(std::string{take_until(id, "-")} + "-0") + grants_per_millisecond * fences_per_grant;
}

/// Proposes the fencing tokens of a quorum_mutex, normally from the wall clock. Thread-safe.
///
/// A client whose clock is ahead raises the tokens on the masters, and a smaller proposal then costs two more round
/// trips. To avoid them the next time, this class remembers the largest token and advances it with time. It does so a
/// little more slowly than the wall clock, which therefore catches up eventually.
class fence_proposer {
public:
    [[nodiscard]] std::uint64_t next(std::chrono::system_clock::time_point date, clock::time_point now) {
        const auto since_2012 = date.time_since_epoch() - milliseconds{start_of_2012};
        if (since_2012 < std::chrono::seconds{1})
            throw error(errc::invalid_argument, "fencing tokens need the date, but this machine's clock is not set");
        const std::lock_guard lock{mutex_};
        if (largest_ != 0) largest_ += fences_per_grant + fences_in(now - seen_at_, grants_per_millisecond - 1);
        seen_at_ = std::max(seen_at_, now);
        return largest_ = std::max(largest_, fences_in(since_2012, grants_per_millisecond));
    }

    /// Records that a master had the token `seen` at the time `when`.
    void learn(std::uint64_t seen, clock::time_point when) noexcept {
        const std::lock_guard lock{mutex_};
        if (seen <= largest_) return;
        largest_ = seen;
        seen_at_ = when;
    }

private:
    // `rate` is in grants per millisecond.
    static std::uint64_t fences_in(std::chrono::nanoseconds time, std::uint64_t rate) {
        const auto microseconds = std::max<std::int64_t>(time / std::chrono::microseconds{1}, 0);
        return static_cast<std::uint64_t>(microseconds) * rate / 1'000 * fences_per_grant;
    }

    std::mutex mutex_;
    std::uint64_t largest_ = 0;
    clock::time_point seen_at_{};
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
