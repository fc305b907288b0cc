// The fixture for tests against a real Sentinel deployment. All tests in a binary share one sentinel_set, which is
// restored to a healthy, empty state before each test.
//
//     using Failover = sentinel_fixture;
//     TEST_F(Failover, IsFollowed) { px_lock lock{connection{url}, "thing"}; ... set.master().sigkill(); ... }
#pragma once

#include "support/sentinel_set.hpp"

namespace tranca::testing {

/// Returns a reply to SENTINEL GET-MASTER-ADDR-BY-NAME that reports this address as the master.
[[nodiscard]] inline std::string master_address_reply(std::uint16_t port, const std::string& host = "127.0.0.1") {
    const auto bulk = [](const std::string& text) {
        return '$' + std::to_string(text.size()) + "\r\n" + text + "\r\n";
    };
    return "*2\r\n" + bulk(host) + bulk(std::to_string(port));
}

[[nodiscard]] inline sentinel_set& shared_set() {
    static sentinel_set set;
    return set;
}

class sentinel_fixture : public ::testing::Test {
protected:
    void SetUp() override {
        for (std::size_t i = 0; i < sentinel_set::size; ++i) {
            if (!set.server(i).running()) set.server(i).start_again();
            set.server(i).resume();
            set.resume_sentinel(i);
        }
        set.wait_until_healthy();
        for (std::size_t i = 0; i < sentinel_set::size; ++i)
            set.server(i).checked_command({"CONFIG", "SET", "replica-priority", "100"});
        set.master().checked_command({"FLUSHALL"});
        set.wait_in_sync();
    }

    sentinel_set& set{shared_set()};
    // The timeouts are long enough for a busy machine, but no longer than a failover takes.
    const std::string url{set.url() + "?command_timeout=500ms&connect_timeout=500ms"};
};

}  // namespace tranca::testing
