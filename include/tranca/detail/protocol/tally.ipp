#include <tranca/detail/protocol/tally.hpp>

#include <cassert>

namespace tranca::inline v2_1::detail {

void tally::add(std::int64_t result) noexcept {
    assert(!is_complete() && result >= -1 && result <= 1);
    lowest_result = std::min(lowest_result, result);
    ++(result == 1 ? done : not_held);
}

void tally::add(const error& reason) noexcept {
    assert(!is_complete());
    if (reason.reason() == errc::wrong_type) return add(-1);  // A key of another type belongs to another owner.
    ++failed;
    const bool will_recur = is_permanent(reason.reason());
    if (will_recur) ++failed_permanently;
    else if (failure && may_be_stale(failure->reason())) return;  // Keep the error that allows an immediate retry.
    const bool rules_out_success = failed_permanently > keys - needed;
    if (!failure || will_recur == rules_out_success) failure = reason;
}

bool tally::has_too_many_failures() const noexcept {
    const auto pending = keys - done - not_held - failed;
    return done + pending < needed && not_held + pending <= keys - needed;
}

std::optional<std::int64_t> tally::result() const noexcept {
    if (done >= needed) return 1;
    return not_held > keys - needed ? std::optional{lowest_result} : std::nullopt;
}

}  // namespace tranca::inline v2_1::detail
