#pragma once

// Names and labels may contain arbitrary bytes. These functions make them safe to print, and parse the printed form.

#include <string>
#include <string_view>

namespace tranca::tool {

/// Converts bytes to printable ASCII that can be pasted into a command line, without truncating. Unprintable bytes,
/// backslashes, a leading dash and a leading or trailing space become \xNN.
[[nodiscard]] std::string escape(std::string_view bytes);

/// The inverse of escape(). If escape() cannot have produced `text`, returns `text` itself.
[[nodiscard]] std::string unescape(std::string_view text);

/// Returns valid UTF-8 unchanged if it has no control characters or backslashes, and applies escape() to any other
/// string. JSON and metrics use this form.
[[nodiscard]] std::string escape_unless_utf8(std::string_view bytes);

/// Escapes only the bytes outside printable ASCII, so that names in the message are not escaped twice.
[[nodiscard]] std::string escape_message(std::string_view message);

/// Prints "tranca: message" to standard error.
void print_message(std::string_view message);

}  // namespace tranca::tool
