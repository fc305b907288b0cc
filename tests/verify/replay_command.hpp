// Helpers for printing a shell command that replays a failed randomized test.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <string>
#include <string_view>

namespace tranca::testing {

[[nodiscard]] inline std::string shell_quoted(std::string_view word) {
    std::string result = "'";
    for (const char c : word)
        result += c == '\'' ? std::string{R"('\'')"} : std::string{c};
    return result + "'";
}

/// Returns the path of this program, preceded by the environment variables that affect what it tests.
[[nodiscard]] inline std::string this_program_command() {
    std::string command;
    for (const std::string name : {"TRANCA_TEST_SERVER", "TRANCA_INTERLEAVE_FACTOR"})
        if (const char* const value = std::getenv(name.c_str())) command += name + "=" + shell_quoted(value) + " ";
    return command + shell_quoted(std::filesystem::read_symlink("/proc/self/exe").string());
}

}  // namespace tranca::testing
