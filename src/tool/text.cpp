#include "text.hpp"

#include <charconv>
#include <iostream>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace tranca::tool {

namespace {

bool is_printable_ascii(char byte) { return byte >= ' ' && byte <= '~'; }

std::string hex_escape(char byte) { return fmt::format("\\x{:02x}", static_cast<unsigned char>(byte)); }

bool is_utf8(std::string_view bytes) {
    try {
        return !nlohmann::json(bytes).dump().empty();
    } catch (const nlohmann::json::type_error&) {
        return false;
    }
}

// In UTF-8, the C1 control characters are 0xc2 0x80 to 0xc2 0x9f.
bool has_control_character(std::string_view utf8) {
    unsigned char previous = 0;
    for (const char character : utf8) {
        const auto byte = static_cast<unsigned char>(character);
        if (byte < 0x20 || byte == 0x7f || (previous == 0xc2 && byte < 0xa0)) return true;
        previous = byte;
    }
    return false;
}

}  // namespace

std::string escape(std::string_view bytes) {
    std::string text;
    for (std::size_t i = 0; i < bytes.size(); ++i) {
        const char byte = bytes[i];
        const bool is_invisible = byte == ' ' && (i == 0 || i + 1 == bytes.size());
        const bool looks_like_option = byte == '-' && i == 0;
        if (is_printable_ascii(byte) && byte != '\\' && !is_invisible && !looks_like_option) text += byte;
        else text += hex_escape(byte);
    }
    return text;
}

std::string unescape(std::string_view text) {
    constexpr std::size_t escape_size = 4;
    std::string bytes;
    for (auto rest = text; !rest.empty();) {
        const bool is_escape = rest.starts_with("\\x") && rest.size() >= escape_size;
        auto byte = static_cast<unsigned char>(rest.front());
        if (is_escape) std::from_chars(rest.data() + 2, rest.data() + escape_size, byte, 16);
        bytes += static_cast<char>(byte);
        rest.remove_prefix(is_escape ? escape_size : 1);
    }
    return escape(bytes) == text ? bytes : std::string{text};
}

std::string escape_unless_utf8(std::string_view bytes) {
    const bool is_plain = is_utf8(bytes) && !has_control_character(bytes) && bytes.find('\\') == bytes.npos;
    return is_plain ? std::string{bytes} : escape(bytes);
}

std::string escape_message(std::string_view message) {
    std::string text;
    for (const char byte : message)
        text += is_printable_ascii(byte) ? std::string{byte} : hex_escape(byte);
    return text;
}

void print_message(std::string_view message) { std::cerr << "tranca: " + escape_message(message) + "\n"; }

}  // namespace tranca::tool
