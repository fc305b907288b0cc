// Tests that a forked child opens its own connections and does not disturb those of its parent.
#include <sys/socket.h>
#include <unistd.h>

#include <tranca/managed/detail/net/connection.hpp>
#include <tranca/managed/detail/runtime/client_state.hpp>

namespace tranca::testing {
namespace {

class ClientFork : public redis_fixture {
protected:
    [[nodiscard]] static std::int64_t id_of(client& redis) { return redis.command("CLIENT", "ID").integer(); }

    /// Runs `body` in a child process, and fails the test if an expectation fails there.
    template <class Body>
    static void in_child(Body body) {
        child_process child{std::move(body)};
        EXPECT_EQ(child.wait(20s), exited(0));
    }
};

TEST_F(ClientFork, ClosesTheParentsSocketsInTheChild) {
    auto redis = std::optional<client>{std::in_place, server.url()};
    EXPECT_TRUE(mutex(*redis, "a").try_acquire());
    redis->command("PING");
    const auto before = open_sockets();
    in_child([&] { EXPECT_EQ(open_sockets(), before - 2); });
    const auto connections = raw.connections_received();
    EXPECT_TRUE(mutex(*redis, "a").try_acquire());
    EXPECT_EQ(raw.connections_received(), connections);
    child_process child{[] { ::pause(); }};
    redis.reset();
    EXPECT_TRUE(eventually(5s, [&] { return server.foreign_connections() == 0; }))
        << "the child keeps a connection open";
    EXPECT_TRUE(child.running());
}

TEST_F(ClientFork, RejectsUseOfInheritedConnection) {
    connection redis{endpoint::parse(server.url())};
    in_child([&] {
        EXPECT_TRUE(redis.is_stale());
        EXPECT_EQ(error_of([&] { return redis.round_trip(request{"PING"}); }).code(), errc::forked);
    });
    EXPECT_EQ(redis.command(request{"ECHO", "of the parent"}).text(), "of the parent");
}

// In the child, the descriptor number of an inherited socket can be reused, either by a new connection or by a socket
// that the application opens.
TEST_F(ClientFork, DoesNotCloseReusedDescriptor) {
    auto inherited = std::optional<connection>{endpoint::parse(server.url())};
    in_child([&] {
        connection own{endpoint::parse(server.url())};
        inherited.reset();
        EXPECT_EQ(own.command(request{"PING"}).text(), "PONG");
    });
    in_child([&] {
        std::array<int, 2> pair{};
        ASSERT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, pair.data()), 0);
        const auto sockets = open_sockets();
        in_child([&] { EXPECT_EQ(open_sockets(), sockets); });
    });
    EXPECT_EQ(inherited->command(request{"PING"}).text(), "PONG");
}

// Forking while other threads are sending commands or reconnecting must neither deadlock nor deliver a reply to the
// wrong caller.
TEST_F(ClientFork, WorksWhileOtherThreadsUseTheClient) {
    SKIP_BUSY_FORK_UNDER_THREAD_SANITIZER();
    client redis{server.url(), {.max_idle_connections = 2}};
    for (const bool kills : {false, true}) {
        const auto echo = [&](const std::string& text) {
            try {
                EXPECT_EQ(redis.command("ECHO", text).text(), text);
            } catch (const error& failure) {
                EXPECT_TRUE(kills && failure.reason() == errc::connection_lost) << failure.what();
            }
        };
        std::vector<std::jthread> threads;
        for (int number = 0; number < 16; ++number)
            threads.emplace_back([&, number](const std::stop_token& stop) {
                for (int i = 0; !stop.stop_requested(); ++i)
                    echo(std::to_string(number) + ":" + std::to_string(i));
            });
        threads.emplace_back([&](const std::stop_token& stop) {
            while (!stop.stop_requested()) {
                if (kills) kill_connections(server);
                else static_cast<void>(state_of(redis)->transport().poller_needed_at());  // Locks the transport.
            }
        });
        for (int i = 0; i < 20; ++i)
            in_child([&] {
                for (int round = 0; round < 10; ++round)
                    echo("child");
            });
    }
    EXPECT_EQ(redis.command("ECHO", "still alive").text(), "still alive");
    EXPECT_TRUE(eventually(10s, [&] { return server.foreign_connections() <= 2; }))
        << "the pool exceeds max_idle_connections";
}

TEST_F(ClientFork, ClosesASocketThatIsStillConnecting) {
    const full_listener unresponsive;
    const auto before = open_sockets();
    const std::jthread caller{[&] {
        EXPECT_EQ(
            error_of([&] { return connection{endpoint::parse(unresponsive.url() + "?connect_timeout=2s")}; }).code(),
            errc::connect_failed);
    }};
    ASSERT_TRUE(eventually(1s, [&] { return open_sockets() == before + 1; }));
    in_child([&] { EXPECT_EQ(open_sockets(), before); });
}

// The child inherits a copy of the stop source, including the callbacks that waiters in the parent have registered.
TEST_F(ClientFork, StopRequestInTheChildDoesNotAffectTheParent) {
    std::stop_source stop;
    const interrupt wakeup{stop.get_token(), {}};
    in_child([&] { stop.request_stop(); });
    EXPECT_FALSE(wait_for_event(wakeup.descriptor(), os::readable, clock::now()));
    stop.request_stop();
    EXPECT_TRUE(wait_for_event(wakeup.descriptor(), os::readable, clock::now()));
}

// The child must not even send a TLS close_notify alert, because that would end the parent's session.
TEST_F(ClientFork, LeavesParentTlsSessionIntact) {
    redis_server secure{{.tls = &certificates()}};
    auto redis = std::optional<client>{std::in_place, secure.tls_url() + "?ca_file=" + certificates().ca().native()};
    EXPECT_TRUE(mutex(*redis, "a").try_acquire());
    const auto id = id_of(*redis);
    in_child([&] {
        EXPECT_NE(id_of(*redis), id);
        redis.reset();
    });
    EXPECT_EQ(id_of(*redis), id);
    EXPECT_TRUE(mutex(*redis, "a").try_acquire());
}

TEST_F(ClientFork, DefaultLabelNamesTheChild) {
    const client redis{server.url()};
    for (const auto& lock :
         std::vector<acquirable>{mutex{redis, "a"}, semaphore{redis, "b", 1}, shared_mutex{redis, "c"}})
        in_child([&] {
            auto held = lock.acquire();
            EXPECT_THAT(inspect(redis, lock.main_key().bytes()).label(),
                        ::testing::EndsWith(":" + std::to_string(::getpid())));
            EXPECT_EQ(held.release(), release_result::released);
        });
}

}  // namespace
}  // namespace tranca::testing
