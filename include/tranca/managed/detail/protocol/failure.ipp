#include <tranca/managed/detail/protocol/failure.hpp>

#include <algorithm>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

milliseconds retry_delay(errc reason, unsigned earlier_failures) noexcept {
    const bool is_migration = reason == errc::try_again || is_redirect(reason);
    return (is_migration ? 10ms : 20ms) * (1U << std::min(earlier_failures, 5U));
}

std::optional<clock::time_point> retry_policy::on_failure(errc reason, bool was_reached,
                                                          clock::time_point now) noexcept {
    const bool may_retry_at_once = failures++ < servers;
    if (is_permanent(reason)) return std::nullopt;
    if (may_retry_at_once && (may_be_stale(reason) || is_redirect(reason))) return now;
    if (deadline == clock::time_point::max() ? !was_reached : now >= deadline) return std::nullopt;
    const auto earlier_failures = failures - std::min(failures, static_cast<unsigned>(servers));
    return std::min(deadline, now + retry_delay(reason, earlier_failures));
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
