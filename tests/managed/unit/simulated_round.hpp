// Runs a round of discovery on a simulated clock, with scripted answers.
#pragma once

#include <tranca/managed/detail/topology/query.hpp>

namespace tranca::testing {

inline constexpr milliseconds simulated_timeout{500};

template <class Answer>
struct scripted_source {
    discovery_source source;
    std::optional<Answer> answer{};
    milliseconds latency = 1ms;
    std::optional<error> failure{};  ///< Without an answer or a failure, the source hangs until its timeout.

    [[nodiscard]] milliseconds time_to_end() const { return answer || failure ? latency : simulated_timeout; }
};

template <class Answer>
struct simulated_round {
    simulated_round(const auto& policy, const std::vector<scripted_source<Answer>>& script) {
        for (const auto& scripted : script)
            queries.push_back({{.source = scripted.source}});
        for (;;) {
            const clock::time_point now{duration};
            deliver(script, now);
            const auto wanted = policy.next_step(queries, now);
            if (std::holds_alternative<end_round>(wanted)) return;
            if (const auto* const next = std::get_if<send_query>(&wanted)) {
                queries[next->index].progress = query_state::phase::pending;
                queries[next->index].sent_at = now;
                continue;
            }
            auto wake_at = std::get<await_answers>(wanted).until;
            for (std::size_t i = 0; i < script.size(); ++i)
                if (queries[i].is_sent() && !queries[i].has_ended())
                    wake_at = std::min(wake_at, queries[i].sent_at + script[i].time_to_end());
            if (wake_at <= now || wake_at == clock::time_point::max()) throw std::logic_error{"the round never ends"};
            duration = ceil_milliseconds(wake_at.time_since_epoch());
        }
    }

    std::vector<query<Answer>> queries;
    milliseconds duration{0};

private:
    void deliver(const std::vector<scripted_source<Answer>>& script, clock::time_point now) {
        for (std::size_t i = 0; i < script.size(); ++i) {
            auto& sent = queries[i];
            if (!sent.is_sent() || now != sent.sent_at + script[i].time_to_end()) continue;
            sent.progress = query_state::phase::ended;
            sent.answer = script[i].answer;
            if (!sent.answer) sent.failure = script[i].failure.value_or(error{errc::timeout, "it hangs"});
        }
    }
};

[[nodiscard]] inline discovery_source seed_at(const std::string& host) { return {.name = {host, 1}, .is_seed = true}; }
[[nodiscard]] inline discovery_source learned_at(const std::string& host) { return {.name = {host, 1}, .id = host}; }

}  // namespace tranca::testing
