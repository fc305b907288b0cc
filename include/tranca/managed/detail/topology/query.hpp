#pragma once

// What Sentinel and Cluster discovery have in common: a round of queries to several sources.
//
// A policy looks at the queries of a round and returns the next step, and net/query_runner.hpp performs it. No I/O.

#include <algorithm>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include <tranca/managed/detail/protocol/failure.hpp>
#include <tranca/managed/detail/topology/slot_map.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// A sentinel or Cluster node that discovery can ask.
struct discovery_source {
    endpoint::address name;                       ///< As configured or announced. TLS verifies this name.
    std::optional<endpoint::address> resolved{};  ///< One of the addresses behind the DNS name of a seed.
    bool is_seed = false;                         ///< Whether it comes from the URL rather than from an earlier answer.
    std::string id{};                             ///< The ID that a learned sentinel must have.
    bool needs_resolving = false;                 ///< A seed with a DNS name, which stands for all of its addresses.
    bool is_down = false;                         ///< The sentinel that has listed this peer cannot reach it.

    [[nodiscard]] const endpoint::address& address() const noexcept { return resolved ? *resolved : name; }
    [[nodiscard]] bool is_ipv6() const noexcept { return address().host.find(':') != std::string::npos; }
};

/// A round asks at most this many learned sources.
inline constexpr std::size_t max_learned_sources = 16;

/// When a source has not answered after this time, further sources are asked in parallel.
inline constexpr milliseconds hedge_delay{100};

struct query_state {
    enum class phase { not_sent, pending, ended };

    discovery_source source;
    phase progress = phase::not_sent;
    clock::time_point sent_at{};
    bool is_lagging = false;  ///< The source has failed to answer its previous query.
    std::optional<error> failure{};

    [[nodiscard]] bool is_sent() const noexcept { return progress != phase::not_sent; }
    [[nodiscard]] bool has_ended() const noexcept { return progress == phase::ended; }
    [[nodiscard]] bool expects_answer() const noexcept { return progress == phase::pending && !is_lagging; }
};

template <class Answer>
struct query : query_state {
    std::optional<Answer> answer{};
};

struct send_query {
    std::size_t index;
};
struct await_answers {
    clock::time_point until = clock::time_point::max();
};
struct end_round {};
using round_step = std::variant<send_query, await_answers, end_round>;

/// Returns when every source that is expected to answer has had `grace_period` to do so.
template <class Answer>
[[nodiscard]] clock::time_point answers_due_at(const std::vector<query<Answer>>& queries, milliseconds grace_period) {
    auto end = clock::time_point::min();
    for (const auto& sent : queries)
        if (sent.expects_answer()) end = std::max(end, sent.sent_at + grace_period);
    return end;
}

/// Returns the error for a failed round, which lists each address and why it gave no usable answer.
[[nodiscard]] error discovery_error(const endpoint& where, const std::vector<query_state>& queries);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
