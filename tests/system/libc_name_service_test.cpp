// A name service that is slow, or returns several addresses of which some do not reply.
#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>

#include <tranca/detail/net/connection.hpp>

namespace {

// The ports of 127.0.0.1 that every name stands for, in this order.
std::vector<std::uint16_t>& ports() {
    static std::vector<std::uint16_t> all;
    return all;
}

std::atomic<bool> is_name_service_silent{false};

struct entry {
    addrinfo info{};
    sockaddr_in address{};
};

addrinfo* make_entry(std::uint16_t port, addrinfo* next) {
    auto* const result = new entry;
    result->address.sin_family = AF_INET;
    result->address.sin_port = htons(port);
    result->address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    result->info.ai_family = AF_INET;
    result->info.ai_socktype = SOCK_STREAM;
    result->info.ai_addr = reinterpret_cast<sockaddr*>(&result->address);
    result->info.ai_addrlen = sizeof result->address;
    result->info.ai_next = next;
    return &result->info;
}

}  // namespace

extern "C" int getaddrinfo(const char* host, const char* service, const addrinfo*, addrinfo** results) {
    *results = nullptr;
    if (std::string_view{host} == "127.0.0.1") {
        *results = make_entry(static_cast<std::uint16_t>(std::stoi(service)), nullptr);
        return 0;
    }
    is_name_service_silent.wait(true);
    for (auto port = ports().rbegin(); port != ports().rend(); ++port)
        *results = make_entry(*port, *results);
    return *results == nullptr ? EAI_NONAME : 0;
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
    ports().assign(5, nobody.where().port);  // the usual 250 ms for each would exceed the timeout
    ports().push_back(server.port());
    const auto where = endpoint::parse("redis://short.example?connect_timeout=1s");
    EXPECT_FALSE(connection{where}.is_stale());
}

TEST_F(ConnectionAddresses, AreTriedAtOnceAfterARefusal) {
    ports() = {static_cast<std::uint16_t>(free_port()), static_cast<std::uint16_t>(server.port())};
    EXPECT_FALSE(connection{endpoint::parse("redis://refused-first.example")}.is_stale());
}

TEST_F(ConnectionAddresses, ThatAllFailEndInTime) {
    const full_listener nobody;
    ports() = {nobody.where().port, static_cast<std::uint16_t>(free_port()), nobody.where().port};
    const auto where = endpoint::parse("redis://dead.example?connect_timeout=1s");
    EXPECT_TRUE(takes_between(
        1s, 2s, [&] { EXPECT_EQ(error_of([&] { return connection{where}; }).code(), errc::connect_failed); }));
}

class SilentNameService : public redis_fixture {
protected:
    SilentNameService() { ports() = {server.port()}; }
    ~SilentNameService() override { set_silent(false); }

    static void set_silent(bool is_silent) {
        is_name_service_silent = is_silent;
        is_name_service_silent.notify_all();
    }
};

TEST_F(SilentNameService, DoesNotHoldAWaiterBeyondItsDeadline) {
    const client redis{"redis://silent.example?connect_timeout=60s"};
    const mutex lock{redis, "a"};
    set_silent(true);
    EXPECT_TRUE(takes_between(300ms, 2s, [&] {
        const auto failure = error_of([&] { return lock.try_acquire_for(300ms); });
        EXPECT_EQ(failure.reason(), errc::connect_failed);
        EXPECT_FALSE(failure.in_doubt());
    }));
    set_silent(false);
    EXPECT_TRUE(lock.try_acquire_for(generous_timeout));
}

TEST_F(SilentNameService, DoesNotHoldAReleaseBeyondItsTimeLimits) {
    const client redis{"redis://silent.example?connect_timeout=500ms&command_timeout=500ms"};
    auto held = mutex{redis, "a", {.lease = {.ttl = 60s}}}.try_acquire_for(generous_timeout);
    set_silent(true);
    kill_connections(server);
    const stopwatch since_start;
    EXPECT_EQ(held.release(), release_result::unknown);
    EXPECT_LT(since_start.elapsed(), 3s);
    set_silent(false);
    EXPECT_TRUE(eventually(generous_timeout, [&] { return raw.exists("lock:a") == 0; }));
}

}  // namespace
}  // namespace tranca::testing
