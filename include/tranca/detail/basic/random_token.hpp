#pragma once

#include <algorithm>
#include <array>
#include <string>

#include <tranca/detail/common/strings.hpp>
#include <tranca/detail/system/cached_process_id.hpp>
#include <tranca/detail/system/host.hpp>
#include <tranca/error.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

/// Returns 128 random bits as hexadecimal digits. It keeps no state, so a forked child never repeats its parent.
[[nodiscard]] inline std::string random_token() {
    std::array<unsigned char, 16> bytes{};
    if (const auto failure = os::fill_random(bytes.data(), bytes.size()))
        throw error(errc::no_resources, "cannot generate an owner token: " + failure.message());
    std::string digits;
    digits.reserve(2 * bytes.size());
    for (const auto byte : bytes)
        append_hex(digits, byte);
    return digits;
}

/// Returns the host name without the characters that separate the parts of an owner token in either tier.
[[nodiscard]] inline std::string host_label() {
    const auto is_unusual = [](char c) {
        const bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        return !is_letter && (c < '0' || c > '9') && c != '.' && c != '-';
    };
    auto name = os::host_name();
    std::replace_if(name.begin(), name.end(), is_unusual, '_');
    return name;
}

/// Returns "<host>:<pid>".
[[nodiscard]] inline std::string process_label() {
    static const auto* const host = new std::string{host_label()};  // Leaked, because destructors may lock at exit.
    return *host + ':' + std::to_string(os::cached_process_id());
}

/// Returns "<random token>@<host>:<pid>", from which the CLI identifies a holder. The client tier's separator is "-",
/// which would make the waiters of a tranca::mutex expect a notification when this lock is released.
[[nodiscard]] inline std::string labeled_token() { return random_token() + '@' + process_label(); }

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
