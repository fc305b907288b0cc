#pragma once

// `tranca run` uses two helper processes to ensure that the command does not outlive its lock:
//
//     tranca                 holds the lock                              caller's process group
//       lock-guardian        kills its descendants in time               own session
//         lock-relay         passes tranca's signals to the command      caller's process group
//         command                                                        caller's process group
//
// The guardian is a subreaper, so the command's descendants remain its descendants even if they are orphaned or move
// to another process group or session. It kills them when its deadline passes or tranca dies. It has its own name and
// session, so that it survives `killall tranca` and a SIGKILL sent to the caller's process group.
//
// A signal sent to the whole process group, such as Ctrl-C, reaches the command directly and must not be forwarded as
// well. tranca cannot see how a signal was addressed, so it passes every signal to the relay. If the relay has
// received the same signal itself, the signal was sent to the group, and the relay drops it.

#include <poll.h>

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "commands.hpp"
#include "process_tree.hpp"
#include "signals.hpp"
#include "socket_pair.hpp"

namespace tranca::tool {

/// The message that tells the guardian that the lock was acquired and the command can start.
struct grant {
    clock::time_point deadline{};
    std::optional<std::uint64_t> fencing_token{};
    std::optional<std::int64_t> permit{};
};

/// Starts the guardian process and controls it from the main process.
class guardian {
public:
    /// Forks the guardian, so this process must still be single-threaded. The command will inherit the environment as
    /// it is during this call.
    guardian(const job_options& options, const signal_source& signals);
    guardian(const guardian&) = delete;
    guardian& operator=(const guardian&) = delete;
    ~guardian() { kill_descendants(); }

    /// Starts the command and returns its PID.
    [[nodiscard]] pid_t start_command(const grant& lock);

    /// Sets the time at which the guardian kills all its descendants, replacing the previous deadline.
    void set_deadline(clock::time_point deadline) const noexcept { control_.send(deadline); }

    /// Passes a signal to the command, unless the command has received it directly.
    void forward(const signalfd_siginfo& signal) const noexcept { relay_.send(signal); }

    /// Returns a descriptor to poll. Call update() when it is readable, and after SIGCHLD.
    [[nodiscard]] int descriptor() const noexcept { return control_.descriptor(); }

    /// Reads the command's status, and reaps all children of this process. Does not block.
    void update();

    /// Returns the command's waitpid() status, or nullopt while the command is running.
    [[nodiscard]] std::optional<int> command_status() const noexcept { return command_status_; }

    /// Returns whether the guardian has exited, which it does when it has no descendants left.
    [[nodiscard]] bool has_exited() const noexcept { return pid_ == 0; }

    /// Returns whether the guardian was killed or failed. In that case, update() has killed its descendants.
    [[nodiscard]] bool was_killed() const noexcept { return was_killed_; }

    [[nodiscard]] std::vector<process_info> descendants() const;

    /// Makes the guardian kill all its descendants, and waits for it to exit.
    void kill_descendants() noexcept;

    /// Terminates the guardian, but leaves its descendants running.
    void dismiss() noexcept;

private:
    void read_status();
    void kill_adopted_processes() const;

    std::vector<pid_t> unrelated_;  // Processes inherited from a script that exec'd tranca. They are never killed.
    socket_pair control_;
    socket_pair relay_;
    pid_t pid_ = 0;
    std::optional<int> command_status_;
    bool was_killed_ = false;
};

/// Calls poll() with a deadline. The timeout is capped at one minute, so callers must loop.
void poll_until(std::span<pollfd> sources, clock::time_point deadline) noexcept;

}  // namespace tranca::tool
