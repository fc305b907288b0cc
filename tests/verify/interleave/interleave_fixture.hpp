// The fixture of the interleaving tests, and the client code that most scenarios share.
//
//     TEST_F(InterleavedPrimitive, IsHeldByOne) {
//         expect_no_violation({.name = "px_lock", .clients = times(2, try_px_lock), .is_free = no_key("lock:thing")});
//     }
#pragma once

#include <fcntl.h>
#include <sched.h>

#include "verify/interleave/search.hpp"
#include "verify/replay_command.hpp"

namespace tranca::interleave {

using namespace std::chrono_literals;

// A TTL that ends only if the schedule lets it expire.
inline constexpr std::chrono::milliseconds long_ttl = 60s;

// A timeout that never expires within a schedule.
inline constexpr std::chrono::milliseconds long_wait = 10min;

// Makes a single attempt to acquire the lock.
template <class Primitive>
void hold_if_free(worker& self, const Primitive& primitive, mode how = mode::exclusive,
                  std::vector<std::string> names = {"it"}) {
    auto held = primitive.try_acquire();
    if (held.empty()) return self.record_busy();
    self.holds_and_releases(held, {std::move(names), how});
}

// Waits until the lock is acquired.
template <class Primitive>
void hold_when_free(worker& self, const Primitive& primitive, mode how = mode::exclusive,
                    std::vector<std::string> names = {"it"}) {
    auto held = primitive.try_acquire_for(long_wait, self.stop());
    if (held.empty()) return self.gives_up();
    self.holds_and_releases(held, {std::move(names), how});
}

[[nodiscard]] inline std::vector<body> times(std::size_t count, const body& work) {
    return std::vector<body>(count, work);
}

[[nodiscard]] inline scenario::free_check no_key(const std::string& name) {
    return [name](testing::raw_client& raw, std::size_t) { return raw.exists(name) == 0; };
}

// Returns the members of a sorted set of holders whose leases have not expired.
[[nodiscard]] inline std::vector<testing::redis_value> live_holders(testing::raw_client& raw, const std::string& name) {
    return raw.checked_command({"ZRANGEBYSCORE", name, std::to_string(server_time_ms), "+inf"}).items;
}

// Returns a scenario for a lock whose only key is "lock:thing".
[[nodiscard]] inline scenario lock_scenario(const std::string& name, std::vector<body> clients,
                                            fault_budget faults = {}) {
    return {.name = name,
            .clients = std::move(clients),
            .faults = faults,
            .locks = {"lock:thing"},
            .is_free = no_key("lock:thing")};
}

[[nodiscard]] inline fault_budget any_faults(int count) {
    fault_budget result{.count = count};
    for (auto kind = static_cast<int>(action::lost_reply); kind <= static_cast<int>(action::expiry); ++kind)
        result.kinds.push_back(static_cast<action>(kind));
    return result;
}
inline const fault_budget one_fault = any_faults(1), two_faults = any_faults(2), four_faults = any_faults(4);

// Pins this process and any server started later to one CPU. Only one thread runs at a time, so this avoids the cost
// of waking another CPU.
inline void pin_to_one_cpu() {
    cpu_set_t allowed, only;
    if (::sched_getaffinity(0, sizeof allowed, &allowed) != 0) return;
    std::vector<std::size_t> cpus;
    for (std::size_t cpu = 0; cpu < CPU_SETSIZE; ++cpu)
        if (CPU_ISSET(cpu, &allowed)) cpus.push_back(cpu);
    const char* const shard = std::getenv("GTEST_SHARD_INDEX");  // spreads the shards over the CPUs
    CPU_ZERO(&only);
    CPU_SET(cpus.at((shard != nullptr ? std::strtoul(shard, nullptr, 10) : 0) % cpus.size()), &only);
    ::sched_setaffinity(0, sizeof only, &only);
}

[[nodiscard]] inline std::unique_ptr<testing::redis_server> start_server_with_frozen_clock() {
    // LD_PRELOAD cannot handle a path with spaces, so the server finds the library through our descriptor.
    const testing::unique_fd library{::open(TRANCA_FROZEN_CLOCK, O_RDONLY | O_CLOEXEC)};
    const auto path = "/proc/" + std::to_string(::getpid()) + "/fd/" + std::to_string(library.get());
    ::setenv("LD_PRELOAD", path.c_str(), 1);
    auto server = std::make_unique<testing::redis_server>();
    ::unsetenv("LD_PRELOAD");
    if (std::stoll(server->checked_command({"TIME"})[0].text) != server_time_ms / 1'000)
        throw std::runtime_error{"the server's clock is running despite LD_PRELOAD=" TRANCA_FROZEN_CLOCK};
    return server;
}

// Returns the shell commands that repeat the current test and, if one is given, a single schedule of it.
[[nodiscard]] inline std::string how_to_replay(const std::string& schedule = {}) {
    const auto& test = *::testing::UnitTest::GetInstance()->current_test_info();
    const auto command = "TRANCA_TEST_SEED=" + std::to_string(testing::seed()) + " " + testing::this_program_command() +
                         " --gtest_filter=" + test.test_suite_name() + "." + test.name();
    auto lines = "replay the test: " + command;
    if (!schedule.empty())
        lines += "\nreplay the schedule: TRANCA_INTERLEAVE_REPLAY=" + testing::shell_quoted(schedule) + " " + command;
    return lines;
}

class Interleaved : public ::testing::Test {
protected:
    // Checks every schedule.
    void expect_no_violation(const scenario& setup) {
        const auto result = explore(server(), setup);
        EXPECT_EQ(result.violation, std::nullopt) << how_to_replay(result.schedule);
        EXPECT_TRUE(result.exhausted || std::getenv("TRANCA_INTERLEAVE_REPLAY") != nullptr) << how_to_replay();
    }

    // Checks `count` random schedules of a scenario that is too large to search exhaustively.
    void expect_no_violation_in_a_sample(const scenario& setup, std::uint64_t count = 500) {
        const auto result = sample(server(), setup, count);
        EXPECT_EQ(result.violation, std::nullopt) << how_to_replay(result.schedule);
    }

    // Expects that some schedule has the violation, and that replaying it gives the same result.
    void expect_violation(const scenario& setup, const std::string& text) {
        const auto result = explore(server(), setup);
        EXPECT_THAT(result.violation.value_or("none"), ::testing::HasSubstr(text)) << how_to_replay();
        EXPECT_EQ(replay(server(), setup, result.schedule).violation, result.violation)
            << how_to_replay(result.schedule);
    }

    // Expects that the clients hold the lock in the given order, such as "ACB", in this schedule.
    void expect_holders(const scenario& setup, const std::string& schedule, const std::string& letters) {
        const auto result = replay(server(), setup, schedule);
        EXPECT_THAT(text(result.schedule), ::testing::StartsWith(schedule)) << how_to_replay();
        EXPECT_EQ(result.violation, std::nullopt) << result.picture << how_to_replay();
        EXPECT_EQ(result.holders, letters) << result.picture << how_to_replay();
    }

    static testing::redis_server& server() {
        static const auto instance = (pin_to_one_cpu(), start_server_with_frozen_clock());
        return *instance;
    }
};

}  // namespace tranca::interleave
