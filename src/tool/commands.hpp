#pragma once

// What main() reads from the arguments, and the functions that do it.

#include <cstdint>
#include <string>
#include <vector>

#include <tranca/client.hpp>
#include <tranca/options.hpp>

namespace tranca::tool {

/// What `tranca` ends with, unless a command that it ran decides: as in sysexits.h, and as a shell.
enum exit_code {
    success = 0,
    found_problems = 1,  ///< Of `tranca audit`; and `tranca break` found nobody.
    usage = 64,
    unavailable = 69,  ///< Redis cannot be asked.
    busy = 75,
    lost = 76,
    cannot_execute = 126,
    not_found = 127,
    signalled = 128  ///< And the number of the signal.
};

/// What `tranca run` was asked for.
struct job_options {
    std::string name;
    std::vector<std::string> command;
    milliseconds wait = milliseconds::max();
    milliseconds ttl{30'000};
    milliseconds grace{5'000};  ///< From SIGTERM to SIGKILL.
    milliseconds at_least{0};   ///< The lock stays taken for so long, counted from its start.
    milliseconds at_most{0};    ///< Then the command is ended; 0: never.
    std::int64_t limit = 0;     ///< Of a semaphore; 0: a mutex.
    bool is_reader = false;     ///< Of a shared_mutex.
    bool is_writer = false;
    int busy_exit = 75;
    std::string label;
    bool is_quiet = false;
    bool is_verbose = false;
};

/// Runs a command while its lock is held, and returns the exit code.
///
/// Guarantees
/// - The command and all processes of its group are dead before the key can expire: also if Redis is out of reach, if they ignore
///   SIGTERM, and if this process is killed or stopped. A second process, the guardian, sees to it.
/// - Signals end a wait, and are passed on to the command.
/// - As process 1 of a container it collects the exit codes of all processes.
///
/// Not guaranteed
/// - An end in time for processes that leave the session, as daemons do, and for those of another user, as those of sudo. After kill -9 of
///   this process the same is true of those that make a group of their own, as timeout does.
/// - An end before the next holder starts if an operator breaks the lock: the command learns of it by the next renewal.
[[nodiscard]] int run_job(const client& redis, const job_options& options);

/// What the commands for operators were asked for.
struct report_options {
    std::string pattern;  ///< Of keys. Empty: all locks and semaphores with the usual prefixes.
    std::string label;    ///< Of the holder that is meant, where there are several.
    bool is_json = false;
    bool skips_question = false;  ///< Do not ask before a lock is taken from its holder.
};

/// Each prints to standard output and returns the exit code.
[[nodiscard]] int list_locks(client& redis, const report_options& options);
[[nodiscard]] int show_lock(client& redis, const report_options& options);

/// Takes a lock from the holder that was seen, and from nobody who came after. Asks first if a terminal is there.
[[nodiscard]] int break_lock(client& redis, const report_options& options);

/// A line for each change, until interrupted. Looks once a second.
[[nodiscard]] int watch_locks(client& redis, const report_options& options);

/// Locks that never expire, an eviction policy that may remove locks, and rights that the account lacks. 1: there are some.
[[nodiscard]] int audit(client& redis, const report_options& options);

/// For Prometheus, as a text file.
[[nodiscard]] int print_metrics(client& redis, const report_options& options);

}  // namespace tranca::tool
