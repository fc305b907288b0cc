// Feeds arbitrary replies to the acquisition of each primitive, which must terminate and never return a partial grant.
#include <vector>

#include <tranca/managed/detail/net/connection.hpp>

#include "primitives.hpp"

namespace tranca::fuzz {
namespace {

using namespace std::chrono_literals;
// Every command gets the same reply, and the fuzzer is left to discover which replies are meaningful.
std::vector<owned_reply> replies_to(const request& commands, std::string_view bytes) {
    std::vector<owned_reply> replies;
    while (replies.size() < commands.size())
        replies.push_back(tranca::managed::detail::parse_reply(bytes));
    return replies;
}

void acquire(const target& lock, bool uses_fast_path, std::string_view bytes) {
    static const auto owner = token::generate();
    clock::time_point now{1'000h};
    acquisition machine{lock.commands(), lock.times(), owner, uses_fast_path, now + 20ms, now};
    step next = send_again{now};
    for (int steps = 0; std::holds_alternative<send_again>(next); ++steps) {
        require(steps < 200, "the acquisition does not terminate");
        const auto sent = std::get<send_again>(next).when;
        require(sent >= now && sent <= std::max(now, machine.deadline()), "the retry time is out of range");
        now = sent + 1ms;
        next = machine.on_replies(replies_to(machine.next_request("channel", sent), bytes), sent, now);
    }
    if (const auto* const held = std::get_if<granted>(&next)) lock.require_complete(*held);
}

}  // namespace
}  // namespace tranca::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace tranca;
    for (const auto& lock : fuzz::targets())
        for (const bool uses_fast_path : {true, false})
            fuzz::succeeds([&] { fuzz::acquire(lock, uses_fast_path, fuzz::text_of(data, size)); }, errc::protocol,
                           errc::limit_differs, errc::try_again);
    return 0;
}
