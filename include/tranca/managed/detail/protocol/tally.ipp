#include <tranca/managed/detail/protocol/tally.hpp>

#include <cassert>

namespace tranca::inline TRANCA_ABI::managed::detail {

void tally::add(ownership result) noexcept {
    assert(!is_complete());
    if (result == ownership::ours) ++done;
    else ++not_held;
    if (result == ownership::foreign) has_foreign_key = true;
}

void tally::add(const error& reason) noexcept {
    assert(!is_complete());
    // A key of another type belongs to another owner.
    if (reason.reason() == errc::wrong_type) return add(ownership::foreign);
    ++failed;
    const bool will_recur = is_permanent(reason.reason());
    if (will_recur) ++failed_permanently;
    else if (failure && may_be_stale(failure->reason())) return;  // Keep the error that allows an immediate retry.
    const bool rules_out_success = failed_permanently > keys - needed;
    if (!failure || will_recur == rules_out_success) failure = reason;
}

std::optional<ownership> tally::result() const noexcept {
    if (done >= needed) return ownership::ours;
    if (not_held <= keys - needed) return std::nullopt;
    return has_foreign_key ? ownership::foreign : ownership::absent;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
