// Fuzzes Pub/Sub notifications, because any ACL user that may publish can send a waiter an arbitrary message. No
// message may cause an exception, and only a complete notification with the latest request's stamp may grant the lock.
#include <vector>

#include <tranca/managed/detail/net/connection.hpp>

#include "primitives.hpp"

namespace tranca::fuzz {
namespace {

using namespace std::chrono_literals;
// The notifications in the corpus carry the stamp of a request sent at this time.
constexpr clock::time_point requested_at{1'000s};

void notify_waiter(const target& lock, const notification& received) {
    acquisition machine{lock.commands(), lock.times(), received.owner, false, requested_at + 1h, requested_at};
    static_cast<void>(machine.next_request("channel", requested_at));
    std::vector<owned_reply> busy_replies;
    busy_replies.push_back(tranca::managed::detail::parse_reply("*3\r\n:5000\r\n:1\r\n:-1\r\n"));
    static_cast<void>(machine.on_replies(busy_replies, requested_at, requested_at + 1ms));

    const auto now = requested_at + 2ms;
    const auto next = machine.on_notification(received, now);
    const auto* const held = std::get_if<granted>(&next);
    if (held == nullptr) return require(std::get<send_again>(next).when == now, "the retry is not immediate");
    require(received.stamp == stamp_of(requested_at), "a stale notification granted the lock");
    require(held->lease_start <= requested_at, "the lease starts after its request was sent");
    lock.require_complete(*held);
}

}  // namespace
}  // namespace tranca::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace tranca::fuzz;
    const auto message = text_of(data, size);
    const auto received = tranca::managed::detail::parse_notification(message);
    if (!received) return 0;
    require(message.starts_with(received->owner.text()), "the owner token differs from the message");
    for (const auto& lock : targets())
        notify_waiter(lock, *received);
    return 0;
}
