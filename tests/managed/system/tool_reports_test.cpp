// Tests lock lookup, output and authentication in the CLI's list, show, break, watch, audit and metrics subcommands.
#include "managed/support/tool_fixture.hpp"
#include "support/cluster_set.hpp"

namespace tranca::testing {
namespace {

TEST_F(Tool, ShowsEveryKindOfLock) {
    const client redis{server.url()};
    const auto one = mutex{redis, "one", {.label = "web-1"}}.acquire();
    const auto three = semaphore{redis, "calls", 5, {.label = "web-2"}}.weighted(3).acquire();
    const auto reader = shared_mutex{redis, "prices", {.label = "web-3"}}.shared().acquire();
    raw.set("lock:old", "theirs");
    EXPECT_EQ(run({"list"}), exited_with(0));
    const auto listed = output();
    for (const auto* const text :
         {"lock:one  (mutex)", "web-1, requested ", "semaphore:calls  (semaphore of 5)", "3 permits",
          "lock:prices  (shared)", "web-3", "reader", "lock:old", "never expires"})
        EXPECT_THAT(listed, HasSubstr(text));
    EXPECT_EQ(run({"show", "calls", "--json"}), exited_with(0));
    EXPECT_THAT(output(), HasSubstr("\"permits\": 3"));
    EXPECT_EQ(run({"metrics"}), exited_with(0));
    EXPECT_THAT(output(), HasSubstr("tranca_lock_holders{lock=\"lock:prices\",kind=\"shared\"} 1"));
}

TEST_F(Tool, BusyRunNamesTheHolders) {
    const client redis{server.url()};
    const auto held = mutex{redis, "job", {.label = "web-1"}}.acquire();
    EXPECT_EQ(run({"run", "--try", "job", "--", "true"}), exited_with(75));
    EXPECT_THAT(output(), HasSubstr("job is busy: web-1, requested "));

    std::vector<guard> permits;
    for (int i = 0; i < 5; ++i)
        permits.push_back(semaphore{redis, "calls", 5, {.numbered = true, .label = "web-2"}}.acquire());
    EXPECT_EQ(run({"run", "--wait", "100ms", "-n5", "calls", "--", "true"}), exited_with(75));
    EXPECT_THAT(output(), ::testing::AllOf(HasSubstr("calls is busy: web-2, "), HasSubstr("; and 2 more\n")));
}

TEST_F(Tool, BusyRunKeepsItsExitCodeIfTheHolderCannotBeRead) {
    raw.set("lock:job", "theirs");
    raw.checked_command({"ACL", "SETUSER", "blind", "on", ">secret", "~*", "&*", "+@all", "-type"});
    EXPECT_EQ(run({"--url", server.url_as("blind", "secret"), "run", "--try", "job", "--", "true"}), exited_with(75));
    EXPECT_THAT(output(), HasSubstr("job is busy\n"));
}

TEST_F(Tool, ReportsWaiterCount) {
    const auto shows = [&](const words& arguments, const std::string& text) {
        return run(arguments) == exited_with(0) && output().find(text) != std::string::npos;
    };
    const client redis{server.url()};
    const semaphore lock{redis, "calls", 1};
    const auto held = lock.acquire();
    EXPECT_TRUE(shows({"show", "calls"}, "(semaphore of 1)"));
    std::vector<std::jthread> waiters;
    for (int i = 0; i < 2; ++i)
        waiters.emplace_back([&](const std::stop_token& stop) { EXPECT_TRUE(lock.try_acquire_for(1h, stop).empty()); });
    ASSERT_TRUE(eventually(20s, [&] { return shows({"show", "calls"}, "(semaphore of 1, 2 waiting)"); }));
    EXPECT_TRUE(shows({"show", "calls", "--json"}, "\"waiters\": 2"));
    EXPECT_TRUE(shows({"metrics"}, "tranca_lock_waiters{lock=\"semaphore:calls\",kind=\"semaphore\"} 2"));
}

TEST_F(Tool, BreakPassesLockToNextWaiter) {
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
            EXPECT_TRUE(wait_until_queued(1)) << kind;
        }
        EXPECT_EQ(run({"break", "--yes", name}), exited_with(0));
        EXPECT_EQ(next.wait(5s), exited_with(0)) << kind;
        EXPECT_EQ(held.release(), release_result::expired) << kind;
        EXPECT_EQ(run({"break", "--yes", name}), exited_with(1));
    }
}

TEST_F(Tool, DoesNotMistakeApplicationDataForALock) {
    raw.set("invoices", "42");
    raw.checked_command({"HSET", "orders", "a", "b"});
    EXPECT_EQ(run({"break", "--yes", "invoices"}), exited_with(1));
    EXPECT_EQ(raw.get("invoices"), "42");
    EXPECT_EQ(run({"show", "orders"}), exited_with(0));
    EXPECT_THAT(output(), HasSubstr("orders refers to data that tranca does not recognize"));
}

TEST_F(Tool, AuditsTheServer) {
    EXPECT_EQ(run({"audit"}), exited_with(0)) << output();
    raw.set("lock:old", "theirs");
    raw.checked_command({"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"});
    EXPECT_EQ(run({"audit"}), exited_with(1));
    EXPECT_THAT(output(), AllOf(HasSubstr("lock:old never expires"), HasSubstr("allkeys-lru")));
    raw.checked_command({"CONFIG", "SET", "maxmemory-policy", "noeviction"});
    raw.del("lock:old");
    raw.checked_command({"ACL", "SETUSER", "weak", "on", ">secret", "~*", "+@all", "-eval", "-evalsha"});
    EXPECT_EQ(run({"--url", server.url_as("weak", "secret"), "audit"}), exited_with(1));
    EXPECT_THAT(output(), HasSubstr("NOPERM"));
}

TEST_F(Tool, ReadsThePasswordFromAFile) {
    raw.checked_command({"CONFIG", "SET", "requirepass", "secret"});
    std::ofstream{home / "password"} << "secret\n";
    EXPECT_EQ(run({"list"}), exited_with(69));
    EXPECT_EQ(run({"--password-file", (home / "password").native(), "list"}), exited_with(0));
    raw.checked_command({"CONFIG", "SET", "requirepass", ""});
}

TEST_F(Tool, ShowAndBreakAcceptWhatListPrints) {
    const client redis{server.url()};
    for (const auto& name :
         words{"relat\xc3\xb3rio", "caf\xe9", "a\\x41", "blank ", std::string(500, 'x'), {"a\0b", 3}}) {
        const auto held = mutex{redis, name, {.label = "web\033"}}.acquire();
        ASSERT_EQ(run({"list"}), exited_with(0));
        const auto listed = output();
        const auto key = listed.substr(0, listed.find("  (mutex)"));
        for (const auto* const subcommand : {"show", "list"}) {
            EXPECT_EQ(run({subcommand, key}), exited_with(0));
            EXPECT_THAT(output(), HasSubstr(key + "  (mutex)"));
        }
        ASSERT_EQ(run({"break", "--yes", "--label", "web\\x1b", key}), exited_with(0)) << key;
        static_cast<void>(output());
    }
}

TEST_F(Tool, BreakRejectsAmbiguousName) {
    const client redis{server.url()};
    const auto plain = mutex{redis, "a"}.acquire();
    const auto prefixed = mutex{redis, "lock:a"}.acquire();
    const auto permit = semaphore{redis, "a", 1}.acquire();
    EXPECT_EQ(run({"break", "--yes", "a"}), exited_with(64));
    EXPECT_EQ(run({"break", "--yes", "lock:a"}), exited_with(0));
    EXPECT_EQ(raw.exists("lock:a"), 0);
    EXPECT_EQ(raw.exists("lock:lock:a"), 1);
}

TEST_F(Tool, BreakReportsHowLongHolderMayKeepRunning) {
    const client redis{server.url()};
    const auto held = mutex{redis, "a"}.acquire();
    EXPECT_EQ(run({"break", "--yes", "a"}), exited_with(0));
    EXPECT_THAT(output(), ::testing::ContainsRegex("shows the loss within [0-9.]+ s"));
}

TEST_F(Tool, PatternMatchesNames) {
    raw.set("lock:nightly", "theirs");
    raw.set("lock:weekly", "theirs");
    raw.set("nightly", "application data");
    for (const auto* const pattern : {"nightly", "n*", "lock:n*"}) {
        EXPECT_EQ(run({"list", pattern}), exited_with(0));
        EXPECT_EQ(output(), "lock:nightly  (mutex)\n    not a tranca lock, never expires\n") << pattern;
    }
}

TEST_F(Tool, AcceptsLockNameAfterDoubleDash) {
    raw.set("lock:-x", "theirs");
    raw.set("lock:other", "theirs");
    EXPECT_EQ(run({"list", "--", "-x"}), exited_with(0));
    EXPECT_THAT(output(), AllOf(HasSubstr("lock:-x"), Not(HasSubstr("lock:other"))));
    EXPECT_EQ(run({"break", "--yes", "--", "-x"}), exited_with(0));
    EXPECT_EQ(raw.exists("lock:-x"), 0);
}

TEST_F(Tool, EscapesUnprintableBytesInNamesAndLabels) {
    const client redis{server.url()};
    const auto is_safe = [](char byte) { return byte == '\n' || (byte >= ' ' && byte <= '~'); };
    for (const std::string name : {"x\033[2J", "x\xc2\x9b", "caf\xe9", "x\x7f"}) {
        const auto held = mutex{redis, name, {.label = name}}.acquire();
        raw.checked_command({"PERSIST", "lock:" + name});
        for (const auto& arguments : std::vector<words>{{"list"},
                                                        {"list", "--json"},
                                                        {"audit"},
                                                        {"audit", "--json"},
                                                        {"metrics"},
                                                        {"run", "--try", name, "--", "true"},
                                                        {"break", name},
                                                        {"break", "-y", name},
                                                        {"show", name}}) {
            run(arguments);
            const auto text = output();
            EXPECT_TRUE(!text.empty() && std::ranges::all_of(text, is_safe)) << ::testing::PrintToString(text);
        }
    }
}

TEST_F(Tool, FailsIfItsOutputCannotBeWritten) {
    raw.set("lock:old", "theirs");
    for (const std::string report : {"metrics", "list", "show old", "audit", "watch"})
        ASSERT_EQ(run_script("exec tranca " + report + " >/dev/full"), exited_with(74)) << report;
    EXPECT_EQ(run_script("tranca list >&-"), exited_with(74));
}

TEST_F(Tool, WorksForAclUserRestrictedToPrefix) {
    raw.checked_command({"ACL", "SETUSER", "shop", "on", ">secret", "~shop:*", "+@all"});
    raw.set("lock:other", "theirs");
    const auto exports = "export TRANCA_URL=" + server.url_as("shop", "secret") + " TRANCA_PREFIX=shop:; ";
    EXPECT_EQ(run_script(exports + "tranca run a -- tranca run -n 2 b -- tranca list"), exited_with(0));
    EXPECT_THAT(output(), AllOf(HasSubstr("shop:a  (mutex)"), HasSubstr("shop:b  (semaphore of 2)")));
    EXPECT_EQ(run_script(exports + "tranca audit && tranca show a"), exited_with(0)) << output();
    EXPECT_EQ(run({"--prefix", "lock:ot", "break", "--yes", "her"}), exited_with(0));
}

TEST_F(Tool, ListFailsIfAclUserCannotReadEveryLock) {
    raw.checked_command({"ACL", "SETUSER", "narrow", "on", ">secret", "~lock:?", "~semaphore:*", "+@all"});
    raw.set("lock:other", "theirs");
    EXPECT_EQ(run({"--url", server.url_as("narrow", "secret"), "list"}), exited_with(69));
    EXPECT_THAT(output(), HasSubstr("only some of the keys"));
}

TEST_F(Tool, ReportsCoverAWholeClusterOrFail) {
    cluster_set cluster{60s};
    EXPECT_EQ(run({"--url", cluster.url(), "audit"}), exited_with(0)) << output();
    for (const auto index : cluster.master_indices()) {
        auto& master = cluster.server(index);
        master.raw().checked_command({"CONFIG", "SET", "maxmemory-policy", "allkeys-lru"});
        EXPECT_EQ(run({"--url", cluster.url(), "audit"}), exited_with(1));
        EXPECT_THAT(output(), HasSubstr(master.url() + " may evict locks"));
        master.raw().checked_command({"CONFIG", "SET", "maxmemory-policy", "noeviction"});
        master.raw().checked_command({"ACL", "SETUSER", "default", "-eval", "-evalsha"});
        EXPECT_EQ(run({"--url", cluster.url(), "audit"}), exited_with(1));
        master.raw().checked_command({"ACL", "SETUSER", "default", "+@all"});
        EXPECT_EQ(run({"--url", master.url(), "list"}), exited_with(64));
        EXPECT_THAT(output(), HasSubstr("only some of the keys"));
    }
}

TEST_F(Tool, PasswordFileCompletesAUrlThatNamesOnlyAUser) {
    raw.checked_command({"ACL", "SETUSER", "worker", "on", ">p@ss:/", "~*", "+@all"});
    std::ofstream{home / "password"} << "p@ss:/\r\n";
    const auto url = "redis://worker@127.0.0.1:" + std::to_string(server.port());
    EXPECT_EQ(run({"--url", url, "--password-file", (home / "password").native(), "list"}), exited_with(0)) << output();
}

TEST_F(Tool, HidesThePasswordOfAUrlFromPs) {
    raw.checked_command({"ACL", "SETUSER", "worker", "on", ">secret", "~*", "+@all"});
    const auto url = server.url_as("worker", "secret");
    for (const std::string option : {"--url ", "--url="}) {
        EXPECT_EQ(run_script("exec tranca " + option + url +
                             " run a -- sh -c \"cat /proc/$$/cmdline /proc/\\$PPID/cmdline\""),
                  exited_with(0));
        EXPECT_THAT(output(), AllOf(HasSubstr("--url"), Not(HasSubstr("secret"))));
    }
}

TEST_F(Tool, BreakReleasesEveryHolderWithTheGivenLabel) {
    const client redis{server.url()};
    const semaphore stuck{redis, "a", 3, {.label = "stuck"}};
    auto first = stuck.acquire(), second = stuck.acquire();
    auto other = semaphore{redis, "a", 3, {.label = "healthy"}}.acquire();
    EXPECT_EQ(run({"break", "--yes", "a"}), exited_with(64));
    EXPECT_EQ(run({"break", "--yes", "--label", "stuck", "a"}), exited_with(0));
    EXPECT_FALSE(first.extend());
    EXPECT_FALSE(second.extend());
    EXPECT_TRUE(other.extend());
}

TEST_F(Tool, RejectsEmptyPrefixOrLabelInsteadOfUsingTheDefault) {
    EXPECT_EQ(run({"--prefix", "", "run", "a", "--", "true"}), exited_with(64));
    EXPECT_EQ(run({"break", "--yes", "--label", "", "a"}), exited_with(64));
}

}  // namespace
}  // namespace tranca::testing
