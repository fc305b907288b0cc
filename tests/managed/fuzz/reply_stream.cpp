// Fuzzes reading from a socket, which must never hang and must yield the same replies however the bytes are split.
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstring>
#include <string>
#include <vector>

#include <tranca/managed/detail/net/connection.hpp>

#include "fuzz.hpp"

namespace tranca::fuzz {
namespace {

using namespace std::chrono_literals;
// Listens on a Unix socket, so that the fuzz target can play the server's side of a connection.
class peer {
public:
    peer() : path_("/tmp/tranca-fuzz-" + std::to_string(::getpid())) {
        sockaddr_un name{};
        name.sun_family = AF_UNIX;
        std::memcpy(name.sun_path, path_.c_str(), path_.size() + 1);
        ::unlink(path_.c_str());
        listener_ = ::socket(AF_UNIX, SOCK_STREAM, 0);
        require(::bind(listener_, reinterpret_cast<const sockaddr*>(&name), sizeof name) == 0, "bind");
        require(::listen(listener_, 4) == 0, "listen");
        where_.kind = endpoint::transport::unix_socket;
        where_.path = path_;
    }
    peer(const peer&) = delete;
    peer& operator=(const peer&) = delete;
    ~peer() {
        ::close(listener_);
        ::unlink(path_.c_str());
    }

    [[nodiscard]] const endpoint& where() const noexcept { return where_; }
    [[nodiscard]] int accept() const { return ::accept(listener_, nullptr, nullptr); }

private:
    std::string path_;
    int listener_{-1};
    endpoint where_;
};

void send_all(int accepted, std::string_view bytes) {
    if (!bytes.empty()) require(::send(accepted, bytes.data(), bytes.size(), MSG_NOSIGNAL) >= 0, "send");
}

// Sends the bytes in two parts, split at `cut`. Returns the types of the replies, followed by "!" on a protocol error.
std::string replies_to(std::string_view bytes, std::size_t cut) {
    static const peer server;
    const auto deadline = clock::now() + 5s;
    connection redis{server.where(), server_role::any, deadline};
    const int accepted = server.accept();
    std::string kinds;
    send_all(accepted, bytes.substr(0, cut));
    const auto read_replies = [&](clock::time_point until) {
        try {
            while (wait_for_event(redis.descriptor(), managed::detail::os::readable, until)) {
                redis.read_available();
                while (const auto received = redis.next_reply())
                    kinds += std::to_string(static_cast<int>(received->type()));
            }
        } catch (const error& failure) {
            return failure.reason();
        }
        return errc::timeout;
    };
    auto end = errc::timeout;
    if (cut < bytes.size()) end = read_replies(clock::now());
    if (end == errc::timeout) {
        send_all(accepted, bytes.substr(cut));
        ::shutdown(accepted, SHUT_WR);
        end = read_replies(deadline);
    }
    ::close(accepted);
    require(end == errc::protocol || end == errc::connection_lost, "the end of the stream was not detected");
    return kinds + (end == errc::protocol ? "!" : "");
}

}  // namespace
}  // namespace tranca::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace tranca::fuzz;
    const auto bytes = text_of(data, size).substr(0, 16'384);
    const auto whole = replies_to(bytes, bytes.size());
    if (!bytes.empty())
        require(replies_to(bytes, static_cast<unsigned char>(bytes.back()) % bytes.size()) == whole,
                "replies depend on how their bytes are split");
    return 0;
}
