#pragma once

#include <algorithm>
#include <initializer_list>
#include <string>
#include <string_view>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {
namespace detail {

[[nodiscard]] inline bool starts_with(std::string_view text, std::string_view prefix) noexcept {
    return text.substr(0, prefix.size()) == prefix;
}

[[nodiscard]] inline bool ends_with(std::string_view text, std::string_view suffix) noexcept {
    return text.size() >= suffix.size() && text.substr(text.size() - suffix.size()) == suffix;
}

/// Returns whether `text` contains `phrase` as whole words, ignoring ASCII case. `phrase` must be in lowercase.
[[nodiscard]] inline bool contains_words(std::string_view text, std::string_view phrase) noexcept {
    const auto lowercase = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
    const auto is_letter = [&](char c) { return lowercase(c) >= 'a' && lowercase(c) <= 'z'; };
    const auto matches = [&](char in_phrase, char in_text) { return in_phrase == lowercase(in_text); };
    for (std::size_t begin = 0, end = phrase.size(); end <= text.size(); ++begin, ++end) {
        const bool splits_a_word =
            (begin > 0 && is_letter(text[begin - 1])) || (end < text.size() && is_letter(text[end]));
        if (!splits_a_word && std::equal(phrase.begin(), phrase.end(), text.data() + begin, matches)) return true;
    }
    return false;
}

/// Compares the name of a Redis command, which is case-insensitive, with several others.
[[nodiscard]] inline bool is_one_of(std::string_view name,
                                    std::initializer_list<std::string_view> upper_case_names) noexcept {
    const auto same = [](char a, char b) { return a == b || (a >= 'a' && a <= 'z' && a - 'a' + 'A' == b); };
    for (const auto other : upper_case_names)
        if (std::equal(name.begin(), name.end(), other.begin(), other.end(), same)) return true;
    return false;
}

inline void append_hex(std::string& text, unsigned char byte) {
    constexpr std::string_view digits = "0123456789abcdef";
    text += digits[byte / 16U];
    text += digits[byte % 16U];
}

/// Prepares bytes for a message by escaping everything but printable ASCII, and truncating to `limit` characters.
[[nodiscard]] inline std::string printable(std::string_view bytes, std::size_t limit = 100) {
    constexpr std::string_view ellipsis = "...";
    std::string text;
    std::size_t cut = 0;  // The length to keep if the result has to be truncated.
    for (const char byte : bytes) {
        if (text.size() + ellipsis.size() <= limit) cut = text.size();
        if (byte >= ' ' && byte <= '~' && byte != '\\') text += byte;
        else append_hex(text.append("\\x"), static_cast<unsigned char>(byte));
        if (text.size() > limit) return text.substr(0, cut).append(ellipsis.substr(0, limit));
    }
    return text;
}

/// Escapes only the control characters, for a message in which printable() may already have escaped some parts.
[[nodiscard]] inline std::string on_one_line(std::string_view message) {
    std::string text;
    for (const char each : message) {
        const auto byte = static_cast<unsigned char>(each);
        if (byte < ' ' || byte == 0x7f) append_hex(text.append("\\x"), byte);
        else text += each;
    }
    return text;
}

}  // namespace detail
}  // namespace TRANCA_ABI
}  // namespace tranca
