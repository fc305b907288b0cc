#include <tranca/managed/detail/protocol/key.hpp>

#include <utility>

#include <fmt/format.h>

#include <tranca/detail/system/host.hpp>
#include <tranca/managed/detail/protocol/token.hpp>

namespace tranca::inline TRANCA_ABI::managed {

key::key(std::string bytes) : bytes_(std::move(bytes)) {
    if (bytes_.empty()) throw error(errc::invalid_argument, "a key must not be empty");
    if (bytes_.size() > max_size)
        detail::reject_argument("key {} has {} bytes, more than the {} allowed", printable(), bytes_.size(), max_size);
}

std::string key::printable() const { return detail::printable(bytes_); }

namespace detail {

key prefixed_key(std::string_view prefix, std::string_view name) {
    if (name.empty()) throw error(errc::invalid_argument, "the name must not be empty");
    std::string bytes;
    bytes.reserve(prefix.size() + name.size());
    return key{std::move(bytes.append(prefix).append(name))};
}

void require_proper_hash_tag(std::string_view name) {
    if (has_stray_braces(name))
        detail::reject_argument(
            "the braces in the name {} do not form a hash tag: use them as in \"{{tag}}rest\" or not at all",
            printable(name));
}

key main_key_for(std::string_view prefix, std::string_view name) {
    auto whole = prefixed_key(prefix, name);
    require_proper_hash_tag(whole.bytes());
    if (is_helper_key(whole.bytes()))
        reject_argument("the name {} has the form of another lock's helper key", whole.printable());
    return whole;
}

bool is_helper_key(std::string_view key_bytes) {
    constexpr std::array roles{"queue", "tickets", "fences",       "probe",         "leader",
                               "rank",  "state",   "permit-queue", "permit-tickets"};
    const auto tag = hash_tag(key_bytes);
    return std::ranges::any_of(roles, [&](std::string_view role) {
        if (!key_bytes.ends_with(role)) return false;
        const auto suffix_size = tag.size() + role.size() + 4;
        return key_bytes.size() > suffix_size &&
               key_bytes == helper_key(key_bytes.substr(0, key_bytes.size() - suffix_size), role);
    });
}

token token::generate() {
    const auto seconds = std::chrono::system_clock::to_time_t(std::chrono::system_clock::now());
    std::array<unsigned char, size / 2> bytes{};
    for (std::size_t i = 0; i < 4; ++i)
        bytes[i] = static_cast<unsigned char>(seconds >> (24 - 8 * i));
    if (const auto failure = os::fill_random(&bytes[4], bytes.size() - 4))
        throw error(errc::no_resources, "cannot get random bytes for an owner token: " + failure.message());
    constexpr auto digit = [](int value) { return static_cast<char>(value + (value < 10 ? '0' : 'a' - 10)); };
    token fresh;
    for (std::size_t i = 0; i < bytes.size(); ++i) {
        fresh.digits_[2 * i] = digit(bytes[i] / 16);
        fresh.digits_[2 * i + 1] = digit(bytes[i] % 16);
    }
    return fresh;
}

}  // namespace detail

}  // namespace tranca::inline TRANCA_ABI::managed
