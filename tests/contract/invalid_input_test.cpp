// What is out of range is refused with a text that names it, before anything is sent.
#include "contract/contract.hpp"

namespace tranca::testing {
namespace {

// Fractions of a millisecond cannot be said where the server counts whole ones.
using microseconds = std::chrono::microseconds;
static_assert(!std::is_convertible_v<microseconds, milliseconds>);

class InvalidInput : public contract {
protected:
    /// Expects that making it fails with a text that says `word`.
    void refuses(const lock_settings& how, const std::string& word) {
        const auto failure = thrown_by([&] { return make(how); });
        ASSERT_TRUE(failure) << word;
        EXPECT_EQ(failure->reason(), errc::invalid_argument);
        EXPECT_THAT(failure->what(), HasSubstr(word));
        EXPECT_FALSE(failure->in_doubt());
        EXPECT_FALSE(failure->temporary());
    }

    void SetUp() override { record_commands(); }
    void TearDown() override { EXPECT_THAT(commands_sent(), IsEmpty()); }
};

TEST_P(InvalidInput, OfABadName) {
    refuses({.name = ""}, "empty");
    refuses({.name = std::string(key::max_size + 1, 'x')}, "1048576");
    if (!subject.has_limit) return;
    for (const std::string bad : {"x{", "a{b", "we}ird", "{}x", "}x"})  // no hash tag
        refuses({.name = bad}, bad);
}

// unit/lease_times_test.cpp has every bound of a lease.
TEST_P(InvalidInput, OfANumberOutOfRange) {
    refuses({.ttl = 0ms}, "ttl");
    refuses({.ttl = 100ms, .margin = 100ms}, "margin");
    if (subject.has_limit)
        for (const std::int64_t limit : {std::int64_t{0}, std::int64_t{-1}, std::numeric_limits<std::int64_t>::min()})
            refuses({.limit = limit}, "limit");
}

OVER_ALL_PRIMITIVES(InvalidInput);

}  // namespace
}  // namespace tranca::testing
