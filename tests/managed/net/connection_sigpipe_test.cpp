// Tests that writing to a connection that the server has closed throws an error instead of raising SIGPIPE.
#include <signal.h>

#include <tranca/managed/detail/net/connection.hpp>

namespace tranca::testing {
namespace {

int signals_seen = 0;

void count_signal(int) { ++signals_seen; }

class Sigpipe : public redis_fixture {
protected:
    // Several writes are needed, because on TCP the first one only provokes a reset and a later one raises SIGPIPE.
    static void write_to_closed(redis_server& to, const std::string& url) {
        const request large{"SET", "k", std::string(std::size_t{8} << 20U, 'x')};
        for (int i = 0; i < 3; ++i) {
            connection redis{endpoint::parse(url + (url.find('?') == url.npos ? "?" : "&") + "client_name=victim")};
            kill_connections(to, "victim");
            EXPECT_TRUE(eventually(5s, [&] { return redis.is_stale(); }));
            const auto failure = error_of([&] {
                for (const auto& commands : {request{"PING"}, large, large}) {
                    redis.queue(commands);
                    EXPECT_TRUE(eventually(5s, [&] { return redis.flush(); }));
                }
            });
            EXPECT_EQ(failure.code(), errc::connection_lost);
        }
    }

    /// Writes from a child process, and also checks that its SIGPIPE action and signal mask are left unchanged.
    static void expect_no_signal(redis_server& to, const std::vector<std::string>& urls) {
        for (void (*const action)(int) : {SIG_DFL, static_cast<void (*)(int)>(&count_signal)}) {
            child_process writer{[&] {
                ::signal(SIGPIPE, action);
                for (const auto& url : urls)
                    write_to_closed(to, url);
                EXPECT_EQ(signals_seen, 0);
                struct sigaction now {};
                ::sigaction(SIGPIPE, nullptr, &now);
                EXPECT_EQ(now.sa_handler, action);
                sigset_t blocked;
                sigset_t pending;
                ::pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
                ::sigpending(&pending);
                EXPECT_EQ(::sigismember(&blocked, SIGPIPE) + ::sigismember(&pending, SIGPIPE), 0);
            }};
            EXPECT_EQ(writer.wait(60s), exited(0));
        }
    }
};

TEST_F(Sigpipe, IsNotRaisedByAWriteToAClosedConnection) { expect_no_signal(server, {server.url(), server.unix_url()}); }

TEST_F(Sigpipe, IsNotRaisedByAWriteToAClosedTlsConnection) {
    redis_server secure{{.tls = &certificates()}};
    const auto url = secure.tls_url() + "?ca_file=" + certificates().ca().native();
    expect_no_signal(secure, {url});
}

}  // namespace
}  // namespace tranca::testing
