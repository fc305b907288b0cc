// Fuzzes the URL parser, which must either return a usable address or reject the URL, and never reveal the password.
#include <string>

#include <tranca/detail/util/strings.hpp>
#include <tranca/error.hpp>
#include <tranca/options.hpp>

#include "fuzz.hpp"

namespace tranca::fuzz {
namespace {

constexpr std::string_view password_marker = "pass-word-";

std::string percent_encoded(std::string_view text) {
    std::string encoded;
    for (const char byte : text)
        detail::append_hex(encoded.append("%"), static_cast<unsigned char>(byte));
    return encoded;
}

void check_parsing(std::string_view url) {
    try {
        const auto options = connection_options::parse(url);
        auto servers = options.cluster.empty() ? options.sentinels : options.cluster;
        servers.push_back({options.host, options.port});
        for (const auto& server : servers)
            require(!server.host.empty() && server.port != 0, "a server has no address");
        require(options.database >= 0, "the database is negative");
        for (const std::string scheme : {"rediss", "valkeys"})
            for (const auto* const form : {"://", "-sentinel://", "-cluster://"})
                require(!url.starts_with(scheme + form) || options.tls.has_value(), "the scheme does not enable TLS");
        require(options.cluster.empty() || options.sentinels.empty(), "the hosts are of two kinds");
        require(options.sentinels.empty() == options.master_name.empty(), "sentinels and master do not go together");
    } catch (const error& failure) {
        require(failure.reason() == errc::invalid_url, failure.what());
    }
}

// Percent-encoded credentials must be decoded exactly once.
void check_credentials(std::string_view text) {
    const auto half = text.size() / 2;
    const auto user = "u" + std::string{text.substr(0, half)};
    const auto password = std::string{password_marker} + std::string{text.substr(half)};
    const auto where = connection_options::parse("redis://" + percent_encoded(user) + ":" + percent_encoded(password) +
                                                 "@cache.example:7000/3");
    require(where.user == user && where.password == password, "the credentials were decoded incorrectly");
    require(where.host == "cache.example" && where.port == 7000 && where.database == 3,
            "the credentials affect other fields");
}

// Whatever follows the password, no error message may contain it.
void check_password_redaction(std::string_view text) {
    if (text.find(password_marker) != std::string_view::npos) return;
    try {
        static_cast<void>(connection_options::parse("redis://u:" + std::string{password_marker} + std::string{text}));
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
