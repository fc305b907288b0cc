#include <tranca/detail/protocol/protocol.hpp>

namespace tranca::detail {

refusal read_refusal(const reply_view& received) {
    const bool has_ticket = received.size() == 3;
    if (!has_ticket && received.size() != 1) throw error(errc::protocol, "neither a grant nor a refusal");
    refusal result;
    if (const auto time_left = received[0].integer(); time_left >= 0) result.retry_after = milliseconds{time_left};
    if (!has_ticket) return result;
    result.is_subscription_seen = received[1].integer() == 1;
    result.position = received[2].integer();
    result.will_be_notified = result.position < 0;
    return result;
}

bool was_set(const reply_view& received) {
    if (!received.is_ok() && !received.is_nil()) throw error(errc::protocol, "SET replied neither OK nor nil");
    return received.is_ok();
}

std::int64_t result_of(const reply_view& received) {
    const bool is_wrapped = received.what() == reply_view::kind::array && received.size() == 1;
    const auto result = is_wrapped ? received[0].integer() : received.integer();
    if (result < -1 || result > 1) throw error(errc::protocol, "expected 1, 0 or -1");
    return result;
}

}  // namespace tranca::detail
