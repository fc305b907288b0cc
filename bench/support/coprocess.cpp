#include "support/coprocess.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <system_error>

#include "support/socket.hpp"
#include "support/suite.hpp"

namespace tranca::bench {

coprocess::coprocess(const std::vector<std::string>& arguments, const std::filesystem::path& error_output) {
    std::array<int, 2> sockets{};
    if (socketpair(AF_UNIX, SOCK_STREAM, 0, sockets.data()) != 0)
        throw std::system_error(errno, std::generic_category(), "cannot start " + arguments.front());
    const testing::unique_fd ours{sockets[0]};
    const testing::unique_fd theirs{sockets[1]};
    process_ = testing::process::start(arguments, {.output = error_output, .channel = theirs.get()});
    socket_ = fdopen(dup(ours.get()), "r");
}

coprocess::~coprocess() {
    kill(-pid(), SIGKILL);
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
