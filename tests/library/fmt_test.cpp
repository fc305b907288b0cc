// Tests the optional formatters for fmt.
#include <gmock/gmock.h>

#include <tranca/fmt.hpp>

#include "support/common.hpp"

namespace tranca::testing {
namespace {

TEST(Fmt, FormatsEnumeratorsByName) {
    EXPECT_EQ(fmt::format("{} {:>9}", release_result::not_held, errc::timeout), "not_held   timeout");
}

TEST(Fmt, FormatsErrorsByTheirMessage) {
    EXPECT_EQ(fmt::format("{}", error{errc::timeout, "GET {a}"}), "GET {a}: no reply in time");
    EXPECT_EQ(fmt::format("{}", lease_lost{"too late"}), "too late: the lease was lost");
}

}  // namespace
}  // namespace tranca::testing
