#pragma once

// The subcommands of `tranca` and their options.

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <tranca/managed/client.hpp>
#include <tranca/managed/inspect.hpp>
#include <tranca/managed/options.hpp>

namespace tranca::tool {

using namespace managed;

/// Exit codes, following sysexits.h and the shell. Otherwise `tranca run` exits with the code of its command.
enum exit_code {
    success = 0,
    found_problems = 1,  ///< `tranca audit` found a problem, or `tranca break` released nothing.
    usage = 64,
    unavailable = 69,  ///< Redis is unreachable, or another operation failed.
    cannot_write = 74,
    busy = 75,
    lost = 76,
    timed_out = 124,  ///< The command exceeded --max. timeout(1) uses the same code.
    cannot_execute = 126,
    not_found = 127
};

/// The options of `tranca run`.
struct job_options {
    std::string prefix;  ///< The key prefix, or empty for the library's default.
    std::string name;
    std::vector<std::string> command;
    std::span<char> command_line;  ///< The memory of argv, which `ps` shows.
    milliseconds wait = milliseconds::max();
    milliseconds ttl{30'000};
    milliseconds grace{5'000};     ///< The delay from SIGTERM to SIGKILL, and the wait for leftover processes.
    milliseconds at_least{0};      ///< Minimum time to keep the lock, counted from the grant.
    milliseconds max_run_time{0};  ///< Maximum run time of the command, or 0 for no limit.
    std::int64_t limit = 0;        ///< The number of semaphore permits, or 0 for a lock.
    bool is_reader = false;        ///< This and is_writer select a shared_mutex instead of a mutex.
    bool is_writer = false;
    bool disables_fencing = false;  ///< Set by --no-fence, for servers without streams.
    int busy_exit = 75;
    std::string label;
    bool is_quiet = false;
    bool is_verbose = false;
};

/// Runs a command under a lock and returns the exit code. If a signal terminates the command, this process terminates
/// with the same signal. The function forks, so the process must still be single-threaded. See tranca.1 for the
/// guarantees and their limits.
[[nodiscard]] int run_job(const endpoint& server, const job_options& options);

/// The options of all other subcommands.
struct report_options {
    std::string prefix;   ///< The key prefix, or empty for the library's defaults.
    std::string pattern;  ///< A lock name for `show` and `break`, otherwise a glob pattern (empty matches all).
    std::string label;    ///< Selects one holder if there are several.
    bool is_json = false;
    bool skips_confirmation = false;  ///< Set by `break --yes`.
};

/// Describes the first few holders of a lock in one line, and counts the others.
[[nodiscard]] std::string summarize_holders(const lock_state& lock);

// The following functions print to standard output and return the exit code.

/// Prints every held lock that matches the pattern.
[[nodiscard]] int list_locks(client& redis, const report_options& options);

/// Prints the holders of one lock.
[[nodiscard]] int show_lock(client& redis, const report_options& options);

/// Force-releases the current holder, but never one that acquires the lock after the lookup. Requires --yes or a
/// confirmation on a terminal.
[[nodiscard]] int break_lock(client& redis, const report_options& options);

/// Polls once per second and prints a line for each change of holders, until interrupted.
[[nodiscard]] int watch_locks(client& redis, const report_options& options);

/// Prints the capabilities of each master. Returns found_problems if a lock has no TTL, a master may evict locks, or a
/// trial acquire fails.
[[nodiscard]] int audit(client& redis, const report_options& options);

/// Prints gauges in the Prometheus text format.
[[nodiscard]] int print_metrics(client& redis, const report_options& options);

}  // namespace tranca::tool
