#pragma once

// Sends one request through the transport, and waits for its replies.
//
//     auto sent = start_call(requester, lock, 0, commands);
//     if (!co_await await_call(requester, lock.clients, *sent, limit)) throw give_up(lock.client(), *sent, begun);

#include <tranca/detail/runtime/lock_context.hpp>
#include <tranca/detail/runtime/wait_context.hpp>

namespace tranca::inline v2::detail {

/// For how long a caller waits for replies.
///
/// The second half of that time starts when the caller has seen the first half end. So if this process is paused, the
/// server still gets at least half of its time.
class wait_limit {
public:
    /// Ends after `length`, and at `latest` even if the process was paused.
    explicit wait_limit(milliseconds length, clock::time_point latest = clock::time_point::max()) noexcept
        : wait_limit(clock::now(), length, latest) {}

    /// For a wait with this deadline, whose last reply may come `length` later.
    [[nodiscard]] static wait_limit after(clock::time_point deadline, milliseconds length) noexcept;

    /// For an acquire that starts now. Its last reply may come command_timeout after the deadline.
    [[nodiscard]] static wait_limit of_acquire(const lock_context& lock, clock::time_point deadline) noexcept;

    /// For a call that may need a new connection of its own.
    [[nodiscard]] static wait_limit with_connecting(const endpoint& where) noexcept;

    /// When to call is_over() next.
    [[nodiscard]] clock::time_point next_check() const noexcept { return std::min(half_ends_at_, latest_); }
    [[nodiscard]] bool is_over(clock::time_point now) noexcept;

    /// Unless the process is paused from now on.
    [[nodiscard]] clock::time_point end() const noexcept {
        return std::min(deadline_after(second_half_, half_ends_at_), latest_);
    }

    /// Until when a call that is made now may wait for its connection.
    [[nodiscard]] clock::time_point connect_by() const noexcept;

private:
    wait_limit(clock::time_point start, milliseconds length, clock::time_point latest) noexcept
        : second_half_(length / 2), half_ends_at_(deadline_after(length - second_half_, start)), latest_(latest) {}

    milliseconds second_half_;  // zero once it has started
    clock::time_point half_ends_at_;
    clock::time_point latest_;
    clock::time_point connect_deadline_ = clock::time_point::max();
};

/// Sends commands to the server of one key of the lock. The requester must wait for the call next.
[[nodiscard]] std::shared_ptr<call> start_call(wait_context& requester, const lock_context& lock, std::size_t index,
                                               request&& commands, const call_options& options = {});

/// False: it is not done in time, or the requester was stopped.
[[nodiscard]] task<bool> await_call(wait_context& requester, client_list clients, const call& sent, wait_limit& limit);

/// The error for a call that is not done although its sender has waited since `begun`.
[[nodiscard]] error no_reply(const client_state& client, const call& sent, clock::time_point begun);

/// Cancels a call that is not done, and returns the same error.
[[nodiscard]] error give_up(const client_state& client, call& sent, clock::time_point begun);

/// May the server have executed any part of this call, which is done or cancelled?
[[nodiscard]] bool may_have_run(call& sent) noexcept;

/// Like may_have_run() for an attempt on a mutex, but false if the server has replied that it is busy.
[[nodiscard]] bool may_have_acquired(call& sent) noexcept;

/// Sends a call and waits for it on this thread. Throws transport errors.
/// The options must name the slot or the node.
[[nodiscard]] std::shared_ptr<call> run_call(const std::shared_ptr<client_state>& client, request commands,
                                             call_options options, wait_limit limit);

/// Runs commands that may be executed twice, on the server of their first key. Returns the last reply.
/// Repeats them after temporary failures, for command_timeout and until `until` at most. Throws error replies.
reply run_idempotent(const std::shared_ptr<client_state>& client, request commands,
                     clock::time_point until = clock::time_point::max());

/// The same on a connection of its own, for the user's values. They may be large, and must not delay the locks.
reply run_on_own_connection(const std::shared_ptr<client_state>& client, request commands);

}  // namespace tranca::inline v2::detail
