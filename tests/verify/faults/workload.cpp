#include "verify/faults/workload.hpp"

#include <unistd.h>

#include <algorithm>
#include <span>
#include <stdexcept>
#include <utility>

#include "verify/faults/history.hpp"

namespace tranca::faults_test {

using namespace std::chrono_literals;

template <class Lock>
static first_lock share(const Lock& lock) {
    return std::make_shared<Lock>(lock);
}

workload::workload(workload_settings settings, const client_options& options) : settings_{std::move(settings)} {
    const auto timeout = std::to_string(settings_.command_timeout.count()) + "ms";
    for (const auto& url : settings_.urls)
        clients_.emplace_back(url + "?command_timeout=" + timeout + "&connect_timeout=" + timeout, options);
    // Only every other client renews its leases in the background.
    lease_ = {.ttl = settings_.ttl};
    if (settings_.client % 2 == 0) lease_.renew_every = 0ms;
    if (settings_.kind == "quorum" && settings_.pace != pace::steady)
        quorum_.emplace(std::span<const client>{clients_}, "thing",
                        quorum_options{LEASE_FIELDS(lease_), .time_limit = settings_.time_limit});
}

const tranca::connection& workload::core_connection() const {
    const auto& where = redis().where();
    const tranca::connection_options options{.host = where.host,
                                             .port = where.port,
                                             .unix_socket = where.path,
                                             .connect_timeout = where.connect_timeout,
                                             .command_timeout = where.command_timeout};
    const std::lock_guard lock{connection_mutex_};
    if (!connection_) connection_.emplace(options);
    return *connection_;
}

std::vector<std::string> workload::kinds() const {
    if (settings_.kind != "mixed") return {settings_.kind};
    std::vector<std::string> all{"mutex", "fair", "semaphore", "numbered", "shared", "multi"};
    if (clients_.size() > 1) all.emplace_back("quorum");
    return all;
}

turn workload::next(std::mt19937_64& random, std::int64_t thread) const {
    const bool is_steady = settings_.pace == pace::steady;
    const auto choices = kinds();
    const auto& kind = choices[(is_steady ? static_cast<std::size_t>(thread) : random()) % choices.size()];
    std::string name = settings_.pace == pace::brief ? "thing-" + std::to_string(now() / (25 * per_ms)) : "thing";
    if (settings_.kind == "mixed") name = kind;
    if (thread >= settings_.threads) name = kind + "_of_" + std::to_string(::getpid()) + "_" + std::to_string(thread);
    const auto lease = is_steady ? random_lease(random) : lease_;
    auto result = make_turn(kind, name, lease, random);
    result.lease = lease;
    return result;
}

// Half of the leases have identical options, because a mutex is handed over locally only between such threads.
lease_options workload::random_lease(std::mt19937_64& random) const {
    lease_options lease{.ttl = settings_.ttl};
    if (random() % 2 == 0) return lease;
    lease.ttl = settings_.ttl * static_cast<int>(75 + random() % 26) / 100;
    switch (random() % 4) {
    case 0: lease.renew_every = 0ms; break;
    case 1: lease.renew_every = lease.ttl / 5; break;
    case 2: lease.max_hold = lease.ttl / 2; break;
    default: break;
    }
    return lease;
}

turn workload::make_turn(const std::string& kind, const std::string& name, const lease_options& lease,
                         std::mt19937_64& random) const {
    const bool is_steady = settings_.pace == pace::steady;
    if (kind == "mutex" || kind == "fair") {
        const auto order = kind == "fair" || (is_steady && random() % 8 == 0) ? fairness::strict : fairness::bounded;
        return {{name}, mutex{redis(), name, {LEASE_FIELDS(lease), .fairness = order}}};
    }
    if (kind == "semaphore" || kind == "numbered") {
        const semaphore calls{redis(), name, settings_.limit, {LEASE_FIELDS(lease), .numbered = kind == "numbered"}};
        const std::int64_t permits =
            (settings_.pace == pace::dense || is_steady) && settings_.limit > 2 && random() % 8 == 0 ? 2 : 1;
        return {{name}, calls.weighted(permits), permits};
    }
    if (kind == "shared") {
        const shared_mutex lock{redis(), name, {LEASE_FIELDS(lease)}};
        if (random() % 3 == 0) return {{name}, lock, 0, lock};
        return {{name}, lock.shared(), 0, lock, true};
    }
    if (kind == "multi" || kind == "multi_lock") {  // one or two of three names, in random order
        std::vector<std::string> names{name + ".a", name + ".b", name + ".c"};
        std::ranges::shuffle(names, random);
        names.resize(1 + random() % 2);
        if (kind == "multi_lock") return {names, share(tranca::multi_lock{core_connection(), names, {settings_.ttl}})};
        if (names.size() == 1) return {names, mutex{redis(), names.front(), {LEASE_FIELDS(lease)}}};
        return {names, multi_mutex{redis(), std::span<const std::string>{names}, {LEASE_FIELDS(lease)}}};
    }
    if (kind == "quorum" && quorum_) return {{name}, *quorum_};
    if (kind == "quorum")
        return {
            {name},
            quorum_mutex{
                std::span<const client>{clients_}, name, {LEASE_FIELDS(lease), .time_limit = settings_.time_limit}}};
    if (kind == "px") return {{name}, share(tranca::px_lock{core_connection(), name, {.ttl = settings_.ttl}})};
    if (kind == "fenced") return {{name}, share(tranca::fenced_lock{core_connection(), name, {settings_.ttl}})};
    if (kind == "atomic_semaphore") {
        const tranca::atomic_semaphore calls{core_connection(), name, settings_.limit, {settings_.ttl}};
        return {{name}, share(calls), 1};
    }
    if (kind == "guarded_semaphore")
        return {{name},
                share(tranca::guarded_semaphore{
                    core_connection(), name, settings_.limit, {.ttl = settings_.ttl}, {.ttl = 300ms}}),
                1};
    throw std::runtime_error{"unknown kind of lock: " + kind};
}

turn workload::exclusive_turn(const lease_options& lease, const replicas& wanted) const {
    const auto& kind = settings_.kind;
    const std::string name = "thing";
    const auto turn_on = [&](auto lock, std::int64_t permits = 0) {
        return turn{.names = {name}, .from = std::move(lock), .permits = permits, .lease = lease};
    };
    if (kind == "mutex") return turn_on(mutex{redis(), name, {LEASE_FIELDS(lease), .replicas = wanted}});
    if (kind == "shared") return turn_on(shared_mutex{redis(), name, {LEASE_FIELDS(lease), .replicas = wanted}});
    if (kind == "naive") return turn_on(share(tranca::naive_lock{core_connection(), name}));
    if (kind == "numbered")
        return turn_on(semaphore{redis(), name, 1, {LEASE_FIELDS(lease), .numbered = true, .replicas = wanted}}, 1);
    if (kind == "clock_semaphore") {
        const auto wall_clock = [lag = 5min * settings_.client] { return std::chrono::system_clock::now() - lag; };
        return turn_on(
            share(tranca::clock_semaphore{core_connection(), name, 1, {.ttl = lease.ttl, .now = wall_clock}}), 1);
    }
    if (kind != "multi") throw std::runtime_error{"unknown kind of lock: " + kind};
    const std::vector<std::string> names{name + ".a", name + ".b"};
    return {.names = names,
            .from = multi_mutex{redis(), std::span{names}, {LEASE_FIELDS(lease), .replicas = wanted}},
            .lease = lease};
}

}  // namespace tranca::faults_test
