// A smoke test of the CLI. The detailed tests are in tests/managed/system/tool_*_test.cpp.
#include <csignal>

#include "managed/support/tool_fixture.hpp"

namespace tranca::testing {
namespace {

TEST_F(Tool, RunsCommandUnderLockAndPropagatesExitStatus) {
    EXPECT_EQ(run_script("tranca run job -- tranca show job"), exited_with(0));
    EXPECT_THAT(output(), HasSubstr("lock:job  (mutex)"));
    EXPECT_EQ(run({"run", "job", "--", "sh", "-c", "exit 7"}), exited_with(7));
    EXPECT_EQ(run({"run", "job", "--", "sh", "-c", "kill -9 $$"}), killed_by(SIGKILL));
    EXPECT_EQ(run({"run", "job", "--", "no-such-command"}), exited_with(127));
    EXPECT_EQ(run({"run", "job", "--", "/etc/passwd"}), exited_with(126));
    EXPECT_EQ(raw.exists("lock:job"), 0);
}

}  // namespace
}  // namespace tranca::testing
