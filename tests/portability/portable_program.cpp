// Smoke tests for all platforms. The `scenarios` script starts a server and runs them.
//
//     portable_program URL SCENARIO
//     portable_program --list
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <future>
#include <iostream>
#include <map>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <tranca/tranca.hpp>

#define REQUIRE(...) require(static_cast<bool>(__VA_ARGS__), #__VA_ARGS__, __LINE__)

namespace {

using namespace std::chrono_literals;
using steady = std::chrono::steady_clock;
using scenario_table = std::map<std::string, void (*)()>;

constexpr auto generous_timeout = 20s;

// With this TTL nothing expires during a scenario.
constexpr auto long_ttl = 60s;

std::string url;

void require(bool holds, const char* condition, int line) {
    if (holds) return;
    std::cerr << "line " << line << ": " << condition << std::endl;
    std::_Exit(1);  // other threads may be blocked forever
}

bool eventually(const auto& condition) {
    for (const auto deadline = steady::now() + generous_timeout; !condition(); std::this_thread::sleep_for(2ms))
        if (steady::now() > deadline) return false;
    return true;
}

tranca::connection patient_connection() { return tranca::connection{url + "?connect_timeout=20s&command_timeout=20s"}; }

tranca::errc error_of(const auto& call) {
    try {
        static_cast<void>(call());
    } catch (const tranca::error& failure) {
        std::cout << failure.what() << '\n';
        return static_cast<tranca::errc>(failure.code().value());
    }
    throw std::runtime_error{"a call that had to fail has succeeded"};
}

void check_locks() {
    using namespace tranca;
    const auto redis = patient_connection();
    const auto check = [](const tranca::acquirable& lock) {
        auto held = lock.try_acquire();
        REQUIRE(held && held.extend() && lock.try_acquire_for(20ms).empty());
        REQUIRE(held.release() == tranca::release_result::released && !lock.try_acquire().empty());
    };
    check(naive_lock{redis, "1"});
    check(timeout_lock{redis, "2"});
    check(px_lock{redis, "3"});
    check(clock_semaphore{redis, "4", 1});
    check(fair_semaphore{redis, "5", 1});
    check(guarded_semaphore{redis, "6", 1});
    check(atomic_semaphore{redis, "7", 1});
    check(fenced_lock{redis, "8"});
    check(multi_lock{redis, {"9", "10"}});
    check(fifo_lock{redis, "11"});
    check(read_write_lock{redis, "12"}.write());
}

// Waits on another thread and connection, and returns once that waiter is blocked in Redis.
std::future<tranca::guard> join_queue(const tranca::connection& redis) {
    auto waiter = std::async(std::launch::async, [] {
        return tranca::fifo_lock{patient_connection(), "thing", {long_ttl}}.try_acquire_for(generous_timeout);
    });
    REQUIRE(eventually(
        [&] { return redis.command("INFO", "clients").text().find("blocked_clients:1") != std::string::npos; }));
    return waiter;
}

void check_fifo() {
    const auto redis = patient_connection();
    const tranca::fifo_lock lock{redis, "thing", {long_ttl}};
    auto held = lock.acquire();
    const auto first_fence = held.fence().value();
    auto waiter = join_queue(redis);
    held.release();
    REQUIRE(lock.try_acquire().empty());
    const auto next = waiter.get();
    REQUIRE(next && next.fence() > first_fence);
}

void check_readers() {
    const auto redis = patient_connection();
    const tranca::read_write_lock lock{redis, "thing", {long_ttl}};
    auto first = lock.read().try_acquire();
    auto second = lock.read().try_acquire();
    REQUIRE(first && second && lock.write().try_acquire().empty());
    auto writer = join_queue(redis);
    REQUIRE(lock.read().try_acquire().empty());
    first.release();
    second.release();
    const auto writing = writer.get();
    REQUIRE(writing && lock.read().try_acquire().empty());
}

// A quorum of one master suffices to exercise its threads, which are the part that depends on the platform.
void check_redlock() {
    const tranca::quorum masters{std::vector{patient_connection()}};
    const auto lock = tranca::redlock{masters, "thing", {long_ttl}}.fenced();
    auto held = lock.try_acquire_for(generous_timeout);
    REQUIRE(held && held.extend() && lock.try_acquire().empty());
    const auto first_fence = held.fence().value();
    REQUIRE(held.release() == tranca::release_result::released);
    const auto next = lock.try_acquire_for(generous_timeout);
    REQUIRE(next && next.fence() > first_fence);
}

// Two processes run this scenario until the lock has passed between them 20 times.
void check_exclusion() {
    const auto redis = patient_connection();
    const tranca::fenced_lock lock{redis, "thing", {long_ttl}};
    const auto own_number = redis.command("INCR", "processes").integer();
    const auto take_turn = [&] {
        const auto held = lock.acquire();
        REQUIRE(redis.command("INCR", "inside").integer() == 1);
        const auto last_fence = redis.command("GETSET", "fence", held.fence().value()).integer_or(0);
        REQUIRE(static_cast<std::uint64_t>(last_fence) < held.fence());
        const bool has_changed = redis.command("GETSET", "holder", own_number).integer_or(own_number) != own_number;
        const auto changes = redis.command("INCRBY", "changes", has_changed ? 1 : 0).integer();
        REQUIRE(redis.command("DECR", "inside").integer() == 0);
        return changes >= 20;
    };
    REQUIRE(eventually(take_turn));
}

void check_deadline() {
    const tranca::px_lock lock{patient_connection(), "thing", {long_ttl}};
    const auto held = lock.acquire();
    const auto start = steady::now();
    REQUIRE(lock.try_acquire_for(300ms).empty());
    REQUIRE(steady::now() - start >= 300ms && steady::now() - start < generous_timeout);
}

// The server holds the acquire back for longer than the default timeout, and must not keep the lock that it then
// grants.
void check_timeout() {
    const auto admin = patient_connection();
    const tranca::px_lock lock{tranca::connection{url}, "thing", {long_ttl}};
    lock.acquire().release();
    admin.command("CLIENT", "PAUSE", 60'000, "WRITE");
    const auto start = steady::now();
    REQUIRE(error_of([&] { return lock.try_acquire(); }) == tranca::errc::timeout);
    REQUIRE(steady::now() - start >= 2s && steady::now() - start < generous_timeout);
    admin.command("CLIENT", "UNPAUSE");
    REQUIRE(!lock.try_acquire_for(generous_timeout).empty());
}

// The `scenarios` script restarts the server without its data.
void check_restart() {
    const auto redis = patient_connection();
    auto held = tranca::px_lock{redis, "thing", {long_ttl}}.acquire();
    redis.command("CONFIG", "RESETSTAT");
    auto waiter = std::async(std::launch::async, [] {
        return tranca::px_lock{patient_connection(), "thing", {long_ttl}}.try_acquire_for(generous_timeout);
    });
    const auto has_polled_twice = [&] {
        const auto calls = redis.command("INFO", "commandstats").text();
        return calls.find("cmdstat_set:") != std::string::npos &&
               calls.find("cmdstat_set:calls=1,") == std::string::npos;
    };
    REQUIRE(eventually(has_polled_twice));
    REQUIRE(error_of([&] { return redis.command("SHUTDOWN", "NOSAVE"); }) == tranca::errc::connection_lost);
    const auto next = waiter.get();
    REQUIRE(next && !held.extend());
}

void check_renewal() {
    const auto redis = patient_connection();
    std::atomic<bool> is_lost{false};
    const tranca::renewing_guard held{tranca::px_lock{redis, "thing", {3s}}.acquire(),
                                      {.on_lost = [&](const tranca::error&) { is_lost = true; }}};
    const auto first_end = held.safe_until();
    REQUIRE(eventually([&] { return !held || steady::now() > first_end + 1s; }));
    REQUIRE(held && !is_lost && redis.command("DEL", "lock:thing").integer() == 1);
    REQUIRE(eventually([&] { return is_lost.load(); }) && !held);
}

// The threads wait in the connection's queue. They poll so rarely that only a release can wake them in time.
void check_threads() {
    const auto redis = patient_connection();
    const tranca::px_lock lock{redis, "thing", {.ttl = long_ttl, .poll = 500ms, .max_poll = 500ms}};
    std::vector<std::future<void>> workers;
    for (int i = 0; i < 64; ++i)
        workers.push_back(std::async(std::launch::async, [&] {
            for (int round = 0; round < 4; ++round) {
                const auto held = lock.try_acquire_for(generous_timeout);
                REQUIRE(held && redis.command("INCR", "inside").integer() == 1);
                redis.command("DECR", "inside");
            }
        }));
    for (auto& worker : workers)
        worker.get();
}

// The server is down, and the refused connection must not be reported as a timeout.
void check_refused() {
    const auto start = steady::now();
    REQUIRE(error_of([] { return patient_connection().command("PING"); }) == tranca::errc::connect_failed);
    REQUIRE(steady::now() - start < generous_timeout);
}

scenario_table all_scenarios() {
    return {{"dns", check_locks},         {"locks", check_locks},     {"exclusion", check_exclusion},
            {"deadline", check_deadline}, {"timeout", check_timeout}, {"restart", check_restart},
            {"renewal", check_renewal},   {"threads", check_threads}, {"refused", check_refused},
            {"fifo", check_fifo},         {"readers", check_readers}, {"redlock", check_redlock}};
}

}  // namespace

int main(int argc, char** argv) try {
    const auto scenarios = all_scenarios();
    if (argc == 2 && argv[1] == std::string{"--list"}) {
        for (const auto& entry : scenarios)
            std::cout << entry.first << '\n';
        return 0;
    }
    if (argc != 3) throw std::invalid_argument{"usage: portable_program URL SCENARIO"};
    url = argv[1];
    scenarios.at(argv[2])();
    return 0;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return 1;
}
