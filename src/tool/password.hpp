#pragma once

// Keeps the password of the Redis account out of `ps`.

#include <string>

#include <tranca/client.hpp>

namespace tranca::tool {

/// Parses the URL. The first line of `password_file`, if one is named, replaces the URL's password.
/// A regular file is read again for each new connection.
[[nodiscard]] endpoint endpoint_with_password(const std::string& url, const std::string& password_file);

/// If an element of argv holds a URL that may contain a password, overwrites all that follows the scheme.
void hide_password(char* argument);

}  // namespace tranca::tool
