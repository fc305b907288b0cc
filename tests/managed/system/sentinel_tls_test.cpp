// Tests TLS connections to the sentinels and to the master that they report.
#include "support/sentinel_fixture.hpp"

namespace tranca::testing {
namespace {

class SentinelTls : public ::testing::Test {
protected:
    sentinel_set set{{.tls = &certificates()}};
    const std::string options = "?connect_timeout=20s&sentinel_timeout=20s";  // a handshake is slow on a busy machine
    const std::string trusted_options = options + "&ca_file=" + certificates().ca().native();
};

TEST_F(SentinelTls, WorksBeforeAndAfterAFailover) {
    const client redis{set.tls_url() + trusted_options};
    const mutex lock{redis, "thing"};
    auto held = lock.acquire();
    EXPECT_EQ(redis.server().kind, endpoint::transport::tls);
    const auto old = set.master_port();
    EXPECT_EQ(redis.server().port, old);
    set.wait_in_sync();
    set.enable_failure_detection();
    set.server_at(old).sigkill();
    const auto first = held.safe_until();
    EXPECT_TRUE(eventually(20s, [&] { return held.safe_until() > first; }));
    EXPECT_TRUE(held);
    EXPECT_EQ(held.release(), release_result::released);
    EXPECT_NE(redis.server().port, old);
    EXPECT_EQ(redis.server().kind, endpoint::transport::tls);
}

TEST_F(SentinelTls, RejectsUntrustedSentinels) {
    client with_wrong_ca{set.tls_url() + options + "&ca_file=" + certificates().unrelated_ca().native()};
    const auto failure = error_of([&] { with_wrong_ca.command("PING"); });
    EXPECT_THAT(failure.what(), HasSubstr("certificate"));
}

}  // namespace
}  // namespace tranca::testing
