#pragma once

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <string_view>

#include <tranca/error.hpp>

namespace tranca::inline v2::detail {

/// Identifies a holder: the second in which it asked for the lock, and 96 random bits from the operating system. One
/// for each acquisition.
///
///     const auto owner = token::generate();
///     owner.text();    // 32 hexadecimal digits, as stored in Redis
///
/// It is no secret: any account that may read the key can read the token.
class token {
public:
    static constexpr std::size_t size = 32;

    /// A fresh token. Throws errc::no_resources if the operating system has no random bits. One system call.
    [[nodiscard]] static token generate();

    /// The token of a holder that was found on the server. Throws errc::invalid_argument unless it has 32 characters.
    [[nodiscard]] static token of_text(std::string_view text) {
        if (text.size() != size) throw error(errc::invalid_argument, "not a token");
        token result;
        std::copy(text.begin(), text.end(), result.digits_.begin());
        return result;
    }

    /// A number from 0 to 1 that differs between tokens, so that competing clients do not retry together. Pure.
    [[nodiscard]] double jitter() const noexcept {
        unsigned number = 0;
        std::from_chars(&digits_[size - 2], digits_.data() + size, number, 16);
        return number / 255.0;
    }

    /// When it was made, by the clock of its maker. No I/O.
    [[nodiscard]] std::chrono::system_clock::time_point made_at() const noexcept {
        std::uint32_t seconds = 0;
        std::from_chars(digits_.data(), digits_.data() + 8, seconds, 16);
        return std::chrono::system_clock::time_point{std::chrono::seconds{seconds}};
    }

    [[nodiscard]] std::string_view text() const noexcept { return {digits_.data(), digits_.size()}; }

    friend bool operator==(const token&, const token&) = default;

private:
    token() = default;

    std::array<char, size> digits_{};
};

}  // namespace tranca::inline v2::detail
