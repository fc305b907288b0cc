#pragma once

// The text of guard::hand_off(): "tranca1-<token>-<weight>-<checksum>".
//
// The checksum also covers the key and the kind of the lock. So a text that is garbled, or of another lock, is refused
// before anything is sent. It is no secret: any account that may read the key can make the text.

#include <tranca/detail/protocol/protocol.hpp>
#include <tranca/detail/util/sha1.hpp>

namespace tranca::inline v2::detail {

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

/// Throws errc::invalid_argument. The error does not quote the text.
[[nodiscard]] inline hand_off_offer parse_hand_off(const protocol& commands, std::string_view text) {
    auto rest = text;
    static_cast<void>(take_item(rest, "-"));
    const auto owner = take_item(rest, "-");
    const auto weight = parse_integer<std::int64_t>(take_item(rest, "-"));
    if (owner.size() != token::size || !weight || hand_off_text(commands, {token::of_text(owner), *weight}) != text)
        refuse_argument("cannot adopt \"{}\": the text is garbled, or of another lock", commands.name().printable());
    return {token::of_text(owner), *weight};
}

}  // namespace tranca::inline v2::detail
