#pragma once

// The checksum of a hand-off string is a SHA-1. It is implemented here because OpenSSL is an optional dependency.

#include <array>
#include <bit>
#include <cstdint>
#include <string_view>

#include <tranca/managed/detail/config.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Returns the SHA-1 digest (RFC 3174) as 40 hexadecimal digits.
[[nodiscard]] constexpr std::array<char, 40> sha1_of(std::string_view text) noexcept {
    std::array<std::uint32_t, 5> hash{0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0};
    const std::size_t blocks = (text.size() + 8) / 64 + 1;
    for (std::size_t block = 0; block < blocks; ++block) {
        std::array<std::uint32_t, 80> words{};
        for (std::size_t i = 0; i < 64; ++i) {
            const auto at = 64 * block + i;
            std::uint32_t byte = at == text.size() ? 0x80 : 0;
            if (at < text.size()) byte = static_cast<unsigned char>(text[at]);
            if (at >= 64 * blocks - 4) byte = static_cast<unsigned char>(8 * text.size() >> 8 * (63 - i));
            words[i / 4] = words[i / 4] << 8 | byte;
        }
        for (std::size_t i = 16; i < 80; ++i)
            words[i] = std::rotl(words[i - 3] ^ words[i - 8] ^ words[i - 14] ^ words[i - 16], 1);
        auto [a, b, c, d, e] = hash;
        for (std::size_t i = 0; i < 80; ++i) {
            constexpr std::array<std::uint32_t, 4> constants{0x5a827999, 0x6ed9eba1, 0x8f1bbcdc, 0xca62c1d6};
            const auto mixed = i < 20 ? (b & c) | (~b & d) : i / 20 == 2 ? (b & c) | (b & d) | (c & d) : b ^ c ^ d;
            const auto next = std::rotl(a, 5) + mixed + e + constants[i / 20] + words[i];
            e = d, d = c, c = std::rotl(b, 30), b = a, a = next;
        }
        hash = {hash[0] + a, hash[1] + b, hash[2] + c, hash[3] + d, hash[4] + e};
    }
    std::array<char, 40> digits{};
    for (std::size_t i = 0; i < digits.size(); ++i)
        digits[i] = "0123456789abcdef"[hash[i / 8] >> (28 - 4 * (i % 8)) & 15];
    return digits;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
