#pragma once

// One acquisition's requests to one master of a quorum.

#include <tranca/managed/detail/protocol/quorum_acquisition.hpp>
#include <tranca/managed/detail/runtime/lease.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// A call_reader for quorum_master::send_attempt().
[[nodiscard]] ownership read_vote(const lock_context& lock, call& answered);

/// Tracks what the master may hold for this acquisition, and releases that on destruction unless a lease took it over.
class quorum_master {
public:
    quorum_master(wait_context& requester, const lock_context& lock, std::size_t index, const token& owner)
        : requester_(requester), lock_(lock), index_(index), owner_(owner) {}
    quorum_master(const quorum_master&) = delete;
    ~quorum_master() { release(); }

    /// Requests the lock, and proposes `fence` unless it is zero.
    void send_attempt(bool is_plain, bool leaves_ticket, std::uint64_t fence);
    [[nodiscard]] const std::shared_ptr<call>& attempt() const noexcept { return attempt_; }
    [[nodiscard]] quorum_vote vote() const;

    /// Records that the acquisition has failed while the attempt may be stuck in its connection.
    void on_failure() noexcept;

    [[nodiscard]] request store_fence(std::string_view id) const;
    [[nodiscard]] task<queue_result> wait_in_queue(clock::time_point until, milliseconds reply_timeout);

    /// Subscribes to notifications if the attempt has left a ticket and there is no working subscription.
    void subscribe_if_busy();
    void test_subscription();
    [[nodiscard]] bool is_notified() const noexcept { return listener_ && listener_->has_notification(); }

    /// Returns the release if one was needed. The owner token changes then, because a delayed copy of that release
    /// must not end a later grant.
    std::shared_ptr<call> release_and_replace_token();

    /// Makes a lease responsible for the release.
    void move_into(holding& acquired, std::uint64_t fence);

private:
    [[nodiscard]] subscriber& subscriptions() const { return lock_.client(index_).transport().subscriptions(); }
    [[nodiscard]] ticket listen();
    void end_attempt() noexcept;
    std::shared_ptr<call> release() noexcept;

    wait_context& requester_;
    const lock_context& lock_;
    const std::size_t index_;
    token owner_;
    std::shared_ptr<call> attempt_;
    std::optional<subscriber::listener> listener_;
    std::string channel_;                   // The Pub/Sub channel in the attempt's ticket.
    bool needs_release_ = false;            // The master may have a ticket, or a grant from an earlier attempt.
    bool acquire_may_arrive_late_ = false;  // See repeat_release().
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
