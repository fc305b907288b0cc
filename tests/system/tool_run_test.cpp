// `tranca run`: its exit codes, what its command sees, and that no two commands run at the same time.
#include <csignal>

#include "support/tool_fixture.hpp"

namespace tranca::testing {
namespace {

TEST_F(Tool, ExitCodeShowsWhyTheCommandDidNotRun) {
    raw.must({"SET", "lock:job", "theirs", "PX", "60000"});
    EXPECT_EQ(run({"run", "--try", "job", "--", "true"}), ended_with(75));
    EXPECT_EQ(run({"run", "--wait", "100ms", "job", "--", "true"}), ended_with(75));
    EXPECT_EQ(run({"run", "--try", "--busy-exit", "0", "job", "--", "false"}), ended_with(0));
    EXPECT_EQ(run({"run", "job"}), ended_with(64));
    EXPECT_EQ(run({"run", "--ttl", "5s", "--grace", "5s", "job", "--", "true"}), ended_with(64));
    EXPECT_EQ(run({"--url", "redis://127.0.0.1:1", "run", "job", "--", "true"}), ended_with(69));
}

TEST_F(Tool, PassesArgumentsOnAsTheyAreAndNamesTheLock) {
    EXPECT_EQ(run({"run", "job", "--", "printf", "<%s>", "a  b", "$HOME", "", "--try"}), ended_with(0));
    EXPECT_EQ(output(), "<a  b><$HOME><><--try>");
    EXPECT_EQ(run({"run", "-n", "3", "calls", "--", "sh", "-c",
                   "echo $TRANCA_LOCK $TRANCA_PERMIT; test $TRANCA_FENCE -gt 0"}),
              ended_with(0));
    EXPECT_EQ(output(), "calls 0\n");
}

TEST_F(Tool, ASignalEndsTheWaitAndReachesTheCommand) {
    raw.must({"SET", "lock:job", "theirs", "PX", "60000"});
    auto waiting = start({"run", "job", "--", "true"});
    ASSERT_TRUE(queued(1));
    waiting.signal(SIGTERM);
    EXPECT_EQ(waiting.wait(5s), killed_by(SIGTERM));

    auto running =
        start({"run", "other", "--", "sh", "-c", "trap 'exit 3' USR1; echo ready; while :; do sleep 0.01; done"});
    ASSERT_TRUE(eventually(10s, [&] { return output() == "ready\n"; }));
    running.signal(SIGUSR1);
    EXPECT_EQ(running.wait(5s), ended_with(3));
}

TEST_F(Tool, EndsACommandThatTakesTooLong) {
    EXPECT_EQ(run({"run", "--max", "100ms", "job", "--", "sleep", "60"}), ended_with(124));
    EXPECT_THAT(output(), HasSubstr("longer than --max"));
}

// The promise of `tranca run`: 100 times each, no command still runs when the next holder's starts.
class ToolLoss : public Tool {
protected:
    static constexpr int rounds = 4;
    static constexpr int at_once = 25;

    /// `lose`: what happens to those that run.
    template <class Lose>
    void expect_no_overlap(const std::string& url, Lose&& lose) {
        for (int round = 0; round < rounds; ++round) {
            std::vector<process> holders;
            for (int i = 0; i < at_once; ++i) {
                const auto name = std::to_string(round) + "-" + std::to_string(i);
                const auto work = alone(name, "echo ready; exec sleep 600");
                holders.push_back(
                    start(with_command({"run", "-q", "--ttl", "5s", "--grace", "400ms", name}, work), url));
            }
            int ready = 0;
            ASSERT_TRUE(eventually(60s, [&] {
                const auto text = output();
                EXPECT_THAT(text, Not(HasSubstr("tranca:"))) << "a command did not start";
                ready += static_cast<int>(std::ranges::count(text, '\n'));
                return ready == at_once;
            }));
            lose(holders);
            std::vector<process> next;
            for (int i = 0; i < at_once; ++i) {
                const auto name = std::to_string(round) + "-" + std::to_string(i);
                next.push_back(start(with_command({"run", name}, alone(name, "exit 0"))));
            }
            for (auto& each : next)
                EXPECT_EQ(each.wait(60s), ended_with(0)) << output();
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
            EXPECT_EQ(each.wait(60s), ended_with(76));
        proxy.pass();
    });
}

TEST_F(ToolLoss, CommandsDoNotOverlapIfTheToolIsKilled) {
    expect_no_overlap({}, [](std::vector<process>& holders) {
        for (auto& each : holders)
            each.kill_hard();
    });
}

// The idle processes make each scan of /proc slow. The guardians' scans must not delay the end of the commands.
TEST_F(ToolLoss, CommandsDoNotOverlapIfTheToolIsFrozen) {
    std::vector<process> sleepers;
    for (int i = 0; i < 300; ++i)
        sleepers.push_back(process::start({"sleep", "600"}));
    expect_no_overlap({}, [](std::vector<process>& holders) {
        for (auto& each : holders)
            each.freeze();
    });
}

// Two machines whose clocks differ start a short job at the same time of the day.
TEST_F(Tool, KeepsTheLockOfAShortJobSoThatItRunsOnce) {
    constexpr int jobs = 100;
    constexpr int at_once = 20;
    for (int first = 0; first < jobs; first += at_once) {
        std::vector<process> all;
        const auto start_all = [&] {
            for (int i = first; i < first + at_once; ++i)
                all.push_back(
                    start({"run", "--try", "-q", "--at-least", "60s", std::to_string(i), "--", "echo", "ran"}));
        };
        start_all();
        for (auto& each : all)
            EXPECT_EQ(each.wait(60s), ended_with(0));
        start_all();
        for (auto& each : all)
            EXPECT_TRUE(each.wait(60s));
        const auto text = output();
        EXPECT_EQ(std::ranges::count(text, '\n'), at_once);
    }
}

TEST_F(Tool, AtLeastReportsALossThatItFindsAtTheEnd) {
    const auto port = std::to_string(server.port());
    EXPECT_EQ(run({"run", "--at-least", "60s", "job", "--", "redis-cli", "-p", port, "del", "lock:job"}),
              ended_with(76));
}

}  // namespace
}  // namespace tranca::testing
