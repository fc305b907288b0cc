// Checks that the fixtures work in a C++17 program.
#include "basic/basic_fixture.hpp"
#include "support/signals.hpp"

static_assert(__cplusplus == 201703L, "this directory tests the basic tier as C++17");

namespace tranca::testing {
namespace {

using Cxx17 = basic_fixture;

TEST_F(Cxx17, AcquiresALock) {
    const auto held = basic::px_lock{redis, "thing"}.acquire();
    EXPECT_EQ(raw.exists(lock_key), 1);
}

}  // namespace
}  // namespace tranca::testing
