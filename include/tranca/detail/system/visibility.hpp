#pragma once

// TRANCA_API marks the symbols that the shared library exports. On Windows, CMake exports all symbols instead.

#if defined(__GNUC__) && !defined(_WIN32) && !defined(__CYGWIN__)
#define TRANCA_API [[gnu::visibility("default")]]
#else
#define TRANCA_API
#endif
