#include <tranca/managed/detail/topology/query.hpp>

#include <fmt/format.h>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

bool is_rejection(const endpoint& where, errc reason) {
    if (where.servers == endpoint::deployment::cluster) return !may_differ_elsewhere(reason);
    return reason == errc::authentication || reason == errc::no_permission || reason == errc::unknown_master;
}

// A rejection is permanent and ends all waits, so it counts only if most seeds agree. IPv4 and IPv6 are counted
// separately, because a name often has both kinds of address while the server listens on only one.
std::optional<errc> majority_rejection(const endpoint& where, const std::vector<query_state>& queries, bool of_ipv6) {
    std::size_t sources = 0;
    std::vector<errc> rejections;
    for (const auto& sent : queries) {
        if (!sent.source.is_seed || sent.source.is_ipv6() != of_ipv6) continue;
        ++sources;
        if (sent.failure && is_rejection(where, sent.failure->reason())) rejections.push_back(sent.failure->reason());
    }
    return 2 * rejections.size() > sources ? std::optional{rejections.front()} : std::nullopt;
}

}  // namespace

error discovery_error(const endpoint& where, const std::vector<query_state>& queries) {
    auto reason = errc::connect_failed;
    std::string details;
    for (const auto& sent : queries) {
        if (!sent.is_sent()) continue;
        if (sent.failure && is_server_state(sent.failure->reason())) reason = sent.failure->reason();
        details += fmt::format("{}{} ({})", details.empty() ? "" : "; ", printable(sent.source.address()),
                               sent.failure ? sent.failure->what() : "no reply in time");
    }
    for (const bool of_ipv6 : {true, false})
        reason = majority_rejection(where, queries, of_ipv6).value_or(reason);
    return {reason, fmt::format("cannot find the servers of {}: tried {}", where.printable(), details)};
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
