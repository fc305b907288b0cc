#include "support/resp.hpp"

#include <atomic>
#include <charconv>
#include <cstdint>
#include <memory>
#include <optional>
#include <regex>
#include <sstream>

namespace tranca::testing {
namespace {

constexpr std::string_view line_end = "\r\n";

std::optional<std::int64_t> to_number(std::string_view text) {
    std::int64_t value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    return error == std::errc{} && end == text.data() + text.size() ? std::optional{value} : std::nullopt;
}

// Returns the number of elements per entry of an aggregate type, or 0 for any other type.
std::int64_t elements_per_entry(char type) {
    switch (type) {
    case '*':
    case '~':
    case '>': return 1;
    case '%':
    case '|': return 2;
    default: return 0;
    }
}

// A header line, together with the payload in the case of a bulk string.
struct element {
    std::size_t length;        // The size in bytes, or `incomplete` or `invalid_resp`.
    std::int64_t children{0};  // The number of nested elements that follow.
};

element first_element(std::string_view bytes) {
    constexpr std::string_view lines = "+-:_,#(";
    constexpr std::string_view bulks = "$!=";
    const char type = bytes.front();
    const std::int64_t per_entry = elements_per_entry(type);
    const bool bulk = bulks.find(type) != std::string_view::npos;
    if (lines.find(type) == std::string_view::npos && !bulk && per_entry == 0) return {invalid_resp};

    const auto end = bytes.find(line_end);
    if (end == std::string_view::npos) return {incomplete};
    const std::size_t header = end + line_end.size();
    if (!bulk && per_entry == 0) return {header};

    const auto count = to_number(bytes.substr(1, end - 1));
    if (!count || *count < -1) return {invalid_resp};
    if (*count == -1) return {header};
    if (per_entry != 0) return {header, *count * per_entry + (type == '|' ? 1 : 0)};
    const std::size_t whole = header + static_cast<std::size_t>(*count) + line_end.size();
    if (bytes.size() < whole) return {incomplete};
    return {bytes.substr(whole - line_end.size(), line_end.size()) == line_end ? whole : invalid_resp};
}

}  // namespace

std::size_t frame_length(std::string_view bytes) {
    std::size_t length = 0;
    for (std::int64_t missing = 1; missing > 0; --missing) {
        if (length == bytes.size()) return incomplete;
        const element next = first_element(bytes.substr(length));
        if (next.length == incomplete || next.length == invalid_resp) return next.length;
        length += next.length;
        missing += next.children;
    }
    return length;
}

std::size_t request_length(std::string_view bytes) {
    if (bytes.empty()) return incomplete;
    if (bytes.front() == '*') return frame_length(bytes);
    const auto first = static_cast<unsigned char>(bytes.front());
    if (first < 0x20 && first != '\r' && first != '\n') return invalid_resp;  // For example, a TLS record.
    const auto end = bytes.find('\n');
    return end == std::string_view::npos ? incomplete : end + 1;
}

std::vector<std::string> command_words(std::string_view request) {
    std::vector<std::string> words;
    if (request.empty() || request.front() != '*') {
        std::istringstream line{std::string{request}};
        for (std::string word; line >> word;)
            words.push_back(word);
        return words;
    }
    std::size_t position = request.find(line_end) + line_end.size();
    while (position < request.size()) {
        const auto end = request.find(line_end, position);
        const auto size = to_number(request.substr(position + 1, end - position - 1)).value_or(0);
        words.emplace_back(request.substr(end + line_end.size(), static_cast<std::size_t>(size)));
        position = end + 2 * line_end.size() + static_cast<std::size_t>(size);
    }
    return words;
}

std::string seen_command::text() const {
    std::string result;
    for (const auto& word : arguments)
        (result += result.empty() ? "" : " ") += word;
    return result;
}

command_match::command_match(const char* name) : command_match{named(name)} {}

command_match any_command() {
    return command_match{[](const seen_command&) { return true; }};
}

command_match named(const std::string& regex) {
    return command_match{[pattern = std::regex{regex, std::regex::icase}](const seen_command& command) {
        return !command.arguments.empty() && std::regex_match(command.arguments.front(), pattern);
    }};
}

command_match matching_regex(const std::string& regex) {
    return command_match{[pattern = std::regex{regex}](const seen_command& command) {
        return std::regex_search(command.text(), pattern);
    }};
}

command_match nth(std::size_t number, command_match match) {
    auto matches = std::make_shared<std::atomic<std::size_t>>(0);
    return command_match{[number, match = std::move(match), matches = std::move(matches)](const seen_command& command) {
        return match(command) && ++*matches == number;
    }};
}

}  // namespace tranca::testing
