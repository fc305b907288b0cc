#pragma once

// The two helper processes of `tranca run`, and the command.
//
//     tranca                 holds the lock                              caller's process group
//       lock-guardian        kills its descendants in time               own session
//         lock-relay         passes tranca's signals to the command      caller's process group
//         command                                                        caller's process group
//
// The guardian is a subreaper, so the command's descendants stay its descendants in any group or session. It kills
// them when its deadline passes or tranca dies. It has its own name and session, so that it survives
// `killall tranca` and a SIGKILL for the caller's group.
//
// A signal for the whole group, such as Ctrl-C, reaches the command directly and must not reach it twice. tranca
// cannot see how a signal was addressed, so it sends every signal to the relay. If the relay has received the same
// signal itself, it was for the group, and the relay drops it.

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

/// What the guardian needs to start the command.
struct grant {
    clock::time_point deadline{};
    std::optional<std::uint64_t> fence{};
    std::optional<std::int64_t> permit{};
};

/// Starts the guardian process and talks to it.
class guardian {
public:
    /// Call while this process has only one thread. The command inherits the environment of this moment.
    guardian(const job_options& options, const signal_source& signals);
    guardian(const guardian&) = delete;
    guardian& operator=(const guardian&) = delete;
    ~guardian() { kill_descendants(); }

    /// Starts the command and returns its pid.
    [[nodiscard]] pid_t start_command(const grant& lock);

    /// The guardian kills all its descendants at this time, unless it gets another deadline before.
    void set_deadline(clock::time_point deadline) const noexcept { control_.send(deadline); }

    /// Passes a signal to the command, unless the command has received it directly.
    void forward(const signalfd_siginfo& signal) const noexcept { relay_.send(signal); }

    /// Call update() when this descriptor is readable, and after SIGCHLD.
    [[nodiscard]] int descriptor() const noexcept { return control_.descriptor(); }

    /// Reads the command's status, and reaps all children of this process. Does not block.
    void update();

    /// As from waitpid(). Empty while the command runs.
    [[nodiscard]] std::optional<int> command_status() const noexcept { return command_status_; }

    /// The guardian exits when it has no descendants left.
    [[nodiscard]] bool has_exited() const noexcept { return pid_ == 0; }

    /// True if somebody has killed the guardian. update() has then killed its descendants.
    [[nodiscard]] bool was_killed() const noexcept { return was_killed_; }

    [[nodiscard]] std::vector<process_info> descendants() const;

    /// Ends the guardian and all its descendants, and waits for that.
    void kill_descendants() noexcept;

    /// Ends the guardian and lets its descendants run on.
    void dismiss() noexcept;

private:
    void read_status();
    void kill_adopted_processes() const;

    std::vector<pid_t> unrelated_;  // children that a script started before it exec'd tranca; never killed
    socket_pair control_;
    socket_pair relay_;
    pid_t pid_ = 0;
    std::optional<int> command_status_;
    bool was_killed_ = false;
};

/// poll() until a point in time, for at most a minute.
void poll_until(std::span<pollfd> sources, clock::time_point deadline) noexcept;

}  // namespace tranca::tool
