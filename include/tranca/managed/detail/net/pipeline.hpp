#pragma once

// A non-blocking connection to one server, with many calls in flight.
//
// Queued calls are batched into one write, and the server executes them in order. If a call must be resent, writing
// pauses until all outstanding replies have arrived, as send_order.hpp explains.
//
// Only the poller uses this class. Connections are opened on a background thread.

#include <tranca/managed/detail/net/call.hpp>
#include <tranca/managed/detail/net/connector.hpp>
#include <tranca/managed/detail/net/replacement.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class pipeline {
public:
    /// A dedicated pipeline serves one call at a time. See call_options::needs_own_connection and reservation.
    pipeline(std::shared_ptr<connector> opener, const endpoint::address& server, server_role role, bool is_dedicated,
             unsigned reservation)
        : connector_(std::move(opener)),
          server_(connector_->where().at(server)),
          address_(std::make_shared<const endpoint::address>(server)),
          role_(role),
          is_dedicated_(is_dedicated),
          reservation_(reservation) {}

    /// Queues the first call of `from`.
    void add(call_list& from, clock::time_point now) noexcept;

    // If any of the next three functions throws, the transport must call fail_all().

    /// Connects if necessary and writes the queued calls. `connected` is raised when a connection attempt completes.
    void write(clock::time_point now, const std::shared_ptr<interrupt>& connected);

    /// Reads the available input, and moves the calls that have all their replies to answered().
    void read(clock::time_point now);

    /// Throws if the server has been silent for too long. Reads once more first, in case this process was paused.
    void require_progress(clock::time_point now);

    /// Closes the connection, and returns all calls, each with this failure.
    [[nodiscard]] call_list fail_all(const error& failure) noexcept;

    [[nodiscard]] call_list& answered() noexcept { return answered_; }

    /// Sets the first answered call aside to be resent, and pauses writing.
    void hold_for_resend() noexcept { to_resend_.push(answered_.pop()); }
    [[nodiscard]] bool has_resends() const noexcept { return !to_resend_.empty(); }

    /// Stops writing, and closes the connection once all replies have arrived.
    void retire() noexcept { is_retired_ = true; }

    /// Appends the remaining calls to `to`, in order, once writing has stopped and all replies have arrived.
    void return_if_drained(call_list& to) noexcept;

    /// Closes the connection if nothing is in flight and no reply has arrived after `time`.
    void close_if_idle_since(clock::time_point time) noexcept;

    /// Closes an idle connection that the server has closed. Otherwise the next call would be lost, and in doubt.
    void close_if_stale(clock::time_point now) noexcept;

    /// Appends the calls that are not in flight, in their order, so that they can be routed again.
    void return_unwritten(call_list& to) noexcept;

    /// Returns whether a command of the application is in flight, which cannot be repeated.
    [[nodiscard]] bool runs_user_command() const noexcept;

    [[nodiscard]] os::poll_entry poll_entry() const noexcept;

    /// Returns when write() or require_progress() must run even if no input arrives.
    [[nodiscard]] clock::time_point next_time() const noexcept;

    [[nodiscard]] bool is_idle() const noexcept { return queued_.empty() && in_flight_.empty() && !has_resends(); }
    [[nodiscard]] bool runs_brief_call() const noexcept { return is_dedicated_ && !is_idle() && !may_block_; }
    [[nodiscard]] bool has_release_for(unsigned slot) const noexcept;
    [[nodiscard]] bool has_backlog() const noexcept { return connection_ && !queued_.empty(); }
    [[nodiscard]] bool is_connected() const noexcept { return connection_.has_value(); }
    [[nodiscard]] bool is_connecting() const noexcept { return !connection_ && (connecting_ || !queued_.empty()); }
    [[nodiscard]] bool is_retired() const noexcept { return is_retired_; }
    [[nodiscard]] bool is_dedicated() const noexcept { return is_dedicated_; }
    [[nodiscard]] bool is_shared() const noexcept { return !is_dedicated_ && reservation_ == 0; }
    [[nodiscard]] unsigned reservation() const noexcept { return reservation_; }
    [[nodiscard]] const endpoint& server() const noexcept { return server_; }
    [[nodiscard]] const endpoint::address& address() const noexcept { return *address_; }

private:
    void connect(clock::time_point now, const std::shared_ptr<interrupt>& connected);
    void replace_if_due(clock::time_point now, const std::shared_ptr<interrupt>& connected);
    void write_queued(clock::time_point now);
    void start_timeouts(bool was_idle) noexcept;
    void take_reply(owned_reply received);
    [[nodiscard]] bool can_write() const noexcept;
    [[nodiscard]] clock::time_point reply_deadline() const noexcept;
    [[nodiscard]] clock::time_point next_connect() const noexcept;
    [[nodiscard]] milliseconds reply_timeout() const noexcept;
    [[nodiscard]] error failure_of(const call& failed, const error& failure, bool was_written) const noexcept;

    const std::shared_ptr<connector> connector_;
    const endpoint server_;
    const std::shared_ptr<const endpoint::address> address_;  // Shared with the calls.
    const server_role role_;
    const bool is_dedicated_;
    const unsigned reservation_;

    std::optional<connection> connection_;
    std::uint64_t connection_id_ = 0;
    std::optional<background_task<connection>> connecting_;
    replacement replacement_;
    bool is_retired_ = false;
    bool may_block_ = false;              // Describes the latest call.
    bool has_read_asking_reply_ = false;  // The previous reply belonged to ASKING.
    bool has_replied_ = false;            // The server has replied on this or an earlier connection.
    clock::time_point last_reply_at_{};   // Zero until the first reply on this connection.

    // When bytes last arrived, or a call was written to an idle connection.
    clock::time_point silent_since_{};

    // The shortest per-call timeout in the batch being written, and the resulting deadline, which any input cancels.
    std::optional<milliseconds> pending_timeout_;
    clock::time_point short_deadline_ = clock::time_point::max();

    // The state of the reconnect backoff.
    std::optional<clock::time_point> first_failed_connect_;
    clock::time_point last_failed_connect_{};
    bool has_first_attempt_ = false;  // At least one queued call is not a retry.

    call_list queued_, in_flight_, answered_, to_resend_;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
