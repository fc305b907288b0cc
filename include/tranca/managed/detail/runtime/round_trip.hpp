#pragma once

// Sends one request through the transport, and waits for its replies.
//
//     auto sent = start_call(requester, lock, 0, commands);
//     if (!co_await await_call(requester, lock.clients, *sent, limit)) throw give_up(lock.client(), *sent, begun);

#include <tranca/managed/detail/runtime/lock_context.hpp>
#include <tranca/managed/detail/runtime/wait_context.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// A reply timeout that tolerates pauses of this process.
///
/// The second half of the timeout starts only when the caller has observed the end of the first. Even if the process is
/// paused, the server therefore gets at least half of the time to reply.
class wait_limit {
public:
    /// Expires after `length`. A pause never postpones that beyond `latest`.
    explicit wait_limit(milliseconds length, clock::time_point latest = clock::time_point::max()) noexcept
        : wait_limit(clock::now(), length, latest) {}

    /// Returns a timeout that expires `length` after the deadline, so that the last request can still be answered.
    [[nodiscard]] static wait_limit after(clock::time_point deadline, milliseconds length) noexcept;

    /// Returns the timeout for an acquisition, whose last reply may arrive command_timeout after the deadline.
    [[nodiscard]] static wait_limit of_acquire(const lock_context& lock, clock::time_point deadline) noexcept;

    /// Returns the timeout for a call that may first have to open a dedicated connection.
    [[nodiscard]] static wait_limit with_connecting(const endpoint& where) noexcept;

    /// Returns when is_over() should be called next.
    [[nodiscard]] clock::time_point next_check() const noexcept { return std::min(half_ends_at_, latest_); }
    [[nodiscard]] bool is_over(clock::time_point now) noexcept;

    /// Returns when the timeout expires, assuming that the process is not paused from now on.
    [[nodiscard]] clock::time_point end() const noexcept {
        return std::min(deadline_after(second_half_, half_ends_at_), latest_);
    }

    /// Returns the time until which a call that is made now may wait for its connection.
    [[nodiscard]] clock::time_point connect_by() const noexcept;

private:
    wait_limit(clock::time_point start, milliseconds length, clock::time_point latest) noexcept
        : second_half_(length / 2), half_ends_at_(deadline_after(length - second_half_, start)), latest_(latest) {}

    milliseconds second_half_;  // Zero once the second half has started.
    clock::time_point half_ends_at_;
    clock::time_point latest_;
    clock::time_point connect_deadline_ = clock::time_point::max();
};

/// Sends commands to the server of one key of the lock. The requester must wait for the call next.
[[nodiscard]] std::shared_ptr<call> start_call(wait_context& requester, const lock_context& lock, std::size_t index,
                                               request&& commands, const call_options& options = {});

/// Waits for a call to complete. Returns false on a timeout or if the requester was stopped.
[[nodiscard]] task<bool> await_call(wait_context& requester, client_list clients, const call& sent, wait_limit& limit);

/// Returns the error for a call that has timed out, and records that the server has not replied to it since `begun`.
[[nodiscard]] error no_reply(const client_state& client, const call& sent, clock::time_point begun);

/// Cancels a pending call, and returns the error from no_reply().
[[nodiscard]] error give_up(const client_state& client, call& sent, clock::time_point begun);

/// Returns whether the server may have executed any part of a completed or canceled call.
[[nodiscard]] bool may_have_run(call& sent) noexcept;

/// Like may_have_run() for an attempt on a mutex, but false if the server has replied that the lock is busy.
[[nodiscard]] bool may_have_acquired(call& sent) noexcept;

/// Sends a call and waits for it on this thread. Throws transport errors.
/// The options must name the slot or the node. For a call on a dedicated connection, `limit` bounds only the wait until
/// it is written, and each attempt then gets its own timeout.
[[nodiscard]] std::shared_ptr<call> run_call(const std::shared_ptr<client_state>& client, request commands,
                                             call_options options, wait_limit limit);

/// Who has written the scripts in a request.
enum class script_author { library, application };

/// Runs the application's commands with run_call(), and resends them only if a reply proves that they did not run. They
/// may block or be large, so they never share a connection with the locks.
[[nodiscard]] std::shared_ptr<call> run_at_most_once(const std::shared_ptr<client_state>& client, request commands,
                                                     script_author author);

/// Runs idempotent commands on the server of their first key, and returns the last reply. Transient failures are
/// retried for up to command_timeout, but not beyond `until`. An error reply is thrown as an error.
owned_reply run_idempotent(const std::shared_ptr<client_state>& client, request commands,
                           clock::time_point until = clock::time_point::max());

/// Like run_idempotent(), but on a dedicated connection, so that large user values do not delay lock requests.
owned_reply run_on_own_connection(const std::shared_ptr<client_state>& client, request commands);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
