// The end of a process: released where destructors run, left to the ttl where they do not, and never a hang or a crash.
#include <signal.h>

#include "contract/contract.hpp"

namespace tranca::testing {
namespace {

class Exit : public redis_fixture {
protected:
    /// How a process ended that held a lock and ended this way.
    [[nodiscard]] std::optional<exit_status> end_by(const std::string& way) { return end_by(way, server); }
    [[nodiscard]] static std::optional<exit_status> end_by(const std::string& way, const redis_server& at) {
        const temporary_directory home;
        const process_options quiet{.output = home / "output", .directory = home.path()};
        return process::start({TRANCA_EXIT_PROGRAM, at.unix_url(), way}, quiet).wait(30s);
    }
};

constexpr exit_status in_order{.by_signal = false, .code = 0};
constexpr exit_status aborted{.by_signal = true, .code = SIGABRT};

TEST_F(Exit, ByReturnOrExitReleases) {
    for (const std::string way : {"return", "exit"}) {
        EXPECT_EQ(end_by(way), in_order) << way;
        EXPECT_EQ(raw.exists("lock:thing"), 0) << way;
    }
}

TEST_F(Exit, WhileAnotherThreadUsesAStaticLockIsInOrder) {
    for (int i = 0; i < 10; ++i)
        for (const std::string way : {"working", "waiting"})
            EXPECT_EQ(end_by(way), in_order) << way;
}

TEST_F(Exit, AfterAnErrorAndWithoutItsServerIsInOrder) {
    const redis_server own;
    EXPECT_EQ(end_by("alone", own), in_order);
}

TEST_F(Exit, WithoutDestructorsLeavesTheLockToItsTtl) {
    for (const std::string way : {"quick_exit", "throw", "abort"}) {
        raw.flush();
        EXPECT_EQ(end_by(way), way == "quick_exit" ? in_order : aborted) << way;
        EXPECT_GT(raw.pttl("lock:thing"), 0) << way;
        EXPECT_LE(raw.pttl("lock:thing"), 60'000) << way;
    }
}

}  // namespace
}  // namespace tranca::testing
