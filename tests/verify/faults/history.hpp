// What clients and the nemesis did: one JSON object a line, with the time of the steady clock, which all processes
// share.
//
//     history_writer log{"3.jsonl"};       // O_APPEND, one write a record: kill -9 loses nothing
//     log.write({.operation = op::acquire, .phase = phase::invoked, .lock = "a", .attempt = "17.1"});
//     const history all = read_histories("/tmp/run");             // of all processes, in the order of time
//
// An invocation is written before anything is sent, also that of a release; an outcome after the reply was read.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "support/socket.hpp"

namespace tranca::faults_test {

/// access: to the fenced register, which writes it itself. leftover: a key found when all was over.
/// loss: a guard was found false (invoked), and its lost() was not yet requested (failed).
/// owner: a server shows a token in a lock. script: the longest that a server has run lately.
enum class op { acquire, release, extend, loss, check, access, nemesis, leftover, owner, script };

/// failed: not done (busy, lost, refused). unknown: it may have been done, and the reply was lost.
enum class phase { invoked, ok, failed, unknown };

/// Nanoseconds of the steady clock.
using instant = std::int64_t;
[[nodiscard]] instant now();

inline constexpr instant per_ms = 1'000'000;

/// What does not apply keeps its default.
struct record {
    instant time{0};
    std::int64_t process{0};
    op operation{op::nemesis};
    faults_test::phase phase{phase::ok};
    std::string lock{};
    std::string attempt{};                // one acquisition, its extensions and its release; of the nemesis: the fault
    bool shared{false};                   // a reader's
    std::uint64_t fence{0};               // 0: none
    std::vector<std::int64_t> permits{};  // of a semaphore, -1 for one without a number; of an access: whose register
    std::int64_t lease{0};                // ms
    std::int64_t wait{0};                 // ms, how long an acquire may take
    instant valid_until{0};               // as the guard says
    std::int64_t wall{0};                 // microseconds since 1970 when the fence was read
    bool writes{false};                   // an access that writes
    std::int64_t value{0};                // of an access; how long a machine stood still; the commands of a script
    std::int64_t target{0};               // the process that a fault hit, or that owns a lock
    std::int64_t thread{0};               // counts from 1 in each process; of a fault, 0: all threads
    bool has_several_names{false};        // of a multi_mutex
    instant promised_until{0};            // of a grant: how long its options keep it; of a release: release_after()
    std::string why{};
};

using history = std::vector<record>;

/// Appends to a file. One system call a record.
class history_writer {
public:
    explicit history_writer(const std::filesystem::path& file);

    /// Fills in time and process unless they are set.
    void write(record what) const;

private:
    testing::unique_fd file_;
};

[[nodiscard]] std::string to_line(record what);
[[nodiscard]] record from_line(const std::string& line);  // throws std::runtime_error with a line that is no record

/// All *.jsonl of a folder, in the order of time. A last line without an end is left out: its writer was killed.
[[nodiscard]] history read_histories(const std::filesystem::path& folder);

}  // namespace tranca::faults_test
