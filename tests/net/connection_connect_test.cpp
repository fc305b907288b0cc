// Connecting: success, failure, timeouts, and the use of file descriptors.
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <tranca/detail/net/connection.hpp>

#include "support/signals.hpp"

namespace tranca::testing {
namespace {

using ConnectionConnect = redis_fixture;

TEST_F(ConnectionConnect, WorksByNameByAddressAndByPath) {
    std::vector<std::string> urls{server.url(), server.unix_url(),
                                  "redis://localhost:" + std::to_string(server.port())};
    if (server.has_ipv6()) urls.push_back(server.ipv6_url());
    for (const auto& url : urls)
        EXPECT_EQ(connection{endpoint::parse(url)}.command(request{"PING"}).text(), "PONG") << url;
}

// poll() cannot wait for room in the queue of a Unix socket.
TEST_F(ConnectionConnect, WaitsWhileTheBacklogOfAUnixSocketIsFull) {
    const temporary_directory home;
    const auto where = address::unix_socket(home / "full.sock");
    const auto listener = listen_on(where, 0);
    const auto ahead = connect_to(where);
    const stopwatch since_start;
    const auto accepting = std::async(std::launch::async, [&] {
        std::this_thread::sleep_for(100ms);  // as long as the queue stays full
        return unique_fd{::accept(listener.get(), nullptr, nullptr)};
    });
    const signal_storm interruptions;
    EXPECT_FALSE(connection{endpoint::parse(where.url() + "?connect_timeout=10s")}.is_stale());
    EXPECT_GE(since_start.elapsed(), 100ms);
}

TEST_F(ConnectionConnect, LeavesNoDescriptorBehind) {
    const full_listener nobody;
    const fault secured = password_required(server, "x");
    const auto wrong = "redis://:wrong@" + server.tcp().text();
    const auto before = open_sockets();
    for (int i = 0; i < 10; ++i) {
        for (const auto& url : {nobody.url() + "?connect_timeout=1ms", "unix:///nowhere/redis.sock"s})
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

// Or else what the program prints to a closed stream would be sent to the server. And a program that this one starts
// would keep the connection alive.
TEST_F(ConnectionConnect, DescriptorsAreAboveStderrAndCloseOnExec) {
    child_process detached{[&] {
        for (const int stream : {0, 1, 2})
            ::close(stream);
        const connection over_tcp{endpoint::parse(server.url())};
        const connection over_unix{endpoint::parse(server.unix_url())};
        const interrupt cut;
        bool is_right = ::fcntl(0, F_GETFD) < 0 && ::fcntl(1, F_GETFD) < 0 && ::fcntl(2, F_GETFD) < 0;
        for (const int descriptor : {over_tcp.descriptor(), over_unix.descriptor(), cut.descriptor()})
            is_right = is_right && descriptor > 2 && (::fcntl(descriptor, F_GETFD) & FD_CLOEXEC) != 0;
        return is_right ? 0 : 1;
    }};
    EXPECT_EQ(detached.wait(20s), exited(0));
}

// A firewall forgets idle connections, and a machine may vanish.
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
