#include "verify/faults/managed/availability.hpp"

#include <fmt/format.h>

namespace tranca::testing {
namespace {

// Ends on a multiple of 100 ms, because the virtual clock is much cheaper if threads wake up together.
void sleep_for_about(milliseconds pause) {
    const auto end = steady::now() + pause;
    std::this_thread::sleep_until(end - end.time_since_epoch() % 100ms);
}

// Names are never reused, because a failed acquire may leave its lock behind.
mutex free_lock(const client& redis) {
    static std::atomic<int> serial{0};
    return mutex{redis, fmt::format("{}{}", availability_checker::hash_tag, ++serial)};
}

void keep_trying(const std::stop_token& stop, const mutex& lock) {
    while (!stop.stop_requested()) {
        try {
            static_cast<void>(lock.try_acquire());
        } catch (const error&) {
            // The lock is expected to be unavailable.
        }
        sleep_for_about(500ms);
    }
}

}  // namespace

availability_checker::availability_checker(const std::vector<std::string>& urls) {
    for (const auto& url : urls) {
        // The two long pauses exceed the polling interval for sentinels (1 s), and that for DNS and Cluster (5 s).
        const auto with_short_timeout = url + "?command_timeout=200ms";
        add_probe(with_short_timeout, 100ms, 0ms);
        add_probe(with_short_timeout, 1'700ms, 0ms);
        add_probe(url, 1'700ms, 50ms);
        add_probe(url, 6'100ms, 0ms);
    }
}

void availability_checker::add_probe(const std::string& url, milliseconds pause, milliseconds wait) {
    client redis{url};
    const auto held = free_lock(redis).try_acquire_for(generous_timeout);
    if (!held) throw std::runtime_error{"cannot acquire a lock before the fault"};
    probes_.push_back(
        {fmt::format("{}, pause {} ms, wait {} ms", url, pause.count(), wait.count()), std::move(redis), pause, wait});
}

std::vector<std::string> availability_checker::run_for(milliseconds span, const std::string& unavailable_lock) {
    std::vector<std::jthread> failing_threads;
    std::vector<std::future<std::string>> results;
    for (const auto& each : probes_) {
        if (!unavailable_lock.empty()) failing_threads.emplace_back(keep_trying, mutex{each.redis, unavailable_lock});
        results.push_back(std::async(std::launch::async, &probe::run_for, &each, span));
    }
    std::vector<std::string> violations;
    for (auto& result : results) {
        auto violation = result.get();
        if (!violation.empty()) violations.push_back(std::move(violation));
    }
    std::ranges::for_each(failing_threads, &std::jthread::request_stop);
    return violations;
}

std::string availability_checker::probe::run_for(milliseconds span) const {
    const deadline end{span};
    std::vector<std::string> problems;
    int attempts = 0;
    for (; end.remaining() > pause; ++attempts) {
        sleep_for_about(pause);
        auto problem = acquire_once();
        if (!problem.empty()) problems.push_back(std::move(problem));
    }
    if (attempts == 0) return description + ": nothing to check";
    if (problems.empty()) return {};
    return fmt::format("{}: {} of {} acquires, of which the first {}", description, problems.size(), attempts,
                       problems.front());
}

std::string availability_checker::probe::acquire_once() const try {
    const auto lock = free_lock(redis);
    const stopwatch since_start;
    const auto held = wait > 0ms ? lock.try_acquire_for(wait) : lock.try_acquire();
    const auto elapsed = since_start.elapsed_ms();
    if (!held) return "failed: a free lock was reported as busy";
    return elapsed > max_acquire_time ? fmt::format("took {} ms", elapsed.count()) : "";
} catch (const error& failure) {
    return fmt::format("failed: {}", failure.what());
}

}  // namespace tranca::testing
