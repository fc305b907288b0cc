#include <tranca/managed/detail/net/subscriber.hpp>

#include <utility>

#include <tranca/managed/detail/protocol/scripts.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

namespace {

constexpr std::string_view test_message = "test";
constexpr unsigned max_subscribe_doublings = 9;  // The backoff grows from 50 ms to 25 s.

// How long to wait before subscribing again on a server that rejects SUBSCRIBE.
constexpr auto subscribe_retry_delay = 5min;

connection subscribed(connection redis, const std::string& channel) {
    redis.command(request{"SUBSCRIBE", channel});
    return redis;
}

// If an ACL denies CLUSTER MYID, the channel has no node ID, and the new node skips our tickets after a slot migration.
std::string new_channel(connection& redis, endpoint::deployment servers) {
    auto channel = std::string{"tranca:"}.append(token::generate().text());
    if (servers != endpoint::deployment::cluster) return channel;
    const auto node_id = std::move(redis.round_trip(request{"CLUSTER", "MYID"}).front());
    return node_id.is_error() ? channel : channel.append("@").append(node_id.text());
}

}  // namespace

// twemproxy rejects a command by closing the connection. The second attempt distinguishes that from a server restart.
subscriber::subscribed_connection subscriber::open_subscription(connector& opener, const endpoint::address& server) {
    for (int attempt = 0; attempt < 2; ++attempt) {
        auto redis = opener.open(server);
        try {
            const auto channel = new_channel(redis, opener.where().servers);
            return {subscribed(std::move(redis), channel), channel};
        } catch (const error& failure) {
            if (failure.reason() != errc::connection_lost) throw;
        }
    }
    throw error(errc::server, "SUBSCRIBE closes the connection");
}

subscriber::listener::listener(subscriber& source, const token& owner, waker& to_wake)
    : source_(source), owner_(owner), to_wake_(to_wake) {
    const std::lock_guard lock{source_.mutex_};
    source_.listeners_.emplace(owner_.text(), this);
    source_.listener_count_ = source_.listeners_.size();
}

subscriber::listener::~listener() {
    const std::lock_guard lock{source_.mutex_};
    source_.listeners_.erase(owner_.text());
    source_.listener_count_ = source_.listeners_.size();
}

std::unique_ptr<notification> subscriber::listener::take() noexcept {
    const std::lock_guard lock{source_.mutex_};
    has_notification_ = false;
    return std::move(latest_);
}

std::string subscriber::channel_of(const endpoint::address& server) const {
    const std::lock_guard lock{mutex_};
    const auto entry = subscriptions_.find(server);
    return entry != subscriptions_.end() && entry->second.is_verified ? entry->second.channel : std::string{};
}

void subscriber::on_lock_busy(const endpoint::address& server, std::string_view channel, bool is_seen) {
    const std::lock_guard lock{mutex_};
    auto& state = subscriptions_[server];
    if (is_seen) state.attempts = 0;
    const bool is_missing = !state.redis && !state.connecting;
    const bool is_lost_silently = !is_seen && state.is_verified && channel == state.channel;
    if (state.is_wanted || !(is_missing || is_lost_silently) || clock::now() < state.next_attempt_at) return;
    has_been_used_ = state.is_wanted = true;
    wake_poller_->raise();
}

void subscriber::on_notification_missed(const endpoint::address& server) {
    const std::lock_guard lock{mutex_};
    auto& state = subscriptions_[server];
    if (!state.is_verified || state.test_ends_at != clock::time_point::max()) return;
    state.needs_test = true;
    wake_poller_->raise();
}

clock::time_point subscriber::prepare(clock::time_point now, std::vector<os::poll_entry>& entries, call_list& to_send) {
    auto next = clock::time_point::max();
    if (!has_been_used_) return next;
    const std::lock_guard lock{mutex_};
    if (now >= lingers_until_) lingering_.reset();
    for (auto& [server, state] : subscriptions_) {
        if (state.is_wanted) subscribe(server, state, now);
        if (state.connecting && state.connecting->is_done()) take_connection(state, now);
        if (state.redis) replace_if_due(server, state, now);
        if (!state.redis) continue;
        if (state.needs_test) start_test(server, state, now, to_send);
        next = std::min({next, state.successor.next_time(*state.redis), state.test_ends_at});
        entries.push_back({state.redis->descriptor(), os::readable, 0});
    }
    return next;
}

void subscriber::subscribe(const endpoint::address& server, subscription& state, clock::time_point now) {
    end(state);
    state.is_wanted = false;
    state.next_attempt_at = now + 50ms * (1U << std::min(state.attempts++, max_subscribe_doublings));
    state.connecting.emplace([opener = connector_, server] { return open_subscription(*opener, server); },
                             wake_poller_);
}

void subscriber::take_connection(subscription& state, clock::time_point now) try {
    auto attempt = std::move(*state.connecting);
    state.connecting.reset();
    auto [redis, channel] = attempt.take();
    state.redis = std::move(redis);
    state.channel = std::move(channel);
    state.needs_test = true;
} catch (const error& failure) {
    if (is_permanent(failure.reason())) state.next_attempt_at = now + subscribe_retry_delay;
}

// The test message is published from a script, so that it takes the same path as real notifications.
void subscriber::start_test(const endpoint::address& server, subscription& state, clock::time_point now,
                            call_list& to_send) {
    request publish{"EVAL", scripts::probe_publish.text, 0, state.channel, test_message};
    to_send.push(std::make_shared<call>(std::move(publish), call_options{.node = server, .is_urgent = true}));
    state.needs_test = false;
    state.test_ends_at = deadline_after(connector_->where().command_timeout, now);
}

// A subscribed connection does not accept AUTH, so it must be replaced. The new connection subscribes before the old
// one closes, because a release would skip our tickets during a gap.
void subscriber::replace_if_due(const endpoint::address& server, subscription& state, clock::time_point now) try {
    if (state.successor.is_due(*state.redis, now)) {
        const auto open = [opener = connector_, server, channel = state.channel] {
            return subscribed(opener->open_replacement(server), channel);
        };
        state.successor.start(open, wake_poller_);
    }
    if (!state.successor.is_done()) return;
    state.successor.apply(*state.redis, now);
    wake_all_listeners();  // The old connection may have had an unread notification.
} catch (const error&) {
    end(state);
}

std::ptrdiff_t subscriber::receive(std::span<const os::poll_entry> entries) noexcept {
    if (!has_been_used_) return 0;
    const std::lock_guard lock{mutex_};
    auto entry = entries.begin();
    for (auto& [server, state] : subscriptions_) {
        if (!state.redis) continue;
        try {
            const auto now = clock::now();
            if ((entry++)->revents != 0 || now >= state.test_ends_at) read(state);
            if (now >= state.test_ends_at) end(state);
        } catch (const std::bad_alloc&) {
            end(state);
        } catch (const error&) {
            end(state);  // The waiters repeat their requests, and those report any lasting failure.
        }
    }
    return entry - entries.begin();
}

void subscriber::read(subscription& state) {
    state.redis->read_available();
    while (const auto received = state.redis->next_reply()) {
        const auto message = (*received)[2].text();     // The reply is ["message", channel, payload].
        state.test_ends_at = clock::time_point::max();  // Any message passes the test.
        if (message != test_message) deliver(message);
        else if (!std::exchange(state.is_verified, true)) wake_all_listeners();  // Their tickets lack the channel.
    }
    state.redis->require_reply_below(max_lock_reply_size);
}

void subscriber::deliver(std::string_view message) {
    auto received = parse_notification(message);
    const auto entry = received ? listeners_.find(received->owner.text()) : listeners_.end();
    if (entry != listeners_.end()) notify(*entry->second, std::make_unique<notification>(std::move(*received)));
}

void subscriber::notify(listener& target, std::unique_ptr<notification> received) noexcept {
    target.latest_ = std::move(received);
    target.has_notification_ = true;
    target.to_wake_.wake();
}

// A release skips the tickets of a client without a subscription, so its waiters may have lost them.
void subscriber::end(subscription& state) noexcept {
    state.redis.reset();
    state.successor.cancel();
    state.test_ends_at = clock::time_point::max();
    if (std::exchange(state.is_verified, false)) wake_all_listeners();
}

void subscriber::wake_all_listeners() noexcept {
    for (const auto& [owner, target] : listeners_)
        notify(*target, nullptr);
}

// A DNS name may have moved to another address of the same server. The old subscription therefore stays open, unread,
// until the waiters have updated their tickets. Otherwise a release would skip them.
void subscriber::on_masters_replaced(std::span<const endpoint::address> former, clock::time_point now) noexcept {
    const std::lock_guard lock{mutex_};
    const auto& where = connector_->where();
    for (const auto& master : former) {
        auto ended = subscriptions_.extract(master);
        if (!ended || where.servers != endpoint::deployment::single) continue;
        lingering_ = std::move(ended.mapped().redis);
        lingers_until_ = deadline_after(where.connect_timeout + where.command_timeout, now);
    }
    wake_all_listeners();
}

void subscriber::unsubscribe_if_unused() noexcept {
    const std::lock_guard lock{mutex_};
    if (!listeners_.empty()) return;
    subscriptions_.clear();
    lingering_.reset();
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
