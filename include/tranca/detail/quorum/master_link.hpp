#pragma once

#include <algorithm>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include <tranca/detail/quorum/ballot.hpp>
#include <tranca/detail/session/session.hpp>
#include <tranca/detail/system/threads.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The queue of one master, and a thread that sends all of it as one pipeline. A release therefore follows its claim
/// however far this master lags, unless the claim times out. All members but the destructor require the mutex.
class master_link {
public:
    master_link(session& redis, std::size_t index, std::mutex& mutex)
        : redis_(redis), index_(index), mutex_(mutex), thread_(os::start_thread_without_signals([this] { serve(); })) {}

    ~master_link() { thread_.join(); }

    /// Ends the thread once it has sent the queue, which includes the releases that their callers have not waited for.
    void close() noexcept {
        is_closing_ = true;
        has_work_.notify_one();
    }

    void post(const std::shared_ptr<ballot>& next) {
        constexpr std::size_t max_backlog = 10'000;
        if (next->request.kind == request_kind::release && has_unsent_claim(next->request.owner)) {
            // The two cancel out, so the queue of a silent master has only the current locks.
            drop_requests_of(next->request.owner);
            next->record(index_, vote::no);
            // On an empty queue it is sent anyway, because unconfirmed releases travel only with another request.
            if (!queue_.empty()) return;
        }
        if (queue_.size() >= max_backlog) return next->record(index_, vote::failed);
        queue_.push_back(next);
        has_work_.notify_one();
    }

    /// Returns the start of the first request since the last answer, or a time in the future if none has been sent.
    [[nodiscard]] clock::time_point silent_since() const noexcept { return silent_since_; }

private:
    using ballots = std::vector<std::shared_ptr<ballot>>;

    [[nodiscard]] bool has_unsent_claim(const std::string& owner) const noexcept {
        for (const auto& each : queue_)
            if (each->request.kind == request_kind::claim && each->request.owner == owner) return true;
        return false;
    }

    void drop_requests_of(const std::string& owner) noexcept {
        const auto is_owners = [&](const auto& each) { return each->request.owner == owner; };
        for (const auto& each : queue_)
            if (is_owners(each)) each->record(index_, vote::failed);
        queue_.erase(std::remove_if(queue_.begin(), queue_.end(), is_owners), queue_.end());
    }

    void serve() noexcept {
        constexpr milliseconds rest_after_failure{50};  // A dead master would cost a lookup and a connect per request.
        std::unique_lock lock{mutex_};
        for (;;) {
            has_work_.wait(lock, [this] { return is_closing_ || !queue_.empty(); });
            if (queue_.empty()) return;
            const bool has_answered = send_queue(lock);
            if (has_answered) continue;
            if (is_closing_) return;
            has_work_.wait_for(lock, rest_after_failure, [this] { return is_closing_; });
            drop_won_claims();
        }
    }

    // A master that has just failed will probably fail again, and might then run the claim after its release.
    void drop_won_claims() noexcept {
        const auto is_won = [](auto& each) {
            return each->request.kind == request_kind::claim && each->result.is_won();
        };
        queue_.erase(std::remove_if(queue_.begin(), queue_.end(), is_won), queue_.end());
    }

    // If its caller repeats a release too, that one must find the key, or the outcome would stay unknown.
    void prepend_unconfirmed(ballots& batch) {
        const auto is_superseded = [&](const auto& failed) {
            return std::any_of(batch.begin(), batch.end(), [&](const auto& each) {
                return each->request.kind == request_kind::release && each->request.owner == failed->request.owner;
            });
        };
        unconfirmed_.erase(std::remove_if(unconfirmed_.begin(), unconfirmed_.end(), is_superseded), unconfirmed_.end());
        batch.insert(batch.begin(), unconfirmed_.begin(), unconfirmed_.end());
        unconfirmed_.clear();
    }

    // Unlocks the mutex during the round trip, and returns whether the master has answered.
    bool send_queue(std::unique_lock<std::mutex>& lock) noexcept {
        auto batch = std::exchange(queue_, {});
        silent_since_ = (std::min)(silent_since_, batch.front()->start);
        std::vector<reply> replies;
        std::optional<error> failure;
        lock.unlock();
        try {
            prepend_unconfirmed(batch);
            std::vector<command_words> commands;
            for (const auto& each : batch)
                commands.push_back(words_of(each->request.command));
            replies = redis_.pipeline(commands);
        } catch (const error& cause) {
            failure = cause;
        } catch (...) {
            // Without memory, the votes fail without an error.
        }
        lock.lock();

        const bool has_answered = !replies.empty();
        for (std::size_t i = 0; i < batch.size(); ++i) {
            if (has_answered) on_reply(batch[i], replies[i]);
            else on_failure(batch[i], failure);
        }
        if (has_answered) silent_since_ = (clock::time_point::max)();
        return has_answered;
    }

    void on_reply(const std::shared_ptr<ballot>& sent, const reply& answer) noexcept try {
        sent->record(index_, answer);
    } catch (const error& failure) {
        const bool is_overwritten = failure.reason() == errc::wrong_type && sent->request.kind != request_kind::claim;
        if (!is_overwritten) return on_failure(sent, failure);
        sent->result.has_other_owner = true;
        sent->record(index_, vote::no);
    } catch (...) {
        on_failure(sent, std::nullopt);
    }

    // A failed release precedes the next request, because its key would cost the lock this master's vote for a TTL.
    void on_failure(const std::shared_ptr<ballot>& sent, const std::optional<error>& failure) noexcept try {
        constexpr std::size_t max_unconfirmed = 1'000;
        sent->record(index_, vote::failed, failure);
        const bool is_worth_repeating = sent->request.kind == request_kind::release && failure && failure->temporary();
        if (is_worth_repeating && unconfirmed_.size() < max_unconfirmed) unconfirmed_.push_back(sent);
    } catch (...) {
        // Without memory, the key is left to expire.
    }

    session& redis_;
    const std::size_t index_;
    std::mutex& mutex_;
    std::condition_variable has_work_;
    ballots queue_;
    ballots unconfirmed_;  // Only the thread uses these.
    clock::time_point silent_since_ = (clock::time_point::max)();
    bool is_closing_ = false;
    std::thread thread_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
