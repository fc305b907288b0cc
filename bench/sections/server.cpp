// What each operation costs the server, in instructions of redis-server. They do not depend on the machine or its load.
// Redis runs commands on one core, so they limit how often a lock can be taken by all clients together.

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include <tranca/client.hpp>
#include <tranca/events.hpp>
#include <tranca/mutex.hpp>
#include <tranca/semaphore.hpp>

#include "measure/rungs.hpp"
#include "process/interrupt.hpp"
#include "process/shared_array.hpp"
#include "process/workers.hpp"
#include "report/numbers.hpp"
#include "sections/section.hpp"
#include "server/private_server.hpp"
#include "server/server_stats.hpp"

namespace tranca::bench {
namespace {

using namespace std::chrono_literals;

constexpr int cycles = 300;
constexpr const char* baseline = "SET NX PX and compare-and-delete, by hand";

/// For one operation.
struct server_cost {
    double instructions = 0;
    double commands = 0;
    double bytes = 0;
};

/// Reads and resets the count of a server under callgrind.
class instruction_counter {
public:
    explicit instruction_counter(const private_server& server) : pid_(server.pid()), folder_(server.count_folder()) {}

    void reset() const { control("-z"); }

    [[nodiscard]] double read() {
        control("-d");
        for (const auto end = clock::now() + 10s; clock::now() < end; std::this_thread::sleep_for(20ms)) {
            for (const auto& entry : std::filesystem::directory_iterator(folder_)) {
                std::ifstream file(entry.path());
                for (std::string line; std::getline(file, line);) {
                    if (!line.starts_with("totals: ")) continue;
                    std::filesystem::remove(entry.path());  // the next one has another name
                    return std::stod(line.substr(8));
                }
            }
        }
        throw std::runtime_error("callgrind has written nothing");
    }

private:
    void control(const char* what) const {
        const auto command = fmt::format("callgrind_control {} {} >/dev/null 2>&1", what, pid_);
        if (std::system(command.c_str()) != 0) throw std::runtime_error("failed: " + command);
    }

    pid_t pid_;
    std::filesystem::path folder_;
};

/// Measures one operation after another, in a process of its own.
class server_meter {
public:
    explicit server_meter(const private_server& server) : redis_(server.over_unix()), counter_(server) {}

    /// `work` returns how many operations it has done.
    [[nodiscard]] server_cost measure_all(const std::function<std::uint64_t()>& work) {
        const server_stats before(redis_);
        counter_.reset();
        const auto count = static_cast<double>(work());
        const auto instructions = counter_.read();
        const server_stats after(redis_);
        return {instructions / count, static_cast<double>(after.commands - before.commands - 1) / count,
                static_cast<double>(after.bytes - before.bytes) / count};
    }

    [[nodiscard]] server_cost measure(const cycle& one) {
        for (int i = 0; i < 10; ++i)  // connects, and loads the scripts
            one();
        return measure_all([&]() -> std::uint64_t {
            for (int i = 0; i < cycles; ++i)
                one();
            return cycles;
        });
    }

private:
    wire redis_;
    instruction_counter counter_;
};

struct server_case {
    const char* name;
    std::function<server_cost(server_meter&, const endpoint&)> measure;
};

// Of many mutexes, which are renewed together.
server_cost cost_of_renewal(server_meter& meter, const endpoint& where) {
    const auto numbers = std::make_shared<counters>();
    const client redis(where, {.sink = numbers});
    std::vector<guard> held;
    for (int i = 0; i < cycles; ++i)
        held.push_back(mutex(redis, fmt::format("renewed:{}", i), {.lease = {.renew_every = 1s}}).acquire());
    return meter.measure_all([&] {
        const auto before = numbers->count(event::kind::renewed);
        std::this_thread::sleep_for(3s);
        return std::max<std::uint64_t>(numbers->count(event::kind::renewed) - before, 1);
    });
}

// The holder has a client of its own: among the threads of one client a refusal needs no server.
server_cost cost_of_refusal(server_meter& meter, const endpoint& where,
                            const std::function<acquirable(const client&)>& make) {
    const client theirs(where), ours(where);
    const guard held = make(theirs).acquire();
    const auto wanted = make(ours);
    return meter.measure([&] {
        if (!wanted.try_acquire().busy()) throw std::runtime_error("granted, though it is taken");
    });
}

server_case cycle_of(const char* name, const rung& what) {
    return {name, [&what](server_meter& meter, const endpoint& where) {
                const client redis(where);
                return meter.measure(what.by_library(redis, std::string(what.name), 5));
            }};
}

std::vector<server_case> cases() {
    return {{baseline,
             [](server_meter& meter, const endpoint& where) {
                 wire redis(where);
                 hand_written hand(redis);
                 return meter.measure(mutex_rungs()[0].by_hand(hand, "cost", 5));
             }},
            cycle_of("mutex, with a fence", mutex_rungs()[0]),
            cycle_of("mutex, without a fence", mutex_rungs()[1]),
            {"mutex, refused",
             [](server_meter& meter, const endpoint& where) {
                 return cost_of_refusal(meter, where, [](const client& redis) { return mutex(redis, "refused"); });
             }},
            {"mutex, one renewal of many", cost_of_renewal},
            cycle_of("semaphore", semaphore_rung()),
            {"semaphore, refused",
             [](server_meter& meter, const endpoint& where) {
                 return cost_of_refusal(meter, where,
                                        [](const client& redis) { return semaphore(redis, "refused", 1); });
             }},
            cycle_of("shared_mutex, writer", shared_rungs()[0]),
            cycle_of("shared_mutex, reader", shared_rungs()[1])};
}

class server_section final : public section {
public:
    std::string_view name() const override { return "server"; }
    std::string_view summary() const override {
        return "instructions of redis-server for each operation; needs valgrind";
    }

    void run(const stage& where, section_result& found) override {
        found.tables = {
            {"What an operation costs the server",
             {{"acquire and release", true, ""},
              {"ratio", false, ""},
              {"instructions", false, ""},
              {"commands", false, ""},
              {"bytes", false, ""}},
             {},
             {"instructions: of redis-server, counted by valgrind. commands: with those that scripts call. bytes: sent "
              "to the server."}}};
        if (std::system("command -v valgrind callgrind_control >/dev/null 2>&1") != 0) {
            found.tables.front().notes = {"Left out: valgrind is not installed."};
            found.rows.push_back({{"skipped", "valgrind is not installed"}});
            return;
        }
        const auto server = private_server::counted();
        double unit = 0;
        for (const auto& one : cases()) {
            if (interrupt::requested()) return;
            where.status.begin("server: " + std::string(one.name), 3);
            shared_array<server_cost> cost(1);
            const auto work = [&](int, run_control& control) {
                control.arrive();
                server_meter meter(server);
                cost[0] = one.measure(meter, server.over_unix());
            };
            if (!where.measures(found, [&] {
                    run_workers({.size = 1, .length = {}, .work = work, .where = {}, .tick = [&](double elapsed) {
                                     where.status.tick(elapsed);
                                 }});
                }))
                continue;
            if (unit == 0) unit = cost[0].instructions;
            record(one.name, cost[0], cost[0].instructions / unit, found);
        }
    }

private:
    static void record(const char* name, const server_cost& cost, double ratio, section_result& found) {
        found.rows.push_back({{"operation", name},
                              {"instructions", cost.instructions},
                              {"ratio", ratio},
                              {"commands", cost.commands},
                              {"bytes", cost.bytes}});
        found.tables.front().rows.push_back({name, fmt::format("{:.2f}", ratio),
                                             with_commas(static_cast<std::uint64_t>(cost.instructions)),
                                             fmt::format("{:.1f}", cost.commands), fmt::format("{:.0f}", cost.bytes)});
    }
};

const enlisted<server_section> server_is_enlisted{25};

}  // namespace
}  // namespace tranca::bench
