// Tests how connections are established, including failures, socket options and the use of file descriptors.
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <tranca/managed/detail/net/connection.hpp>

#include "support/signals.hpp"

namespace tranca::testing {
namespace {

using ConnectionConnect = redis_fixture;

TEST_F(ConnectionConnect, ConnectsByHostnameIpAddressAndUnixSocket) {
    std::vector<std::string> urls{server.url(), server.unix_url(),
                                  "redis://localhost:" + std::to_string(server.port())};
    if (server.has_ipv6()) urls.push_back(server.ipv6_url());
    for (const auto& url : urls)
        EXPECT_EQ(connection{endpoint::parse(url)}.command(request{"PING"}).text(), "PONG") << url;
}

// This case needs special handling because poll() cannot wait for room in the backlog of a Unix socket.
TEST_F(ConnectionConnect, WaitsWhileTheBacklogOfAUnixSocketIsFull) {
    const temporary_directory home;
    const auto where = address::unix_socket(home / "full.sock");
    const auto listener = listen_on(where, 0);
    const auto ahead = connect_to(where);
    const stopwatch since_start;
    const auto accepting = std::async(std::launch::async, [&] {
        std::this_thread::sleep_for(100ms);  // The backlog stays full until then.
        return unique_fd{::accept(listener.get(), nullptr, nullptr)};
    });
    const signal_storm interruptions;
    EXPECT_FALSE(connection{endpoint::parse(where.url() + "?connect_timeout=10s")}.is_stale());
    EXPECT_GE(since_start.elapsed(), 100ms);
}

TEST_F(ConnectionConnect, DoesNotLeakDescriptors) {
    const full_listener unresponsive;
    const fault secured = password_required(server, "x");
    const auto wrong = "redis://:wrong@" + server.tcp().text();
    const auto before = open_sockets();
    for (int i = 0; i < 10; ++i) {
        for (const auto& url : {unresponsive.url() + "?connect_timeout=1ms", "unix:///nowhere/redis.sock"s})
            EXPECT_EQ(error_of([&] { return connection{endpoint::parse(url)}; }).code(), errc::connect_failed);
        EXPECT_EQ(error_of([&] { return connection{endpoint::parse(wrong)}; }).code(), errc::authentication);
    }
    {
        connection first{endpoint::parse(server.url())};
        connection second{endpoint::parse(server.url())};
        first = std::move(second);
        EXPECT_EQ(open_sockets(), before + 1);
    }
    EXPECT_EQ(open_sockets(), before);
}

// If a socket took the place of a closed standard stream, the program's output would go to the server. Without
// close-on-exec, a subprocess would keep the connection open.
TEST_F(ConnectionConnect, DescriptorsAreAboveStderrAndCloseOnExec) {
    child_process detached{[&] {
        for (const int stream : {0, 1, 2})
            ::close(stream);
        const connection over_tcp{endpoint::parse(server.url())};
        const connection over_unix{endpoint::parse(server.unix_url())};
        const interrupt wakeup;
        bool is_correct = ::fcntl(0, F_GETFD) < 0 && ::fcntl(1, F_GETFD) < 0 && ::fcntl(2, F_GETFD) < 0;
        for (const int descriptor : {over_tcp.descriptor(), over_unix.descriptor(), wakeup.descriptor()})
            is_correct = is_correct && descriptor > 2 && (::fcntl(descriptor, F_GETFD) & FD_CLOEXEC) != 0;
        return is_correct ? 0 : 1;
    }};
    EXPECT_EQ(detached.wait(20s), exited(0));
}

// These options keep idle connections alive through firewalls, and detect a host that has disappeared.
TEST_F(ConnectionConnect, SetsTcpKeepaliveAndUserTimeout) {
    const connection redis{endpoint::parse(server.url())};
    const auto option = [&](int level, int name) {
        int value = 0;
        socklen_t size = sizeof value;
        EXPECT_EQ(::getsockopt(redis.descriptor(), level, name, &value, &size), 0);
        return value;
    };
    EXPECT_EQ(option(SOL_SOCKET, SO_KEEPALIVE), 1);
    EXPECT_LE(option(IPPROTO_TCP, TCP_KEEPIDLE), 30);
    EXPECT_GT(option(IPPROTO_TCP, TCP_USER_TIMEOUT), 0);
}

}  // namespace
}  // namespace tranca::testing
