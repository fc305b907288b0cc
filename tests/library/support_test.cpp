// The helpers that carry a failure from another thread or process to the test.
#include <gmock/gmock.h>
#include <gtest/gtest-spi.h>
#include <unistd.h>

#include <csignal>

#include "support/common.hpp"
#include "support/shared_memory.hpp"

namespace tranca::testing {
namespace {

void throw_on_purpose() { throw std::runtime_error{"on purpose"}; }

TEST(CheckedFuture, ReportsAnExceptionThatNobodyHasRead) {
    EXPECT_NONFATAL_FAILURE(static_cast<void>(in_background(throw_on_purpose)), "on purpose");
    auto replaced = in_background(throw_on_purpose);
    EXPECT_NONFATAL_FAILURE(replaced = {}, "on purpose");
}

TEST(CheckedFuture, LeavesAnExceptionToTheTestThatReadsIt) {
    EXPECT_THROW(in_background(throw_on_purpose).get(), std::runtime_error);
}

TEST(ChildProcess, ReportsAnExceptionAlthoughItsStatusIsIgnored) {
    std::optional<child_process> child{std::in_place, throw_on_purpose};
    child->wait(generous_timeout);
    EXPECT_NONFATAL_FAILURE(child.reset(), "child process");
}

TEST(ChildProcess, ReportsAFailedExpectationAlthoughItIsKilled) {
    const shared_memory<std::atomic<bool>> has_failed{false};
    const auto fail_and_hang = [&] {
        ADD_FAILURE() << "on purpose";
        has_failed->store(true);
        ::pause();
    };
    std::optional<child_process> child{std::in_place, fail_and_hang};
    ASSERT_TRUE(eventually(generous_timeout, [&] { return has_failed->load(); }));
    EXPECT_NONFATAL_FAILURE(child.reset(), "child process");
}

// This is how a sanitizer ends it.
TEST(ChildProcess, ReportsANonzeroStatus) {
    std::optional<child_process> child{std::in_place, [] { ::_exit(66); }};
    child->wait(generous_timeout);
    EXPECT_NONFATAL_FAILURE(child.reset(), "66");
}

// An exception on another of its threads ends a child with SIGABRT. This signal leaves no core dump.
TEST(ChildProcess, ReportsAFatalSignal) {
    std::optional<child_process> child{std::in_place, [] { std::raise(SIGUSR1); }};
    child->wait(generous_timeout);
    EXPECT_NONFATAL_FAILURE(child.reset(), "child process");
}

}  // namespace
}  // namespace tranca::testing
