#pragma once

// Decides what is sent to one master of a quorum, and when. Nothing here performs I/O or reads a clock.
//
// A pipeline has three parts, in this order:
//
// 1. Releases that have failed earlier. They are repeated because a leftover key makes this master vote against every
//    claim of that lock until the TTL ends.
// 2. *Restores*, which set a holder's key on this master if it is missing after a successful extension. If the key has
//    another owner, that may be a waiter who has lost its vote and is about to withdraw, so the restore is sent up to
//    16 times. Releasing the lock cancels its restore.
// 3. All other requests, in the order of their arrival.

#include <algorithm>
#include <cstddef>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <tranca/detail/quorum/ballot.hpp>
#include <tranca/detail/util/backoff.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

using ballots = std::vector<std::shared_ptr<ballot>>;

class link_policy {
public:
    /// What the master has done with the last pipeline.
    enum class health {
        accepting,
        rejecting,  ///< The master has answered a release with a temporary error, such as MISCONF or READONLY.
        silent,
    };

    explicit link_policy(std::size_t master) : master_(master) {}

    void post(const std::shared_ptr<ballot>& next) {
        const auto& request = next->request;
        if (request.kind == request_kind::restore) {
            restores_[request.owner] = {next};
            return;
        }
        // Nobody waits for a query once a majority has answered it. Such queries are dropped, because they would
        // otherwise pile up while this master is silent.
        if (request.kind == request_kind::query)
            drop_queued([](const ballot& each) {
                return each.request.kind == request_kind::query && each.result.is_answered();
            });
        if (request.kind == request_kind::release) restores_.erase(request.owner);
        if (request.kind == request_kind::release && is_queued(request_kind::claim, request.owner)) {
            // The claim has not been sent yet, so there is no key to release. Dropping all requests of this owner
            // limits the queue of a silent master to the locks that are still in use.
            drop_queued([&](const ballot& each) { return each.request.owner == request.owner; });
            next->record(master_, vote::no);
            // If nothing else is queued, the release is sent anyway, because only a request can find out that the
            // master has recovered.
            if (!queue_.empty()) return;
        }
        if (queue_.size() >= max_queued) return next->record(master_, vote::failed);
        queue_.push_back(next);
    }

    /// Returns when the next pipeline is due, or nothing if there is nothing to send.
    [[nodiscard]] std::optional<clock::time_point> next_send() const noexcept {
        const bool is_catching_up = is_accepting() && !failed_releases_.empty();
        if (!queue_.empty() || is_catching_up) return rest_end_;
        if (restores_.empty()) return std::nullopt;
        auto first_restore = (clock::time_point::max)();
        for (const auto& [owner, restore] : restores_)
            first_restore = (std::min)(first_restore, restore.due);
        return (std::max)(rest_end_, first_restore);
    }

    /// Returns the requests of the next pipeline, possibly none, and dequeues them. If this throws, no request is lost.
    [[nodiscard]] ballots take_pipeline(clock::time_point now) {
        // Drop the claims that were queued before this master's last rest ended, if the other masters have already
        // granted them. A master that has just failed will probably fail again, and a claim that times out might run
        // after its own release and leave a key behind.
        drop_queued([&](const ballot& each) {
            return each.request.kind == request_kind::claim && each.start < rest_end_ && each.result.is_won();
        });

        // Limit the repeated releases. Otherwise, a long backlog could make this pipeline time out, and every later one
        // too.
        const std::size_t max_repeated = health_ == health::rejecting ? 1 : 32;
        ballots pipeline;
        pipeline.reserve(max_repeated + restores_.size() + queue_.size());
        while (!failed_releases_.empty() && pipeline.size() < max_repeated) {
            // If the holder has queued the same release again, skip the old copy. The old copy would delete the key
            // first, and the holder's request would then wrongly report that the lock was already gone.
            const auto& oldest = failed_releases_.front();
            if (!is_queued(request_kind::release, oldest->request.owner)) pipeline.push_back(oldest);
            failed_releases_.pop_front();
        }
        for (const auto& [owner, restore] : restores_)
            if (now >= restore.due) pipeline.push_back(restore.request);
        pipeline.insert(pipeline.end(), queue_.begin(), queue_.end());
        queue_.clear();
        return pipeline;
    }

    /// Counts the master's votes.
    void on_replies(const ballots& sent, const std::vector<reply>& replies, clock::time_point now) noexcept {
        health_ = health::accepting;
        for (std::size_t i = 0; i < sent.size(); ++i) {
            const auto failure = sent[i]->record(master_, replies[i]);
            const bool is_kept = keep_if_failed_release(sent[i], failure);
            if (is_kept) rest(health::rejecting, now);
            end_or_repeat_restore(sent[i], /*has_met_other_key=*/replies[i].is_nil(), now);
        }
    }

    /// Fails the requests of a pipeline that the master has not answered.
    void on_silence(const ballots& sent, const std::optional<error>& failure, clock::time_point now) noexcept {
        rest(health::silent, now);
        for (const auto& each : sent) {
            each->record(master_, vote::failed, failure);
            keep_if_failed_release(each, failure);
            end_or_repeat_restore(each, /*has_met_other_key=*/false, now);
        }
    }

    [[nodiscard]] bool is_accepting() const noexcept { return health_ == health::accepting; }

private:
    static constexpr std::size_t max_queued = 10'000;
    static constexpr std::size_t max_failed_releases = 1'000;
    static constexpr milliseconds rest_after_failure{50};

    struct pending_restore {
        std::shared_ptr<ballot> request;
        clock::time_point due = (clock::time_point::min)();
        int sends_left = 16;
        // The pauses grow, because a waiter with high latency needs a whole round trip to withdraw its key.
        backoff pauses{milliseconds{2}, milliseconds{100}};
    };

    // Starts a *rest*, a short time after a failure in which nothing is sent. Otherwise, a master that is down or
    // read-only would cost a new connection for each request.
    void rest(health reason, clock::time_point now) noexcept {
        health_ = reason;
        rest_end_ = now + rest_after_failure;
    }

    bool keep_if_failed_release(const std::shared_ptr<ballot>& sent, const std::optional<error>& failure) noexcept try {
        if (sent->request.kind != request_kind::release || !failure || !failure->temporary()) return false;
        if (failed_releases_.size() < max_failed_releases) failed_releases_.push_back(sent);
        return true;
    } catch (...) {
        return true;  // Without memory, the key is left to expire.
    }

    // Schedules a restore again if it has found another owner's key and has sends left, and otherwise forgets it. Does
    // nothing if `sent` is not a restore, or if a release has canceled it or a newer restore has replaced it.
    void end_or_repeat_restore(const std::shared_ptr<ballot>& sent, bool has_met_other_key,
                               clock::time_point now) noexcept {
        const auto found = restores_.find(sent->request.owner);
        if (found == restores_.end() || found->second.request != sent) return;
        auto& restore = found->second;
        --restore.sends_left;
        if (has_met_other_key && restore.sends_left > 0) restore.due = now + restore.pauses.next_pause();
        else restores_.erase(found);
    }

    [[nodiscard]] bool is_queued(request_kind kind, const std::string& owner) const noexcept {
        for (const auto& each : queue_)
            if (each->request.kind == kind && each->request.owner == owner) return true;
        return false;
    }

    template <class Predicate>
    void drop_queued(const Predicate& is_unwanted) noexcept {
        const auto is_dropped = [&](const auto& each) { return is_unwanted(*each); };
        for (const auto& each : queue_)
            if (is_dropped(each)) each->record(master_, vote::failed);
        queue_.erase(std::remove_if(queue_.begin(), queue_.end(), is_dropped), queue_.end());
    }

    const std::size_t master_;
    std::deque<std::shared_ptr<ballot>> failed_releases_;
    std::map<std::string, pending_restore> restores_;  // By owner token, including those that are under way.
    ballots queue_;
    health health_ = health::accepting;
    clock::time_point rest_end_ = (clock::time_point::min)();
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
