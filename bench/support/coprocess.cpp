#include "support/coprocess.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <system_error>

#include "support/suite.hpp"
#include "support/system.hpp"

namespace tranca::bench {

coprocess::coprocess(std::vector<std::string> arguments, std::FILE* error_output) {
    std::vector<char*> argv;
    for (auto& argument : arguments)
        argv.push_back(argument.data());
    argv.push_back(nullptr);

    std::array<int, 2> sockets{};
    if (socketpair(AF_UNIX, SOCK_STREAM, 0, sockets.data()) != 0 || (pid_ = fork()) < 0)
        throw std::system_error(errno, std::generic_category(), "cannot start " + arguments.front());
    for (const int socket : sockets)
        fcntl(socket, F_SETFD, FD_CLOEXEC);
    if (pid_ == 0) {
        exit_with_parent();
        setpgid(0, 0);  // Ctrl-C must reach only the suite, which still needs its servers to clean up.
        dup2(sockets[1], STDIN_FILENO);
        dup2(sockets[1], STDOUT_FILENO);
        if (error_output != nullptr) dup2(fileno(error_output), STDERR_FILENO);
        execvp(argv[0], argv.data());
        _exit(127);
    }
    close(sockets[1]);
    socket_ = fdopen(sockets[0], "r");
}

coprocess::~coprocess() {
    kill(-pid_, SIGKILL);  // The process group may not exist yet, so the process is also killed directly.
    kill(pid_, SIGKILL);
    waitpid(pid_, nullptr, 0);
    std::fclose(socket_);
}

void coprocess::write_line(const std::string& line) const { dprintf(fileno(socket_), "%s\n", line.c_str()); }

void coprocess::set_read_timeout(std::chrono::seconds timeout) {
    read_timeout_ = timeout;
    const timeval value{timeout.count(), 0};
    setsockopt(fileno(socket_), SOL_SOCKET, SO_RCVTIMEO, &value, sizeof value);
}

std::optional<std::string> coprocess::read_line() {
    std::string line;
    for (auto deadline = clock::now() + read_timeout_; clock::now() < deadline;) {
        const int character = std::fgetc(socket_);
        if (character == '\n') return line;
        if (character != EOF) {
            line += static_cast<char>(character);
            continue;
        }
        if (std::feof(socket_) != 0 || interrupted() || (errno != EINTR && errno != EAGAIN)) return std::nullopt;
        if (errno == EAGAIN) break;
        std::clearerr(socket_);  // The suite was suspended and resumed, for example with Ctrl-Z.
        deadline = clock::now() + read_timeout_;
    }
    has_timed_out_ = true;
    return std::nullopt;
}

}  // namespace tranca::bench
