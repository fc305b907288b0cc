// Reads permissions from docs/deployment.md, so that the tests verify what it recommends.
#pragma once

#include <string>
#include <vector>

namespace tranca::testing {

/// Returns the commands that the page's table lists for a primitive, such as "+eval".
[[nodiscard]] std::vector<std::string> documented_commands(const std::string& primitive);

/// Returns the commands in the line that begins with `start`.
[[nodiscard]] std::vector<std::string> documented_commands_after(const std::string& start);

}  // namespace tranca::testing
