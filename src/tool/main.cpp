// The entry point of the `tranca` CLI, which parses the arguments and maps errors to exit codes.

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <functional>
#include <iostream>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include <tranca/detail/system/process_identity.hpp>
#include <tranca/managed/client.hpp>

#include "commands.hpp"
#include "password.hpp"
#include "text.hpp"

namespace tranca::tool {

namespace {

// Converts a duration such as "1500ms", "30s", "5m" or "2h" to milliseconds.
CLI::Validator duration() {
    return CLI::AsNumberWithUnit(
        std::map<std::string, std::int64_t>{{"ms", 1}, {"s", 1'000}, {"m", 60'000}, {"min", 60'000}, {"h", 3'600'000}},
        CLI::AsNumberWithUnit::UNIT_REQUIRED, "DURATION");
}

std::string default_url() {
    for (const auto* const name : {"TRANCA_URL", "REDIS_URL"})
        if (const char* const value = std::getenv(name); value != nullptr && *value != '\0') return value;
    return "redis://localhost:6379";
}

// A CLI11 validator. An empty value often comes from an unset shell variable, and must not select the default.
std::string reject_empty(const std::string& value) { return value.empty() ? "the value cannot be empty" : ""; }

struct program {
    program() {
        app.require_subcommand(1);
        app.set_version_flag("--version", fmt::format("tranca {}.{}.{}", TRANCA_VERSION_MAJOR, TRANCA_VERSION_MINOR,
                                                      TRANCA_VERSION_PATCH));
        app.add_option("--url", url, "Redis URL (default: $TRANCA_URL, $REDIS_URL or redis://localhost:6379)")
            ->multi_option_policy(CLI::MultiOptionPolicy::TakeLast);
        app.add_option("--password-file", password_file,
                       "Read the password from the first line of this file, for each new connection");
        app.add_option("--prefix", prefix, "Key prefix (default: 'lock:', or 'semaphore:' for semaphores)")
            ->envname("TRANCA_PREFIX")
            ->check(reject_empty)
            ->multi_option_policy(CLI::MultiOptionPolicy::TakeLast);
        app.fallthrough();
        add_run();
        add_reports();
    }

    void add_run() {
        auto* const run = app.add_subcommand("run", "Run a command while holding a lock");
        auto* const wait =
            run->add_option("--wait", wait_ms, "Maximum time to wait for the lock (default: no timeout)");
        wait->transform(duration())->check(CLI::NonNegativeNumber);
        run->add_flag("--try", is_try, "Exit immediately if the lock is busy")->excludes(wait);
        auto* const limit = run->add_option("-n,--limit", job.limit, "Use a semaphore with this many permits");
        limit->check(CLI::Range(1, 1'000'000'000));
        auto* const reader = run->add_flag("--shared", job.is_reader, "Acquire a read-write lock for reading");
        reader->excludes(limit);
        auto* const writer = run->add_flag("--writer", job.is_writer, "Acquire a read-write lock for writing");
        writer->excludes(reader)->excludes(limit);
        const auto add_duration = [&](const char* name, milliseconds& value, const char* help) {
            run->add_option_function<std::int64_t>(
                   name, [&value](std::int64_t count) { value = milliseconds{count}; }, help)
                ->transform(duration())
                ->check(CLI::NonNegativeNumber);
        };
        add_duration("--ttl", job.ttl, "Lease TTL, after which the lock of a crashed holder expires (default: 30s)");
        add_duration("--grace", job.grace,
                     "Delay from SIGTERM to SIGKILL, and time to wait for leftover processes "
                     "(default: 5s, or a sixth of the TTL if that is less)");
        add_duration("--at-least", job.at_least,
                     "Keep the lock for at least this long; implies --try unless --wait is given");
        add_duration("--max", job.max_run_time, "Terminate the command after this long, and exit with code 124");
        run->add_flag("--no-fence", job.disables_fencing, "Do not set TRANCA_FENCE (for servers without streams)");
        run->add_option("--busy-exit", job.busy_exit, "Exit code if the lock is busy (default: 75)")
            ->check(CLI::Range(0, 255));
        run->add_option("--label", job.label, "Label that identifies this holder (default: HOST:PID)");
        run->add_flag("-q,--quiet", job.is_quiet, "Suppress status messages");
        run->add_flag("-v,--verbose", job.is_verbose, "Also report when the lock is acquired");
        run->add_option("name", job.name, "Lock name")->required();
        run->footer(
            "The command and its arguments follow --, and are not interpreted by a shell:\n"
            "    tranca run --wait 10m nightly -- /usr/bin/backup\n"
            "The command's environment contains TRANCA_LOCK (the lock name), TRANCA_FENCE\n"
            "(the fencing token) and, with --limit, TRANCA_PERMIT (the permit number).");
        run->callback([this, run] {
            if (run->count("--grace") == 0) job.grace = std::min(job.grace, job.ttl / 6);
            if (job.command.empty()) throw CLI::RequiredError("a command after --");
            // A short job that many machines start must run once, so a late machine must not wait for the lock.
            const bool runs_once = job.at_least > milliseconds{0};
            job.wait = wait_ms ? milliseconds{*wait_ms} : is_try || runs_once ? milliseconds{0} : milliseconds::max();
            job.prefix = prefix;
            if (job.label.empty()) job.label = managed::detail::os::process_label();  // Nested runs compare it.
            action = [this](const endpoint& server) { return run_job(server, job); };
        });
    }

    using reporter = int (*)(client&, const report_options&);

    CLI::App* add_report(const char* name, const char* help, reporter run_report, bool needs_name,
                         bool has_json = true) {
        auto* const subcommand = app.add_subcommand(name, help);
        if (has_json) subcommand->add_flag("--json", report.is_json, "Print JSON");
        auto* const pattern = subcommand->add_option(
            needs_name ? "name" : "pattern", report.pattern,
            needs_name ? "Lock name" : "Glob pattern for lock names, such as 'shop:*' (default: all)");
        if (needs_name) pattern->required();
        subcommand->callback([this, run_report] {
            report.prefix = prefix;
            action = [this, run_report](const endpoint& server) {
                client redis{server};
                return run_report(redis, report);
            };
        });
        return subcommand;
    }

    void add_reports() {
        add_report("list", "List held locks and their holders", list_locks, false);
        add_report("show", "Show the holders of one lock", show_lock, true);
        auto* const break_command = add_report("break", "Force-release a lock", break_lock, true, false);
        break_command->add_option("--label", report.label, "Release only the holders with this label")
            ->check(reject_empty);
        break_command->add_flag("-y,--yes", report.skips_confirmation, "Skip the confirmation prompt");
        add_report("watch", "Print changes of lock holders", watch_locks, false, false);
        add_report("audit", "Check server capabilities, ACL permissions, eviction and locks without a TTL", audit,
                   false);
        add_report("metrics", "Print gauges in the Prometheus text format", print_metrics, false, false);
    }

    CLI::App app{"Run commands under distributed locks backed by Redis, and inspect those locks."};
    std::string url = default_url();
    std::string password_file;
    std::string prefix;
    job_options job;
    report_options report;
    std::optional<std::int64_t> wait_ms;
    bool is_try = false;
    std::function<int(const endpoint&)> action;
};

// Prevents a Redis socket from becoming standard output or error. The placeholders are read-only, so writes still
// fail. They close on exec, so the command finds the descriptors closed.
void fill_closed_standard_descriptors() {
    int descriptor = 0;
    do {
        descriptor = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
    } while (descriptor >= 0 && descriptor <= STDERR_FILENO);
    if (descriptor >= 0) ::close(descriptor);
}

// Replaces the C++ option that a library error recommends with the equivalent CLI flag.
std::string with_command_line_options(std::string message) {
    constexpr std::string_view library_option = "fencing::off";
    if (const auto start = message.find(library_option); start != message.npos)
        message.replace(start, library_option.size(), "--no-fence");
    return message;
}

int report_failure(const error& failure) {
    print_message(with_command_line_options(failure.what()));
    switch (failure.reason()) {
    case errc::wrong_type:
        std::cerr << "This name is used by another kind of lock. Use -n, --shared or --writer to match it.\n";
        return usage;
    case errc::limit_differs:
    case errc::invalid_argument:
    case errc::invalid_url: return usage;
    default: return unavailable;
    }
}

int run_program(int argc, char** argv) {
    program tool;
    // For `run`, the command follows "--". For other subcommands, "--" only ends the options, which CLI11 handles.
    const auto dashes = std::find(argv, argv + argc, std::string_view{"--"});
    const bool is_run = std::find(argv, dashes, std::string_view{"run"}) != dashes;
    const auto end = is_run ? dashes : argv + argc;
    if (end != argv + argc) tool.job.command.assign(end + 1, argv + argc);
    try {
        tool.app.parse(static_cast<int>(end - argv), argv);
    } catch (const CLI::ParseError& failure) {
        return tool.app.exit(failure) == 0 ? success : usage;
    }
    tool.job.command_line = {argv[0], argv[argc - 1] + std::strlen(argv[argc - 1]) + 1};
    std::for_each(argv, argv + argc, hide_password);
    try {
        return tool.action(endpoint_with_password(tool.url, tool.password_file));
    } catch (const error& failure) {
        return report_failure(failure);
    } catch (const std::exception& failure) {
        print_message(failure.what());
        return unavailable;
    }
}

}  // namespace

}  // namespace tranca::tool

int main(int argc, char** argv) {
    using namespace tranca::tool;
    fill_closed_standard_descriptors();
    const int code = run_program(argc, argv);
    if (std::cout.flush()) return code;
    print_message("cannot write to standard output");
    return cannot_write;
}
