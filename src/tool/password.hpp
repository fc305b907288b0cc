#pragma once

// Keeps the Redis password out of the output of `ps`.

#include <string>

#include <tranca/managed/client.hpp>

namespace tranca::tool {

using namespace managed;

/// Parses the URL. The first line of `password_file`, if one is named, replaces the URL's password.
/// A regular file is read again for each new connection.
[[nodiscard]] endpoint endpoint_with_password(const std::string& url, const std::string& password_file);

/// Overwrites everything after the URL scheme in an element of argv, if that URL may contain a password.
void hide_password(char* argument);

}  // namespace tranca::tool
