// A history records what the clients and the nemesis (the fault injector) did, as one record per line. Timestamps
// come from the steady clock, which all processes share.
//
//     history_writer log{"3.history"};       // O_APPEND, unbuffered, so kill -9 loses nothing
//     log.write({.operation = op::acquire, .phase = phase::invoked, .lock = "a", .attempt = "17.1"});
//     const history all = read_histories("/tmp/run");             // all processes, sorted by time
//
// An invocation is recorded before the request is sent, and an outcome after the reply has been read.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "support/socket.hpp"

namespace tranca::faults_test {

/// The kind of a record. Besides lock operations and faults, there are:
///
///   access    the fenced register was read or written
///   commit    a commit() has returned or thrown
///   applied   the write of a commit was found on a master after the run
///   error     an exception reached the caller, with the phase `unknown` if it was in doubt
///   leftover  a key or another resource remained after the run
enum class op { acquire, release, extend, check, access, commit, applied, error, nemesis, leftover };

/// A `failed` operation had no effect, whereas an `unknown` one may have been executed although its reply was lost.
enum class phase { invoked, ok, failed, unknown };

/// Nanoseconds of the steady clock.
using instant = std::int64_t;
[[nodiscard]] instant now();

inline constexpr instant per_ms = 1'000'000;

/// One line of a history. Fields that do not apply keep their defaults.
struct record {
    instant time{0};
    std::int64_t process{0};
    op operation{op::nemesis};
    faults_test::phase phase{phase::ok};
    std::string lock{};
    std::string attempt{};   // identifies an acquisition and its later operations, or names a fault
    bool shared{false};      // true for a reader
    std::uint64_t fence{0};  // 0 if there is no fencing token
    bool is_permit{false};   // true for a semaphore
    std::int64_t lease{0};   // ms
    std::int64_t wait{0};    // ms, how long an acquire may take
    instant valid_until{0};  // the expiry that the guard reports
    std::int64_t wall{0};    // microseconds since 1970 when the fencing token was read
    bool writes{false};      // an access that writes
    std::int64_t value{0};   // register value, or duration of a stall or failover
    std::int64_t target{0};  // the process that a fault hit
    std::string why{};
};

using history = std::vector<record>;

/// Appends records to a file, with one system call per record.
class history_writer {
public:
    explicit history_writer(const std::filesystem::path& file);

    /// Fills in time and process unless they are set.
    void write(record what) const;

private:
    testing::unique_fd file_;
};

[[nodiscard]] std::string to_line(record what);
[[nodiscard]] record from_line(const std::string& line);  // throws std::runtime_error if the line is malformed

/// Returns the last complete record of a file that may still be growing, if there is one.
[[nodiscard]] std::optional<record> last_record(const std::filesystem::path& file);

/// Returns the records of a file. An incomplete last line, left by a writer that is busy or was killed, is ignored.
[[nodiscard]] history read_history(const std::filesystem::path& file);

/// Merges all *.history files in a directory by time.
[[nodiscard]] history read_histories(const std::filesystem::path& directory);

}  // namespace tranca::faults_test
