#include <tranca/managed/detail/net/failover_listener.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

void failover_listener::follow_one_of(const std::vector<discovery_source>& sentinels) {
    if (subscription_ && subscription_->is_done()) {
        try {
            subscription_->take();
        } catch (const error& failure) {
            if (is_permanent(failure.reason())) denied_until_ = deadline_after(5min);
        }
        subscription_.reset();
    }
    const bool is_listed = std::ranges::find(sentinels, followed_, &discovery_source::address) != sentinels.end();
    const auto now = clock::now();
    if (now < denied_until_) return;
    if (subscription_ && (is_listed || now < next_attempt_)) return;
    followed_ = sentinels.front().address();
    const auto starts_at = std::max(now, next_attempt_);
    next_attempt_ = starts_at + 500ms;
    subscription_.emplace(
        [this, starts_at, sentinel = sentinels.front()] {
            interrupt{}.wait_until(starts_at);  // Unlike a plain sleep, this ends when the task is canceled.
            listen(sentinel);
            return std::monostate{};
        },
        nullptr);
}

// The sentinel that leads a failover publishes +switch-master only at its end, but +promoted-slave at once. The
// messages are "<master name> <old address> <new address>" and "slave <address> @ <master name> <old address>".
void failover_listener::listen(const discovery_source& sentinel) const try {
    auto redis = connector_->open_source(sentinel, clock::time_point::max());
    redis.command(request{"SUBSCRIBE", "+switch-master"});
    redis.queue(request{"SUBSCRIBE", "+promoted-slave"});  // Separately, because an ACL may deny this channel.
    static_cast<void>(redis.flush());
    const auto name = connector_->where().master_name + " ";
    for (;;) {
        while (const auto received = redis.next_reply()) {
            if (received->is_error() || (*received)[0].text() != "message") {
                on_event_(sentinel_event::subscribed);  // This is the reply to the second SUBSCRIBE.
                continue;
            }
            const auto message = (*received)[2].text();
            if (message.starts_with(name) || message.find("@ " + name) != message.npos)
                on_event_(sentinel_event::failover);
        }
        redis.require_reply_below(max_lock_reply_size);
        sleep_until_readable(redis.descriptor());
        redis.read_available();
    }
} catch (const error& failure) {
    if (failure.reason() == errc::connection_lost) on_event_(sentinel_event::subscription_lost);
    throw;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
