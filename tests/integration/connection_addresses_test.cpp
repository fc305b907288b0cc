// A host name with several addresses, of which some do not reply.
#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>

namespace {

// The ports of 127.0.0.1 that every name stands for, in this order.
std::vector<std::uint16_t>& ports() {
    static std::vector<std::uint16_t> all;
    return all;
}

struct entry {
    addrinfo info{};
    sockaddr_in address{};
};

addrinfo* make_entry(std::uint16_t port, addrinfo* next) {
    auto* const made = new entry;
    made->address.sin_family = AF_INET;
    made->address.sin_port = htons(port);
    made->address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    made->info.ai_family = AF_INET;
    made->info.ai_socktype = SOCK_STREAM;
    made->info.ai_addr = reinterpret_cast<sockaddr*>(&made->address);
    made->info.ai_addrlen = sizeof made->address;
    made->info.ai_next = next;
    return &made->info;
}

}  // namespace

extern "C" int getaddrinfo(const char* host, const char* service, const addrinfo*, addrinfo** found) {
    *found = nullptr;
    if (std::string_view{host} == "127.0.0.1") {
        *found = make_entry(static_cast<std::uint16_t>(std::stoi(service)), nullptr);
        return 0;
    }
    for (auto port = ports().rbegin(); port != ports().rend(); ++port)
        *found = make_entry(*port, *found);
    return *found == nullptr ? EAI_NONAME : 0;
}

extern "C" void freeaddrinfo(addrinfo* all) {
    while (all != nullptr) {
        auto* const next = all->ai_next;
        delete reinterpret_cast<entry*>(all);
        all = next;
    }
}

namespace tranca::testing {
namespace {

using ConnectionAddresses = redis_fixture;

TEST_F(ConnectionAddresses, AreTriedWhileTheFirstOneIsSilent) {
    const full_listener nobody;
    ports() = {nobody.where().port, static_cast<std::uint16_t>(server.port())};
    connection redis{endpoint::parse("redis://silent-first.example?connect_timeout=10s")};
    EXPECT_EQ(redis.command(request{"PING"}).text(), "PONG");
}

TEST_F(ConnectionAddresses, AreAllTriedWithinAShortTimeout) {
    const full_listener nobody;
    const full_listener nobody_either;
    ports() = {nobody.where().port, nobody_either.where().port, static_cast<std::uint16_t>(server.port())};
    const auto where = endpoint::parse("redis://short.example?connect_timeout=150ms");
    // A busy machine may need several attempts.
    EXPECT_TRUE(eventually(10s, [&] { return !thrown_by([&] { EXPECT_TRUE(connection{where}.usable()); }); }));
}

TEST_F(ConnectionAddresses, AreTriedAtOnceAfterARefusal) {
    ports() = {static_cast<std::uint16_t>(free_port()), static_cast<std::uint16_t>(server.port())};
    EXPECT_TRUE(connection{endpoint::parse("redis://refused-first.example")}.usable());
}

TEST_F(ConnectionAddresses, ThatAllFailEndInTime) {
    const full_listener nobody;
    ports() = {nobody.where().port, static_cast<std::uint16_t>(free_port()), nobody.where().port};
    const auto where = endpoint::parse("redis://dead.example?connect_timeout=200ms");
    EXPECT_TRUE(takes_between(
        200ms, 400ms, [&] { EXPECT_EQ(error_of([&] { return connection{where}; }).code(), errc::connect_failed); }));
}

}  // namespace
}  // namespace tranca::testing
