#pragma once

// One request on its way to a server, and its result.
//
//     auto ping = std::make_shared<call>(request{"PING"}, call_options{}, waker);
//     transport.send(ping);
//     if (ping->is_done()) use(ping->replies());
//
// The sender and the transport share it. The sender may stop waiting at any time.

#include <cassert>
#include <mutex>
#include <vector>

#include <tranca/detail/protocol/failure.hpp>
#include <tranca/detail/topology/slot_map.hpp>
#include <tranca/detail/util/shared_list.hpp>
#include <tranca/detail/util/threads.hpp>

namespace tranca::inline v2::detail {

struct call_options {
    unsigned slot = 0;                        ///< The hash slot of its keys. Only a Cluster uses it.
    std::optional<endpoint::address> node{};  ///< Sends it to this server, whatever the slot.

    /// If its slot has another server by now, it ends unwritten with errc::moved. Redirects are still followed.
    std::optional<endpoint::address> expected_server{};

    /// May it be executed twice? Then it is repeated after any temporary failure, until `repeat_until`.
    /// Otherwise it is repeated only while a Cluster refuses it with TRYAGAIN or CLUSTERDOWN.
    bool is_idempotent = false;
    clock::time_point repeat_until = clock::time_point::min();

    /// How long the server may stay silent before the connection counts as dead. Empty: command_timeout.
    std::optional<milliseconds> time_limit{};

    /// If its reply says that the hand-over is unfinished, a copy is sent in the background; see is_unfinished().
    bool is_release = false;

    /// For a renewal or release, which has no effect on a server that lacks its owner token. It does not wait for
    /// discovery, but is repeated on a confirmed route if the reply is "not held". See topology/route_table.hpp.
    bool allows_unconfirmed_route = false;

    bool is_urgent = false;             ///< It goes before the requests that are not yet written.
    bool is_retry = false;              ///< It may wait for the next regular attempt to connect.
    bool needs_own_connection = false;  ///< It may block its connection.
    bool allows_long_replies = false;   ///< Up to 1 GB instead of 4 MB, which no reply to a lock's command reaches.
};

class call {
public:
    /// `sender` is woken when the call is done.
    call(request&& commands, const call_options& options, std::weak_ptr<waker> sender = {})
        : commands_(std::move(commands)), options_(options), sender_(std::move(sender)) {
        replies_.reserve(commands_.size());
    }

    std::shared_ptr<call> next_in_list{};  ///< For the transport.

    /// Only before it is sent.
    void set_slot(unsigned slot) noexcept { options_.slot = slot; }
    void set_max_stale_wait(milliseconds time) noexcept { max_stale_wait_ = time; }  ///< See route_request.

    // For the sender. Thread-safe.

    /// Also wakes `to_wake` when the call is done.
    void add_waker(std::weak_ptr<waker> to_wake);
    [[nodiscard]] bool is_done() const noexcept { return (state_ & done) != 0; }

    /// From now on it is neither written nor repeated.
    void cancel() noexcept { state_ |= cancelled; }
    [[nodiscard]] bool is_cancelled() const noexcept { return (state_ & cancelled) != 0; }

    /// Was it written at least once?
    [[nodiscard]] bool was_written() const noexcept { return (state_ & written) != 0; }

    /// May the server have executed it without a reply, or still execute it?
    [[nodiscard]] bool is_in_doubt() const noexcept { return (state_ & (in_flight | lost_reply)) != 0; }

    /// Has a connection failed while it was in flight? Then it may arrive after later requests.
    [[nodiscard]] bool has_lost_reply() const noexcept { return (state_ & lost_reply) != 0; }

    /// Why its last attempt failed: a transport error, or the first error reply. Empty: none has failed.
    [[nodiscard]] std::optional<error> failure() const noexcept;

    // For the sender, once it is done.

    /// One for each command; none after a transport error.
    [[nodiscard]] std::span<reply> replies() noexcept {
        assert(is_done());
        return replies_;
    }
    [[nodiscard]] clock::time_point sent_at() const noexcept { return sent_at_; }
    [[nodiscard]] const endpoint::address& server() const noexcept { return *server_; }

    /// It was executed before an earlier request, which had to be sent again.
    [[nodiscard]] bool has_overtaken() const noexcept { return has_overtaken_; }

private:
    friend class pipeline;
    friend class transport;

    // The bits of state_.
    static constexpr unsigned written = 1, in_flight = 2, lost_reply = 4, cancelled = 8, has_wakers = 16, done = 32;

    [[nodiscard]] bool begin_write(clock::time_point now) noexcept;
    void set_failure(const std::optional<error>& failure) noexcept;
    [[nodiscard]] bool lacks_evalsha() const;
    [[nodiscard]] bool prepare_resend(bool follows_redirects);
    [[nodiscard]] std::optional<clock::time_point> next_attempt(errc reason, clock::time_point now) noexcept;
    void finish() noexcept;

    // Only the thread that polls the transport uses these, until the call is done.
    request commands_;
    call_options options_;
    const std::weak_ptr<waker> sender_;
    std::vector<reply> replies_;
    std::shared_ptr<const endpoint::address> server_;
    std::optional<redirect> redirect_;  // where the next attempt goes
    clock::time_point sent_at_{};
    clock::time_point repeat_at_{};
    std::size_t key_hash_ = 0;  // of its first key, while it is delayed
    unsigned failures_ = 0;
    unsigned redirects_ = 0;
    std::optional<clock::time_point> awaits_route_since_;
    milliseconds max_stale_wait_ = milliseconds::max();
    bool is_route_unconfirmed_ = false;
    bool was_rerouted_ = false;  // after its server was unreachable
    bool has_overtaken_ = false;

    std::atomic<unsigned> state_ = 0;

    mutable std::mutex mutex_;  // guards the next two until the call is done; only the poller changes the second
    std::vector<std::weak_ptr<waker>> wakers_;
    std::optional<error> failure_;
};

using call_list = shared_list<call>;

}  // namespace tranca::inline v2::detail
