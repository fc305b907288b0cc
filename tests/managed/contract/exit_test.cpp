// Tests process exit while a lock is held. The lock is released if destructors run and expires otherwise, and the
// library never causes a hang or a crash.
#include <signal.h>

#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

class Exit : public redis_fixture {
protected:
    /// Runs exit_program in the mode `how` and returns its exit status.
    [[nodiscard]] std::optional<exit_status> exit_with(const std::string& how) { return exit_with(how, server); }
    [[nodiscard]] static std::optional<exit_status> exit_with(const std::string& how, const redis_server& at) {
        const temporary_directory home;
        const process_options quiet{.output = home / "output", .directory = home.path()};
        return process::start({TRANCA_EXIT_PROGRAM, at.unix_url(), how}, quiet).wait(30s);
    }
};

constexpr exit_status clean_exit{.by_signal = false, .code = 0};
constexpr exit_status aborted{.by_signal = true, .code = SIGABRT};

TEST_F(Exit, ReleasesOnReturnOrExit) {
    for (const std::string how : {"return", "exit"}) {
        EXPECT_EQ(exit_with(how), clean_exit) << how;
        EXPECT_EQ(raw.exists("lock:thing"), 0) << how;
    }
}

TEST_F(Exit, IsCleanWhileAnotherThreadUsesAStaticLock) {
    for (int i = 0; i < 10; ++i)
        for (const std::string how : {"working", "waiting"})
            EXPECT_EQ(exit_with(how), clean_exit) << how;
}

TEST_F(Exit, IsCleanAfterAnErrorWithTheServerDown) {
    const redis_server own;
    EXPECT_EQ(exit_with("server_down", own), clean_exit);
}

TEST_F(Exit, LeavesTheLockToExpireIfDestructorsDoNotRun) {
    for (const std::string how : {"quick_exit", "throw", "abort"}) {
        raw.flush();
        EXPECT_EQ(exit_with(how), how == "quick_exit" ? clean_exit : aborted) << how;
        EXPECT_GT(raw.pttl("lock:thing"), 0) << how;
        EXPECT_LE(raw.pttl("lock:thing"), 60'000) << how;
    }
}

}  // namespace
}  // namespace tranca::testing
