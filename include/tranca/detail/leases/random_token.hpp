#pragma once

#include <array>
#include <string>

#include <tranca/detail/system/host.hpp>
#include <tranca/detail/system/process_identity.hpp>
#include <tranca/detail/util/strings.hpp>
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

/// Returns "<random token>@<host>:<pid>", from which the CLI identifies a holder. The managed locks separate with "-",
/// which would make the waiters of a managed::mutex expect a notification when this lock is released.
[[nodiscard]] inline std::string labeled_token() { return random_token() + '@' + os::process_label(); }

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
