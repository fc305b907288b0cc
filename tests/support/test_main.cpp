// The default main() of the test binaries. It deliberately leaves signal actions and other process-wide settings
// alone, so that the library is tested with the defaults that an application has.
#include <gmock/gmock.h>

#include <iostream>

#include "support/seed.hpp"

// Some tests start threads in forked children, which ThreadSanitizer treats as fatal by default.
extern "C" const char* __tsan_default_options() { return "die_after_fork=0"; }  // NOLINT: a sanitizer hook

// OpenSSL caches a CA's key identifier on first use and publishes it with an atomic flag. ThreadSanitizer cannot see
// that flag in an uninstrumented libcrypto, so it reports a race when another handshake compares the identifier.
extern "C" const char* __tsan_default_suppressions() { return "race:^ASN1_STRING_cmp$"; }  // NOLINT: a sanitizer hook

int main(int argc, char** argv) {
    ::testing::InitGoogleMock(&argc, argv);
    if (!::testing::GTEST_FLAG(list_tests))
        std::cout << "seed " << tranca::testing::seed() << " (set TRANCA_TEST_SEED to reproduce)" << std::endl;
    return RUN_ALL_TESTS();
}
