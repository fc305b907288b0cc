// The end of a process: released where destructors run, left to the ttl where they do not, and never a hang or a crash.
#include <signal.h>

#include "contract/contract.hpp"

namespace tranca::testing {
namespace {

class Exit : public redis_fixture {
protected:
    /// How a process ended that held a lock and ended this way.
    [[nodiscard]] std::optional<exit_status> end_by(const std::string& how) { return end_by(how, server); }
    [[nodiscard]] static std::optional<exit_status> end_by(const std::string& how, const redis_server& at) {
        const temporary_directory home;
        const process_options quiet{.output = home / "output", .directory = home.path()};
        return process::start({TRANCA_EXIT_PROGRAM, at.unix_url(), how}, quiet).wait(30s);
    }
};

constexpr exit_status in_order{.by_signal = false, .code = 0};
constexpr exit_status aborted{.by_signal = true, .code = SIGABRT};

TEST_F(Exit, ByReturnOrExitReleases) {
    for (const std::string how : {"return", "exit"}) {
        EXPECT_EQ(end_by(how), in_order) << how;
        EXPECT_EQ(raw.exists("lock:thing"), 0) << how;
    }
}

TEST_F(Exit, IsCleanWhileAnotherThreadUsesAStaticLock) {
    for (int i = 0; i < 10; ++i)
        for (const std::string how : {"working", "waiting"})
            EXPECT_EQ(end_by(how), in_order) << how;
}

TEST_F(Exit, IsCleanAfterAnErrorWithTheServerDown) {
    const redis_server own;
    EXPECT_EQ(end_by("alone", own), in_order);
}

TEST_F(Exit, WithoutDestructorsLeavesTheLockToItsTtl) {
    for (const std::string how : {"quick_exit", "throw", "abort"}) {
        raw.flush();
        EXPECT_EQ(end_by(how), how == "quick_exit" ? in_order : aborted) << how;
        EXPECT_GT(raw.pttl("lock:thing"), 0) << how;
        EXPECT_LE(raw.pttl("lock:thing"), 60'000) << how;
    }
}

}  // namespace
}  // namespace tranca::testing
