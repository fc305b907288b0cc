// Interleaved: the base of the tests that search all orders, and what the clients of most scenarios do.
//
//     TEST_F(InterleavedMutex, IsHeldByOne) {
//         expect_no_flaw({.name = "mutex, tried", .clients = times(2, try_mutex), .is_free = no_key("lock:thing")});
//     }
#pragma once

#include <sched.h>

#include "interleave/search.hpp"

namespace tranca::interleave {

using namespace std::chrono_literals;

// Longer than any schedule runs: nothing ends but by a choice, and nothing is renewed.
inline constexpr std::chrono::milliseconds long_ttl = 60s;

inline constexpr lease_options long_lease{.ttl = long_ttl, .renew_every = 0ms};

// One attempt.
template <class Primitive>
void hold_if_free(worker& me, const Primitive& primitive, mode how = mode::exclusive,
                  std::vector<std::string> names = {"it"}) {
    auto held = primitive.try_acquire();
    if (held.busy()) return me.is_refused();
    me.holds_and_releases(held, {std::move(names), how});
}

// Waits for it.
template <class Primitive>
void hold_when_free(worker& me, const Primitive& primitive, mode how = mode::exclusive,
                    std::vector<std::string> names = {"it"}) {
    auto held = primitive.try_acquire_for(long_ttl, me.stop());
    if (held.busy()) return me.gives_up();
    me.holds_and_releases(held, {std::move(names), how});
}

[[nodiscard]] inline std::vector<body> times(std::size_t count, const body& what) {
    return std::vector<body>(count, what);
}

[[nodiscard]] inline body twice(const body& what) {
    return [what](worker& me) { what(me), what(me); };
}

[[nodiscard]] inline scenario::free_check no_key(const std::string& name) {
    return [name](testing::raw_client& raw, std::size_t, bool) { return raw.exists(name) == 0; };
}

// Fewer are in this sorted set, without those whose lease has ended. One that waits to upgrade is in it itself.
[[nodiscard]] inline scenario::free_check fewer_than(std::int64_t limit, const std::string& name) {
    return [limit, name](testing::raw_client& raw, std::size_t, bool holds) {
        return raw.must({"ZCOUNT", name, "2", "+inf"}).integer < limit + (holds ? 1 : 0);
    };
}

// For a lock whose only key is "lock:thing".
[[nodiscard]] inline scenario of_a_lock(const std::string& name, std::vector<body> clients, fault_budget faults = {}) {
    return {.name = name,
            .clients = std::move(clients),
            .faults = faults,
            .locks = {"lock:thing"},
            .is_free = no_key("lock:thing")};
}

// As many of every kind as may come together.
constexpr fault_budget any_faults(int together) {
    return {.crashes = together,
            .lost_replies = together,
            .expiries = together,
            .script_flushes = together,
            .timers = together,
            .stops = together,
            .freezes = together,
            .pairs = together,
            .together = together};
}
inline constexpr fault_budget one_fault = any_faults(1);

// But for two replies lost to the same waiter, which pauses then, and the search with it.
inline constexpr fault_budget two_faults = [] {
    auto made = any_faults(2);
    made.lost_replies = 1;
    return made;
}();

// Threads that run one after another are faster on one core: none has to be woken. The same for a server that is started after this.
inline void stay_on_one_core() {
    cpu_set_t all, only;
    if (::sched_getaffinity(0, sizeof all, &all) != 0) return;
    std::vector<std::size_t> cores;
    for (std::size_t core = 0; core < CPU_SETSIZE; ++core)
        if (CPU_ISSET(core, &all)) cores.push_back(core);
    const char* const shard = std::getenv("GTEST_SHARD_INDEX");  // tests that run side by side take one each
    CPU_ZERO(&only);
    CPU_SET(cores.at((shard != nullptr ? std::strtoul(shard, nullptr, 10) : 0) % cores.size()), &only);
    ::sched_setaffinity(0, sizeof only, &only);
}

class Interleaved : public ::testing::Test {
protected:
    // In all orders.
    void expect_no_flaw(const scenario& what) {
        const auto found = explore(server(), what);
        EXPECT_EQ(found.flaw, std::nullopt) << found.schedule;
        EXPECT_TRUE(found.exhausted || std::getenv("TRANCA_INTERLEAVE_REPLAY") != nullptr);
    }

    // In so many orders, drawn at random, of a scenario that has tens of thousands.
    void expect_no_flaw_in_a_sample(const scenario& what, std::uint64_t count = 1'000) {
        const auto found = sample(server(), what, count);
        EXPECT_EQ(found.flaw, std::nullopt) << found.schedule;
    }

    // In one of the orders, and again when that one is repeated.
    void expect_flaw(const scenario& what, const std::string& text) {
        const auto found = explore(server(), what);
        EXPECT_THAT(found.flaw.value_or("none"), ::testing::HasSubstr(text));
        EXPECT_EQ(replay(server(), what, found.schedule).flaw, found.flaw);
    }

    static testing::redis_server& server() {
        static auto& made = (stay_on_one_core(), testing::fresh());
        return made;
    }
};

}  // namespace tranca::interleave
