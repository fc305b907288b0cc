#pragma once

// Includes the hiredis that the application uses. A vendored source tree has no hiredis/ directory, and must take
// precedence over the system's copy.

#if defined(HIREDIS_MAJOR)
// The application has already included it.
#elif __has_include(<hiredis.h>)
#include <hiredis.h>
#else
#include <hiredis/hiredis.h>
#endif

#if HIREDIS_MAJOR == 0 && (HIREDIS_MINOR < 14 || (HIREDIS_MINOR == 14 && HIREDIS_PATCH < 1))
#error "tranca needs hiredis 0.14.1 or newer (Debian: libhiredis-dev)"
#endif

#include <new>
#include <string>
#include <string_view>

#include <tranca/error.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

// hiredis cannot report its version at run time, but only 1.x parses RESP3.
[[nodiscard]] inline bool is_linked_with_hiredis_1() {
    constexpr std::string_view resp3_null = "_\r\n";
    auto* const reader = ::redisReaderCreate();
    if (reader == nullptr) throw std::bad_alloc{};
    ::redisReaderFeed(reader, resp3_null.data(), resp3_null.size());
    void* parsed = nullptr;
    const int status = ::redisReaderGetReply(reader, &parsed);
    ::freeReplyObject(parsed);
    ::redisReaderFree(reader);
    return status == REDIS_OK;
}

/// Throws if the header and the library are from different major versions, whose structs have different layouts.
inline void require_matching_hiredis(int header_version) {
    static const bool is_version_1 = is_linked_with_hiredis_1();
    if (is_version_1 == (header_version >= 1)) return;
    throw error(errc::invalid_argument,
                "this program was compiled with the header of hiredis " + std::to_string(header_version) +
                    ".x, but is linked with another version; take both from one prefix, with -I<prefix>/include "
                    "-L<prefix>/lib -Wl,-rpath,<prefix>/lib or CMake's -DHIREDIS_ROOT=<prefix>");
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
