// Tests how long `tranca run` tolerates an outage. Unlike the CLI's tests in tests/managed/system, these need the
// virtual clock.
#include <csignal>

#include "managed/support/script_calls.hpp"
#include "managed/support/tool_fixture.hpp"

namespace tranca::testing {
namespace {

class ToolOutage : public Tool, public ::testing::WithParamInterface<int> {
protected:
    // Starts a job that ignores SIGTERM and holds back its renewal, because that is the worst moment for an outage.
    void SetUp() override {
        Tool::SetUp();
        job = start({"run", "--ttl", std::to_string(ttl.count()) + "ms", "job", "--", "sh", "-c",
                     "trap '' TERM; echo $$; exec sleep " + std::to_string(2 * GetParam())},
                    link.url());
        std::string pid;
        ASSERT_TRUE(eventually(generous_timeout, [&] {
            pid += output();
            return pid.ends_with('\n');
        }));
        command = std::stoi(pid);
        link.hold(script_call(scripts::mutex_extend));
        ASSERT_TRUE(link.wait_until_held(ttl));
    }

    void expect_to_survive_the_outage() {
        std::this_thread::sleep_for(ttl * 2 / 5);
        link.pass();
        EXPECT_EQ(job.wait(3 * ttl), exited_with(0)) << output();
    }

    const milliseconds ttl = std::chrono::seconds{GetParam()};
    tcp_proxy link{server.tcp()};
    process job;
    pid_t command = 0;
};

TEST_P(ToolOutage, SurvivesAStallOf40PercentOfTheTtl) {
    link.black_hole(direction::to_server);
    expect_to_survive_the_outage();
}

TEST_P(ToolOutage, SurvivesRefusedConnectionsFor40PercentOfTheTtl) {
    link.refuse_connections();
    link.reset_connections();
    expect_to_survive_the_outage();
}

TEST_P(ToolOutage, KillsTheCommandBeforeTheLockExpires) {
    link.black_hole(direction::to_server);
    ASSERT_TRUE(eventually(ttl, [&] { return ::kill(command, 0) != 0; }));
    EXPECT_EQ(raw.exists("lock:job"), 1);
}

INSTANTIATE_TEST_SUITE_P(TtlInSeconds, ToolOutage, ::testing::Values(3, 10, 30), ::testing::PrintToStringParamName());

}  // namespace
}  // namespace tranca::testing
