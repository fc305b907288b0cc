#pragma once

// Acquires a quorum_mutex by performing the steps of protocol/quorum_acquisition.hpp.

#include <deque>

#include <tranca/managed/detail/protocol/fence_proposer.hpp>
#include <tranca/managed/detail/runtime/quorum_master.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

class quorum_driver {
public:
    /// `fences` is null for a lock without fencing tokens.
    quorum_driver(wait_context& requester, const lock_context& lock, fence_proposer* fences,
                  clock::time_point deadline);

    /// Runs the acquisition, at most once. Returns nullopt if the lock was busy until the deadline or the
    /// requester was stopped. Throws error.
    [[nodiscard]] task<std::optional<holding>> run();

private:
    [[nodiscard]] task<std::optional<holding>> run_steps();
    [[nodiscard]] task<quorum_step> perform(const quorum_step& next);
    [[nodiscard]] task<quorum_step> try_all(bool is_plain);
    [[nodiscard]] task<quorum_step> collect_votes();
    [[nodiscard]] task<quorum_step> rank_masters();
    [[nodiscard]] task<quorum_step> wait_in_queue(std::size_t index, clock::time_point until);
    [[nodiscard]] task<quorum_step> await_notification(clock::time_point until);
    [[nodiscard]] task<quorum_step> pause(clock::time_point until);
    [[nodiscard]] task<quorum_step> raise_fence();
    [[nodiscard]] quorum_step on_failure(const error& failure);
    [[nodiscard]] holding take_result();
    void release(std::size_t index);

    [[nodiscard]] task<void> check_permissions();
    [[nodiscard]] task<void> await_connections(const broadcast& calls);
    [[nodiscard]] task<void> await_each(const broadcast& calls);
    [[nodiscard]] task<broadcast> store_on_majority(std::string id);
    [[nodiscard]] broadcast attempts() const;
    [[nodiscard]] std::vector<quorum_vote> votes() const;
    [[nodiscard]] milliseconds reply_timeout() const noexcept { return machine_.reply_timeout(clock::now()); }

    wait_context& requester_;
    const lock_context& lock_;
    fence_proposer* const fences_;
    const clock::time_point deadline_;
    const token first_owner_ = token::generate();
    quorum_acquisition machine_;
    std::deque<quorum_master> masters_;
    broadcast releases_of_grants_;
    lease_time attempt_start_{};
    std::uint64_t fence_ = 0;
    bool has_reported_outage_ = false;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
