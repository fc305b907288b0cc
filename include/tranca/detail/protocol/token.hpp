#pragma once

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <vector>

#include <tranca/error.hpp>

namespace tranca::detail {

/// Identifies a holder: the second in which it asked for the lock, and 96 random bits from the operating system. One for each acquisition.
///
///     const auto mine = token::generate();
///     mine.text();    // 32 hexadecimal digits, as stored in Redis
///
/// It is no secret: any account that may read the key can read the token.
class token {
public:
    static constexpr std::size_t size = 32;

    /// A fresh token. Throws errc::no_resources if the operating system has no random bits. One system call.
    [[nodiscard]] static token generate();

    /// The token of a holder that was found on the server. Throws errc::invalid_argument unless it has 32 characters.
    [[nodiscard]] static token of_text(std::string_view text) {
        token made;
        if (text.size() != made.digits_.size()) throw error(errc::invalid_argument, "not a token");
        std::copy(text.begin(), text.end(), made.digits_.begin());
        return made;
    }

    /// Another token, with the random digits in another order. No system call.
    [[nodiscard]] token successor() const noexcept {
        auto next = *this;
        std::next_permutation(next.digits_.begin() + 8, next.digits_.end() - 2);  // keeps the time and the jitter
        return next;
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

/// Adds a token that may hold the lock, so that later attempts release it. Keeps the first 15 and the latest one: those are
/// the most likely to have reached the server, before and after an outage.
inline void add_unconfirmed(std::vector<token>& unconfirmed, const token& owner) {
    if (unconfirmed.size() == 16) unconfirmed.pop_back();
    unconfirmed.push_back(owner);
}

}  // namespace tranca::detail
