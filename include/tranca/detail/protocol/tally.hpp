#pragma once

#include <tranca/detail/protocol/failure.hpp>

namespace tranca::inline v2::detail {

/// Counts the results on the keys of a lock; see result_of().
struct tally {
    std::size_t keys = 0;
    std::size_t needed = 0;
    std::size_t done = 0, refused = 0, failed = 0;
    std::int64_t refusal = 0;
    std::size_t failed_permanently = 0;  ///< How many of `failed` a retry cannot fix.
    /// A temporary failure if there was one, unless the permanent ones alone rule out a success.
    std::optional<error> failure{};
    std::optional<clock::time_point> first_sent{};  ///< Of the calls that have succeeded.

    void add(std::int64_t result) noexcept;
    void add(const error& reason) noexcept;
    [[nodiscard]] bool is_complete() const noexcept { return done + refused + failed == keys; }

    /// Too many have failed: the pending replies cannot produce a result().
    [[nodiscard]] bool is_hopeless() const noexcept;

    /// 1 if `needed` keys succeeded; 0 or -1 if refusals rule that out; otherwise empty.
    [[nodiscard]] std::optional<std::int64_t> result() const noexcept;
};

}  // namespace tranca::inline v2::detail
