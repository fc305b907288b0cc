#pragma once

#include <tranca/detail/waiting/wait_policy.hpp>

#include <tranca/detail/util/error_table.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

TRANCA_INLINE void wait_policy::on_failure(const error& failure) {
    const bool is_in_doubt = failure.in_doubt() || (outage_ && outage_->failure.in_doubt());
    const auto combined = with_effect(failure, is_in_doubt ? effect::in_doubt : effect::none);
    const bool stays_broken = !can_reconnect_ && remedy_for(failure.reason()) == remedy::reconnect;
    const bool may_wait_for_itself = is_in_doubt && !has_ttl_;
    if (is_migration(failure)) was_busy_ = true;
    if (!was_busy_ || !failure.temporary() || stays_broken || may_wait_for_itself) throw error{combined};

    if (outage_) outage_->failure = combined;
    else outage_ = outage{combined, {milliseconds{10}, milliseconds{1'000}}};
}

TRANCA_INLINE std::optional<clock::duration> wait_policy::next_pause(clock::duration waited, milliseconds time_left) {
    if (time_left <= milliseconds::zero()) {
        if (outage_) throw error{outage_->failure};
        return std::nullopt;
    }
    auto pause = polling_.pause_after(waited);
    if (outage_) pause = (std::max)(pause, outage_->retries.next_pause());
    return std::min<clock::duration>(pause, (std::min)(time_left, longest_duration));
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
