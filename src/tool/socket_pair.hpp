#pragma once

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <optional>
#include <system_error>
#include <type_traits>
#include <utility>

namespace tranca::tool {

/// Carries fixed-size messages between a parent and its forked child. After fork(), each keeps its own end.
class socket_pair {
public:
    socket_pair() {
        if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends_.data()) != 0)
            throw std::system_error(errno, std::generic_category(), "socketpair");
    }
    socket_pair(const socket_pair&) = delete;
    socket_pair& operator=(const socket_pair&) = delete;
    ~socket_pair() { close(); }

    void keep_parent_end() noexcept { ::close(std::exchange(ends_[1], -1)); }
    void keep_child_end() noexcept { ::close(std::exchange(ends_[0], std::exchange(ends_[1], -1))); }
    void close() noexcept {
        for (int& end : ends_)
            if (end >= 0) ::close(std::exchange(end, -1));
    }

    [[nodiscard]] int descriptor() const noexcept { return ends_[0]; }

    /// Sends a message without blocking. The message is dropped if the peer has exited or the socket buffer is full.
    template <class Message>
    void send(const Message& message) const noexcept {
        static_assert(std::is_trivially_copyable_v<Message>);
        static_cast<void>(::send(descriptor(), &message, sizeof message, MSG_NOSIGNAL | MSG_DONTWAIT));
    }

    /// Waits for a message. Returns nullopt if the peer has closed its end.
    template <class Message>
    [[nodiscard]] std::optional<Message> receive() const noexcept {
        Message message{};
        auto size = ::recv(descriptor(), &message, sizeof message, 0);
        // If the peer exits with unread messages, recv() fails once with ECONNRESET and then returns what it sent.
        if (size < 0 && errno == ECONNRESET) size = ::recv(descriptor(), &message, sizeof message, 0);
        return size == sizeof message ? std::optional{message} : std::nullopt;
    }

private:
    std::array<int, 2> ends_{-1, -1};
};

}  // namespace tranca::tool
