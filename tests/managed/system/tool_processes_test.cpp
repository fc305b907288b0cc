// Tests how `tranca run` supervises processes: signals, process groups, sessions, and which descendants it kills.
#include <csignal>

#include "managed/support/tool_fixture.hpp"

namespace tranca::testing {
namespace {

// Shell code that runs until the test's directory is removed, so that no process outlives a failed test.
const std::string idle = "while [ -e output ]; do sleep 0.02; done";

// Waits until a process has written its PID to the file, and returns that PID.
pid_t wait_for_pid(const std::filesystem::path& file) {
    pid_t pid = 0;
    wait_or_throw(30s, "no pid was written", [&] { return static_cast<bool>(std::ifstream{file} >> pid); });
    return pid;
}

// Returns the process state as `ps` shows it. A process that no longer exists is reported as a zombie ('Z').
char state_of(pid_t pid) {
    std::string text;
    std::getline(std::ifstream{"/proc/" + std::to_string(pid) + "/stat"}, text);
    return text.empty() ? 'Z' : text.at(text.rfind(')') + 2);
}

bool eventually_dies(pid_t pid) {
    return eventually(10s, [&] { return state_of(pid) == 'Z'; });
}

// Creates the script `work`, which ignores SIGTERM, writes its PID to the file given as its argument, and then idles.
void write_work_script(const temporary_directory& home) {
    std::ofstream{home / "work"} << "trap '' TERM; echo $$ >$1; " << idle;
}

// Starts `work` three times: in the command's process group, in another group, and as a daemon.
const std::string spawn_workers =
    "sh -c 'echo $PPID >guardian; sh work plain & timeout 60 sh work group & setsid -f sh work daemon; wait'";

std::vector<pid_t> worker_pids(const temporary_directory& home) {
    return {wait_for_pid(home / "plain"), wait_for_pid(home / "group"), wait_for_pid(home / "daemon")};
}

TEST_F(Tool, KeepsTheLockUntilAnOutputFilterHasFinished) {
    auto tool = start_script(
        "mkfifo input; exec tranca run --ttl 60s --grace 30s job -- "
        "sh -c 'echo $$ >command; timeout 60 cat input & exit 3'");
    ASSERT_TRUE(eventually_dies(wait_for_pid(home / "command")));
    ASSERT_TRUE(throughout(200ms, [&] { return raw.exists("lock:job") == 1; }));
    std::ofstream{home / "input"} << "the end";
    EXPECT_EQ(tool.wait(20s), exited_with(3));
    EXPECT_EQ(output(), "the end");
}

TEST_F(Tool, ReportsButDoesNotKillLeftoversAfterNormalExit) {
    write_work_script(home);
    EXPECT_EQ(run_script("tranca run --grace 100ms job -- sh -c 'sh work plain &'"), exited_with(0));
    const pid_t leftover = wait_for_pid(home / "plain");
    EXPECT_THAT(output(), AllOf(HasSubstr("still running"), HasSubstr(std::to_string(leftover))));
    EXPECT_TRUE(throughout(100ms, [&] { return state_of(leftover) != 'Z'; }));
}

TEST_F(Tool, NeitherWaitsForADaemonNorKillsIt) {
    write_work_script(home);
    EXPECT_EQ(run_script("tranca run --ttl 10m --grace 5m job -- setsid -f sh work daemon"), exited_with(0));
    const pid_t daemon = wait_for_pid(home / "daemon");
    EXPECT_TRUE(throughout(100ms, [&] { return state_of(daemon) != 'Z'; }));
    EXPECT_EQ(output(), "");
}

TEST_F(Tool, KillsLeftoversOfInterruptedCommand) {
    write_work_script(home);
    auto tool = start_script("exec tranca run --grace 100ms job -- sh -c 'sh work plain; true'");
    const pid_t work = wait_for_pid(home / "plain");
    tool.signal(SIGTERM);
    EXPECT_EQ(tool.wait(20s), killed_by(SIGTERM));
    EXPECT_EQ(state_of(work), 'Z');
    EXPECT_EQ(raw.exists("lock:job"), 0);
}

TEST_F(Tool, CtrlCTerminatesTheCallingScript) {
    auto script = start_script("tranca run job -- sh -c 'echo $$ >command; exec sleep 60'; echo next step");
    EXPECT_EQ(::getpgid(wait_for_pid(home / "command")), script.pid());
    ::kill(-script.pid(), SIGINT);
    EXPECT_EQ(script.wait(20s), killed_by(SIGINT));
    EXPECT_EQ(output(), "");
    EXPECT_EQ(raw.exists("lock:job"), 0);
}

TEST_F(Tool, CtrlZStopsTheWholeJobUntilItIsContinued) {
    auto tool = start_script("exec tranca run job -- sh -c 'echo $$ >command; exec sleep 60'");
    const pid_t command = wait_for_pid(home / "command");
    ::kill(-tool.pid(), SIGTSTP);
    EXPECT_TRUE(eventually(10s, [&] { return state_of(tool.pid()) == 'T' && state_of(command) == 'T'; }));
    ::kill(-tool.pid(), SIGCONT);
    tool.signal(SIGTERM);
    EXPECT_EQ(tool.wait(20s), killed_by(SIGTERM));
}

// SIGSTOP simulates an overloaded machine, where the relay reads tranca's SIGTSTP only after the job has been resumed.
TEST_F(Tool, LateRelayDoesNotStopAContinuedJob) {
    std::ofstream{home / "work"} << R"(until grep -ls "(lock-relay) . $PPID " /proc/[0-9]*/stat | cut -d/ -f3 | grep .)"
                                 << "; do :; done >relay; echo $$ >command; exec sleep 60";
    auto tool = start_script("exec tranca run job -- sh work");
    const pid_t command = wait_for_pid(home / "command");
    const pid_t relay = wait_for_pid(home / "relay");
    ::kill(relay, SIGSTOP);
    ASSERT_TRUE(eventually(10s, [&] { return state_of(relay) == 'T'; }));
    ::kill(-tool.pid(), SIGTSTP);
    ASSERT_TRUE(eventually(10s, [&] { return state_of(tool.pid()) == 'T' && state_of(command) == 'T'; }));
    ::kill(-tool.pid(), SIGCONT);
    ASSERT_TRUE(eventually(10s, [&] { return state_of(relay) == 'S'; }));
    EXPECT_TRUE(throughout(100ms, [&] { return state_of(command) != 'T'; }));
}

TEST_F(Tool, HoldsTheLockForACommandUnderSetsid) {
    EXPECT_EQ(run_script("tranca run job -- setsid sh -c 'tranca show job; exit 3'"), exited_with(3));
    EXPECT_THAT(output(), HasSubstr("lock:job  (mutex)"));
}

// The command blocks all signals, so that they stay visible in /proc as pending.
TEST_F(Tool, ForwardsSignalsToCommandButNotToItsChildren) {
    auto tool = start_script(
        "exec tranca run job -- env --block-signal bash -c "
        "'sleep 60 & echo $! >child; echo $$ >command; exec sleep 60'");
    const pid_t child = wait_for_pid(home / "child");
    const pid_t command = wait_for_pid(home / "command");
    const auto is_pending = [](pid_t pid, int signal) {
        std::ifstream status{"/proc/" + std::to_string(pid) + "/status"};
        std::uint64_t pending = 0;
        for (std::string word; status >> word;)
            if (word == "ShdPnd:") status >> std::hex >> pending;
        return (pending >> (signal - 1) & 1) != 0;
    };
    for (const int signal : {SIGHUP, SIGINT, SIGABRT, SIGUSR1, SIGPIPE, SIGALRM, SIGTERM, SIGPWR, SIGRTMIN + 3}) {
        tool.signal(signal);
        ASSERT_TRUE(eventually(10s, [&] { return is_pending(command, signal); })) << signal;
        EXPECT_FALSE(is_pending(child, signal)) << signal;
    }
    EXPECT_NE(state_of(child), 'Z');
}

// Real-time signals are queued rather than merged, so a duplicate would be visible. They are delivered in numerical
// order, so it would arrive before the signal that makes the command exit.
TEST_F(Tool, ProcessGroupSignalReachesCommandOnce) {
    for (const std::string wrapper : {"", "setsid"}) {
        std::filesystem::remove(home / "command");
        auto tool = start_script("mkfifo -m 600 never" + wrapper + "; exec tranca run job -- " + wrapper +
                                 " bash -c 'trap \"echo signal\" RTMIN+1; trap \"exit 0\" RTMIN+2; echo $$ >command; "
                                 "while :; do read -t 0.02 <>never" +
                                 wrapper + "; done'");
        wait_for_pid(home / "command");
        tool.freeze();
        ::kill(-tool.pid(), SIGRTMIN + 1);
        const auto has_signal = [&] { return output() == "signal\n"; };
        ASSERT_TRUE(wrapper == "setsid" || eventually(10s, has_signal));
        tool.resume();
        ASSERT_TRUE(wrapper != "setsid" || eventually(10s, has_signal));
        tool.signal(SIGRTMIN + 2);
        EXPECT_EQ(tool.wait(20s), exited_with(0));
        EXPECT_EQ(output(), "");
    }
}

TEST_F(Tool, KillsDescendantsInAnyGroupOrSessionWhenTheLockIsLost) {
    write_work_script(home);
    auto tool = start_script("exec tranca run --ttl 3s --grace 100ms job -- " + spawn_workers);
    const auto pids = worker_pids(home);
    raw.del("lock:job");
    EXPECT_EQ(tool.wait(20s), exited_with(76));
    for (const pid_t pid : pids)
        EXPECT_EQ(state_of(pid), 'Z');
}

TEST_F(Tool, KillsAllDescendantsWhenItsWholeGroupIsKilled) {
    write_work_script(home);
    auto tool = start_script("exec tranca run outer -- tranca run inner -- " + spawn_workers);
    const auto pids = worker_pids(home);
    ::kill(-tool.pid(), SIGKILL);
    EXPECT_TRUE(std::ranges::all_of(pids, eventually_dies));
}

TEST_F(Tool, KillsAllDescendantsWhenItIsKilledByName) {
    write_work_script(home);
    auto tool = start_script("exec tranca run job -- " + spawn_workers);
    const auto pids = worker_pids(home);
    for (const auto* const file : {"/comm", "/cmdline"}) {
        std::string name;
        std::getline(std::ifstream{"/proc/" + std::to_string(wait_for_pid(home / "guardian")) + file}, name);
        EXPECT_THAT(name, Not(HasSubstr("tranca")));
    }
    tool.sigkill();
    EXPECT_TRUE(std::ranges::all_of(pids, eventually_dies));
}

TEST_F(Tool, KillsAllDescendantsButNoOtherChildWhenItsGuardianIsKilled) {
    write_work_script(home);
    auto tool = start_script("sh work unrelated & exec tranca run job -- " + spawn_workers);
    const auto pids = worker_pids(home);
    ::kill(wait_for_pid(home / "guardian"), SIGKILL);
    EXPECT_EQ(tool.wait(20s), exited_with(69));
    for (const pid_t pid : pids)
        EXPECT_EQ(state_of(pid), 'Z');
    EXPECT_NE(state_of(wait_for_pid(home / "unrelated")), 'Z');
}

TEST_F(Tool, ReportsTimeoutEvenIfCommandExitsWithZero) {
    EXPECT_EQ(run_script("tranca run --max 200ms job -- sh -c 'trap \"exit 0\" TERM; " + idle + "'"), exited_with(124));
}

TEST_F(Tool, NestedRunFailsInsteadOfDeadlocking) {
    ASSERT_EQ(run_script("tranca run a -- tranca run b -- tranca run --wait 10s a -- true"), exited_with(64));
    EXPECT_THAT(output(), HasSubstr("an enclosing `tranca run` holds it"));
    EXPECT_EQ(run_script("tranca run --shared c -- tranca run --writer c -- true"), exited_with(64));
    EXPECT_EQ(run_script("tranca run --shared c -- tranca run --shared c -- true"), exited_with(0));
    EXPECT_EQ(run_script("tranca run -n2 d -- tranca run -n2 d -- true"), exited_with(0));
    EXPECT_EQ(run_script("tranca run -n2 d -- tranca run -n2 d -- tranca run -n2 d -- true"), exited_with(64));
}

TEST_F(Tool, DetectsNestedRunThroughDifferentServerAddress) {
    const auto inner = "tranca --url '" + server.unix_url() + "' run --wait 10s a -- true";
    EXPECT_EQ(run_script("tranca run --label outer a -- " + inner), exited_with(64));
}

// The two servers differ only in their socket paths, which stand in for two hosts that use the same port.
TEST_F(Tool, NestedRunWaitsForTheSameNameOnAnotherServer) {
    redis_server other;
    other.checked_command({"SET", "lock:a", "theirs"});
    const auto inner = "tranca --url '" + other.unix_url() + "' run --wait 100ms a -- true";
    EXPECT_EQ(run_script("tranca --url '" + server.unix_url() + "' run a -- " + inner), exited_with(75));
}

}  // namespace
}  // namespace tranca::testing
