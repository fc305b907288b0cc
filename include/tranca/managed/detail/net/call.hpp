#pragma once

// A call tracks one request through the transport, including its retries, and holds its result.
//
//     auto ping = std::make_shared<call>(request{"PING"}, call_options{}, waker);
//     transport.send(ping);
//     if (ping->is_done()) use(ping->replies());
//
// The sender and the transport share ownership, so that the sender can stop waiting at any time.

#include <cassert>
#include <mutex>
#include <vector>

#include <tranca/managed/detail/protocol/failure.hpp>
#include <tranca/managed/detail/topology/slot_map.hpp>
#include <tranca/managed/detail/util/shared_list.hpp>
#include <tranca/managed/detail/util/threads.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

struct call_options {
    unsigned slot = 0;                        ///< The hash slot of the keys. Only used with Cluster.
    std::optional<endpoint::address> node{};  ///< Sends the call to this server, regardless of the slot.

    /// If the slot now belongs to a different server, the call fails with errc::moved without being written. Redirects
    /// are still followed.
    std::optional<endpoint::address> expected_server{};

    /// An idempotent call is retried after any temporary failure, until `retry_until`. Other calls are retried only
    /// after TRYAGAIN, CLUSTERDOWN or a refusal at maxclients, which prove that they were not executed.
    bool is_idempotent = false;
    clock::time_point retry_until = clock::time_point::min();

    /// How long the server may stay silent before the connection is considered dead. Defaults to command_timeout.
    std::optional<milliseconds> timeout{};

    /// A release is sent again in the background if its reply reports an unfinished handover. See is_unfinished().
    bool is_release = false;

    /// Set for renewals and releases, which have no effect on a server that lacks their owner token. Such a call does
    /// not wait for discovery, but is retried on a confirmed route if the reply is "not held". See route_table.hpp.
    bool allows_unconfirmed_route = false;

    bool is_urgent = false;             ///< The call goes ahead of those that have not been written yet.
    bool is_retry = false;              ///< The call does not shorten the reconnect backoff.
    bool needs_own_connection = false;  ///< The call may be slow or large, so it gets a dedicated connection.
    bool may_block = false;             ///< The call waits on the server, so it is not counted as a brief call.
    bool allows_long_replies = false;   ///< Raises the reply size limit from 4 MB to 1 GB.

    /// An error reply may be one that the script has made up. See imitates_server_error().
    bool has_application_script = false;

    /// The last command is WAIT or WAITAOF, which has no key and is resent with the others if they are all redirected.
    /// If only some are, the call fails with their redirect, so that the sender can split it.
    bool ends_with_wait = false;

    /// Calls with the same nonzero number share a connection per server that is reserved for them.
    unsigned reservation = 0;
};

class call {
public:
    /// `sender` is woken when the call is done.
    call(request&& commands, const call_options& options, std::weak_ptr<waker> sender = {})
        : commands_(std::move(commands)), options_(options), sender_(std::move(sender)) {
        replies_.reserve(commands_.size());
    }

    std::shared_ptr<call> next_in_list{};  ///< The intrusive link for call_list.

    // These setters may only be used before the call is sent.
    void set_slot(unsigned slot) noexcept { options_.slot = slot; }
    void set_max_stale_wait(milliseconds time) noexcept { max_stale_wait_ = time; }  ///< See route_request.

    // The sender may use the following functions at any time, from any thread.

    /// Registers an additional waker. Does nothing if the call is already done.
    void add_waker(std::weak_ptr<waker> to_wake);
    [[nodiscard]] bool is_done() const noexcept { return (state_ & done) != 0; }

    /// Prevents any further write or retry. An attempt that is already in flight may still be executed.
    void cancel() noexcept { state_ |= canceled; }
    [[nodiscard]] bool is_canceled() const noexcept { return (state_ & canceled) != 0; }

    /// Cancels the call and returns true, unless it was written after `time` or its state is just changing.
    [[nodiscard]] bool cancel_unless_sent_after(clock::time_point time) noexcept;

    [[nodiscard]] bool was_written() const noexcept { return (state_ & written) != 0; }

    /// Returns when the last attempt was written, or zero if there was none.
    [[nodiscard]] clock::time_point sent_at() const noexcept { return sent_at_; }

    /// Returns whether the server may have executed the call, or may still do so, although no reply has arrived.
    [[nodiscard]] bool is_in_doubt() const noexcept { return (state_ & (in_flight | lost_reply)) != 0; }

    /// Returns whether an attempt failed while in flight, in which case it may reach the server after later requests.
    [[nodiscard]] bool has_lost_reply() const noexcept { return (state_ & lost_reply) != 0; }

    /// Returns the transport error or first error reply of the last attempt, if that attempt failed.
    [[nodiscard]] std::optional<error> failure() const noexcept;

    // The sender may use the following functions once the call is done.

    /// Returns one reply per command, or none after a transport error.
    [[nodiscard]] std::span<owned_reply> replies() noexcept {
        assert(is_done());
        return replies_;
    }
    [[nodiscard]] const endpoint::address& server() const noexcept { return *server_; }

    /// Identifies the connection that carried the last attempt. No two connections have the same ID.
    [[nodiscard]] std::uint64_t connection_id() const noexcept { return connection_id_; }

    /// Returns whether the call was executed ahead of an earlier request that had to be resent. See send_order.hpp.
    [[nodiscard]] bool has_overtaken() const noexcept { return has_overtaken_; }

private:
    friend class pipeline;
    friend class transport;

    // The bits of state_.
    static constexpr unsigned written = 1, in_flight = 2, lost_reply = 4, canceled = 8, has_wakers = 16, done = 32;

    [[nodiscard]] bool begin_write(clock::time_point now) noexcept;
    void set_failure(const std::optional<error>& failure) noexcept;
    [[nodiscard]] bool lacks_evalsha() const;
    [[nodiscard]] bool prepare_resend(bool follows_redirects);
    [[nodiscard]] std::optional<clock::time_point> next_attempt(errc reason, clock::time_point now) noexcept;
    void finish() noexcept;

    // Until the call is done, only the poller accesses these members.
    request commands_;
    call_options options_;
    const std::weak_ptr<waker> sender_;
    std::vector<owned_reply> replies_;
    std::shared_ptr<const endpoint::address> server_;
    std::optional<redirect> redirect_;  // Where the next attempt goes.
    std::uint64_t connection_id_ = 0;
    clock::time_point retry_at_{};
    std::size_t key_hash_ = 0;  // The hash of the first key, set while the call waits for a retry.
    unsigned failures_ = 0;
    unsigned redirects_ = 0;
    std::optional<clock::time_point> awaits_route_since_;
    milliseconds max_stale_wait_ = milliseconds::max();
    bool is_route_unconfirmed_ = false;
    bool was_rerouted_ = false;   // A call is rerouted once if its server is unreachable.
    bool has_overtaken_ = false;  // Never cleared, because the call is still ahead after a redirect.

    std::atomic<unsigned> state_ = 0;
    std::atomic<clock::time_point> sent_at_{};

    mutable std::mutex mutex_;  // Guards the members below until the call is done. Only the poller sets failure_.
    std::vector<std::weak_ptr<waker>> wakers_;
    std::optional<error> failure_;
};

using call_list = shared_list<call>;

}  // namespace tranca::inline TRANCA_ABI::managed::detail
