#pragma once

#ifdef _WIN32
#include <winsock2.h>  // This includes <windows.h>, and must come first.
#else
#include <sys/stat.h>
#endif

#include <string>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::os {

/// Returns a string that changes when the file is modified or replaced, and is empty if it is missing.
[[nodiscard]] inline std::string file_version(const std::string& path) {
#ifdef _WIN32
    WIN32_FILE_ATTRIBUTE_DATA file{};
    if (::GetFileAttributesExA(path.c_str(), GetFileExInfoStandard, &file) == 0) return {};
    using std::to_string;
    return to_string(file.nFileSizeLow) + ':' + to_string(file.ftLastWriteTime.dwHighDateTime) + '.' +
           to_string(file.ftLastWriteTime.dwLowDateTime);
#else
    struct stat file {};
    if (::stat(path.c_str(), &file) != 0) return {};
#ifdef __APPLE__
    const auto changed_at = file.st_ctimespec;
#else
    const auto changed_at = file.st_ctim;
#endif
    using std::to_string;
    return to_string(file.st_ino) + ':' + to_string(file.st_size) + ':' + to_string(changed_at.tv_sec) + '.' +
           to_string(changed_at.tv_nsec);
#endif
}

}  // namespace detail::os
}  // namespace TRANCA_ABI
}  // namespace tranca
