#pragma once

// Defines the access patterns of the benchmarks. The Go and Java peers reimplement them and must be kept in sync.

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "support/library.hpp"
#include "support/servers.hpp"

namespace tranca::bench {

enum class pattern {
    /// Each thread acquires and releases in a loop. One operation is an acquire and its release, by any thread.
    cycles,
    /// One client holds `names` locks, and a thread of a second client waits for each. The first client releases them
    /// one by one. One operation lasts from the start of a release until the waiter has the lock.
    hand_overs,
    /// A variant of `cycles` with one lock, whose critical section increments trial::counter_key() with GET and SET.
    /// Each thread performs one additional operation before timing starts.
    updates,
    /// A variant of `cycles` for a hot lock. A holder sleeps for hold_of() its turn, and for `pause` before its next
    /// acquire. The latency of an operation is only its wait, and the run lasts until every wait has ended.
    turns,
};

/// The lock that a variant of pattern::turns calls for.
enum class lock_type {
    any,
    fifo,
    read_write,  ///< Every tenth turn writes, and the others read.
};

struct workload {
    pattern kind = pattern::cycles;
    int threads = 1;                                ///< The number of threads (cycles only).
    int clients = 1;                                ///< Thread i uses client i % clients (cycles only).
    int names = 1;                                  ///< The number of separate locks. Thread i uses lock i % names.
    std::chrono::microseconds section{0};           ///< The time spent in the critical section (cycles only).
    std::chrono::microseconds spread{0};            ///< The most that a hold lasts beyond `section` (turns only).
    std::chrono::microseconds pause{0};             ///< The time from a release to the next acquire (turns only).
    milliseconds lease = std::chrono::seconds{10};  ///< The TTL.
    deployment servers = deployment::single;
    std::size_t silent_servers = 0;  ///< How many of the last servers are frozen while the timer runs.
    std::int64_t operations = 0;     ///< A multiple of `names`, or 0 to let Google Benchmark choose (cycles only).
    lock_type type = lock_type::any;

    /// Scatters the holds evenly over the spread, in the same order for every library.
    [[nodiscard]] std::chrono::microseconds hold_of(std::int64_t turn) const {
        return section + spread * (turn * 37 % 101) / 100;
    }
};

/// One run of a workload.
struct trial {
    workload spec;  ///< The workload, with its number of operations filled in.
    std::vector<connection_options> servers;
    std::string name_prefix;  ///< A prefix for lock names that is unique to this run.

    /// Returns the key that pattern::updates increments. The suite creates it and checks its final value.
    [[nodiscard]] std::string counter_key() const { return name_prefix + "counter"; }
};

/// The timer of a run, which calls start() after its setup and stop() before its cleanup.
class stopwatch {
public:
    virtual ~stopwatch() = default;
    virtual void start() = 0;
    virtual void stop() = 0;
};

struct outcome {
    std::int64_t overlaps = 0;        ///< The number of acquisitions that found another holder.
    std::int64_t lost = 0;            ///< The number of leases that expired before their release.
    std::int64_t max_per_thread = 0;  ///< The largest number of operations that one thread completed.
    std::int64_t min_per_thread = 0;  ///< The smallest number of operations that one thread completed.
    std::vector<double> latencies_us{};
};

[[nodiscard]] outcome run_workload(const trial& run, const library& subject, stopwatch& timer);

}  // namespace tranca::bench
