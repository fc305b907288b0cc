// Tests the exit codes of `tranca run`, the arguments and environment of its command, and mutual exclusion.
#include <csignal>

#include "managed/support/tool_fixture.hpp"

namespace tranca::testing {
namespace {

TEST_F(Tool, ExitCodeShowsWhyTheCommandDidNotRun) {
    raw.checked_command({"SET", "lock:job", "theirs", "PX", "60000"});
    EXPECT_EQ(run({"run", "--try", "job", "--", "true"}), exited_with(75));
    EXPECT_EQ(run({"run", "--wait", "100ms", "job", "--", "true"}), exited_with(75));
    EXPECT_EQ(run({"run", "--try", "--busy-exit", "0", "job", "--", "false"}), exited_with(0));
    EXPECT_EQ(run({"run", "job"}), exited_with(64));
    EXPECT_EQ(run({"run", "--ttl", "5s", "--grace", "5s", "job", "--", "true"}), exited_with(64));
    EXPECT_EQ(run({"run", "--grace", "9223372036854775807ms", "job", "--", "true"}), exited_with(64));
    EXPECT_THAT(output(), HasSubstr("--grace must be at most"));
    EXPECT_EQ(run({"--url", "redis://127.0.0.1:1", "run", "job", "--", "true"}), exited_with(69));
}

TEST_F(Tool, PassesArgumentsVerbatimAndExportsLockVariables) {
    EXPECT_EQ(run({"run", "job", "--", "printf", "<%s>", "a  b", "$HOME", "", "--try"}), exited_with(0));
    EXPECT_EQ(output(), "<a  b><$HOME><><--try>");
    EXPECT_EQ(run({"run", "-n", "3", "calls", "--", "sh", "-c",
                   "echo $TRANCA_LOCK $TRANCA_PERMIT; test $TRANCA_FENCE -gt 0"}),
              exited_with(0));
    EXPECT_EQ(output(), "calls 0\n");
}

TEST_F(Tool, SignalInterruptsWaitOrReachesRunningCommand) {
    raw.checked_command({"SET", "lock:job", "theirs", "PX", "60000"});
    auto waiting = start({"run", "job", "--", "true"});
    ASSERT_TRUE(wait_until_queued(1));
    waiting.signal(SIGTERM);
    EXPECT_EQ(waiting.wait(5s), killed_by(SIGTERM));

    auto running =
        start({"run", "other", "--", "sh", "-c", "trap 'exit 3' USR1; echo ready; while :; do sleep 0.01; done"});
    ASSERT_TRUE(eventually(10s, [&] { return output() == "ready\n"; }));
    running.signal(SIGUSR1);
    EXPECT_EQ(running.wait(5s), exited_with(3));
}

TEST_F(Tool, TerminatesCommandThatExceedsMax) {
    EXPECT_EQ(run({"run", "--max", "100ms", "job", "--", "sleep", "60"}), exited_with(124));
    EXPECT_THAT(output(), HasSubstr("longer than --max"));
}

// Checks that a command whose lock is lost is dead before the next holder's command starts. Each test tries 100 locks.
class ToolLoss : public Tool {
protected:
    static constexpr int rounds = 4;
    static constexpr int batch_size = 25;

    /// Starts a batch of holders, calls `inject_fault` to make them lose their locks, and then starts their successors.
    template <class Fault>
    void expect_no_overlap(const std::string& url, Fault&& inject_fault) {
        for (int round = 0; round < rounds; ++round) {
            std::vector<process> holders;
            for (int i = 0; i < batch_size; ++i) {
                const auto name = std::to_string(round) + "-" + std::to_string(i);
                const auto work = overlap_detector(name, "echo ready; exec sleep 600");
                holders.push_back(start(
                    with_command({"run", "-q", "--wait", "60s", "--ttl", "5s", "--grace", "400ms", name}, work), url));
            }
            int ready = 0;
            ASSERT_TRUE(eventually(60s, [&] {
                const auto text = output();
                EXPECT_THAT(text, Not(HasSubstr("tranca:"))) << "a command did not start";
                ready += static_cast<int>(std::ranges::count(text, '\n'));
                return ready == batch_size;
            }));
            inject_fault(holders);
            std::vector<process> next;
            for (int i = 0; i < batch_size; ++i) {
                const auto name = std::to_string(round) + "-" + std::to_string(i);
                next.push_back(start(with_command({"run", "--wait", "60s", name}, overlap_detector(name, "exit 0"))));
            }
            for (auto& each : next)
                EXPECT_EQ(each.wait(60s), exited_with(0)) << output();
            EXPECT_THAT(output(), Not(HasSubstr("overlap"))) << round;
        }
    }
};

TEST_F(ToolLoss, CommandsDoNotOverlapIfTheConnectionIsLost) {
    tcp_proxy proxy{server.tcp()};
    expect_no_overlap(proxy.url() + "?command_timeout=4s", [&](std::vector<process>& holders) {
        proxy.black_hole(direction::to_server);
        proxy.black_hole(direction::to_client);
        for (auto& each : holders)
            EXPECT_EQ(each.wait(60s), exited_with(76));
        proxy.pass();
    });
}

TEST_F(ToolLoss, CommandsDoNotOverlapIfTheToolIsKilled) {
    expect_no_overlap({}, [](std::vector<process>& holders) {
        for (auto& each : holders)
            each.sigkill();
    });
}

// The idle processes slow down each scan of /proc, which must not delay the termination of the commands.
TEST_F(ToolLoss, CommandsDoNotOverlapIfTheToolIsFrozen) {
    std::vector<process> sleepers;
    for (int i = 0; i < 300; ++i)
        sleepers.push_back(process::start({"sleep", "600"}));
    expect_no_overlap({}, [](std::vector<process>& holders) {
        for (auto& each : holders)
            each.freeze();
    });
}

// Simulates two machines with clock skew, where the second starts a scheduled job after the first has finished it.
TEST_F(Tool, KeepsTheLockOfAShortJobSoThatItRunsOnce) {
    constexpr int jobs = 100;
    constexpr int batch_size = 20;
    for (int first = 0; first < jobs; first += batch_size) {
        std::vector<process> all;
        const auto start_all = [&] {
            for (int i = first; i < first + batch_size; ++i)
                all.push_back(
                    start({"run", "--try", "-q", "--at-least", "60s", std::to_string(i), "--", "echo", "ran"}));
        };
        start_all();
        for (auto& each : all)
            EXPECT_EQ(each.wait(60s), exited_with(0));
        start_all();
        for (auto& each : all)
            EXPECT_TRUE(each.wait(60s));
        const auto text = output();
        EXPECT_EQ(std::ranges::count(text, '\n'), batch_size);
    }
}

TEST_F(Tool, AtLeastReportsLossDetectedOnRelease) {
    const auto port = std::to_string(server.port());
    EXPECT_EQ(run({"run", "--at-least", "60s", "job", "--", "redis-cli", "-p", port, "del", "lock:job"}),
              exited_with(76));
}

}  // namespace
}  // namespace tranca::testing
