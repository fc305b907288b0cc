// Fuzzes the URL parser, which must either return a valid endpoint or reject the URL, and never reveal the password.
#include <string>

#include <fmt/format.h>

#include <tranca/managed/client.hpp>

#include "fuzz.hpp"

namespace tranca::fuzz {
namespace {

constexpr std::string_view password_marker = "pass-word-";

std::string percent_encoded(std::string_view text) {
    std::string encoded;
    for (const char byte : text)
        encoded += fmt::format("%{:02x}", static_cast<unsigned char>(byte));
    return encoded;
}

void check_parsing(std::string_view url) {
    succeeds(
        [&] {
            const auto where = endpoint::parse(url);
            where.validate();
            require(!where.printable().empty(), "printable() is empty");
        },
        errc::invalid_url, errc::invalid_argument);
}

// Percent-encoded credentials must be decoded exactly once.
void check_credentials(std::string_view text) {
    const auto half = text.size() / 2;
    if (text.substr(0, half).find('\0') != std::string_view::npos) return;  // not a valid ACL user name
    const auto user = "u" + std::string{text.substr(0, half)};
    const auto password = std::string{password_marker} + std::string{text.substr(half)};
    const auto where =
        endpoint::parse("redis://" + percent_encoded(user) + ":" + percent_encoded(password) + "@cache.example:7000/3");
    require(where.user == user && where.password == password, "the credentials were decoded incorrectly");
    require(where.host == "cache.example" && where.port == 7000 && where.database == 3,
            "the credentials affect other fields");
    require(
        user.find(password_marker) != std::string::npos || where.printable().find(password_marker) == std::string::npos,
        "printable() reveals the password");
}

// Whatever follows the password, neither the endpoint's description nor an error message may contain the password.
void check_password_redaction(std::string_view text) {
    if (text.find(password_marker) != std::string_view::npos) return;
    try {
        const auto where = endpoint::parse("redis://u:" + std::string{password_marker} + std::string{text});
        require(where.printable().find(password_marker) == std::string::npos ||
                    where.host.find(password_marker) != std::string::npos ||
                    where.user.find(password_marker) != std::string::npos,
                "printable() reveals the password");
    } catch (const error& failure) {
        require(std::string_view{failure.what()}.find(password_marker) == std::string_view::npos,
                "an error reveals the password");
    }
}

}  // namespace
}  // namespace tranca::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto text = tranca::fuzz::text_of(data, size);
    tranca::fuzz::check_parsing(text);
    tranca::fuzz::check_credentials(text);
    tranca::fuzz::check_password_redaction(text);
    return 0;
}
