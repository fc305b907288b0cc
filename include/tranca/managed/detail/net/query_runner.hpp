#pragma once

// Performs the queries that a discovery policy asks for, each on its own thread so that a hung source delays no other.
//
// The query for a seed with a DNS name resolves that name, and is then replaced by one query for each address.
// A query may outlast its round. Its answer is then ignored, but its connection or addresses serve the next round.
//
// A poll sends only a change_probe over a connection that is still open, and reuses the source's previous answer if the
// reply is the same. The policies therefore always see complete answers.

#include <map>
#include <random>
#include <span>

#include <tranca/managed/detail/net/discovery.hpp>
#include <tranca/managed/detail/topology/query.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// The one command of a query that is enough to detect a change.
struct change_probe {
    request command;
    std::size_t index;  ///< Its position in the full query.
    std::string (*summarize)(
        const owned_reply&);  ///< Returns what to compare, or an empty string if the reply is useless.
};

template <class Answer>
class query_runner {
public:
    using query_list = std::vector<query<Answer>>;

    /// Turns the replies into an answer. Throws error if they are unusable.
    using parser = Answer (*)(std::span<const owned_reply> replies, const discovery_source& source);

    /// @param timeout for each query, including connecting.
    query_runner(std::shared_ptr<connector> opener, request commands, parser parse, change_probe probe,
                 milliseconds timeout)
        : connector_(std::move(opener)),
          commands_(std::move(commands)),
          parse_(parse),
          probe_(std::move(probe)),
          timeout_(timeout) {
        shuffle_sentinels(seeds_);
    }

    /// Runs one round, until the policy ends it or the deadline has passed.
    [[nodiscard]] query_list run(const auto& policy, discovery_cause cause, clock::time_point deadline) {
        is_full_round_ = cause != discovery_cause::poll || clock::now() >= full_round_at_;
        if (is_full_round_) full_round_at_ = deadline_after(full_round_factor * connector_->where().check_every);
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

    void disconnect() noexcept { peers_.clear(); }

private:
    static constexpr int full_round_factor = 30;
    static constexpr std::chrono::seconds max_address_age{30};

    // A connection to a source, and the last answer that has arrived on it.
    struct source_link {
        connection redis;
        Answer answer{};
        std::string summary{};
    };

    struct task_result {
        std::vector<endpoint::address> resolved{};
        std::optional<Answer> answer{};
        std::shared_ptr<source_link> link{};
        bool has_changed = false;
    };

    // What is remembered about an address from one round to the next.
    struct peer {
        std::optional<background_task<task_result>> task;
        std::uint64_t task_round = 0;
        std::shared_ptr<source_link> link;
        bool has_failed = false;
        clock::time_point task_started_at{};
        std::vector<endpoint::address> late_addresses;  // Saved for the next round if DNS resolution was slow.
    };

    // Spreads the subscriptions of many clients. Cluster seeds keep their order, because a new client believes the
    // first answer. If they were shuffled, any reused seed address would lead some clients to another Cluster.
    void shuffle_sentinels(std::vector<endpoint::address>& sources) {
        if (connector_->where().servers == endpoint::deployment::sentinel) std::ranges::shuffle(sources, random_);
    }

    void begin_round(const std::vector<discovery_source>& learned, clock::time_point deadline) {
        ++round_;
        deadline_ = deadline;
        queries_.clear();
        collect_results();
        for (const auto& seed : seeds_)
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
        target.task.emplace(std::bind_front(&query_runner::perform, this, sent.source, std::move(target.link),
                                            is_full_round_, deadline),
                            on_task_done_);
    }

    // Runs on the thread of its task.
    [[nodiscard]] task_result perform(const discovery_source& source, std::shared_ptr<source_link> link, bool is_full,
                                      clock::time_point deadline) const {
        if (source.needs_resolving) return {.resolved = resolve(connector_->endpoint_of(source), deadline)};
        try {
            const bool is_open = link && clock::now() < link->redis.replace_at && !link->redis.is_stale();
            if (is_open) return is_full ? ask_in_full(source, link, deadline) : ask_if_changed(source, link, deadline);
        } catch (const error& failure) {
            // The connection may have been half-open, or its credentials may have expired.
            if (failure.reason() != errc::connection_lost && failure.reason() != errc::authentication) throw;
        }
        link = std::make_shared<source_link>(source_link{connector_->open_source(source, deadline)});
        return ask_in_full(source, link, deadline);
    }

    [[nodiscard]] task_result ask_if_changed(const discovery_source& source, const std::shared_ptr<source_link>& link,
                                             clock::time_point deadline) const {
        if (link->summary.empty()) return ask_in_full(source, link, deadline);
        const auto replies = link->redis.round_trip(probe_.command, deadline);
        if (probe_.summarize(replies.front()) != link->summary) return ask_in_full(source, link, deadline);
        return {.answer = link->answer, .link = link};
    }

    [[nodiscard]] task_result ask_in_full(const discovery_source& source, const std::shared_ptr<source_link>& link,
                                          clock::time_point deadline) const {
        const auto replies = link->redis.round_trip(commands_, deadline);
        link->answer = parse_(replies, source);
        const auto previous = std::exchange(link->summary, probe_.summarize(replies[probe_.index]));
        return {.answer = link->answer, .link = link, .has_changed = !previous.empty() && previous != link->summary};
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
            target.link = std::move(result.link);
            // A failover or a replacement of sources may be in progress.
            if (result.has_changed || target.has_failed != failure.has_value())
                full_round_at_ = clock::time_point::min();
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
        shuffle_sentinels(result.resolved);
        for (const auto& address : result.resolved)
            add_query({.name = name, .resolved = address, .is_seed = true});
    }

    void close_unused_connections() {
        for (auto& [address, target] : peers_)
            if (target.task_round != round_) target.link.reset();
        std::erase_if(peers_, [this](const auto& entry) {
            return !entry.second.task && find_query(entry.first) == queries_.end();
        });
    }

    const std::shared_ptr<connector> connector_;
    const request commands_;
    const parser parse_;
    const change_probe probe_;
    const milliseconds timeout_;
    const std::shared_ptr<interrupt> on_task_done_ = std::make_shared<interrupt>();

    std::minstd_rand random_{random_seed()};
    std::vector<endpoint::address> seeds_ = connector_->where().seeds;
    clock::time_point full_round_at_ = clock::time_point::min();
    bool is_full_round_ = true;
    std::uint64_t round_ = 0;
    clock::time_point deadline_{};
    query_list queries_;
    std::map<endpoint::address, peer> peers_;  // Last, because its tasks use the members above.
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
