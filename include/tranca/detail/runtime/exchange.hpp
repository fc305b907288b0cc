#pragma once

// Sends requests through the transport, and waits for their replies: to one server, or to all keys of a lock.
//
//     auto sent = start_call(requester, lock, 0, commands);
//     if (!co_await await_call(requester, lock.clients, *sent, limit)) throw give_up(lock.client(), *sent, begun);

#include <tranca/detail/runtime/caller.hpp>
#include <tranca/detail/runtime/lock_context.hpp>

namespace tranca::inline v1::detail {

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
[[nodiscard]] std::shared_ptr<call> start_call(caller& requester, const lock_context& lock, std::size_t index,
                                               request&& commands, const call_options& options = {});

/// False: it is not done in time, or the requester was stopped.
[[nodiscard]] task<bool> await_call(caller& requester, client_list clients, const call& sent, wait_limit& limit);

/// The error for a call that is not done although its sender has waited since `begun`.
[[nodiscard]] error no_reply(const client_state& client, const call& sent, clock::time_point begun);

/// Cancels a call that is not done, and returns the same error.
[[nodiscard]] error give_up(const client_state& client, call& sent, clock::time_point begun);

/// May the server have executed any part of this call, which is done or cancelled?
[[nodiscard]] bool may_have_run(call& sent) noexcept;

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

/// Sends an idempotent request for one key. The transport repeats it until it is answered, or the ttl is over.
/// Null: there is no memory for it.
std::shared_ptr<call> send_in_background(const lock_context& lock, std::size_t index,
                                         const std::function<request()>& make_request,
                                         bool is_release = false) noexcept;

/// The same for the release of a token that has ended without a lease.
std::shared_ptr<call> release_in_background(const lock_context& lock, std::size_t index, const token& owner) noexcept;

/// An acquire without a reply may still be in an old connection, and arrive after the release. So this sends the
/// release up to four more times after `first` is done, with growing pauses until one reaches the ttl.
/// Only for a token that is never used again.
void repeat_release(const lock_context& lock, std::size_t index, const token& owner,
                    std::shared_ptr<call> first) noexcept;

/// Waits for such releases, even if the requester is stopped: for a quarter of a second, and until `until` at most.
/// True: all have succeeded, and none can be executed again.
[[nodiscard]] task<bool> await_releases(caller& requester, client_list clients,
                                        std::span<const std::shared_ptr<call>> releases, clock::time_point until);

/// Counts the results on the keys of a lock; see result_of().
struct tally {
    std::size_t keys = 0;
    std::size_t needed = 0;
    std::size_t done = 0, refused = 0, failed = 0;
    std::int64_t refusal = 0;
    std::size_t failed_permanently = 0;  ///< How many of `failed` a retry cannot fix.
    /// A temporary failure if there was one, unless the permanent ones alone rule out a success.
    std::optional<error> failure{};
    std::optional<clock::time_point> first_sent{};  ///< Of the calls that have succeeded.

    void add(std::int64_t result) noexcept;
    void add(const error& reason) noexcept;
    [[nodiscard]] bool is_complete() const noexcept { return done + refused + failed == keys; }

    /// Too many have failed: the pending replies cannot produce a result().
    [[nodiscard]] bool is_hopeless() const noexcept;

    /// 1 if `needed` keys succeeded; 0 or -1 if refusals rule that out; otherwise empty.
    [[nodiscard]] std::optional<std::int64_t> result() const noexcept;
};

/// Reads a call that is done, as result_of() does. Throws error.
using call_reader = std::int64_t (*)(const lock_context& lock, call& answered);

/// The call_reader for releases and extensions.
[[nodiscard]] std::int64_t read_result(const lock_context& lock, call& answered);

/// One call for each key of a lock. A null call counts as a success.
using broadcast = std::vector<std::shared_ptr<call>>;

/// Sends `make_request(index)` for each key. The requester must wait for the calls next.
[[nodiscard]] broadcast start_broadcast(caller& requester, const lock_context& lock, const call_options& options,
                                        const auto& make_request) {
    broadcast calls;
    calls.reserve(lock.key_count());
    for (std::size_t index = 0; index < lock.key_count(); ++index)
        calls.push_back(start_call(requester, lock, index, make_request(index), options));
    return calls;
}

/// Waits for all replies, or in a quorum until a majority has decided. Also ends at the limit, and on a stop request.
/// It cancels nothing.
[[nodiscard]] task<lock_result> await_broadcast(caller& requester, const lock_context& lock, const broadcast& calls,
                                                wait_limit limit, call_reader read = read_result);

}  // namespace tranca::inline v1::detail
