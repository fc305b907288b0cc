#include "verify/faults/workload.hpp"

#include <algorithm>
#include <array>
#include <span>
#include <stdexcept>
#include <utility>

#include "verify/faults/history.hpp"

namespace tranca::faults_test {

using namespace std::chrono_literals;

workload::workload(workload_settings settings) : settings_{std::move(settings)} {
    for (const auto& url : settings_.urls)
        clients_.emplace_back(url + "?command_timeout=300ms&connect_timeout=300ms");
    // Every other client is renewed in the background; the others call extend(), or do not.
    lease_ = {.ttl = settings_.ttl};
    if (settings_.client % 2 == 0) lease_.renew_every = 0ms;
    if (settings_.kind == "quorum")
        quorum_.emplace(std::span<const client>{clients_}, "thing",
                        quorum_options{.lease = lease_, .time_limit = 60ms});
}

turn workload::next(std::mt19937_64& random) const {
    auto kind = settings_.kind;
    std::string name = settings_.pace == pace::brief ? "thing-" + std::to_string(now() / (25 * per_ms)) : "thing";
    if (kind == "mixed") {
        constexpr std::array kinds{"mutex", "fair", "semaphore", "numbered", "shared", "multi"};
        name = kind = kinds[random() % kinds.size()];
    }
    if (kind == "mutex" || kind == "fair") {
        const auto order = kind == "fair" ? fairness::on : fairness::off;
        return {{name}, mutex{redis(), name, {.lease = lease_, .fairness = order}}};
    }
    if (kind == "semaphore" || kind == "numbered") {
        const semaphore calls{redis(), name, settings_.limit, {.lease = lease_, .numbered = kind == "numbered"}};
        const std::int64_t permits = settings_.pace == pace::dense && settings_.limit > 2 && random() % 8 == 0 ? 2 : 1;
        return {{name}, calls.weighted(permits), permits};
    }
    if (kind == "shared") {
        const shared_mutex lock{redis(), name, {.lease = lease_}};
        if (random() % 3 == 0) return {{name}, lock, 0, lock};
        return {{name}, lock.shared(), 0, lock, true};
    }
    if (kind == "multi") {  // one or two of three names in any order; a single one by a mutex
        std::vector<std::string> names{"a", "b", "c"};
        std::ranges::shuffle(names, random);
        names.resize(1 + random() % 2);
        if (names.size() == 1) return {names, mutex{redis(), names.front(), {.lease = lease_}}};
        return {names, multi_mutex{redis(), std::span<const std::string>{names}, {.lease = lease_}}};
    }
    if (kind == "quorum") return {{name}, *quorum_};
    if (kind == "naive") return {{name}, ladder::naive_lock{redis(), name}};
    if (kind == "px") return {{name}, ladder::px_lock{redis(), name, {.lease = {.ttl = settings_.ttl}}}};
    if (kind == "guarded_semaphore")
        return {{name},
                ladder::guarded_semaphore{
                    redis(), name, settings_.limit, {.lease = {.ttl = settings_.ttl}, .helper_ttl = 300ms}},
                1};
    if (kind != "clock_semaphore") throw std::runtime_error{"no kind: " + kind};
    // Its wall clock is ahead by 300 ms for each client, or behind.
    const milliseconds skew = (settings_.client % 2 == 0 ? 300ms : -300ms) * settings_.client;
    const auto wall_clock = [skew] { return std::chrono::system_clock::now() + skew; };
    return {
        {name},
        ladder::clock_semaphore{redis(), name, settings_.limit, {.lease = {.ttl = settings_.ttl}, .now = wall_clock}},
        1};
}

}  // namespace tranca::faults_test
