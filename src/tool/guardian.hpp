#pragma once

#include <poll.h>
#include <sched.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/types.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <system_error>

#include <tranca/options.hpp>

namespace tranca::tool {

/// A watchdog process. It kills the command's process group when the deadline passes or `tranca` dies.
class guardian {
public:
    explicit guardian(pid_t group) {
        std::array<int, 2> ends{};
        // A socket allows MSG_NOSIGNAL. A write to a pipe would raise SIGPIPE if the guardian has exited.
        if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) != 0)
            throw std::system_error(errno, std::generic_category(), "socketpair");
        process_ = ::fork();
        if (process_ == 0) watch(group, ends);
        ::close(ends[0]);
        socket_ = ends[1];
        if (process_ < 0) throw std::system_error(errno, std::generic_category(), "fork");
    }
    guardian(const guardian&) = delete;
    guardian& operator=(const guardian&) = delete;
    ~guardian() {
        if (process_ > 0) {
            ::kill(process_, SIGKILL);
            ::waitpid(process_, nullptr, 0);
        }
        ::close(socket_);
    }

    // Call after reaping the guardian: another process may reuse its pid.
    void forget() noexcept { process_ = 0; }
    [[nodiscard]] pid_t process() const noexcept { return process_; }

    void set_deadline(clock::time_point when) const noexcept {
        const auto count = when.time_since_epoch().count();
        static_cast<void>(::send(socket_, &count, sizeof count, MSG_NOSIGNAL));
    }

private:
    // Runs after fork() in a process with threads, so it must not allocate or lock.
    [[noreturn]] static void watch(pid_t group, const std::array<int, 2>& ends) noexcept {
        ::close(ends[1]);
        ::prctl(PR_SET_NAME, "lock-guardian");  // survives `killall tranca`
        ::setpgid(0, 0);                        // gets no signals from the terminal
        const sched_param lowest{.sched_priority = 1};
        ::sched_setscheduler(0, SCHED_FIFO, &lowest);  // if permitted: a busy machine must not delay the kill
        auto deadline = clock::time_point::max();
        for (;;) {
            const auto left = std::chrono::ceil<milliseconds>(deadline - clock::now()).count();
            pollfd parent{.fd = ends[0], .events = POLLIN, .revents = 0};
            const auto longest = static_cast<std::int64_t>(60'000);
            const int ready = ::poll(&parent, 1, static_cast<int>(std::clamp<std::int64_t>(left, 0, longest)));
            clock::rep count = 0;
            const bool has_new_deadline = ready > 0 && ::read(ends[0], &count, sizeof count) == sizeof count;
            if (has_new_deadline) deadline = clock::time_point{clock::duration{count}};
            const bool is_orphan = ready > 0 && !has_new_deadline;
            if (!is_orphan && clock::now() < deadline) continue;
            ::kill(-group, SIGKILL);
            ::_exit(0);
        }
    }

    pid_t process_ = -1;
    int socket_ = -1;
};

}  // namespace tranca::tool
