#pragma once

// Drives the route_table of a transport: runs discovery on a background thread when the table asks for it, and applies
// the result. Only an endpoint that needs_discovery() has a router.

#include <atomic>
#include <mutex>
#include <random>

#include <tranca/managed/detail/net/discovery.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class router {
public:
    using address = endpoint::address;

    /// @param on_discovery_done is raised when take_result() has work.
    /// @param request_poll makes the transport poll, even if it is idle. Any thread may call it.
    router(std::shared_ptr<connector> opener, const client_options& options,
           std::shared_ptr<interrupt> on_discovery_done, std::function<void()> request_poll);

    // Any thread may call the following functions.

    /// Returns the last known master of a slot, or an address without a host.
    [[nodiscard]] address known(unsigned slot) const;
    [[nodiscard]] std::vector<address> masters() const;
    [[nodiscard]] std::optional<error> last_failure() const noexcept;

    // Only the poller may call the following functions. See route_table for their meaning.

    [[nodiscard]] route_decision decide(const route_request& wanted, clock::time_point now);
    void on_moved(const redirect& moved, clock::time_point now);
    void on_server_failure(const address& server, clock::time_point now) noexcept;
    void refresh_by(clock::time_point when) noexcept;

    struct result {
        std::optional<topology_change> change{};
        std::optional<error> outage{};  ///< Set for the first failure after a success.
    };

    /// Applies the discovery that has just ended, if there is one.
    [[nodiscard]] result take_result(clock::time_point now) noexcept;

    [[nodiscard]] bool is_discovering() const noexcept { return running_.has_value(); }
    [[nodiscard]] bool is_dormant() const noexcept;
    [[nodiscard]] clock::time_point next_time() const noexcept;

    /// Call this at next_time().
    void on_timer(bool is_in_use, clock::time_point now) noexcept;

private:
    void on_sentinel_event(sentinel_event reported) noexcept;
    [[nodiscard]] double jitter() noexcept { return std::uniform_real_distribution{}(random_); }

    const std::shared_ptr<connector> connector_;
    const std::shared_ptr<interrupt> on_discovery_done_;
    const std::function<void()> request_poll_;
    std::minstd_rand random_;

    mutable std::mutex mutex_;  // Guards table_, and is never held during I/O.
    route_table table_;

    // Declared last because their threads use the members above.
    std::unique_ptr<discovery> discovery_;
    std::optional<background_task<topology>> running_;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
