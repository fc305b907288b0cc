// Runs eight threads, each with its own client, that compete for one lock while a test disrupts the servers.
//
//     contenders all{[&](const client& own) { return mutex{own, "thing"}.try_acquire_for(60s); }, {url}};
//     EXPECT_TRUE(all.wait_for_progress());
//     server.sigkill();
//     EXPECT_TRUE(all.wait_for_progress());
//     all.finish();
//     EXPECT_EQ(all.overlaps(), 0u);
//
// A hold is recorded from the first to the last moment at which its guard was seen to be valid, so a reported overlap
// is never a false positive.
#pragma once

#include <tranca/detail/protocol/fence.hpp>

namespace tranca::testing {

struct hold {
    clock::time_point requested{};  // Taken just before the acquire call.
    clock::time_point first{};
    clock::time_point last{};
    std::uint64_t fence = 0;
};

class contenders {
public:
    static constexpr std::size_t size = 8;
    static constexpr milliseconds progress_timeout{60'000};  // Long enough for a failover on a busy machine.
    using acquire_function = std::function<guard(const client&)>;

    /// Assigns `urls` to the clients round-robin. An acquire that fails with `may_fail` is retried and not reported.
    contenders(acquire_function acquire, std::vector<std::string> urls, std::optional<errc> may_fail = {})
        : acquire_(std::move(acquire)), urls_(std::move(urls)), may_fail_(may_fail) {
        for (std::size_t worker = 0; worker < size; ++worker)
            threads_.emplace_back([this, worker] { work(worker); });
    }
    ~contenders() { stop_ = true; }
    contenders(const contenders&) = delete;
    contenders& operator=(const contenders&) = delete;

    /// Waits until every thread has held the lock two more times, because one hold may already have been in progress.
    [[nodiscard]] bool wait_for_progress() const {
        std::array<std::uint64_t, size> before{};
        std::copy(done_.begin(), done_.end(), before.begin());
        return eventually(progress_timeout, [&] {
            return std::equal(done_.begin(), done_.end(), before.begin(),
                              [](std::uint64_t now, std::uint64_t then) { return now >= then + 2; });
        });
    }

    /// While this is on, holders keep the lock for as long as their guards are valid.
    void keep_holding(bool on) { keep_holding_ = on; }
    [[nodiscard]] std::size_t holder_count() const { return holder_count_; }

    /// Stops the threads, and checks that no acquire failed and that the fencing tokens increased.
    void finish() {
        stop_ = true;
        threads_.clear();
        std::ranges::sort(holds_, {}, &hold::first);
        std::cout << "    " << holds_.size() << " holds, " << overlaps() << " overlaps\n";
        EXPECT_THAT(failures_, IsEmpty());
        EXPECT_EQ(fences_out_of_order(), 0u);
    }

    /// Returns the number of holds that began before another one had ended. Call finish() first.
    [[nodiscard]] std::size_t overlaps() const {
        std::vector<recorded_hold> recorded;
        for (const auto& held : holds_)
            recorded.push_back({held.first.time_since_epoch().count(), held.last.time_since_epoch().count() + 1});
        return find_conflicts(recorded).size();
    }

private:
    // Counts the holds whose fencing token does not exceed that of every hold that began before it was requested.
    // If two masters granted the lock concurrently, the check tolerates their clock skew, which can reach several
    // milliseconds on a busy machine.
    [[nodiscard]] std::size_t fences_out_of_order() const {
        auto by_request_time = holds_;
        std::ranges::sort(by_request_time, {}, &hold::requested);
        std::size_t found = 0;
        const auto skew_tolerance =
            overlaps() == 0 ? 0 : 20 * detail::grants_per_millisecond * detail::fences_per_grant;
        std::uint64_t largest = 0;
        auto earlier = holds_.begin();
        for (const auto& one : by_request_time) {
            for (; earlier != holds_.end() && earlier->first < one.requested; ++earlier)
                largest = std::max(largest, earlier->fence);
            if (largest > 0 && one.fence + skew_tolerance <= largest) ++found;
        }
        return found;
    }

    void work(std::size_t worker) {
        const client own{urls_[worker % urls_.size()]};
        while (!stop_) {
            hold current{.requested = clock::now()};
            guard held;
            const auto failure = thrown_by([&] { held = acquire_(own); });
            if (failure && failure->reason() == may_fail_) continue;
            if (failure || held.empty()) {
                const std::lock_guard lock{mutex_};
                failures_.emplace_back(failure ? failure->what() : "the acquire timed out");
                continue;
            }
            current.fence = held.fence().value_or(0);
            current.first = clock::now();
            ++holder_count_;
            for (auto now = current.first; held && (keep_holding_ || now < current.first + milliseconds{3});
                 now = clock::now()) {
                current.last = now;
                std::this_thread::sleep_for(milliseconds{1});
            }
            --holder_count_;
            held.release();
            ++done_[worker];
            if (current.last < current.first) continue;  // The guard was never seen to be valid.
            const std::lock_guard lock{mutex_};
            holds_.push_back(current);
        }
    }

    const acquire_function acquire_;
    const std::vector<std::string> urls_;
    const std::optional<errc> may_fail_;
    std::array<std::atomic<std::uint64_t>, size> done_{};
    std::atomic<std::size_t> holder_count_{0};
    std::atomic<bool> stop_{false};
    std::atomic<bool> keep_holding_{false};
    std::mutex mutex_;
    std::vector<std::string> failures_;
    std::vector<hold> holds_;
    std::vector<std::jthread> threads_;
};

}  // namespace tranca::testing
