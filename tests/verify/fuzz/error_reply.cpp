// Fuzzes the classification of error replies, whose text may come from a proxy or from an application's script.
#include <algorithm>
#include <string>

#include <tranca/detail/protocol/error_reply.hpp>

#include "fuzz.hpp"

namespace tranca::fuzz {
namespace {

void check_message(const error& failure) {
    const std::string text{failure.text()};
    require(text.size() <= 500, "the message is too long for a log");
    require(std::ranges::all_of(text, [](char c) { return c >= ' ' && c <= '~'; }), "the message is not printable");
}

void check_conversions(std::string_view text) {
    const auto failure = detail::error_from_reply(text);
    check_message(failure);
    check_message(detail::for_application(failure, text));
    require(failure.reason() != errc::unavailable || failure.in_doubt(), "a proxy's failure is not in doubt");

    const auto from_script = detail::error_from_reply(text, true);
    check_message(from_script);
    require(!detail::imitates_server_error(text) || !from_script.temporary(), "a script's own error invites a retry");

    // Only the sanitizers check these.
    static_cast<void>(detail::rejects_connection(text));
    static_cast<void>(detail::may_come_from_sentinel(text));
    static_cast<void>(detail::has_script_started("EVAL", text));
}

// Redis echoes the arguments of an unknown command, which may include a password.
void check_redaction(std::string_view text) {
    const auto start = std::string{text} + ", with args beginning with: ";
    require(detail::error_from_reply(start + "'secret'").text() == detail::error_from_reply(start).text(),
            "the message depends on the echoed arguments");
}

}  // namespace
}  // namespace tranca::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto text = tranca::fuzz::text_of(data, size);
    tranca::fuzz::check_conversions(text);
    tranca::fuzz::check_redaction(text);
    return 0;
}
