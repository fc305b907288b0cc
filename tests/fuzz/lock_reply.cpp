// Any replies to an acquisition of each primitive: it ends, and a grant is complete.
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include <tranca/detail/protocol/acquisition.hpp>
#include <tranca/detail/runtime/lock.hpp>
#include <tranca/tranca.hpp>

#include "fuzz.hpp"

namespace tranca::fuzz {
namespace {

using namespace std::chrono_literals;
using namespace detail;

/// What a grant consists of.
struct target {
    acquirable primitive;
    bool has_fence = true;
    std::size_t permits = 0;
};

// Never connected: decisions send nothing.
std::span<const target> targets() {
    static const client nowhere{"redis://127.0.0.1:1"};
    static const target all[]{
        {mutex{nowhere, "thing"}},
        {mutex{nowhere, "thing", {.fencing = fencing::off}}, false},
        {mutex{nowhere, "thing", {.fairness = fairness::on}}, true, 1},
        {semaphore{nowhere, "thing", 5}, false},
        {semaphore{nowhere, "thing", 5, {.numbered = true}}.weighted(3), true, 3},
        {shared_mutex{nowhere, "thing"}},
        {shared_mutex{nowhere, "thing"}.shared()},
        {multi_mutex{nowhere, {"a", "b", "c"}}},
    };
    return all;
}

// The same reply to each command, since the fuzzer finds by itself which of them make sense.
std::optional<std::vector<reply>> replies_to(const request& commands, std::string_view bytes) {
    std::vector<reply> all;
    const auto parse = [&] { all.push_back(reply::parse(bytes)); };
    while (all.size() < commands.size())
        if (!succeeds(parse, errc::protocol, errc::protocol)) return std::nullopt;
    return all;
}

void acquire(const target& of, std::string_view bytes) {
    const auto& lock = dynamic_cast<const protocol&>(*of.primitive.impl()->context().commands);
    clock::time_point now{1'000h};
    static const auto owner = token::generate();
    acquisition one{lock, owner, {.lease = lease_times{{}}, .command_timeout = 1s}, now + 1s};
    action next = one.start(now);
    for (int steps = 0;; ++steps) {
        require(steps < 10'000, "an acquisition does not end");
        if (const auto* const sent = std::get_if<exchange>(&next)) {
            require(sent->until > now, "no time for a reply");
            now += one.is_asleep() ? 100ms : 1ms;
            auto replies = replies_to(sent->commands, bytes);
            if (!replies) return;
            next = one.on_replies(std::move(*replies), now);
        } else if (const auto* const rest = std::get_if<pause>(&next)) {
            require(rest->until >= now, "a pause that is over");
            now = rest->until;
            next = one.on_timer(now);
        } else {
            break;
        }
    }
    if (const auto* const held = std::get_if<granted>(&next)) {
        require(of.has_fence || held->fence == 0, "a fence where there is none");
        require(held->permits.size() == of.permits, "not as many permits as were asked for");
    }
}

}  // namespace
}  // namespace tranca::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto bytes = tranca::fuzz::text_of(data, size);
    for (const auto& each : tranca::fuzz::targets())
        tranca::fuzz::acquire(each, bytes);
    return 0;
}
