#pragma once

// Formats and parses the string that guard::hand_off() returns: "tranca1-<owner token>-<weight>-<checksum>".
//
// The checksum also covers the key and the type of the lock, so that a string that is corrupt or belongs to another
// lock is rejected locally. The string is not a secret, because any ACL user who can read the key can construct it.

#include <tranca/managed/detail/protocol/protocol.hpp>
#include <tranca/managed/detail/util/sha1.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

struct hand_off_offer {
    token owner;
    std::int64_t weight;
};

[[nodiscard]] inline std::string hand_off_text(const protocol& commands, const hand_off_offer& offer) {
    using kind = protocol::kind;
    const char letter = commands.type() == kind::mutex ? 'm' : commands.type() == kind::semaphore ? 's' : 'n';
    const auto text = fmt::format("tranca1-{}-{}-", offer.owner.text(), offer.weight);
    return text + std::string{sha1_of(fmt::format("{}{}{}", text, letter, commands.name().bytes())).data(), 8};
}

/// Throws errc::invalid_argument, without quoting the string, unless it is valid for this lock.
[[nodiscard]] inline hand_off_offer parse_hand_off(const protocol& commands, std::string_view text) {
    auto rest = text;
    static_cast<void>(take_item(rest, "-"));
    const auto owner = take_item(rest, "-");
    const auto weight = parse_integer<std::int64_t>(take_item(rest, "-"));
    if (owner.size() != token::size || !weight || hand_off_text(commands, {token::from_string(owner), *weight}) != text)
        reject_argument("cannot adopt \"{}\": the string is corrupt or belongs to another lock",
                        commands.name().printable());
    return {token::from_string(owner), *weight};
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
