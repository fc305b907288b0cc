// The host name in an owner token, by which an operator finds the holder of a lock.
#include <unistd.h>

#include <cstdio>

#include "library/fixtures/library_fixture.hpp"

// The library reads the name only once, so all tests of this program get this one. Its last six characters are the
// neighbors of the digits and letters in ASCII. With _FORTIFY_SOURCE, clang would reject a function named gethostname.
int fake_host_name(char* name, std::size_t size) noexcept __asm__("gethostname");
int fake_host_name(char* name, std::size_t size) noexcept {
    std::snprintf(name, size, "az-AZ.09/:@[`{");
    return 0;
}

namespace tranca::testing {
namespace {

using LocalHostName = library_fixture;

TEST_F(LocalHostName, AppearsInAnOwnerTokenWithUnusualCharactersReplaced) {
    const auto held = px_lock{redis, "thing"}.acquire();
    EXPECT_EQ(held.owner_token().substr(32), "@az-AZ.09______:" + std::to_string(::getpid()));
}

}  // namespace
}  // namespace tranca::testing
