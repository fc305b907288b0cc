#pragma once

#if __cplusplus < 201703L && !(defined(_MSVC_LANG) && _MSVC_LANG >= 201703L)
#error "tranca requires C++17 or later. Compile with -std=c++17."
#include <tranca/stop_after_the_error_above>  // A missing file is fatal, which prevents pages of follow-up errors.
#endif
