#include <tranca/detail/net/notices.hpp>

#include <utility>

namespace tranca::detail {

using namespace std::chrono_literals;

namespace {

constexpr std::string_view test_notice = "test";
constexpr unsigned max_subscribe_doublings = 9;  // of the pause between attempts: from 50 ms to 25 s

connection open_subscription(const endpoint& server, const std::string& channel) {
    connection redis{server};
    redis.command(request{"SUBSCRIBE", channel});
    return redis;
}

}  // namespace

notices::listener::listener(notices& source, const token& owner, waker& to_wake)
    : source_(source), owner_(owner), to_wake_(to_wake) {
    const std::lock_guard lock{source_.mutex_};
    source_.listeners_.emplace(owner_.text(), this);
    source_.listener_count_ = source_.listeners_.size();
}

notices::listener::~listener() {
    const std::lock_guard lock{source_.mutex_};
    source_.listeners_.erase(owner_.text());
    source_.listener_count_ = source_.listeners_.size();
}

std::unique_ptr<notice> notices::listener::take() noexcept {
    const std::lock_guard lock{source_.mutex_};
    has_notice_ = false;
    return std::move(latest_);
}

std::string notices::channel_of(const endpoint::address& server) const {
    const std::lock_guard lock{mutex_};
    const auto found = subscriptions_.find(server);
    return found != subscriptions_.end() && found->second.works ? found->second.channel : std::string{};
}

void notices::on_refusal(const endpoint::address& server, std::string_view channel, bool is_seen) {
    const std::lock_guard lock{mutex_};
    auto& state = subscriptions_[server];
    if (is_seen) state.attempts = 0;
    const bool is_missing = !state.redis && !state.connecting;
    const bool is_lost_silently = !is_seen && state.works && channel == state.channel;
    if (state.is_wanted || !(is_missing || is_lost_silently) || clock::now() < state.next_attempt_at) return;
    state.is_wanted = true;
    wake_poller_->raise();
}

clock::time_point notices::prepare(clock::time_point now, std::vector<pollfd>& entries, call_list& to_send) {
    const std::lock_guard lock{mutex_};
    auto next = clock::time_point::max();
    for (auto& [server, state] : subscriptions_) {
        if (state.is_wanted) subscribe(server, state, now);
        if (state.connecting && state.connecting->is_done()) start_test(server, state, now, to_send);
        if (!state.redis) continue;
        entries.push_back({state.redis->descriptor(), POLLIN, 0});
        if (!state.works) next = std::min(next, state.test_ends_at);
    }
    return next;
}

void notices::subscribe(const endpoint::address& server, subscription& state, clock::time_point now) {
    end(state);
    state.is_wanted = false;
    state.next_attempt_at = now + 50ms * (1U << std::min(state.attempts++, max_subscribe_doublings));
    if (state.channel.empty()) state.channel = std::string{"tranca:"}.append(token::generate().text());
    state.connecting.emplace(std::bind_front(open_subscription, where_.at(server), state.channel), wake_poller_);
}

// A script publishes it, as scripts will publish the real ones.
void notices::start_test(const endpoint::address& server, subscription& state, clock::time_point now,
                         call_list& to_send) try {
    auto attempt = std::move(*state.connecting);
    state.connecting.reset();
    state.redis = attempt.take();
    state.test_ends_at = deadline_after(where_.command_timeout, now);
    request publish{"EVAL", "return redis.call('PUBLISH', ARGV[1], ARGV[2])", 0, state.channel, test_notice};
    to_send.push_back(std::make_shared<call>(std::move(publish), call_options{.node = server, .is_urgent = true}));
} catch (const error& failure) {
    if (is_final(failure.reason())) state.next_attempt_at = now + 50ms * (1U << max_subscribe_doublings);
}

std::ptrdiff_t notices::receive(std::span<const pollfd> entries) noexcept {
    const std::lock_guard lock{mutex_};
    auto entry = entries.begin();
    for (auto& [server, state] : subscriptions_) {
        if (!state.redis) continue;
        try {
            if ((entry++)->revents != 0) read(state);
            if (!state.works && clock::now() >= state.test_ends_at) end(state);
        } catch (const std::exception&) {
            end(state);
        }
    }
    return entry - entries.begin();
}

void notices::read(subscription& state) {
    state.redis->read_available();
    while (const auto received = state.redis->next_reply()) {
        const auto message = (*received)[2].text();  // after "message" and the channel
        if (message != test_notice) deliver(message);
        else if (!std::exchange(state.works, true)) make_all_ask_again();  // their tickets have no channel yet
    }
    state.redis->require_reply_below(longest_lock_reply);
}

void notices::deliver(std::string_view message) {
    auto received = parse_notice(message);
    const auto found = received ? listeners_.find(received->owner.text()) : listeners_.end();
    if (found != listeners_.end()) notify(*found->second, std::make_unique<notice>(std::move(*received)));
}

void notices::notify(listener& target, std::unique_ptr<notice> received) noexcept {
    target.latest_ = std::move(received);
    target.has_notice_ = true;
    target.to_wake_.wake();
}

// A release skips the tickets of a client without a subscription, so its waiters may have lost them.
void notices::end(subscription& state) noexcept {
    state.redis.reset();
    if (std::exchange(state.works, false)) make_all_ask_again();
}

void notices::make_all_ask_again() noexcept {
    for (const auto& [owner, target] : listeners_)
        notify(*target, nullptr);
}

void notices::unsubscribe_all() noexcept {
    const std::lock_guard lock{mutex_};
    subscriptions_.clear();
}

}  // namespace tranca::detail
