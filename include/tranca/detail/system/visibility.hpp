#pragma once

// TRANCA_API marks the symbols that the shared library exports. On Windows, CMake exports all symbols instead.

#if defined(__GNUC__) && !defined(_WIN32) && !defined(__CYGWIN__)
#define TRANCA_API [[gnu::visibility("default")]]
#else
#define TRANCA_API
#endif

// TRANCA_INLINE marks the definitions in the .ipp files. Each header includes its .ipp file, unless
// TRANCA_COMPILED_LIB says that the program links src/tranca.cpp instead.

#ifdef TRANCA_COMPILED_LIB
#define TRANCA_INLINE
#else
#define TRANCA_INLINE inline
#endif
