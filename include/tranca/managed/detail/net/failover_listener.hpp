#pragma once

// Subscribes to one sentinel's announcements of a failover.
//
// After a manual failover the old master keeps granting locks for several seconds, and no connection fails. The
// subscription has its own thread because nobody polls the sockets of an idle client. It only saves time: if it is
// denied or breaks, periodic discovery still finds the new master.

#include <tranca/managed/detail/net/connector.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

enum class sentinel_event { failover, subscribed, subscription_lost };
using sentinel_callback = std::function<void(sentinel_event)>;

class failover_listener {
public:
    /// @param on_event is called on the subscription's thread.
    failover_listener(std::shared_ptr<connector> sentinels, sentinel_callback on_event)
        : connector_(std::move(sentinels)), on_event_(std::move(on_event)) {}

    /// Ensures that there is a subscription to one of these sentinels. A new one goes to the first of them, at least
    /// 500 ms after the previous attempt, or minutes later if that was denied.
    void follow_one_of(const std::vector<discovery_source>& sentinels);

    void unsubscribe() noexcept { subscription_.reset(); }

private:
    void listen(const discovery_source& sentinel) const;

    const std::shared_ptr<connector> connector_;
    const sentinel_callback on_event_;
    endpoint::address followed_;
    clock::time_point next_attempt_ = clock::time_point::min(), denied_until_ = clock::time_point::min();
    std::optional<background_task<std::monostate>> subscription_;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
