// The client of the managed locks in a schedule. Its I/O thread is kept busy, so that the stepped thread does all I/O
// and no lease is renewed.
#pragma once

#include "managed/support/lease_fields.hpp"
#include "verify/interleave/interleave_fixture.hpp"

namespace tranca::interleave {

using namespace managed;
using namespace managed::detail;
namespace testing = tranca::testing;
namespace detail = managed::detail;
using managed::acquirable;
using managed::guard;
using managed::semaphore_options;

[[nodiscard]] client& client_of(worker& self);

/// Each client has a different TTL, so that a lease can expire while a ticket is still valid.
[[nodiscard]] inline lease_options lease_of(const worker& self) {
    return {.ttl = std::chrono::seconds{6 + self.number()}};
}

}  // namespace tranca::interleave
