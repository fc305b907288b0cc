#pragma once

#include <tranca/detail/protocol/ownership.hpp>
#include <tranca/managed/detail/protocol/failure.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Combines the per-key results of a release or extension, of which `needed` must succeed. See result_of().
struct tally {
    std::size_t keys = 0;
    std::size_t needed = 0;
    std::size_t done = 0, not_held = 0, failed = 0;
    bool has_foreign_key = false;
    std::size_t failed_permanently = 0;  ///< How many of `failed` a retry cannot fix.
    /// A temporary failure if there was one, unless the permanent ones alone rule out a success.
    std::optional<error> failure{};
    std::optional<clock::time_point> first_sent{};  ///< The earliest send time of the successful calls.

    void add(ownership result) noexcept;
    void add(const error& reason) noexcept;
    [[nodiscard]] bool is_complete() const noexcept { return done + not_held + failed == keys; }

    /// Returns `ours` if `needed` keys succeeded, and nothing if it is undecided. If too many are no longer held, the
    /// result is `foreign` if any of them is, and otherwise `absent`.
    [[nodiscard]] std::optional<ownership> result() const noexcept;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
