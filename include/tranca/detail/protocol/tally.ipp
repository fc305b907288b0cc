#include <tranca/detail/protocol/tally.hpp>

#include <cassert>

namespace tranca::inline v2::detail {

void tally::add(std::int64_t result) noexcept {
    assert(!is_complete() && result >= -1 && result <= 1);
    refusal = std::min(refusal, result);
    ++(result == 1 ? done : refused);
}

void tally::add(const error& reason) noexcept {
    assert(!is_complete());
    if (reason.reason() == errc::wrong_type) return add(-1);  // for a holder the same as another owner
    ++failed;
    const bool is_permanent = is_final(reason.reason());
    if (is_permanent) ++failed_permanently;
    else if (failure && may_be_stale(failure->reason())) return;  // keep it: it allows a retry at once
    const bool rules_out_success = failed_permanently > keys - needed;
    if (!failure || is_permanent == rules_out_success) failure = reason;
}

bool tally::is_hopeless() const noexcept {
    const auto pending = keys - done - refused - failed;
    return done + pending < needed && refused + pending <= keys - needed;
}

std::optional<std::int64_t> tally::result() const noexcept {
    if (done >= needed) return 1;
    return refused > keys - needed ? std::optional{refusal} : std::nullopt;
}

}  // namespace tranca::inline v2::detail
