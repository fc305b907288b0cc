#pragma once

#include <tranca/detail/recovery/recovery_policy.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE recovery_policy::step recovery_policy::on_failure(const error& failure,
                                                                clock::duration elapsed) noexcept {
    const auto reason = failure.reason();
    if (failure.in_doubt()) outcome_ = effect::in_doubt;
    if (!can_reconnect_ || (failure.in_doubt() && !tolerates_doubt(reason))) return step::give_up;
    if (reason == errc::try_again) return elapsed < longest_migration ? step::pause : step::give_up;
    if (kind_ == operation::application_command) return step::give_up;

    if (has_retried_) return step::give_up;
    has_retried_ = true;
    const bool is_replica = reason == errc::read_only || reason == errc::master_down;
    if (is_replica || reason == errc::connection_lost) return step::reconnect;
    const bool may_have_been_dropped_silently = reason == errc::timeout && !has_timed_out_;
    return may_have_been_dropped_silently ? step::repeat : step::give_up;
}

TRANCA_INLINE bool recovery_policy::tolerates_doubt(errc reason) const noexcept {
    return kind_ == operation::repeatable || (kind_ == operation::claim_without_ttl && reason != errc::timeout);
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
