#pragma once

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <string_view>

#include <tranca/error.hpp>
#include <tranca/managed/detail/config.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// An owner token, which identifies one acquisition. It consists of a 32-bit Unix timestamp and 96 random bits.
///
///     const auto owner = token::generate();
///     owner.text();    // 32 hexadecimal digits, as stored in Redis
///
/// An owner token is not a secret, because any ACL user who can read the key can see it.
class token {
public:
    static constexpr std::size_t size = 32;

    /// Generates a token with one system call. Throws errc::no_resources if the system's random source fails.
    [[nodiscard]] static token generate();

    /// Wraps an existing token. Throws errc::invalid_argument unless the string has 32 characters.
    [[nodiscard]] static token from_string(std::string_view text) {
        if (text.size() != size) throw error(errc::invalid_argument, "invalid owner token");
        token result;
        std::copy(text.begin(), text.end(), result.digits_.begin());
        return result;
    }

    /// Generates another token for the same acquisition, with the same stem() and 64 new random bits.
    [[nodiscard]] token successor() const {
        auto next = generate();
        std::ranges::copy(stem(), next.digits_.begin());
        return next;
    }

    /// Returns the first half, by which inspect() recognizes a holder whose tokens differ between a quorum's masters.
    [[nodiscard]] std::string_view stem() const noexcept { return text().substr(0, size / 2); }

    /// Derives a number from 0 to 1 from the random bits, so that competing clients do not retry together.
    [[nodiscard]] double jitter() const noexcept {
        unsigned number = 0;
        std::from_chars(&digits_[size - 2], digits_.data() + size, number, 16);
        return number / 255.0;
    }

    /// Returns when the token was generated, according to the clock of the client that generated it.
    [[nodiscard]] std::chrono::system_clock::time_point created_at() const noexcept {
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

}  // namespace tranca::inline TRANCA_ABI::managed::detail
