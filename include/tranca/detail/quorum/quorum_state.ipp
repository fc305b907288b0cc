#pragma once

#include <tranca/detail/quorum/quorum_state.hpp>

#include <deque>

#include <tranca/detail/quorum/master_link.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The fixed part of how long a master may lag before a claim or release goes on without it.
inline constexpr milliseconds quorum_patience{50};

struct quorum_state::links {
    ~links() {
        const std::lock_guard lock{mutex};
        for (auto& each : all)
            each.close();
    }

    void start(const std::vector<std::shared_ptr<session>>& masters) try {
        while (all.size() < masters.size())
            all.emplace_back(*masters[all.size()], all.size(), mutex);
    } catch (const std::system_error& failure) {
        throw error(errc::no_resources, failure.what());
    }

    // Returns the time since which all masters with a pending vote have been silent or rejecting, and at the latest the
    // start of the request. The wait for their votes counts from this time, so that a master which has long been silent
    // does not delay every vote on which the other masters disagree.
    [[nodiscard]] clock::time_point failing_since(const ballot& sent) const noexcept {
        auto latest = (clock::time_point::min)();
        for (std::size_t i = 0; i < all.size(); ++i)
            if (sent.result.votes[i] == vote::pending) latest = (std::max)(latest, all[i].failing_since());
        return (std::min)(latest, sent.start);
    }

    // Returns the latest round-trip time of the slowest master whose vote is pending, capped at 250 ms.
    [[nodiscard]] clock::duration longest_round_trip(const ballot& sent) const noexcept {
        clock::duration longest{};
        for (std::size_t i = 0; i < all.size(); ++i)
            if (sent.result.votes[i] == vote::pending) longest = (std::max)(longest, all[i].round_trip());
        return std::min<clock::duration>(longest, milliseconds{250});
    }

    // Gives the slower masters a limited time to decide a vote. The limit allows for two round trips, because the
    // request may have to wait for the pipeline ahead of it. The deadline is recomputed after each wait, because a
    // silent master may have begun to answer again.
    void wait_briefly_for_decision(ballot& sent, std::unique_lock<std::mutex>& lock) const {
        const auto patience = quorum_patience + 2 * (std::max)(clock::now() - sent.start, longest_round_trip(sent));
        while (!sent.is_decided()) {
            const auto deadline = failing_since(sent) + patience;
            if (clock::now() >= deadline) return;
            sent.changed.wait_until(lock, deadline);
        }
    }

    // All links share one mutex, so that every master gets the claims in the same order. The threads that use this
    // quorum therefore never split a vote among themselves.
    std::mutex mutex;
    std::deque<master_link> all;
};

TRANCA_INLINE quorum_state::quorum_state(const std::vector<connection>& masters) {
    if (masters.empty()) throw error(errc::invalid_argument, "a quorum needs at least one master");
    const auto reject = [this](const char* reason) {
        throw error(errc::invalid_argument,
                    "master " + std::to_string(masters_.size() + 1) + " of the quorum " + reason);
    };
    for (const auto& each : masters) {
        const auto& next = each.state_->redis;
        if (!next->is_thread_safe()) reject("needs a thread-safe adapter");
        if (next->follows_failovers()) reject("must not use Sentinel or Cluster, because a failover loses keys");
        if (next->may_resend()) reject("must forward with delivery::at_most_once");
        for (const auto& earlier : masters_) {
            const bool has_same_address = !next->address().empty() && next->address() == earlier->address();
            if (next == earlier || has_same_address) reject("is listed twice");
        }
        masters_.push_back(next);
    }
}

TRANCA_INLINE quorum_state::~quorum_state() = default;

TRANCA_INLINE tally quorum_state::ask(quorum_request request) {
    const auto sent = std::make_shared<ballot>(std::move(request), masters_.size());
    const auto& result = sent->result;
    auto& masters = links_.get();
    std::unique_lock lock{masters.mutex};
    masters.start(masters_);
    for (auto& each : masters.all)
        each.post(sent);
    sent->changed.wait(lock, [&] { return result.is_answered() || !result.may_be_answered(); });
    if (sent->request.kind == request_kind::query) return result;

    // If the first majority to answer is not unanimous, the slower masters decide. A request of a holder, such as an
    // extension, waits for them until they time out, because the lease is at stake. Claims and releases wait only
    // briefly.
    if (sent->request.kind == request_kind::upkeep) sent->changed.wait(lock, [&] { return sent->is_decided(); });
    else masters.wait_briefly_for_decision(*sent, lock);
    return result;
}

TRANCA_INLINE void quorum_state::tell_others(const tally& earlier, quorum_request request) {
    const auto sent = std::make_shared<ballot>(std::move(request), masters_.size());
    auto& masters = links_.get();
    const std::lock_guard lock{masters.mutex};
    for (std::size_t i = 0; i < masters_.size(); ++i)
        if (earlier.votes[i] != vote::yes) masters.all[i].post(sent);
}

TRANCA_INLINE void quorum_state::withdraw(const tally& claims, quorum_request release) {
    const auto sent = std::make_shared<ballot>(std::move(release), masters_.size());
    auto& masters = links_.get();
    std::unique_lock lock{masters.mutex};
    for (std::size_t i = 0; i < masters_.size(); ++i)
        if (claims.votes[i] != vote::no) masters.all[i].post(sent);
    for (std::size_t i = 0; i < masters_.size(); ++i) {
        const auto has_voted = [&] { return sent->result.votes[i] != vote::pending; };
        if (claims.votes[i] == vote::yes) sent->changed.wait_until(lock, sent->start + quorum_patience, has_voted);
    }
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
