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

void expect_to_print(const auto& value, const std::string& expected) {
    std::ostringstream stream;
    stream << value;
    EXPECT_EQ(stream.str(), expected);
    EXPECT_EQ(fmt::format("{}", value), expected);
}

TEST(Fmt, FormatsAnEventAsOneLine) {
    expect_to_print(event::kind::lease_lost, "lease_lost");
    expect_to_print(event{event::kind::asked, "lock:{a}"}, R"(asked "lock:{a}")");
    expect_to_print(event{event::kind::acquired, "a", "", 2'500us}, R"(acquired "a" after 2 ms)");
    expect_to_print(event{event::kind::failed, "a\n\0"sv, "on a\\x0a\r", 9s},
                    R"(failed "a\x0a\x00" after 9000 ms: on a\x0a\x0d)");
}

TEST(Fmt, FormatsAHolderWithItsTtl) {
    expect_to_print(acquirable::holder_info{"a@host", 5s}, "a@host (expires in 5000 ms)");
    expect_to_print(acquirable::holder_info{"\x1b[0m", std::nullopt}, R"(\x1b[0m (no TTL))");
}

}  // namespace
}  // namespace tranca::testing
