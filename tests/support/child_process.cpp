// The part of process.hpp that needs GoogleTest.
#include <gtest/gtest.h>
#include <pthread.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <iostream>

#include "support/process.hpp"
#include "support/sanitizer_locks.hpp"

namespace tranca::testing {
namespace {

// Sets the flag at once, because a child may be killed or call exit() before its function returns.
class failure_listener : public ::testing::EmptyTestEventListener {
public:
    explicit failure_listener(std::atomic<bool>& has_failed) : has_failed_{has_failed} {}

    void OnTestPartResult(const ::testing::TestPartResult& result) override {
        if (result.failed()) has_failed_ = true;
    }

private:
    std::atomic<bool>& has_failed_;
};

// In a forked child, ThreadSanitizer assumes that the parent's threads still exist and aborts if a new thread reuses
// one of their stacks. Increasing the stack size prevents that reuse.
void use_new_stacks() {
    pthread_attr_t attributes;
    std::size_t size = 0;
    if (!thread_sanitizer || ::pthread_getattr_default_np(&attributes) != 0) return;
    ::pthread_attr_getstacksize(&attributes, &size);
    ::pthread_attr_setstacksize(&attributes, size + 1'048'576);
    ::pthread_setattr_default_np(&attributes);
    ::pthread_attr_destroy(&attributes);
}

// Returns the child's exit status.
int run_in_child(const std::function<int()>& body, std::atomic<bool>& has_failed) noexcept {
    ::testing::UnitTest::GetInstance()->listeners().Append(new failure_listener{has_failed});  // Takes ownership.
    use_new_stacks();
    int status = EXIT_FAILURE;
    try {
        status = body();
    } catch (const std::exception& error) {
        ADD_FAILURE() << "a child process threw: " << error.what();
    } catch (...) {
        ADD_FAILURE() << "a child process threw an unknown exception";
    }
    std::cout.flush();
    std::fflush(nullptr);
    return has_failed ? EXIT_FAILURE : status;
}

}  // namespace

void child_process::start_child(const std::function<int()>& body) {
    process::operator=(fork([&] { return run_in_child(body, *has_failed_); }));
}

child_process::~child_process() {
    const auto status = sigkill();
    const bool was_killed = status.by_signal && status.code == SIGKILL;
    if (*has_failed_) ADD_FAILURE() << "a child process failed, and has printed why";
    else if (!status.ok() && !was_killed) ADD_FAILURE() << "a child process failed: " << status;
}

}  // namespace tranca::testing
