// What C++17 compiles differently from C++20, which the other directories use.
#include "library/fixtures/library_fixture.hpp"
#include "library/fixtures/name_spellings.hpp"

namespace tranca::testing {
namespace {

using Names = library_fixture;

TEST_F(Names, AreLockedAsTheyAreListedInCxx17) { expect_each_primitive_to_lock_what_it_lists(redis, raw); }

TEST(ErrorCode, DiffersFromOtherReasonsAndKindsInCxx17) {
    const auto code = make_error_code(errc::timeout);
    EXPECT_TRUE(code != errc::moved);
    EXPECT_FALSE(code != errc::timeout);
    EXPECT_FALSE(code != error_kind::temporary);
}

}  // namespace
}  // namespace tranca::testing
