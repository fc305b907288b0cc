#pragma once

#include <tranca/detail/system/process_identity.hpp>

#ifndef _WIN32
#include <pthread.h>
#endif

#include <algorithm>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail::os {

TRANCA_INLINE int cached_process_id() noexcept {
#ifdef _WIN32
    return process_id();
#else
    static int cached = process_id();
    static const bool is_updated_by_fork = ::pthread_atfork(nullptr, nullptr, [] { cached = process_id(); }) == 0;
    return is_updated_by_fork ? cached : process_id();
#endif
}

/// Returns the host name without the characters that separate the parts of an owner token.
[[nodiscard]] inline std::string host_label() {
    const auto is_unusual = [](char c) {
        const bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        return !is_letter && (c < '0' || c > '9') && c != '.' && c != '-';
    };
    auto name = host_name();
    std::replace_if(name.begin(), name.end(), is_unusual, '_');
    return name;
}

TRANCA_INLINE std::string process_label() {
    static const auto* const host = new std::string{host_label()};  // Leaked, because destructors may lock at exit.
    return *host + ':' + std::to_string(cached_process_id());
}

}  // namespace detail::os
}  // namespace TRANCA_ABI
}  // namespace tranca
