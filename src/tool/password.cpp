#include "password.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <string_view>

namespace tranca::tool {

namespace {

constexpr std::string_view scheme_end = "://";

std::string read_password(const std::string& path) {
    std::ifstream file{path};
    std::string password;
    std::getline(file, password);
    if (password.ends_with('\r')) password.pop_back();
    if (password.empty()) throw error(errc::invalid_argument, "cannot read a password from " + path);
    return password;
}

// endpoint::parse() refuses a user without a password. If the URL has one, the placeholder only makes it longer.
std::string with_placeholder_password(std::string url) {
    if (const auto account_end = url.rfind('@'); account_end != url.npos) url.insert(account_end, ":placeholder");
    return url;
}

}  // namespace

endpoint endpoint_with_password(const std::string& url, const std::string& password_file) {
    if (password_file.empty()) return endpoint::parse(url);
    auto server = endpoint::parse(with_placeholder_password(url));
    server.password = read_password(password_file);
    // A pipe can be read only once. If it is /dev/stdin, the rest belongs to the command.
    server.password_file = std::filesystem::is_regular_file(password_file) ? password_file : "";
    return server;
}

void hide_password(char* argument) {
    const std::string_view text{argument};
    const auto start = text.find(scheme_end);
    if (start == text.npos || (text.find('@', start) == text.npos && text.find("password=", start) == text.npos))
        return;
    std::fill(argument + start + scheme_end.size(), argument + text.size(), '*');
}

}  // namespace tranca::tool
