// A server that replies nonsense to a lock. Which replies are nonsense: unit/protocol_test.cpp. What a connection makes of bytes that are no
// reply: connection_bad_server_test.cpp.

namespace tranca::testing {
namespace {

TEST(HostileServer, IsNotBelieved) {
    std::atomic<bool> lies{false};
    const fake_server server{[&](const seen_command& command) -> fake_answer {
        const auto& name = command.arguments.at(0);
        if (lies && name != "CLIENT") return {.bytes = "$5\r\nhello\r\n"};
        if (name == "XADD") return {.bytes = "$15\r\n1795952983206-3\r\n"};
        return {.bytes = name == "SET" ? "+OK\r\n" : ":1\r\n"};
    }};
    const client redis{server.url()};
    const mutex lock{redis, "thing", {.lease = {.renew_every = milliseconds{0}}}};
    auto held = lock.acquire();
    const auto until = held.safe_until();
    EXPECT_TRUE(held.extend());
    lies = true;
    EXPECT_EQ(error_of([&] { return held.extend(); }).code(), errc::protocol);
    EXPECT_GE(held.safe_until(), until);
    EXPECT_EQ(held.release(), release_result::unknown);
    const auto scripts = server.commands("EVALSHA");
    EXPECT_EQ(error_of([&] { return lock.try_acquire(); }).code(), errc::protocol);
    EXPECT_GT(server.commands("EVALSHA"), scripts) << "what may have been granted was not released";
}

}  // namespace
}  // namespace tranca::testing
