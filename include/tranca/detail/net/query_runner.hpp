#pragma once

// Performs the queries that a discovery policy asks for, each on its own thread so that a hung source delays no other.
//
// The query for a seed with a DNS name resolves that name, and is then replaced by one query for each address.
// A query may outlast its round. Its answer is then ignored, but its connection or addresses serve the next round.

#include <map>
#include <span>

#include <tranca/detail/net/connector.hpp>
#include <tranca/detail/topology/query.hpp>

namespace tranca::inline v2_1::detail {

template <class Answer>
class query_runner {
public:
    using query_list = std::vector<query<Answer>>;

    /// Turns the replies into an answer. Throws error if they are unusable.
    using parser = Answer (*)(std::span<const reply> replies, const discovery_source& source);

    /// @param timeout for each query, including connecting.
    query_runner(std::shared_ptr<connector> opener, request commands, parser parse, milliseconds timeout)
        : connector_(std::move(opener)), commands_(std::move(commands)), parse_(parse), timeout_(timeout) {}

    /// Runs one round, until the policy ends it or the deadline has passed.
    [[nodiscard]] query_list run(const auto& policy, clock::time_point deadline) {
        begin_round(policy.learned_sources(), deadline);
        for (;;) {
            on_task_done_->clear();
            collect_results();
            const auto now = clock::now();
            const auto wanted = policy.next_step(queries_, now);
            if (std::holds_alternative<end_round>(wanted) || now >= deadline) break;
            if (const auto* const next = std::get_if<send_query>(&wanted)) send(queries_[next->index], now);
            else on_task_done_->wait_until(std::min(std::get<await_answers>(wanted).until, deadline));
        }
        close_unused_connections();
        return std::move(queries_);
    }

private:
    static constexpr std::chrono::seconds max_address_age{30};

    struct task_result {
        std::vector<endpoint::address> resolved{};
        std::optional<Answer> answer{};
        std::shared_ptr<connection> redis{};
    };

    // What is remembered about an address from one round to the next.
    struct peer {
        std::optional<background_task<task_result>> task;
        std::uint64_t task_round = 0;
        std::shared_ptr<connection> redis;
        bool has_failed = false;
        clock::time_point task_started_at{};
        std::vector<endpoint::address> late_addresses;  // Saved for the next round if DNS resolution was slow.
    };

    void begin_round(const std::vector<discovery_source>& learned, clock::time_point deadline) {
        ++round_;
        deadline_ = deadline;
        queries_.clear();
        collect_results();
        for (const auto& seed : connector_->where().seeds)
            add_query({.name = seed, .is_seed = true, .needs_resolving = !os::is_ip_address(seed.host)});
        for (const auto& source : learned)
            add_query(source);
    }

    [[nodiscard]] auto find_query(const endpoint::address& address) {
        return std::ranges::find_if(queries_,
                                    [&](const query_state& sent) { return sent.source.address() == address; });
    }

    void add_query(const discovery_source& source) {
        if (const auto existing = find_query(source.address()); existing != queries_.end()) {
            if (source.is_seed) existing->source = source;
            return;
        }
        const auto& known = peers_[source.address()];
        queries_.push_back({{.source = source, .is_lagging = known.has_failed || known.task.has_value()}});
    }

    void send(query_state& next, clock::time_point now) {
        next.progress = query_state::phase::pending;
        next.sent_at = now;
        auto& target = peers_.at(next.source.address());
        auto late = std::exchange(target.late_addresses, {});
        if (!late.empty() && now < target.task_started_at + max_address_age)
            record(find_query(next.source.address()), {.resolved = std::move(late)}, std::nullopt);
        else if (!target.task) start_task(target, next);
    }

    void start_task(peer& target, const query_state& sent) {
        const auto deadline = std::min(deadline_, deadline_after(timeout_, sent.sent_at));
        target.task_round = round_;
        target.task_started_at = sent.sent_at;
        target.task.emplace(
            std::bind_front(&query_runner::perform, this, sent.source, std::move(target.redis), deadline),
            on_task_done_);
    }

    // Runs on the thread of its task.
    [[nodiscard]] task_result perform(const discovery_source& source, std::shared_ptr<connection> redis,
                                      clock::time_point deadline) const {
        if (source.needs_resolving) return {.resolved = resolve(connector_->endpoint_of(source), deadline)};
        const auto run_query = [&] {
            return task_result{.answer = parse_(redis->round_trip(commands_, deadline), source), .redis = redis};
        };
        try {
            if (redis && clock::now() < redis->replace_at && !redis->is_stale()) return run_query();
        } catch (const error& failure) {
            // The connection may have been half-open, or its credentials may have expired.
            if (failure.reason() != errc::connection_lost && failure.reason() != errc::authentication) throw;
        }
        redis = std::make_shared<connection>(connector_->open_source(source, deadline));
        return run_query();
    }

    void collect_results() {
        for (auto& [address, target] : peers_) {
            if (!target.task || !target.task->is_done()) continue;
            task_result result;
            std::optional<error> failure;
            try {
                result = target.task->take();
            } catch (const error& thrown) {
                failure = thrown;
            }
            target.task.reset();
            target.redis = std::move(result.redis);
            target.has_failed = failure.has_value();

            const auto sent = find_query(address);
            if (sent == queries_.end() || !sent->is_sent()) target.late_addresses = std::move(result.resolved);
            else if (result.resolved.empty() && target.task_round != round_) start_task(target, *sent);
            else record(sent, std::move(result), failure);
        }
    }

    void record(typename query_list::iterator sent, task_result result, const std::optional<error>& failure) {
        sent->progress = query_state::phase::ended;
        sent->answer = std::move(result.answer);
        sent->failure = failure;
        if (result.resolved.empty()) return;
        const auto name = sent->source.name;
        queries_.erase(sent);
        for (const auto& address : result.resolved)
            add_query({.name = name, .resolved = address, .is_seed = true});
    }

    void close_unused_connections() {
        for (auto& [address, target] : peers_)
            if (target.task_round != round_) target.redis.reset();
        std::erase_if(peers_, [this](const auto& entry) {
            return !entry.second.task && find_query(entry.first) == queries_.end();
        });
    }

    const std::shared_ptr<connector> connector_;
    const request commands_;
    const parser parse_;
    const milliseconds timeout_;
    const std::shared_ptr<interrupt> on_task_done_ = std::make_shared<interrupt>();

    std::uint64_t round_ = 0;
    clock::time_point deadline_{};
    query_list queries_;
    std::map<endpoint::address, peer> peers_;  // Last, because its tasks use the members above.
};

}  // namespace tranca::inline v2_1::detail
