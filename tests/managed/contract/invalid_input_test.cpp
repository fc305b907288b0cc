// Tests that an invalid argument is rejected before anything is sent, with a message that identifies it.
#include "managed/contract/contract.hpp"

namespace tranca::testing {
namespace {

// Redis counts whole milliseconds, so finer durations must not convert implicitly.
using microseconds = std::chrono::microseconds;
static_assert(!std::is_convertible_v<microseconds, milliseconds>);

class InvalidInput : public contract {
protected:
    /// Expects construction to fail with a message that contains `word`.
    void expect_rejected(const lock_settings& settings, const std::string& word) {
        const auto failure = thrown_by([&] { return make(settings); });
        ASSERT_TRUE(failure) << word;
        EXPECT_EQ(failure->reason(), errc::invalid_argument);
        EXPECT_THAT(failure->what(), HasSubstr(word));
        EXPECT_FALSE(failure->in_doubt());
        EXPECT_FALSE(failure->temporary());
    }

    void SetUp() override { record_commands(); }
    void TearDown() override { EXPECT_THAT(commands_sent(), IsEmpty()); }
};

TEST_P(InvalidInput, RejectsBadNames) {
    expect_rejected({.name = ""}, "empty");
    expect_rejected({.name = std::string(key::max_size + 1, 'x')}, "1048576");
    if (!subject.has_limit) return;
    for (const std::string bad : {"x{", "a{b", "we}ird", "{}x", "}x"})  // These braces do not form a valid hash tag.
        expect_rejected({.name = bad}, bad);
}

// unit/lease_times_test.cpp covers all bounds of the lease options.
TEST_P(InvalidInput, RejectsOutOfRangeNumbers) {
    expect_rejected({.ttl = 0ms}, "ttl");
    expect_rejected({.ttl = 100ms, .margin = 100ms}, "margin");
    if (subject.has_limit)
        for (const std::int64_t limit : {std::int64_t{0}, std::int64_t{-1}, std::numeric_limits<std::int64_t>::min()})
            expect_rejected({.limit = limit}, "limit");
}

INSTANTIATE_FOR_ALL(InvalidInput);

}  // namespace
}  // namespace tranca::testing
