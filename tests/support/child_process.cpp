// The part of process.hpp that needs GoogleTest.
#include <gtest/gtest.h>
#include <pthread.h>

#include <cstdio>
#include <exception>
#include <iostream>

#include "support/process.hpp"
#include "support/sanitizer_locks.hpp"

namespace tranca::testing {
namespace {

bool expectation_failed() {
    const auto* const result = ::testing::UnitTest::GetInstance()->current_test_info();
    return result != nullptr && result->result()->Failed();
}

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

}  // namespace

int child_process::run(const std::function<int()>& body) noexcept {
    int status = 0;
    const bool failed_before = expectation_failed();
    use_new_stacks();
    try {
        status = body();
        if (!failed_before && expectation_failed()) status = failed;
    } catch (const std::exception& error) {
        std::cerr << "a child process threw: " << error.what() << '\n';
        status = threw;
    } catch (...) {
        std::cerr << "a child process threw an unknown exception\n";
        status = threw;
    }
    std::cout.flush();
    std::fflush(nullptr);
    return status;
}

}  // namespace tranca::testing
