#pragma once

// The implementation of managed::client. Primitives and guards share ownership of it, so they may outlive the client.
// After fork(), the child gets a new transport and a new I/O thread. All members are thread-safe.

#include <tranca/managed/client.hpp>
#include <tranca/managed/detail/net/transport.hpp>
#include <tranca/managed/detail/util/internals.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class io_loop;
class queue_registry;
class server_checks;
class thread_leases;
class ticket_limiter;

class client_state : public std::enable_shared_from_this<client_state> {
public:
    /// Does not connect. Throws errc::invalid_argument for an invalid endpoint or option.
    client_state(endpoint where, client_options options);
    ~client_state();

    /// Starts the I/O thread on first use. Throws errc::no_resources if no thread or file descriptor is available.
    [[nodiscard]] detail::transport& transport() const;

    [[nodiscard]] io_loop& io() const;
    [[nodiscard]] queue_registry& queues() const;
    [[nodiscard]] ticket_limiter& tickets() const;
    [[nodiscard]] server_checks& checks() const;
    [[nodiscard]] thread_leases& leases_by_thread() const;

    /// The number of leases that are being renewed. See net/poller_role.hpp for its use.
    [[nodiscard]] std::atomic<std::ptrdiff_t>& renewed_leases() const;

    /// The number of requests in flight that only refresh a waiter's ticket.
    [[nodiscard]] std::atomic<int>& ticket_refreshes() const;

    /// A stop token that is triggered when the client is destroyed, which ends all waits.
    [[nodiscard]] const std::stop_token& closing() const;

    /// Ends waits, closes idle connections, drains, and posts all pending completions. Guards can still release.
    void close() noexcept;

    /// Events are delivered for as long as any copy of the returned handle exists. The client creates it, and only
    /// objects that the application owns may share it, because background work can keep the client_state alive.
    [[nodiscard]] std::shared_ptr<void> open_event_scope();
    [[nodiscard]] std::shared_ptr<void> event_scope() const noexcept { return event_scope_.lock(); }

    /// Waits for up to command_timeout until background releases have been answered and callbacks have returned.
    void drain() noexcept;

    [[nodiscard]] bool has_event_handler() const noexcept { return *on_event_ != nullptr; }

    /// Reports an event to client_options::on_event. On the I/O thread it calls io_loop::report_later().
    void report(event::kind what, const key& name, std::string_view detail = {}, std::chrono::nanoseconds elapsed = {},
                clock::time_point since = {}) const noexcept;

    /// Forward to the transport, or return false if it has not been started.
    [[nodiscard]] bool was_reached() const noexcept;
    [[nodiscard]] bool is_unresponsive() const noexcept;

    /// Returns the last known server for a key without any I/O. The host is empty if the server is not known yet.
    [[nodiscard]] endpoint::address address_for(std::string_view slot_key) const;

    /// Returns the value of call_options::slot for a key.
    [[nodiscard]] unsigned slot_of(std::string_view slot_key) const noexcept {
        return is_cluster() ? hash_slot(slot_key) : 0;
    }

    [[nodiscard]] bool uses_discovery() const noexcept { return uses_discovery_; }
    [[nodiscard]] bool is_cluster() const noexcept { return where_.servers == endpoint::deployment::cluster; }
    [[nodiscard]] const endpoint& where() const noexcept { return where_; }
    [[nodiscard]] const client_options& options() const noexcept { return options_; }

private:
    struct process_state;

    [[nodiscard]] process_state& current() const;

    endpoint where_;
    bool uses_discovery_ = needs_discovery(where_);
    client_options options_;
    std::shared_ptr<const std::function<void(const event&)>> on_event_;  // Moved out of options_.
    std::weak_ptr<void> event_scope_;
    per_process<process_state> state_;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
