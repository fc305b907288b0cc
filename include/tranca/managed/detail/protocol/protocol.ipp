#include <tranca/managed/detail/protocol/protocol.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

std::array<std::string, 4> protocol::script_keys(kind type, std::string_view name) {
    if (type == kind::mutex)
        return {std::string{name}, helper_key(name, "queue"), helper_key(name, "tickets"), helper_key(name, "fences")};
    return {std::string{name}, helper_key(name, "permit-queue"), helper_key(name, "permit-tickets"),
            helper_key(name, "state")};
}

static bool is_unfinished_mark(const reply_view& item) {
    return item.type() == reply_view::kind::text && item.text() == "unfinished";
}

bool is_unfinished(const reply_view& received) {
    return received.type() == reply_view::kind::array && received.size() == 2 && is_unfinished_mark(received[1]);
}

busy_reply read_busy_reply(const reply_view& received) {
    const bool has_ticket = received.size() == 3;
    if (!has_ticket && received.size() != 1) throw error(errc::protocol, "unexpected array reply to an acquire");
    busy_reply result;
    result.is_unfinished = is_unfinished_mark(received[0]);
    if (!result.is_unfinished && received[0].integer() >= 0) result.retry_after = milliseconds{received[0].integer()};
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

ownership result_of(const reply_view& received) {
    const bool is_wrapped =
        (received.type() == reply_view::kind::array && received.size() == 1) || is_unfinished(received);
    return to_ownership(is_wrapped ? received[0].integer() : received.integer());
}

bool means_not_held(const reply_view& received) {
    if (received.type() == reply_view::kind::array && received.size() == 1) return means_not_held(received[0]);
    return received.type() == reply_view::kind::integer && received.integer() <= 0;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
