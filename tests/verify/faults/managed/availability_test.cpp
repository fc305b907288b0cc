// Runs the availability checker during faults in DNS, sentinels and other shards. See tests/verify/README.md.
#include "verify/faults/managed/availability.hpp"

#include <dlfcn.h>
#include <netdb.h>

#include <fmt/format.h>

#include <tranca/managed/detail/topology/slot_map.hpp>

#include "support/cluster_set.hpp"
#include "support/sentinel_set.hpp"

namespace {

constexpr const char* host_name = "redis.test";

// How host_name resolves. A null address makes the resolution fail.
std::atomic<const char*> dns_address;
std::atomic<std::chrono::milliseconds> dns_delay;

void set_dns(const char* address = "127.0.0.1", std::chrono::milliseconds delay = {}) {
    dns_address = address;
    dns_delay = delay;
}

}  // namespace

extern "C" int getaddrinfo(const char* host, const char* service, const addrinfo* hints, addrinfo** results) {
    static const auto real = reinterpret_cast<decltype(&getaddrinfo)>(::dlsym(RTLD_NEXT, "getaddrinfo"));
    if (host == nullptr || std::string_view{host} != host_name) return real(host, service, hints, results);
    const char* const address = dns_address;
    std::this_thread::sleep_for(dns_delay.load());
    return address != nullptr ? real(address, service, hints, results) : EAI_AGAIN;
}

namespace tranca::testing {
namespace {

using ::testing::Each;

constexpr auto fault_time = 25s;    // Long enough for several polls of every kind.
constexpr auto recovery_time = 7s;  // Long enough for one acquire by every client.

class availability_fixture : public ::testing::Test {
protected:
    availability_fixture() { set_dns(); }

    /// Makes resolution fail after 10 s, as glibc's does if the name server never replies.
    static void silence_dns() { set_dns(nullptr, 10s); }
};

class ServerAvailability : public availability_fixture {
protected:
    tcp_proxy link{empty_server().tcp()};
    availability_checker checker{{fmt::format("redis://{}:{}", host_name, link.where().port)}};
};

// The two controls break the connection to the master itself, to show that the checker can fail.
TEST_F(ServerAvailability, ControlReportsDelays) {
    link.delay_replies(max_acquire_time + 20ms);
    EXPECT_THAT(checker.run_for(recovery_time), ::testing::Contains(HasSubstr("the first took")));
}

TEST_F(ServerAvailability, ControlReportsFailures) {
    link.refuse_connections();
    link.reset_connections();
    EXPECT_THAT(checker.run_for(recovery_time), AllOf(Not(IsEmpty()), Each(HasSubstr("the first failed"))));
}

TEST_F(ServerAvailability, Baseline) { EXPECT_THAT(checker.run_for(fault_time), IsEmpty()); }

TEST_F(ServerAvailability, DnsFails) {
    set_dns(nullptr);
    EXPECT_THAT(checker.run_for(fault_time), IsEmpty());
}

TEST_F(ServerAvailability, DnsIsSlow) {
    set_dns("127.0.0.1", 400ms);
    EXPECT_THAT(checker.run_for(fault_time), IsEmpty());
}

TEST_F(ServerAvailability, DnsIsSilentAndRecovers) {
    silence_dns();
    EXPECT_THAT(checker.run_for(fault_time), IsEmpty());
    set_dns();
    EXPECT_THAT(checker.run_for(recovery_time), IsEmpty());
}

TEST_F(ServerAvailability, DnsNamesAnUnreachableAddress) {
    set_dns("127.0.0.3");
    EXPECT_THAT(checker.run_for(fault_time), IsEmpty());
}

class SentinelAvailability : public availability_fixture {
protected:
    /// Returns a URL that lists the first `count` sentinels by host name.
    [[nodiscard]] std::string url_with_seeds(std::size_t count) const {
        std::string seeds;
        for (std::size_t i = 0; i < count; ++i)
            seeds += fmt::format("{}{}:{}", i > 0 ? "," : "", host_name, set.sentinel_port(i));
        return fmt::format("redis-sentinel://{}/{}", seeds, sentinel_set::name);
    }

    void for_each_sentinel(const std::function<void(process&)>& action) {
        for (std::size_t i = 0; i < sentinel_set::size; ++i)
            action(set.sentinel_process(i));
    }

    sentinel_set set;
    availability_checker checker{{url_with_seeds(1), url_with_seeds(2), set.url()}};
};

TEST_F(SentinelAvailability, Baseline) { EXPECT_THAT(checker.run_for(fault_time), IsEmpty()); }

TEST_F(SentinelAvailability, OneSentinelHangs) {
    set.sentinel_process(0).freeze();
    EXPECT_THAT(checker.run_for(fault_time), IsEmpty());
}

TEST_F(SentinelAvailability, AllSentinelsHangAndRecover) {
    for_each_sentinel(&process::freeze);
    EXPECT_THAT(checker.run_for(fault_time), IsEmpty());
    for_each_sentinel(&process::resume);
    EXPECT_THAT(checker.run_for(recovery_time), IsEmpty());
}

TEST_F(SentinelAvailability, AllSentinelsAreDown) {
    for_each_sentinel(&process::sigkill);
    EXPECT_THAT(checker.run_for(fault_time), IsEmpty());
}

// Each new subscription starts a discovery, which the hung sentinel slows down.
TEST_F(SentinelAvailability, SubscriptionsDropWhileOneSentinelHangs) {
    set.sentinel_process(0).freeze();
    const std::jthread dropper{[&](const std::stop_token& stop) {
        while (!stop.stop_requested()) {
            for (std::size_t i = 1; i < sentinel_set::size; ++i)
                set.sentinel_command(i, {"CLIENT", "KILL", "TYPE", "pubsub"});
            std::this_thread::sleep_for(2s);
        }
    }};
    EXPECT_THAT(checker.run_for(fault_time), IsEmpty());
}

TEST_F(SentinelAvailability, DnsIsSilentWhileOneSentinelIsDown) {
    silence_dns();
    set.sentinel_process(0).sigkill();
    EXPECT_THAT(checker.run_for(fault_time), IsEmpty());
}

class ClusterAvailability : public availability_fixture {
protected:
    static constexpr const char* other_lock = "{b}";

    void SetUp() override { ASSERT_NE(&own_master, &other_master); }

    cluster_set set{60s};  // The faults end before the node timeout, so the Cluster stays up without a failover.
    redis_server& own_master = set.owner_of(hash_slot(availability_checker::hash_tag));
    redis_server& other_master = set.owner_of(hash_slot(other_lock));
    availability_checker checker{{set.url(), fmt::format("redis-cluster://{}:{}", host_name, other_master.port())}};
};

TEST_F(ClusterAvailability, Baseline) { EXPECT_THAT(checker.run_for(fault_time), IsEmpty()); }

TEST_F(ClusterAvailability, AnotherShardInUseIsDown) {
    other_master.sigkill();
    EXPECT_THAT(checker.run_for(fault_time, other_lock), IsEmpty());
}

TEST_F(ClusterAvailability, AnotherShardInUseHangsAndRecovers) {
    other_master.freeze();
    EXPECT_THAT(checker.run_for(fault_time, other_lock), IsEmpty());
    other_master.resume();
    EXPECT_THAT(checker.run_for(recovery_time, other_lock), IsEmpty());
}

TEST_F(ClusterAvailability, AllOtherNodesHang) {
    for (std::size_t i = 0; i < cluster_set::size; ++i)
        if (&set.server(i) != &own_master) set.server(i).freeze();
    EXPECT_THAT(checker.run_for(fault_time), IsEmpty());
}

TEST_F(ClusterAvailability, DnsIsSilentWhileTheSeedIsDown) {
    silence_dns();
    other_master.sigkill();
    EXPECT_THAT(checker.run_for(fault_time), IsEmpty());
}

}  // namespace
}  // namespace tranca::testing
