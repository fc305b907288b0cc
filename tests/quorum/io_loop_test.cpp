// The I/O thread of a client: each reply goes to the request that it belongs to.
#include <tranca/detail/runtime/io_loop.hpp>

#include "quorum/quorum_fixture.hpp"

namespace tranca::testing {
namespace {

using IoThread = quorum_fixture;

// While it connects, another thread gives back a connection, which is used at once: also when the new one is there.
TEST_F(IoThread, KeepsTheConnectionOnWhichItAwaitsReplies) {
    tcp_proxy proxy{node(0).tcp()};
    client redis{proxy.url() + "?client_name=me"};
    const auto ask = [&](const std::string& word) {
        auto promised = std::make_shared<std::promise<std::string>>();
        auto result = promised->get_future();
        redis.pool()->io().submit(
            {redis.pool(), {}, request{"ECHO", word}, clock::now() + patience, [promised](const call_result& outcome) {
                 const auto failure = failure_in(outcome);
                 promised->set_value(std::string{failure ? failure->text() : std::get<0>(outcome).front().text()});
             }});
        return result;
    };
    const auto handshake = proxy.hold("CLIENT");
    auto first = ask("first");
    ASSERT_TRUE(proxy.wait_until_held(patience));
    redis.command("PING");
    const auto reply = proxy.hold_reply("ECHO");
    auto second = ask("second");
    ASSERT_TRUE(proxy.wait_until_held(patience, reply));
    proxy.let_go(handshake);
    ASSERT_TRUE(eventually(patience, [&] { return redis.pool()->take_idle({}); }));  // the new one is for others
    auto third = ask("third");
    proxy.let_go(reply);
    EXPECT_EQ(first.get(), "first");
    EXPECT_EQ(second.get(), "second");
    EXPECT_EQ(third.get(), "third");
}

// A write that blocked would delay the requests for all other servers, and end this connection.
TEST_F(IoThread, DoesNotWriteToAFullSocket) {
    constexpr int requests = 1'000;
    std::atomic<int> replies{0};
    const auto count = [&](const call_result& received) { replies += failure_in(received) ? 0 : 1; };
    const client redis{node(0).unix_url()};
    {
        const auto silence = frozen(node(0));
        for (int i = 0; i < requests; ++i) {
            redis.pool()->io().submit({redis.pool(), {}, request{"PING"}, clock::now() + 60s, count});
            std::this_thread::sleep_for(500us);  // so that each is a write of its own
        }
    }
    EXPECT_TRUE(eventually(patience, [&] { return replies == requests; })) << replies;
}

}  // namespace
}  // namespace tranca::testing
