#pragma once

// The subcommands of `tranca` and their options.

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <tranca/client.hpp>
#include <tranca/options.hpp>

namespace tranca::tool {

/// Exit codes, following sysexits.h and the shell. Otherwise `tranca run` exits with the code of its command.
enum exit_code {
    success = 0,
    found_problems = 1,  ///< `tranca audit` found a problem, or `tranca break` released nothing.
    usage = 64,
    unavailable = 69,  ///< Redis is unreachable, or another operation failed.
    cannot_write = 74,
    busy = 75,
    lost = 76,
    timed_out = 124,  ///< --max ended the command. timeout(1) uses the same code.
    cannot_execute = 126,
    not_found = 127
};

/// The options of `tranca run`.
struct job_options {
    std::string prefix;  ///< The key is prefix + name. Empty: the library's default.
    std::string name;
    std::vector<std::string> command;
    std::span<char> command_line;  ///< The memory of argv, which `ps` shows.
    milliseconds wait = milliseconds::max();
    milliseconds ttl{30'000};
    milliseconds grace{5'000};  ///< From SIGTERM to SIGKILL, and the wait for what the command left.
    milliseconds at_least{0};   ///< Minimum time to keep the lock, counted from the grant.
    milliseconds at_most{0};    ///< Maximum run time of the command; 0: no limit.
    std::int64_t limit = 0;     ///< Of a semaphore; 0: a mutex.
    bool is_reader = false;     ///< Of a shared_mutex.
    bool is_writer = false;
    bool omits_fence = false;  ///< For servers without streams.
    int busy_exit = 75;
    std::string label;
    bool is_quiet = false;
    bool is_verbose = false;
};

/// Runs a command while its lock is held, and returns the exit code. If a signal ends the command, it ends this
/// process, too. Call while the process has only one thread. tranca.1 states the guarantees and their limits.
[[nodiscard]] int run_job(const endpoint& server, const job_options& options);

/// The options of all other subcommands.
struct report_options {
    std::string prefix;   ///< Of the keys. Empty: the library's defaults.
    std::string pattern;  ///< A glob pattern for names (empty: all). For show and break: a name.
    std::string label;    ///< Selects one holder if there are several.
    bool is_json = false;
    bool skips_question = false;  ///< Do not ask before a lock is taken from its holder.
};

/// Each prints to standard output and returns the exit code.
[[nodiscard]] int list_locks(client& redis, const report_options& options);
[[nodiscard]] int show_lock(client& redis, const report_options& options);

/// Force-releases the holder that it finds, never a later one. Needs --yes, or a confirmation on a terminal.
[[nodiscard]] int break_lock(client& redis, const report_options& options);

/// Prints a line for each change, until interrupted. Polls once a second.
[[nodiscard]] int watch_locks(client& redis, const report_options& options);

/// Prints what each master offers. Returns 1 if a lock never expires, or a master may evict locks or refuses the
/// account.
[[nodiscard]] int audit(client& redis, const report_options& options);

/// Prints gauges in the Prometheus text format.
[[nodiscard]] int print_metrics(client& redis, const report_options& options);

}  // namespace tranca::tool
