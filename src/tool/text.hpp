#pragma once

// Names and labels may hold any bytes. These functions make them safe to print, and read the printed form back.

#include <string>
#include <string_view>

namespace tranca::tool {

/// Printable ASCII that survives copying into a command line. Other bytes become \xNN. Never shortens.
[[nodiscard]] std::string escape(std::string_view bytes);

/// The inverse of escape(). If escape() cannot have produced `text`, returns `text` itself.
[[nodiscard]] std::string unescape(std::string_view text);

/// For JSON and metrics: keeps UTF-8 without control characters and backslashes, and escapes any other text.
[[nodiscard]] std::string escape_unless_utf8(std::string_view bytes);

/// Replaces only bytes outside printable ASCII. For messages, whose names are escaped already.
[[nodiscard]] std::string escape_message(std::string_view message);

/// Prints "tranca: message" to standard error.
void print_message(std::string_view message);

}  // namespace tranca::tool
