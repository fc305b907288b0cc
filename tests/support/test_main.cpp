// The default main() of the test binaries. It deliberately leaves signal actions and other process-wide settings
// alone, so that the library is tested with the defaults that an application has.
#include <gmock/gmock.h>

#include <cstdlib>
#include <iostream>
#include <string>
#include <string_view>

#include "support/seed.hpp"

// Some tests start threads in forked children, which ThreadSanitizer treats as fatal by default.
extern "C" const char* __tsan_default_options() { return "die_after_fork=0"; }  // NOLINT: a sanitizer hook

// ThreadSanitizer cannot see the atomic operations of uninstrumented libraries, which causes three false reports:
// - OpenSSL caches a CA's key identifier and publishes it with a flag. Another handshake then compares the identifier.
// - libstdc++ counts the references to an exception. The last exception_ptr destroys one that another thread has read.
// - It also counts those to the message of an exception, its only old-ABI string, which an assignment may free.
extern "C" const char* __tsan_default_suppressions() {  // NOLINT: a sanitizer hook
    return "race:^ASN1_STRING_cmp$\n"
           "race:^std::__exception_ptr::exception_ptr::_M_release\n"
           "race:^std::string::assign\n";
}

// Narrows the filter to the tests that one source file defines.
static void select_tests_in(std::string_view file) {
    auto& filter = ::testing::GTEST_FLAG(filter);
    if (filter.find('-') == std::string::npos) filter += '-';
    const auto& program = *::testing::UnitTest::GetInstance();
    for (int suite_index = 0; suite_index < program.total_test_suite_count(); ++suite_index) {
        const auto& suite = *program.GetTestSuite(suite_index);
        for (int index = 0; index < suite.total_test_count(); ++index) {
            const auto& test = *suite.GetTestInfo(index);
            const std::string_view source = test.file();
            if (!source.ends_with("_test.cpp")) GTEST_LOG_(FATAL) << "CTest would never run the tests in " << source;
            if (!source.ends_with(file)) filter += std::string{":"} + suite.name() + "." + test.name();
        }
    }
}

int main(int argc, char** argv) {
    ::testing::InitGoogleMock(&argc, argv);
    if (const char* const file = std::getenv("TRANCA_TEST_FILE")) select_tests_in(file);
    if (!::testing::GTEST_FLAG(list_tests))
        std::cout << "seed " << tranca::testing::seed() << " (set TRANCA_TEST_SEED to reproduce)" << std::endl;
    return RUN_ALL_TESTS();
}
