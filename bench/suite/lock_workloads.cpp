// The workloads in which px_lock, with and without renewal, is compared with raw hiredis and with other libraries. A
// client stands for one process, and the rtt_1ms_* workloads add a millisecond to each round trip, because Redis rarely
// runs on the same host in production. Contention, the handover, the hot lock and the long holds also measure
// fifo_lock, and the hot lock measures read_write_lock.

#include <map>
#include <string>

#include "support/suite.hpp"

namespace tranca::bench {
namespace {

// Clients increment one counter in Redis with GET and SET under one lock, and the final value is checked.
workload updates(int clients, deployment servers, std::int64_t operations) {
    return {
        .kind = pattern::updates, .threads = clients, .clients = clients, .servers = servers, .operations = operations};
}

// The threads of one client each use a lock of their own.
workload separate_locks(int threads, deployment servers, std::int64_t operations) {
    return {.threads = threads, .names = threads, .servers = servers, .operations = operations};
}

// Sixteen clients contend for one lock. The critical section is long enough to detect overlapping holders. The number
// of operations is fixed, because a timed run is too short for a lock whose waiters poll.
workload contention(deployment servers, std::int64_t operations) {
    return {.threads = 16,
            .clients = 16,
            .section = std::chrono::microseconds{10},
            .servers = servers,
            .operations = operations};
}

// The threads of a busy server want one lock for 2 ms of work each, which allows at most 500 turns a second.
workload hot_lock(int clients, int threads_per_client) {
    return {.kind = pattern::turns,
            .threads = clients * threads_per_client,
            .clients = clients,
            .section = std::chrono::microseconds{2'000},
            .pause = milliseconds{20},
            .operations = 1'200};
}

// Eight workers keep one lock busy with holds of 50 to 100 ms. A run takes 30 s, because an unfair lock can starve a
// worker for 20 s.
workload long_holds() {
    return {.kind = pattern::turns,
            .threads = 8,
            .clients = 8,
            .section = milliseconds{50},
            .spread = milliseconds{50},
            .pause = milliseconds{20},
            .operations = 400};
}

// The baseline's release wakes a waiter only in the workloads that have waiters, and in the read-modify-write.
library baseline_of(const workload& spec) {
    const bool is_uncontended = spec.kind == pattern::cycles && spec.threads == spec.names;
    return is_uncontended ? raw_hiredis<set_nx_lock>() : raw_hiredis<wake_list_lock>();
}

const std::map<std::string, workload> lock_workloads{
    {"read_modify_write_1", updates(1, deployment::single, 1000)},
    {"read_modify_write_16", updates(16, deployment::single, 1600)},
    {"rtt_1ms_read_modify_write_1", updates(1, deployment::rtt_1ms, 60)},
    {"rtt_1ms_read_modify_write_16", updates(16, deployment::rtt_1ms, 320)},
    {"uncontended_mutex", {}},
    {"rtt_1ms_uncontended", {.servers = deployment::rtt_1ms, .operations = 100}},
    {"separate_locks_8", {.threads = 8, .names = 8}},
    {"separate_locks_16", separate_locks(16, deployment::single, 6'400)},
    {"separate_locks_64", separate_locks(64, deployment::single, 6'400)},
    {"separate_locks_512", separate_locks(512, deployment::single, 25'600)},
    {"rtt_1ms_separate_locks_512", separate_locks(512, deployment::rtt_1ms, 12'800)},
    {"contended_mutex", contention(deployment::single, 1600)},
    {"rtt_1ms_contended", contention(deployment::rtt_1ms, 400)},
    {"hot_lock_1x256", hot_lock(1, 256)},
    {"hot_lock_4x16", hot_lock(4, 16)},
    {"hot_lock_64x1", hot_lock(64, 1)},
    {"long_holds_8x1", long_holds()},
    {"hand_over", {.kind = pattern::hand_overs, .operations = 100}},
};

bool add_lock_workloads() {
    const auto renewed = tranca_px_lock<renewing_guard>("tranca_px_lock_renewed");
    for (const auto& [name, spec] : lock_workloads)
        add_with_peers(name, spec, {baseline_of(spec), tranca_px_lock(), renewed});
    const lock_options equal_pauses{.poll = milliseconds{5}, .max_poll = milliseconds{5}};
    return add("hot_lock_64x1", lock_workloads.at("hot_lock_64x1"),
               {tranca_px_lock("tranca_px_lock_5ms", equal_pauses)});
}

const bool px_locks = add_lock_workloads();

// The write side of a read_write_lock is a fifo_lock, so this class serves for both.
class queued_lock final : public lock {
public:
    explicit queued_lock(const read_write_lock& sides) : read_(sides.read()), write_(sides.write()) {}

    void acquire() override { held_ = write_.acquire(); }
    void acquire_shared() override { held_ = read_.acquire(); }
    bool release() override { return held_.release() == release_result::released; }

private:
    read_lock read_;
    fifo_lock write_;
    guard held_;
};

lock_factory make_queued_client(const client_settings& settings) {
    const connection redis{settings.servers.front()};
    return [=](const std::string& name) {
        return std::make_unique<queued_lock>(read_write_lock{redis, name, {.ttl = settings.lease}});
    };
}

bool add_queued(const std::string& name, lock_type type) {
    auto spec = lock_workloads.at(name);
    spec.type = type;
    return add_with_redisson(name, spec, type == lock_type::fifo ? "fifo_lock" : "read_write_lock", make_queued_client);
}

bool add_fifo_lock(const std::string& name) {
    return add(name, lock_workloads.at(name), {{"tranca_fifo_lock", make_queued_client}});
}

const bool fifo_locks =
    add_fifo_lock("contended_mutex") && add_fifo_lock("rtt_1ms_contended") && add_fifo_lock("hand_over");

const bool queued_locks =
    add_queued("hot_lock_1x256", lock_type::fifo) && add_queued("hot_lock_4x16", lock_type::fifo) &&
    add_queued("hot_lock_64x1", lock_type::fifo) && add_queued("hot_lock_64x1", lock_type::read_write) &&
    add_queued("long_holds_8x1", lock_type::fifo);

}  // namespace
}  // namespace tranca::bench
