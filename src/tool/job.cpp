#include "commands.hpp"

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <exception>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <tranca/managed/async.hpp>
#include <tranca/managed/mutex.hpp>
#include <tranca/managed/semaphore.hpp>
#include <tranca/managed/shared_mutex.hpp>

#include "guardian.hpp"
#include "lookup.hpp"
#include "nesting.hpp"
#include "text.hpp"

namespace tranca::tool {

namespace {

using namespace std::chrono_literals;

// The guardian kills the command this long before the key can expire.
milliseconds kill_margin(const job_options& options) { return options.ttl / 10; }

std::string prefix_of(const job_options& options) {
    if (!options.prefix.empty()) return options.prefix;
    return options.limit > 0 ? semaphore_options{}.prefix : mutex_options{}.prefix;
}

std::string key_of(const job_options& options) { return prefix_of(options) + options.name; }

// Returns the options of a mutex, semaphore or shared_mutex with the fields that all of them have.
template <class LockOptions>
LockOptions lock_options_of(const job_options& options) {
    // This and the limit on the grace period prevent an overflow.
    managed::detail::require_positive(options.ttl, "ttl");
    LockOptions result{.ttl = options.ttl, .prefix = prefix_of(options), .label = options.label};
    // The margin must cover one kill_margin to detect the loss, the grace period, and another kill_margin for SIGKILL
    // to take effect before the key expires.
    result.margin = std::min(options.grace, options.ttl) + 2 * kill_margin(options);
    if (*result.margin > options.ttl * 3 / 4)
        throw error(errc::invalid_argument,
                    "--grace must be at most 55% of --ttl, so that the command can be killed before the lock expires");
    // An outage may begin just before a renewal, and must end within the other three quarters. With the default grace
    // period, those are at least 47% of the TTL, which covers the documented 40% and a retry.
    result.renew_every = (options.ttl - *result.margin) / 4;
    return result;
}

acquirable lock_of(const client& redis, const job_options& options) {
    if (options.limit > 0) {
        auto settings = lock_options_of<semaphore_options>(options);
        settings.numbered = true;
        return semaphore{redis, options.name, options.limit, settings};
    }
    if (!options.is_reader && !options.is_writer) {
        auto settings = lock_options_of<mutex_options>(options);
        settings.fencing = options.disables_fencing ? fencing::off : fencing::on;
        return mutex{redis, options.name, settings};
    }
    const shared_mutex lock{redis, options.name, lock_options_of<shared_options>(options)};
    return options.is_reader ? acquirable{lock.shared()} : acquirable{lock};
}

bool is_unreachable(errc reason) {
    return reason == errc::connect_failed || reason == errc::connection_lost || reason == errc::timeout;
}

// `tranca run` terminates with `signal` if that is nonzero, and otherwise exits with `code`.
struct outcome {
    int code = success;
    int signal = 0;
};

class job {
public:
    job(const endpoint& server, const job_options& options)
        : options_(options), guardian_(options, signals_), redis_(server), lock_(lock_of(redis_, options)) {}

    outcome run() {
        const auto timeout = check_key();
        if (fatal_signal_ != 0) return {.signal = fatal_signal_};
        // Waiting for a lock that is held entirely by ancestors of this process would deadlock.
        const auto enclosing_holders = count_enclosing_holders(redis_, key_of(options_));
        const bool is_nested = enclosing_holders >= std::max<std::int64_t>(options_.limit, 1);
        if (const int signal = acquire(is_nested ? 0ms : timeout)) return {.signal = signal};
        if (held_.empty() && is_nested)
            throw error(errc::invalid_argument,
                        "cannot wait for " + escape(options_.name) + ": an enclosing `tranca run` holds it");
        if (held_.empty()) {
            report_busy();
            return {.code = options_.busy_exit};
        }
        try {
            supervise_command();
        } catch (...) {
            guardian_.kill_descendants();  // The command must be dead before the destructor of held_ releases the lock.
            throw;
        }
        return finish();
    }

private:
    void report(std::string_view event) const {
        if (!options_.is_quiet) print_message(fmt::format("{} {}", escape(options_.name), event));
    }

    // The holder may have left by now, and a failure to look it up must not change the exit code.
    void report_busy() const {
        if (options_.is_quiet) return;
        try {
            const auto state = lock_.inspect();
            report(state.held() ? "is busy: " + summarize_holders(state) : "is busy");
        } catch (const error&) {
            report("is busy");
        }
    }

    // Runs one iteration of the event loop, blocking until an event, a signal or the deadline.
    void wait(clock::time_point deadline) {
        const auto readable = [](int descriptor) { return pollfd{.fd = descriptor, .events = POLLIN, .revents = 0}; };
        std::array sources{readable(signals_.descriptor()), readable(events_.descriptor()),
                           readable(guardian_.descriptor())};
        poll_until(sources, deadline);
        events_.run();
        // Handle signals before reading the command's status. Otherwise, a signal to the process group that made the
        // command exit would appear to have arrived afterward, and would terminate tranca.
        for (const auto& signal : signals_.receive())
            handle_signal(signal);
        guardian_.update();
    }

    // The acquire scripts would mistake the sorted set of a core semaphore for their own, so the key is checked first.
    // The check waits through an outage as an acquire does. Returns what is left of --wait.
    milliseconds check_key() {
        if (options_.limit == 0 && !options_.is_reader && !options_.is_writer) return options_.wait;
        const bool has_timeout = options_.wait != milliseconds::max();
        const auto deadline = managed::detail::deadline_after(options_.wait);
        while (fatal_signal_ == 0) {
            try {
                reject_core_semaphore(redis_, key_of(options_), options_);
                break;
            } catch (const error& failure) {
                const bool may_retry = has_timeout ? clock::now() < deadline : !is_unreachable(failure.reason());
                if (!may_retry || failure.code() != error_kind::temporary) throw;
            }
            wait(std::min(deadline, clock::now() + 100ms));
        }
        return has_timeout ? std::max(0ms, managed::detail::time_left_until(deadline)) : options_.wait;
    }

    // Tries to acquire the lock into held_. Returns the signal that interrupted the wait, or 0.
    int acquire(milliseconds timeout) {
        std::optional<std::exception_ptr> failure;  // Set on completion, to a null pointer if there was no error.
        std::stop_source stop;
        const auto complete = [&](std::exception_ptr result, async::guard held) {
            failure = std::move(result);
            held_ = std::move(held);
        };
        async::acquire(lock_, timeout, events_.executor(), complete, stop.get_token());
        while (!failure) {
            wait(clock::time_point::max());
            if (fatal_signal_ != 0) stop.request_stop();
        }
        if (*failure && fatal_signal_ == 0) std::rethrow_exception(*failure);
        return fatal_signal_;
    }

    void handle_signal(const signalfd_siginfo& signal) {
        const auto number = static_cast<int>(signal.ssi_signo);
        if (is_command_running()) guardian_.forward(signal);
        else if (is_fatal_signal(number)) fatal_signal_ = number;
        if (is_stop_signal(number)) deliver_to_self(number);  // For job control, the shell's own child must stop.
    }

    [[nodiscard]] bool is_command_running() const {
        return command_ != 0 && !guardian_.command_status() && !guardian_.has_exited();
    }

    [[nodiscard]] bool is_terminating() const { return kill_at_ != clock::time_point::max(); }

    // Returns when the guardian must send SIGKILL, which is one kill_margin before the key can expire. See lease_of().
    [[nodiscard]] clock::time_point lease_deadline() const {
        return held_.safe_until() + options_.grace + kill_margin(options_);
    }

    void supervise_command() {
        const std::stop_callback on_loss{held_.lost(),
                                         [this, post = events_.executor()] { post([this] { handle_loss(); }); }};
        start_command();
        wait_for_command();
        wait_for_leftovers();
        while (is_terminating() && !guardian_.has_exited())
            supervise_until(clock::time_point::max());
        guardian_.dismiss();
    }

    void start_command() {
        if (!can_list_processes()) report("protects only the command, not its children: /proc is not usable");
        grant lock{.deadline = lease_deadline()};
        if (!options_.disables_fencing) lock.fencing_token = held_.fence();
        if (!held_.permit_numbers().empty()) lock.permit = held_.permit_numbers().front();
        lease_deadline_ = lock.deadline;
        command_ = guardian_.start_command(lock);
        if (options_.is_verbose) report(fmt::format("was acquired; the command has PID {}", command_));
    }

    // Handles the next events and sends the guardian its new deadline. The wait is kept short, because lease renewals
    // do not wake the event loop.
    void supervise_until(clock::time_point deadline) {
        wait(std::min(deadline, clock::now() + std::min<clock::duration>(1s, options_.ttl / 10)));
        if (clock::now() >= lease_deadline_) handle_loss();  // The guardian may already have killed the command.
        if (!is_lost_) lease_deadline_ = lease_deadline();
        guardian_.set_deadline(std::min(lease_deadline_, kill_at_));
    }

    void wait_for_command() {
        const auto deadline = options_.max_run_time > 0ms ? managed::detail::deadline_after(options_.max_run_time)
                                                          : clock::time_point::max();
        while (is_command_running() && !is_terminating()) {
            supervise_until(deadline);
            if (!is_command_running() || clock::now() < deadline) continue;
            is_timed_out_ = true;
            terminate_descendants();
            report("was held longer than --max; terminating the command");
        }
    }

    // Returns the descendants that remain in tranca's session or in one that the command leads. This excludes daemons,
    // which have their own sessions.
    [[nodiscard]] std::vector<pid_t> leftovers() const {
        std::vector<pid_t> pids;
        for (const auto& process : guardian_.descendants())
            if (process.session == ::getsid(0) || process.session == command_) pids.push_back(process.pid);
        return pids;
    }

    // Keeps the lock for up to the grace period, because filters such as `tee >(gzip)` finish after the command.
    void wait_for_leftovers() {
        const auto deadline = managed::detail::deadline_after(options_.grace);
        // A scan can miss a process that forks and exits while it runs, so require two empty scans in a row.
        while (!is_terminating() && !(leftovers().empty() && leftovers().empty())) {
            if (clock::now() >= deadline || fatal_signal_ != 0) return handle_late_leftovers();
            supervise_until(clock::now() + 20ms);
        }
    }

    // Handles processes that outlast the grace period. If a signal terminated the command, they are its interrupted
    // work and are killed, so that they cannot overlap with the next holder. Otherwise they are only reported.
    void handle_late_leftovers() {
        const auto pids = leftovers();
        if (pids.empty()) return;
        if (!WIFSIGNALED(guardian_.command_status().value_or(0)))
            return report(
                fmt::format("will be released, but leftover processes are still running: {}", fmt::join(pids, " ")));
        for (bool has_killed = true; has_killed; supervise_until(clock::now() + 1ms)) {
            has_killed = false;
            for (const pid_t pid : leftovers())
                has_killed |= ::kill(pid, SIGKILL) == 0;
        }
        report(fmt::format("will be released; killed the command's leftover processes: {}", fmt::join(pids, " ")));
    }

    void handle_loss() {
        if (std::exchange(is_lost_, true)) return;
        terminate_descendants();
        report("was lost; terminating the command");
    }

    // Sends SIGTERM now. The guardian sends SIGKILL after the grace period.
    void terminate_descendants() {
        if (is_terminating()) return;
        kill_at_ = managed::detail::deadline_after(options_.grace);
        guardian_.set_deadline(std::min(lease_deadline_, kill_at_));
        auto processes = guardian_.descendants();
        if (processes.empty() && is_command_running()) processes.push_back({.pid = command_});  // /proc is unusable.
        for (const auto& process : processes) {
            ::kill(process.pid, SIGTERM);
            ::kill(process.pid, SIGCONT);
        }
    }

    outcome finish() {
        if (is_lost_) return {.code = lost};
        if (!release_lock()) {
            report("was lost while the command was running");
            return {.code = lost};
        }
        if (guardian_.was_killed()) {
            report("was released; the command was killed because its guardian process died");
            return {.code = unavailable};
        }
        if (is_timed_out_) return {.code = timed_out};
        const int status = guardian_.command_status().value();
        if (WIFSIGNALED(status)) return {.signal = WTERMSIG(status)};
        return {.code = WEXITSTATUS(status), .signal = fatal_signal_};
    }

    [[nodiscard]] bool release_lock() {
        auto held = std::move(held_).to_blocking();
        if (held.lost().stop_requested()) return false;
        const auto result = held.release_after(options_.at_least);
        if (result == release_result::unknown && options_.at_least > 0ms)
            report("may expire too early, because Redis did not confirm --at-least");
        return result == release_result::released || result == release_result::unknown;
    }

    const job_options& options_;
    signal_source signals_;
    guardian guardian_;  // Declared before the client, whose threads would make fork() unsafe.
    client redis_;
    acquirable lock_;
    async::event_queue events_;
    async::guard held_;

    pid_t command_ = 0;
    int fatal_signal_ = 0;  // A terminating signal that arrived while no command was running.
    bool is_lost_ = false;
    bool is_timed_out_ = false;
    clock::time_point lease_deadline_ = clock::time_point::max();  // As last sent to the guardian.
    clock::time_point kill_at_ = clock::time_point::max();
};

}  // namespace

int run_job(const endpoint& server, const job_options& options) {
    ::setenv("TRANCA_LOCK", options.name.c_str(), 1);
    export_held_lock(key_of(options), options.label);
    const auto result = job{server, options}.run();
    if (result.signal != 0) exit_with_signal(result.signal);
    return result.code;
}

}  // namespace tranca::tool
