// Fuzzes the reply parser and the accessors of a reply, which must either succeed or fail with errc::protocol.
#include <tranca/managed/detail/protocol/failure.hpp>
#include <tranca/managed/detail/protocol/reply.hpp>
#include <tranca/managed/detail/topology/slot_map.hpp>

#include <tranca/managed/detail/net/connection.hpp>

#include "fuzz.hpp"

namespace tranca::fuzz {
namespace {

using kind = reply_view::kind;

// An accessor must succeed if and only if it matches the type of the reply.
void check_accessors(const reply_view& view) {
    const auto what = view.type();
    const bool is_string = what == kind::text || what == kind::status || what == kind::error;
    std::size_t bytes = 0;
    require(succeeds(
                [&] {
                    for (const char c : view.text())
                        bytes += c == '\n';
                },
                errc::protocol, errc::protocol) == is_string,
            "text");
    require(
        succeeds([&] { static_cast<void>(view.integer()); }, errc::protocol, errc::protocol) == (what == kind::integer),
        "integer");
    require(succeeds([&] { static_cast<void>(view.size()); }, errc::protocol, errc::protocol) == (what == kind::array),
            "size");
    require(!view.is_ok() || (what == kind::status && view.text() == "OK"), "ok");
    if (what == kind::error) static_cast<void>(classify_error_reply(view.text()));
    if (what != kind::array) return;
    for (std::size_t i = 0; i < view.size(); ++i)
        check_accessors(view[i]);
    require(!succeeds([&] { static_cast<void>(view[view.size()]); }, errc::protocol, errc::protocol), "out of range");
}

}  // namespace
}  // namespace tranca::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace tranca;
    using namespace tranca::fuzz;
    const auto text = text_of(data, size);
    static_cast<void>(classify_error_reply(text));
    succeeds(
        [&] {
            const auto parsed = tranca::managed::detail::parse_reply(text);
            check_accessors(parsed);
            const auto map = slot_map::read(parsed, {"seed", 1});
            for (const auto& node : map.masters())
                require(!node.host.empty() && node.port != 0, "a Cluster node has no address");
        },
        errc::protocol, errc::protocol);
    return 0;
}
