// Tests the CLI on the keys of the core.
#include <unistd.h>

#include <tranca/managed/detail/topology/slot_map.hpp>
#include <tranca/tranca.hpp>

#include "managed/support/tool_fixture.hpp"
#include "support/cluster_set.hpp"

namespace tranca::testing {
namespace {

class ToolOnCore : public Tool {
protected:
    /// Runs the CLI, checks its exit code, and returns its output.
    std::string output_of(const words& arguments, int code = 0) {
        const auto status = run(arguments);
        auto text = output();
        EXPECT_EQ(status, exited_with(code)) << ::testing::PrintToString(arguments) << text;
        return text;
    }

    tranca::connection redis{{.port = server.port()}};
    const std::string pid = ":" + std::to_string(::getpid());
    const std::string explanation = "neither its limit nor its TTL";
};

TEST_F(ToolOnCore, ShowsAndBreaksLocksAndAtomicSemaphores) {
    const auto check = [&](const tranca::acquirable& lock, const std::string& name) {
        auto held = lock.acquire();
        EXPECT_THAT(output_of({"show", name}), HasSubstr(pid + ", expires in"));
        EXPECT_THAT(output_of({"show", name, "--json"}), HasSubstr(pid + '"'));
        output_of({"break", "--yes", name});
        EXPECT_FALSE(held.extend()) << name;
    };
    for (const std::string name : {"a", "{a}b", "}{", "x:counter", "x:owner"}) {
        check(tranca::px_lock{redis, name}, name);
        check(tranca::timeout_lock{redis, name}, "lock:" + name);
        check(tranca::px_lock{redis, name, {.prefix = "shop:"}}, "shop:" + name);
        check(tranca::atomic_semaphore{redis, name, 2}, name);
        check(tranca::atomic_semaphore{redis, name, 2}, "atomic-semaphore:" + name);
        check(tranca::atomic_semaphore{redis, name, 2, {.prefix = "shop:"}}, "shop:" + name);
    }
}

TEST_F(ToolOnCore, ReportsIncludeEveryKind) {
    const std::array guards{tranca::px_lock{redis, "a"}.acquire(), tranca::atomic_semaphore{redis, "b", 5}.acquire(),
                            tranca::fair_semaphore{redis, "semaphore:c", 5}.acquire()};
    EXPECT_THAT(output_of({"list"}), AllOf(HasSubstr("lock:a  (mutex)"), HasSubstr("b  (atomic_semaphore of 5)"),
                                           HasSubstr("semaphore:c  (book_semaphore)"), Not(HasSubstr("semaphore:c:"))));
    EXPECT_THAT(output_of({"metrics"}),
                AllOf(HasSubstr(R"(holders{lock="atomic-semaphore:b",kind="atomic_semaphore"} 1)"),
                      HasSubstr(R"(never_expires{lock="semaphore:c",kind="book_semaphore"} 0)")));
    EXPECT_THAT(output_of({"audit"}), HasSubstr("locks held: 3"));
    const auto forever = tranca::naive_lock{redis, "x:counter"}.acquire();
    EXPECT_THAT(output_of({"audit"}, 1), HasSubstr("lock:x:counter never expires"));
}

TEST_F(ToolOnCore, ShowsButNeverChangesABookSemaphore) {
    for (const auto& [prefix, name] : std::vector<std::pair<std::string, std::string>>{
             {"", "a"}, {"", "{b}"}, {"", "lock:c"}, {"", "semaphore:d"}, {"semaphore:", "e"}}) {
        const tranca::guarded_semaphore calls{redis, prefix + name, 1, {.ttl = 1h}};
        auto held = calls.acquire();
        EXPECT_THAT(output_of({"show", name}), HasSubstr(pid + ", refreshed"));
        EXPECT_THAT(output_of({"show", name, "--json"}), AllOf(HasSubstr("refreshed"), Not(HasSubstr("expires"))));
        for (const auto& key : {name, name + ":owner", name + ":counter"}) {
            EXPECT_THAT(output_of({"show", key}), HasSubstr("(book_semaphore)"));
            EXPECT_THAT(output_of({"break", "--yes", key}, 64), HasSubstr(explanation));
            if (prefix.empty()) continue;  // Then `run` uses another key.
            EXPECT_THAT(output_of({"run", "--try", "-n1", key, "--", "true"}, 64), HasSubstr(explanation));
        }
        EXPECT_TRUE(held.extend());
        const auto second = calls.try_acquire();
        EXPECT_FALSE(second);
    }
}

TEST_F(ToolOnCore, ProtectsTheCounterOfAnIdleSemaphore) {
    tranca::fair_semaphore{redis, "semaphore:a", 1}.acquire().release();
    EXPECT_THAT(output_of({"audit"}), HasSubstr("locks held: 0"));
    EXPECT_EQ(output_of({"show", "a"}), "a is free\n");
    EXPECT_THAT(output_of({"show", "a:counter"}), HasSubstr("not a lock"));
    output_of({"break", "--yes", "a:counter"}, 64);
    EXPECT_THAT(output_of({"run", "-n1", "a:counter", "--", "true"}, 64), HasSubstr(explanation));
}

TEST_F(ToolOnCore, HelperLockDoesNotHideItsSemaphore) {
    const auto permit = tranca::guarded_semaphore{redis, "a", 1}.acquire();
    const auto helper = tranca::px_lock{redis, "a"}.acquire();
    EXPECT_THAT(output_of({"show", "a"}), AllOf(HasSubstr("a  (book_semaphore)"), HasSubstr("lock:a is also held")));
    output_of({"break", "--yes", "a"}, 64);
    output_of({"break", "--yes", "lock:a"});
}

TEST_F(ToolOnCore, BreaksLocksOfOtherProgramsButNotTheirData) {
    raw.set("lock:a", "1");
    raw.set("a:counter", "1");
    raw.set("lock:a:counter", "theirs");
    raw.checked_command({"SET", "lock:b:counter", "1", "EX", "600"});
    for (const auto* const name : {"a", "a:counter", "b:counter"})
        output_of({"break", "--yes", name});
    raw.set("message", "0123456789abcdef0123456789abcdef@example.com");
    raw.set("path", "uploads/2024/01/01/customer-data-export.csv");  // Its dash is where an owner token would end.
    raw.checked_command({"ZADD", "users", "1", "0123456789abcdef0123456789abcdef@example.com"});
    raw.set("etag", "0123456789abcdef0123456789abcdef-12");
    raw.checked_command({"ZADD", "sessions", "1", "0123456789abcdef0123456789abcdef|alice"});
    raw.checked_command({"ZADD", "anchors", "1", "0123456789abcdef0123456789abcdef#top"});
    for (const auto* const name : {"message", "path", "users", "etag", "sessions", "anchors"})
        EXPECT_THAT(output_of({"break", "--yes", name}, 1), HasSubstr("does not recognize")) << name;
}

TEST_F(ToolOnCore, ShowsTheHoldersOfTheBooksCodeBesideOurs) {
    const auto permit = tranca::guarded_semaphore{redis, "a", 2}.acquire();
    raw.checked_command({"ZADD", "a", "4000000000", "01234567-89ab-cdef-0123-456789abcdef"});
    EXPECT_THAT(output_of({"show", "a"}), AllOf(HasSubstr(pid), HasSubstr("not a tranca lock, refreshed")));
}

// This may be a semaphore of the book's own code, or the application's data.
TEST_F(ToolOnCore, NeverCallsAnUnknownSortedSetFreeOrChangesIt) {
    for (const auto* const key : {"jobs", "semaphore:calls"})
        raw.checked_command({"ZADD", key, "1", "01234567-89ab-cdef-0123-456789abcdef"});
    for (const std::string name : {"jobs", "calls", "semaphore:calls"}) {
        EXPECT_THAT(output_of({"show", name}), AllOf(HasSubstr("does not recognize"), Not(HasSubstr("free"))));
        EXPECT_THAT(output_of({"show", name, "--json"}), HasSubstr(R"("kind": "unknown")"));
        output_of({"break", "--yes", name}, 1);
    }
    output_of({"run", "-n1", "calls", "--", "true"}, 64);
    output_of({"run", "-n1", "jobs", "--", "true"});
    for (const std::string name : {"jobs", "calls"}) {
        raw.set("lock:" + name, "theirs");
        output_of({"break", "--yes", name});
    }
    for (const auto* const key : {"jobs", "semaphore:calls"})
        EXPECT_EQ(raw.checked_command({"ZCARD", key}), 1);
}

TEST_F(ToolOnCore, RunRejectsTheNameOfAnAtomicSemaphore) {
    const auto held = tranca::atomic_semaphore{redis, "a", 1}.acquire();
    for (const auto* const name : {"a", "atomic-semaphore:a"})
        EXPECT_THAT(output_of({"run", "-n1", name, "--", "true"}, 64), HasSubstr("cannot share"));
}

TEST_F(ToolOnCore, RunLeavesTheKeysOfCoreSemaphoresAlone) {
    std::array guards{tranca::atomic_semaphore{redis, "a", 2, {.prefix = "shop:"}}.acquire(),
                      tranca::clock_semaphore{redis, "shop:b", 2}.acquire()};
    for (const auto* const name : {"a", "b"})
        for (const auto* const mode : {"-n2", "--shared", "--writer"})
            EXPECT_THAT(output_of({"--prefix", "shop:", "run", "--try", mode, name, "--", "true"}, 64),
                        HasSubstr("cannot share"));
    output_of({"--prefix", "semaphore:", "run", "-n2", "shop:b", "--", "true"});
    for (auto& held : guards)
        EXPECT_TRUE(held.extend());
}

TEST_F(ToolOnCore, RunChecksTheKeyAfterAnOutage) {
    output_of({"--url", "redis://127.0.0.1:1", "run", "-n1", "a", "--", "true"}, 69);
    const auto held = tranca::clock_semaphore{redis, "semaphore:a", 1}.acquire();
    raw.checked_command({"CLIENT", "PAUSE", "2500"});
    EXPECT_THAT(output_of({"run", "--wait", "30s", "-n1", "a", "--", "true"}, 64), HasSubstr(explanation));
}

TEST_F(ToolOnCore, WorksWithoutAccessToAtomicSemaphores) {
    const auto user = user_with(server, {"~lock:*", "~semaphore:*", "+@all"});
    const std::array guards{tranca::px_lock{redis, "a"}.acquire(), tranca::atomic_semaphore{redis, "b", 1}.acquire()};
    for (const auto* const report : {"list", "metrics", "audit"})
        EXPECT_THAT(output_of({"--url", user.url(), report}), HasSubstr("skipping atomic-semaphore:*"));
    EXPECT_THAT(output_of({"--url", user.url(), "show", "b"}), HasSubstr("no access to b or atomic-semaphore:b"));
    output_of({"--url", user.url(), "show", "atomic-semaphore:b"}, 69);
    output_of({"--url", user.url(), "break", "--yes", "a"});
    EXPECT_EQ(output_of({"--url", user.url(), "run", "-n1", "c", "--", "true"}), "");
}

TEST_F(ToolOnCore, RunWarnsIfItMayNotCheckItsKey) {
    const auto user = user_with(server, {"~*", "+@all", "-type"});
    EXPECT_THAT(output_of({"--url", user.url(), "run", "-n1", "a", "--", "true"}), HasSubstr("could not check"));
}

TEST_F(ToolOnCore, WorksInACluster) {
    cluster_set cluster{60s};
    tranca::connection first{{.port = cluster.owner_of(hash_slot("atomic-semaphore:a")).port()}};
    tranca::connection second{{.port = cluster.owner_of(hash_slot("b")).port()}};
    const std::array guards{tranca::atomic_semaphore{first, "a", 1}.acquire(),
                            tranca::guarded_semaphore{second, "semaphore:{b}", 1}.acquire()};
    EXPECT_THAT(output_of({"--url", cluster.url(), "audit"}), HasSubstr("locks held: 2"));
    output_of({"--url", cluster.url(), "break", "--yes", "a"});
    output_of({"--url", cluster.url(), "break", "--yes", "{b}:counter"}, 64);
    output_of({"--url", cluster.url(), "run", "-n1", "{b}", "--", "true"}, 64);
    output_of({"--url", cluster.url(), "run", "-n1", "c", "--", "true"});
}

}  // namespace
}  // namespace tranca::testing
