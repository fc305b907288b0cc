#include "contended/contest.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <exception>
#include <latch>
#include <optional>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include <tranca/client.hpp>

#include "contended/player.hpp"
#include "measure/rungs.hpp"
#include "process/at_scope_end.hpp"
#include "process/shared_array.hpp"
#include "process/workers.hpp"
#include "server/server_stats.hpp"

namespace tranca::bench {
namespace {

using steady = std::chrono::steady_clock;

// What one worker has done.
struct score {
    std::uint64_t in_time = 0;
    std::uint64_t all = 0;
    std::uint64_t longest_wait = 0;
    std::uint64_t overlaps = 0;
    histogram wait{};
};

// Where all of them meet.
struct arena {
    const contest& setting;
    const endpoint& where;
    std::string name;
    shared_array<score> scores;
    shared_array<std::atomic<int>> inside;  // how many are in the critical section
};

// How many may be inside.
int permits_of(const contest& setting) {
    return setting.primitive.starts_with("semaphore") ? static_cast<int>(contested_permits) : 1;
}

void play_round(player& lock, score& mine, std::atomic<int>& inside, int permits, const run_control& control) {
    const auto since = steady::now();
    lock.acquire();
    const auto waited = static_cast<std::uint64_t>(std::chrono::nanoseconds(steady::now() - since).count());
    if (inside.fetch_add(1) >= permits) ++mine.overlaps;
    inside.fetch_sub(1);
    lock.release();
    if (!control.stopped()) ++mine.in_time;
    ++mine.all;
    mine.wait.record(waited);
    mine.longest_wait = std::max(mine.longest_wait, waited);
}

void play(player& lock, arena& ground, std::size_t worker, const run_control& control) {
    const int permits = permits_of(ground.setting);
    while (!control.stopped())
        play_round(lock, ground.scores[worker], ground.inside[0], permits, control);
}

std::unique_ptr<player> warm_player(const arena& ground, const client& redis) {
    auto lock = make_player(ground.setting.primitive, redis, ground.name);
    lock->warm_up();
    return lock;
}

void work_alone(arena& ground, int index, run_control& control) {
    const client redis(ground.where);
    const auto lock = warm_player(ground, redis);
    control.arrive();
    play(*lock, ground, static_cast<std::size_t>(index), control);
}

// One thread of several: what it throws is kept until all have ended.
std::exception_ptr work_beside_others(arena& ground, const client& redis, std::size_t index, std::latch& ready,
                                      std::latch& go, const run_control& control) {
    bool counted = false;
    try {
        const auto lock = warm_player(ground, redis);
        ready.count_down();
        counted = true;
        go.wait();
        play(*lock, ground, index, control);
        return nullptr;
    } catch (...) {
        if (!counted) ready.count_down();
        return std::current_exception();
    }
}

void work_in_threads(arena& ground, run_control& control) {
    const client redis(ground.where);
    const auto count = static_cast<std::size_t>(ground.setting.workers);
    std::vector<std::exception_ptr> failures(count);
    std::latch ready(ground.setting.workers), go(1);
    {
        std::vector<std::jthread> threads;
        for (std::size_t i = 0; i < count; ++i)
            threads.emplace_back([&, i] { failures[i] = work_beside_others(ground, redis, i, ready, go, control); });
        ready.wait();
        control.arrive();
        go.count_down();
    }
    for (const auto& each : failures) {
        if (each) std::rethrow_exception(each);
    }
}

contest_result sum_up(const contest& setting, std::span<const score> scores) {
    contest_result found{.setting = setting};
    found.fewest = scores.front().in_time;
    std::uint64_t longest = 0;
    for (const auto& one : scores) {
        found.acquisitions += one.in_time;
        found.fewest = std::min(found.fewest, one.in_time);
        found.most = std::max(found.most, one.in_time);
        found.overlaps += one.overlaps;
        found.wait.merge(one.wait);
        longest = std::max(longest, one.longest_wait);
    }
    found.longest_wait_us = static_cast<double>(longest) / 1e3;
    return found;
}

}  // namespace

contest_result run_contest(const contest& setting, const target& redis, const contest_run& how) {
    const auto& where = redis.usual_route().where;
    arena ground{setting, where, fmt::format("{}contended", redis.prefix()),
                 shared_array<score>(static_cast<std::size_t>(setting.workers)), shared_array<std::atomic<int>>(1)};
    wire counter(where);
    std::optional<server_stats> before;
    worker_plan order;
    order.length = std::chrono::duration<double>(how.seconds);
    order.where = how.workers;
    order.work = [&](int, run_control& control) { work_in_threads(ground, control); };
    if (setting.kind == worker_kind::process) {
        order.size = setting.workers;
        order.work = [&](int index, run_control& control) { work_alone(ground, index, control); };
    }
    order.tick = [&](double elapsed) {
        if (!before) before.emplace(counter);  // as the time begins
        if (how.tick) how.tick(elapsed);
    };
    const at_scope_end clean{[&] {
        clear_key(counter, "lock:" + ground.name);
        clear_key(counter, "semaphore:" + ground.name);
    }};
    const auto seconds = run_workers(order);
    auto found = sum_up(setting, ground.scores.all());
    found.seconds = seconds;
    if (const auto all = found.wait.count(); all > 0 && before)
        found.requests_per_acquire =
            static_cast<double>(server_stats(counter).requests - before->requests) / static_cast<double>(all);
    return found;
}

}  // namespace tranca::bench
