#pragma once

// What a tranca::client points to. Its primitives and guards share it, and may outlive the client.
// After fork() the child starts with a new transport and a new I/O thread. Thread-safe.

#include <tranca/client.hpp>
#include <tranca/detail/net/transport.hpp>
#include <tranca/detail/util/internals.hpp>

namespace tranca::inline v2::detail {

class io_loop;
class queue_registry;
class server_checks;
class thread_leases;

class client_state : public std::enable_shared_from_this<client_state> {
public:
    /// Throws errc::invalid_argument for a bad endpoint or option. No I/O.
    client_state(endpoint where, client_options options);
    ~client_state();

    /// Starts the I/O thread at the first call. Throws errc::no_resources if no thread or descriptor is left.
    [[nodiscard]] detail::transport& transport() const;

    [[nodiscard]] io_loop& io() const;
    [[nodiscard]] queue_registry& queues() const;
    [[nodiscard]] server_checks& checks() const;
    [[nodiscard]] thread_leases& leases_by_thread() const;

    /// How many leases are being renewed; see poller_role.hpp.
    [[nodiscard]] std::atomic<std::ptrdiff_t>& renewed_leases() const;

    /// How many requests are in flight by which waiters only renew their tickets.
    [[nodiscard]] std::atomic<int>& routine_asks() const;

    /// Requested when the client is destroyed: waits end.
    [[nodiscard]] const std::stop_token& closing() const;

    /// Ends waits, closes idle connections, drains, and posts all pending completions. Guards can still release.
    void close() noexcept;

    /// Events are delivered for as long as any copy of the returned handle exists. The client creates it, and only
    /// objects that the application owns may share it, because background work can keep the client_state alive.
    [[nodiscard]] std::shared_ptr<void> open_event_scope();
    [[nodiscard]] std::shared_ptr<void> event_scope() const noexcept { return event_scope_.lock(); }

    /// Waits until the releases in the background are answered and the callbacks have ended.
    /// It takes command_timeout at most.
    void drain() noexcept;

    [[nodiscard]] bool has_event_handler() const noexcept { return *on_event_ != nullptr; }

    /// Reports an event to client_options::on_event. On the I/O thread it calls io_loop::report_later().
    void report(event::kind what, const key& name, std::string_view detail = {}, std::chrono::nanoseconds elapsed = {},
                clock::time_point since = {}) const noexcept;

    /// See transport. Both are false before the first call.
    [[nodiscard]] bool was_reached() const noexcept;
    [[nodiscard]] bool is_silent() const noexcept;

    /// The last known server of this key. Without a host: not known yet. No I/O.
    [[nodiscard]] endpoint::address address_for(std::string_view slot_key) const;

    /// For call_options::slot.
    [[nodiscard]] unsigned slot_of(std::string_view slot_key) const noexcept {
        return is_cluster() ? hash_slot(slot_key) : 0;
    }

    [[nodiscard]] bool uses_discovery() const noexcept { return uses_discovery_; }
    [[nodiscard]] bool is_cluster() const noexcept { return where_.servers == endpoint::deployment::cluster; }
    [[nodiscard]] const endpoint& where() const noexcept { return where_; }
    [[nodiscard]] const client_options& options() const noexcept { return options_; }

private:
    struct of_process;

    [[nodiscard]] of_process& current() const;

    endpoint where_;
    bool uses_discovery_ = needs_discovery(where_);
    client_options options_;
    std::shared_ptr<const std::function<void(const event&)>> on_event_;  // moved out of options_
    std::weak_ptr<void> event_scope_;
    per_process<of_process> state_;
};

}  // namespace tranca::inline v2::detail
