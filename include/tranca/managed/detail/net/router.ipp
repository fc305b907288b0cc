#include <tranca/managed/detail/net/router.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

router::router(std::shared_ptr<connector> opener, const client_options& options,
               std::shared_ptr<interrupt> on_discovery_done, std::function<void()> request_poll)
    : connector_(std::move(opener)),
      on_discovery_done_(std::move(on_discovery_done)),
      request_poll_(std::move(request_poll)),
      random_(random_seed()),
      table_(connector_->where()) {
    switch (connector_->where().servers) {
    case endpoint::deployment::single: discovery_ = make_dns_discovery(connector_); break;
    case endpoint::deployment::cluster: discovery_ = make_cluster_discovery(connector_); break;
    case endpoint::deployment::sentinel:
        discovery_ = make_sentinel_discovery(connector_, options.sentinel_credentials,
                                             std::bind_front(&router::on_sentinel_event, this));
        break;
    }
}

router::address router::known(unsigned slot) const {
    const std::lock_guard lock{mutex_};
    const auto* const server = table_.current().map.master_of(slot);
    return server == nullptr ? address{} : *server;
}

std::vector<router::address> router::masters() const {
    const std::lock_guard lock{mutex_};
    return table_.current().map.masters();
}

std::optional<error> router::last_failure() const noexcept {
    const std::lock_guard lock{mutex_};
    return table_.failure();
}

route_decision router::decide(const route_request& wanted, clock::time_point now) {
    const std::lock_guard lock{mutex_};
    return table_.decide(wanted, now);
}

void router::on_moved(const redirect& moved, clock::time_point now) {
    const std::lock_guard lock{mutex_};
    table_.on_moved(moved, now);
}

void router::on_server_failure(const address& server, clock::time_point now) noexcept {
    const std::lock_guard lock{mutex_};
    table_.on_server_failure(server, now);
}

void router::refresh_by(clock::time_point when) noexcept {
    const std::lock_guard lock{mutex_};
    table_.refresh_by(when);
}

void router::on_sentinel_event(sentinel_event reported) noexcept {
    const auto now = clock::now();
    std::unique_lock lock{mutex_};
    switch (reported) {
    case sentinel_event::failover:
        for (const auto& master : table_.current().map.masters())
            table_.on_server_failure(master, now);
        break;
    case sentinel_event::subscribed: table_.on_subscribed(now); break;
    case sentinel_event::subscription_lost: table_.refresh_by(now + route_table::discovery_pause); break;
    }
    lock.unlock();
    request_poll_();
}

bool router::is_dormant() const noexcept {
    const std::lock_guard lock{mutex_};
    return table_.is_dormant();
}

clock::time_point router::next_time() const noexcept {
    const std::lock_guard lock{mutex_};
    return table_.next_time();
}

void router::on_timer(bool is_in_use, clock::time_point now) noexcept {
    std::unique_lock lock{mutex_};
    const bool starts_discovery = table_.on_timer(is_in_use, now);
    if (table_.is_dormant()) {
        lock.unlock();  // The subscription's thread, which is joined next, may be waiting for the mutex.
        discovery_->disconnect();
    }
    if (!starts_discovery) return;
    try {
        const discovery_request wanted{table_.cause(), table_.failed_servers(), table_.has_usable_routes()};
        running_.emplace([this, wanted] { return discovery_->discover(wanted); }, on_discovery_done_);
    } catch (const std::bad_alloc&) {
        table_.on_discovery_failed(no_memory(), jitter(), now);
        on_discovery_done_->raise();
    }
}

router::result router::take_result(clock::time_point now) noexcept {
    if (!running_ || !running_->is_done()) return {};
    auto ended = std::move(*running_);
    running_.reset();
    const std::lock_guard lock{mutex_};
    try {
        const auto found = std::make_shared<const topology>(ended.take());
        auto change = table_.on_discovered(*found, jitter(), now);
        connector_->set_topology(found);
        return {.change = std::move(change)};
    } catch (...) {
        const bool had_succeeded = !table_.failure() && !table_.current().map.empty();
        table_.on_discovery_failed(current_error(), jitter(), now);
        return {.outage = had_succeeded ? table_.failure() : std::nullopt};
    }
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
