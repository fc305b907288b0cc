#pragma once

#if __cplusplus < 202002L && !(defined(_MSVC_LANG) && _MSVC_LANG >= 202002L)
#error "The tranca client tier requires C++20 (-std=c++20). For C++17, include <tranca/tranca.hpp> instead."
#include <tranca/stop_after_the_error_above>  // A missing file is fatal, which prevents pages of follow-up errors.
#endif
