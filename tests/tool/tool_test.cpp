// The command `tranca`: its exit codes, what the command that it runs sees, and that no two of them run at the same time.
#include <csignal>

namespace tranca::testing {
namespace {

using words = std::vector<std::string>;

exit_status ended_with(int code) { return {.code = code}; }

class Tool : public redis_fixture {
protected:
    [[nodiscard]] process start(const words& arguments, const std::string& url = {}) {
        words all{TRANCA_TOOL, "--url", url.empty() ? server.url() : url};
        all.insert(all.end(), arguments.begin(), arguments.end());
        return process::start(all, {.output = home / "output"});
    }
    exit_status run(const words& arguments) { return start(arguments).wait(60s).value_or(ended_with(-1)); }

    /// What was printed since the last call.
    [[nodiscard]] std::string output() {
        std::ifstream file{home / "output"};
        const std::string all{std::istreambuf_iterator<char>{file}, {}};
        auto fresh = all.substr(std::min(read_, all.size()));
        read_ = all.size();
        return fresh;
    }

    /// Prints "overlap" if another one runs at the same time. Ignores SIGTERM.
    [[nodiscard]] words alone(const std::string& name, const std::string& work) const {
        const auto file = (home / name).native();
        return {"sh", "-c", "trap '' TERM; exec 9>" + file + "; flock -n 9 || echo overlap; " + work};
    }

    static words with_command(words options, const words& command) {
        options.emplace_back("--");
        options.insert(options.end(), command.begin(), command.end());
        return options;
    }

    temporary_directory home;

private:
    std::size_t read_ = 0;
};

TEST_F(Tool, EndsWithTheExitCodeOfTheCommand) {
    EXPECT_EQ(run({"run", "job", "--", "true"}), ended_with(0));
    EXPECT_EQ(run({"run", "job", "--", "sh", "-c", "exit 7"}), ended_with(7));
    EXPECT_EQ(run({"run", "job", "--", "sh", "-c", "kill -9 $$"}), ended_with(137));
    EXPECT_EQ(run({"run", "job", "--", "no-such-command"}), ended_with(127));
    EXPECT_EQ(run({"run", "job", "--", "/etc/passwd"}), ended_with(126));
    EXPECT_EQ(raw.exists("lock:job"), 0);
}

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
    ASSERT_TRUE(eventually(10s, [&] { return raw.info("blocked_clients") == "1"; }));
    waiting.signal(SIGTERM);
    EXPECT_EQ(waiting.wait(5s), ended_with(128 + SIGTERM));

    auto running =
        start({"run", "other", "--", "sh", "-c", "trap 'exit 3' USR1; echo ready; while :; do sleep 0.01; done"});
    ASSERT_TRUE(eventually(10s, [&] { return output() == "ready\n"; }));
    running.signal(SIGUSR1);
    EXPECT_EQ(running.wait(5s), ended_with(3));
}

TEST_F(Tool, EndsWhatTheCommandLeavesBehindInItsGroup) {
    EXPECT_EQ(run(with_command({"run", "job"}, alone("one", "sleep 60 & exit 0"))), ended_with(0));
    EXPECT_EQ(run(with_command({"run", "job"}, alone("one", "exit 0"))), ended_with(0));
    EXPECT_EQ(output(), "");
}

TEST_F(Tool, EndsACommandThatTakesTooLong) {
    EXPECT_EQ(run({"run", "--max", "100ms", "job", "--", "sleep", "60"}), ended_with(128 + SIGTERM));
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
                EXPECT_EQ(each.wait(60s), ended_with(0));
            EXPECT_THAT(output(), Not(HasSubstr("overlap"))) << round;
        }
    }
};

TEST_F(ToolLoss, CommandsDoNotOverlapIfTheConnectionIsLost) {
    tcp_proxy proxy{server.tcp()};
    expect_no_overlap(proxy.url(), [&](std::vector<process>& holders) {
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

TEST_F(ToolLoss, CommandsDoNotOverlapIfTheToolIsFrozen) {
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

TEST_F(Tool, ShowsEveryKindOfLock) {
    const client redis{server.url()};
    const auto one = mutex{redis, "one", {.label = "web-1"}}.acquire();
    const auto three = semaphore{redis, "calls", 5, {.label = "web-2"}}.weighted(3).acquire();
    const auto reader = shared_mutex{redis, "prices", {.label = "web-3"}}.shared().acquire();
    raw.set("lock:old", "theirs");
    EXPECT_EQ(run({"list"}), ended_with(0));
    const auto listed = output();
    for (const auto* const text :
         {"lock:one  (mutex)", "web-1, held for ", "semaphore:calls  (semaphore of 5)", "3 permits",
          "lock:prices  (shared)", "web-3", "reader", "lock:old", "never expires"})
        EXPECT_THAT(listed, HasSubstr(text));
    EXPECT_EQ(run({"show", "calls", "--json"}), ended_with(0));
    EXPECT_THAT(output(), HasSubstr("\"permits\": 3"));
    EXPECT_EQ(run({"metrics"}), ended_with(0));
    EXPECT_THAT(output(), HasSubstr("tranca_lock_holders{lock=\"lock:prices\",kind=\"shared\"} 1"));
}

TEST_F(Tool, BreaksALockForTheNextOne) {
    const client redis{server.url()};
    for (const std::string kind : {"mutex", "semaphore", "shared"}) {
        const std::vector<acquirable> locks{mutex{redis, "a"}, semaphore{redis, "b", 1}, shared_mutex{redis, "c"}};
        const auto& lock = locks.at(kind == "mutex" ? 0 : kind == "semaphore" ? 1 : 2);
        auto held = lock.acquire();
        const std::string name{lock.main_key().bytes()};
        auto next = start({"run",
                           kind == "semaphore" ? "-n1"
                           : kind == "shared"  ? "--writer"
                                               : "-v",
                           name.substr(name.find(':') + 1), "--", "echo", "mine"});
        if (kind != "semaphore") {
            EXPECT_TRUE(eventually(10s, [&] { return raw.info("blocked_clients") == "1"; })) << kind;
        }
        EXPECT_EQ(run({"break", "--yes", name}), ended_with(0));
        EXPECT_EQ(next.wait(5s), ended_with(0)) << kind;
        EXPECT_EQ(held.release(), release_result::expired) << kind;
        EXPECT_EQ(run({"break", "--yes", name}), ended_with(1));
    }
}

TEST_F(Tool, DoesNotMistakeApplicationDataForALock) {
    raw.set("invoices", "42");
    raw.must({"HSET", "orders", "a", "b"});
    EXPECT_EQ(run({"break", "--yes", "invoices"}), ended_with(1));
    EXPECT_EQ(raw.get("invoices"), "42");
    EXPECT_EQ(run({"show", "orders"}), ended_with(0));
    EXPECT_THAT(output(), HasSubstr("orders is free"));
}

TEST_F(Tool, AuditsTheServer) {
    EXPECT_EQ(run({"audit"}), ended_with(0)) << output();
    raw.set("lock:old", "theirs");
    raw.must({"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"});
    EXPECT_EQ(run({"audit"}), ended_with(1));
    EXPECT_THAT(output(), AllOf(HasSubstr("lock:old never expires"), HasSubstr("allkeys-lru")));
    raw.must({"CONFIG", "SET", "maxmemory-policy", "noeviction"});
    raw.del("lock:old");
    raw.must({"ACL", "SETUSER", "weak", "on", ">secret", "~*", "+@all", "-eval", "-evalsha"});
    EXPECT_EQ(run({"--url", server.url_as("weak", "secret"), "audit"}), ended_with(1));
    EXPECT_THAT(output(), HasSubstr("NOPERM"));
}

TEST_F(Tool, ReadsThePasswordFromAFile) {
    raw.must({"CONFIG", "SET", "requirepass", "secret"});
    std::ofstream{home / "password"} << "secret\n";
    EXPECT_EQ(run({"list"}), ended_with(69));
    EXPECT_EQ(run({"--password-file", (home / "password").native(), "list"}), ended_with(0));
    raw.must({"CONFIG", "SET", "requirepass", ""});
}

TEST_F(Tool, AtLeastReportsALossThatItFindsAtTheEnd) {
    const auto port = std::to_string(server.port());
    EXPECT_EQ(run({"run", "--at-least", "60s", "job", "--", "redis-cli", "-p", port, "del", "lock:job"}),
              ended_with(76));
}

}  // namespace
}  // namespace tranca::testing
