#include "managed/contract/contract.hpp"

#include <tranca/managed/detail/runtime/client_state.hpp>

namespace tranca::testing {

static client_options for_deployment(client_options options) {
    if (chosen_deployment() == "one_ticket") options.max_queued_waiters = 1;
    return options;
}

std::deque<contract::master> contract::start_masters() const {
    std::deque<master> started;
    while (started.size() < subject.master_count)
        started.emplace_back(started.size(), subject.key_of(name));
    return started;
}

clients contract::connect(const std::string& suffix, const client_options& options) const {
    clients connected;
    for (const auto& node : masters)
        connected.emplace_back(node.where.tcp().url() + suffix, for_deployment(options));
    return connected;
}

void contract::on_each_server(const std::function<void(redis_server&)>& action) {
    for (auto& node : masters)
        action(node.server);
}

fault contract::inject(fault (*begin)(redis_server&)) {
    const auto faults = std::make_shared<std::vector<fault>>();
    on_each_server([&](redis_server& server) { faults->push_back(begin(server)); });
    return fault{[faults] { faults->clear(); }};
}

void contract::kill_all_connections() {
    on_each_server([](redis_server& server) { kill_connections(server); });
}

void contract::flush() {
    for (const auto& node : masters)
        for (auto* const shard : node.where.servers())
            shard->checked_command({"FLUSHALL"});
}

void contract::reset_stats() {
    drain(redis);
    on_each_server([](redis_server& server) { server.checked_command({"CONFIG", "RESETSTAT"}); });
}

void contract::occupy(const std::string& other_name) {
    for (auto& node : masters)
        subject.occupy(other_name == name ? node.raw : node.any_key, other_name);
}

void contract::expire() {
    for (auto& node : masters)
        subject.expire(node.any_key, name);
}

void contract::set_wrong_type() {
    drain(redis);
    on_each_server([&](redis_server& server) { make_wrong_type(server, subject.key_of(name)); });
}

// Returns the median, which equals the majority's answer if there is one.
template <class Query>
auto contract::query_majority(const Query& query) {
    std::vector<std::invoke_result_t<Query, master&>> answers;
    for (auto& node : masters)
        answers.push_back(query(node));
    std::ranges::sort(answers);
    return answers[answers.size() / 2];
}

std::int64_t contract::holders() {
    return query_majority([&](master& node) { return subject.holders(node.raw, name); });
}

std::int64_t contract::holders_of(const std::string& other_name) {
    return query_majority([&](master& node) { return subject.holders(node.any_key, other_name); });
}

std::string contract::owner() {
    return query_majority([&](master& node) { return subject.owner(node.raw, name); });
}

std::string contract::owner_of(const std::string& other_name) {
    return query_majority([&](master& node) { return subject.owner(node.any_key, other_name); });
}

bool contract::has_wrong_type() {
    return std::ranges::all_of(masters, [&](master& node) {
        return node.raw.command({"LLEN", subject.key_of(name)}) == 1;
    });
}

std::int64_t contract::milliseconds_left() {
    return query_majority([&](master& node) { return subject.milliseconds_left(node.raw, name); });
}

std::int64_t contract::attempts() {
    return query_majority([&](master& node) { return node.raw.calls(subject.commands.first) / keys_on_server(); });
}

bool contract::wait_for_busy_reply() const {
    std::vector<raw_client> observers;
    for (const auto& node : masters)
        observers.push_back(node.server.raw());
    const auto has_replied_busy = [&](raw_client& raw) { return !tickets_on(raw).empty(); };
    return eventually(generous_timeout, [&] { return std::ranges::any_of(observers, has_replied_busy); });
}

bool contract::wait_for_subscribed_waiter() {
    const auto has_subscribed_waiter = [](master& node) { return subscribed_waiters(node.raw) > 0; };
    return eventually(generous_timeout, [&] { return std::ranges::any_of(masters, has_subscribed_waiter); });
}

std::vector<std::string> contract::keys_left_now() {
    std::vector<std::string> keys;
    for (auto& node : masters) {
        std::ranges::copy(node.raw.keys(), std::back_inserter(keys));
        if (where.is_sharded()) std::ranges::copy(node.where.servers().back()->raw().keys(), std::back_inserter(keys));
    }
    std::erase_if(keys, [&](const std::string& key) {
        // twemproxy closes the connection before the probe for XADD support can delete its keys, which expire after a
        // second.
        if (where.is_sharded() && key.starts_with("lock:probe-")) return true;
        const bool is_queue_key = key.ends_with("queue") || key.ends_with("tickets");
        return is_helper_key(key) && !is_queue_key;
    });
    return keys;
}

// A quorum releases its slowest master in the background. The wait for that is shorter than the default TTL, so that
// expiry cannot hide a missing release.
std::vector<std::string> contract::keys_left() {
    std::vector<std::string> keys;
    static_cast<void>(eventually(masters.size() > 1 ? 3s : 0s, [&] { return (keys = keys_left_now()).empty(); }));
    return keys;
}

void contract::drain(const clients& senders) {
    for (const auto& sender : senders) {
        const auto& state = state_of(sender);
        EXPECT_TRUE(eventually(generous_timeout, [&] { return !state->transport().is_connecting(); }));
        state->drain();
    }
}

void contract::warm_up(const acquirable& primitive, const clients& senders) {
    auto held = primitive.try_acquire();
    ASSERT_TRUE(held);
    drain(senders);
    held.release();
    drain(senders);
    reset_stats();
}

void contract::record_commands() {
    drain(redis);
    monitor_.emplace(masters.front().server);
}

std::vector<monitored_command> contract::commands_sent() {
    drain(redis);
    auto commands = monitor_->take();
    std::erase_if(commands, [](const monitored_command& command) { return command.is_from_script; });
    return commands;
}

std::deque<tcp_proxy> contract_with_proxies::start_proxies() const {
    std::deque<tcp_proxy> started;
    for (const auto& node : masters)
        started.emplace_back(node.where.tcp());
    return started;
}

clients contract_with_proxies::connect_through_proxies(const std::string& suffix, const client_options& options) const {
    clients connected;
    for (const auto& proxy : proxies)
        connected.emplace_back(proxy.url() + suffix, for_deployment(options));
    return connected;
}

bool contract_with_proxies::eventually_on_majority(const std::function<bool(tcp_proxy&)>& condition) {
    return eventually(generous_timeout,
                      [&] { return 2 * std::ranges::count_if(proxies, condition) > std::ssize(proxies); });
}

}  // namespace tranca::testing
