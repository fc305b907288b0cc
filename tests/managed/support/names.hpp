#pragma once

// Lets the tests of the managed locks use their names without qualification. Where the core has the same name, the
// plain one means that of the managed locks, and the core's is written as in `tranca::guard`.

#include <tranca/managed.hpp>
#include <tranca/managed/testing.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {
class connection;
}

namespace tranca::testing {

using namespace managed;
using namespace managed::detail;
using namespace managed::testing;
namespace detail = managed::detail;
namespace os = managed::detail::os;

using managed::acquirable;
using managed::guard;
using managed::lockable;
using managed::semaphore_options;
using managed::detail::connection;

}  // namespace tranca::testing
