#pragma once

#include <algorithm>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

#include <tranca/detail/quorum/link_policy.hpp>
#include <tranca/detail/session/session.hpp>
#include <tranca/detail/system/threads.hpp>
#include <tranca/detail/util/scope_exit.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// The thread that talks to one master. It sends the pipelines that its link_policy composes, one at a time, so that a
/// release runs after its claim however far this master lags, unless the claim has timed out. The caller of any member
/// but the destructor must hold the mutex that was passed to the constructor.
class master_link {
public:
    master_link(session& redis, std::size_t index, std::mutex& mutex)
        : redis_(redis),
          mutex_(mutex),
          policy_(index),
          thread_(os::start_thread_without_signals([this] { serve(); })) {}

    ~master_link() { thread_.join(); }

    /// Tells the thread to exit once it has sent all queued requests, or a pipeline has failed. The queue still
    /// matters, because it may contain releases whose callers returned as soon as the faster masters had answered.
    void close() noexcept {
        is_closing_ = true;
        has_work_.notify_one();
    }

    void post(const std::shared_ptr<ballot>& next) {
        policy_.post(next);
        has_work_.notify_one();
    }

    /// Returns since when this master has been silent or rejecting, which is the start of the first pipeline after the
    /// last accepted one. A pipeline in flight counts too. If there is no such pipeline, returns the maximum time.
    [[nodiscard]] clock::time_point failing_since() const noexcept { return failing_since_; }

    /// Returns how long the last accepted pipeline has taken, or the largest duration if there has been none.
    [[nodiscard]] clock::duration round_trip() const noexcept { return round_trip_; }

private:
    void serve() noexcept {
        std::unique_lock lock{mutex_};
        for (;;) {
            has_work_.wait(lock, [this] { return is_closing_ || policy_.next_send(); });
            const auto due = policy_.next_send();
            if (!due) return;
            if (clock::now() < *due) {
                // If the master is healthy, only a repeated restore can be due later, and closing does not wait for it.
                if (is_closing_ && policy_.is_accepting()) return;
                has_work_.wait_until(lock, *due);
                continue;
            }
            send_pipeline(lock);
            if (is_closing_ && !policy_.is_accepting()) return;
        }
    }

    void send_pipeline(std::unique_lock<std::mutex>& lock) noexcept {
        const auto start = clock::now();
        ballots sent;
        try {
            sent = policy_.take_pipeline(start);
            if (sent.empty()) return;
            failing_since_ = (std::min)(failing_since_, start);
            const auto replies = run_unlocked(sent, lock);
            policy_.on_replies(sent, replies, clock::now());
        } catch (const error& failure) {
            policy_.on_silence(sent, failure, clock::now());
        } catch (...) {
            // Probably out of memory, so the votes are recorded as failed without an error object.
            policy_.on_silence(sent, std::nullopt, clock::now());
        }
        if (!policy_.is_accepting()) return;
        failing_since_ = (clock::time_point::max)();
        round_trip_ = clock::now() - start;
    }

    std::vector<reply> run_unlocked(const ballots& sent, std::unique_lock<std::mutex>& lock) const {
        lock.unlock();
        const scope_exit relock{[&] { lock.lock(); }};
        std::vector<command_words> commands;
        for (const auto& each : sent)
            commands.push_back(words_of(each->request.command));
        return redis_.pipeline(commands);
    }

    session& redis_;
    std::mutex& mutex_;
    std::condition_variable has_work_;
    link_policy policy_;
    clock::time_point failing_since_ = (clock::time_point::max)();
    clock::duration round_trip_ = (clock::duration::max)();
    bool is_closing_ = false;
    std::thread thread_;
};

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
