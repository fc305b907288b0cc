#pragma once

// Every header of the managed locks includes this one, directly or indirectly.

#if __cplusplus < 202002L && !(defined(_MSVC_LANG) && _MSVC_LANG >= 202002L)
#error "The managed locks of tranca require C++20 (-std=c++20). For C++17, include <tranca/tranca.hpp> instead."
#include <tranca/stop_after_the_error_above>  // A missing file is fatal, which prevents pages of follow-up errors.
#endif

#include <tranca/version.hpp>

namespace tranca::inline TRANCA_ABI {

namespace detail::os {}

namespace managed::detail {

// The internals of the managed locks build on the lower layers of the core's.
using namespace tranca::detail;

namespace os {
using namespace tranca::detail::os;
}

// Gives the implementation access to the private members of the public classes; see util/internals.hpp.
struct internals;

}  // namespace managed::detail
}  // namespace tranca::inline TRANCA_ABI
