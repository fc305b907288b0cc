// Fuzzes the functions that derive hash tags, hash slots and helper keys from a lock name.
#include <algorithm>
#include <string>
#include <vector>

#include <tranca/managed/detail/protocol/key.hpp>
#include <tranca/managed/detail/topology/slot_map.hpp>
#include <tranca/managed/key.hpp>

#include "fuzz.hpp"

namespace tranca::fuzz {
namespace {

// These two functions are an independent implementation of the Redis Cluster specification.
std::string_view reference_tag(std::string_view name) {
    for (std::size_t open = 0; open < name.size(); ++open) {
        if (name[open] != '{') continue;
        for (std::size_t close = open + 1; close < name.size(); ++close)
            if (name[close] == '}') return close == open + 1 ? name : name.substr(open + 1, close - open - 1);
        return name;
    }
    return name;
}

unsigned reference_crc(std::string_view bytes) {
    unsigned sum = 0;
    for (const char byte : bytes) {
        sum ^= static_cast<unsigned>(static_cast<unsigned char>(byte)) << 8U;
        for (int bit = 0; bit < 8; ++bit)
            sum = ((sum & 0x8000U) != 0 ? sum << 1U ^ 0x1021U : sum << 1U) & 0xffffU;
    }
    return sum;
}

void check_name(std::string_view name) {
    const auto shown = printable(name);
    require(shown.size() <= 100, "the printable name is too long");
    require(std::ranges::all_of(shown, [](char c) { return c >= ' ' && c <= '~'; }), "the name is not fully escaped");
    require(hash_tag(name) == reference_tag(name), "wrong hash tag");
    require(hash_slot(name) == reference_crc(reference_tag(name)) % 16'384U, "wrong hash slot");
}

std::vector<std::string> keys_of(const key& main) {
    std::vector<std::string> all{std::string{main.bytes()}};
    for (const auto* role : {"fences", "queue", "tickets", "state", "permit-queue"})
        all.push_back(helper_key(main.bytes(), role));
    return all;
}

void check_pair(std::string_view one, std::string_view other) {
    std::vector<key> main_keys;
    for (const auto name : {one, other})
        if (!succeeds([&] { main_keys.push_back(main_key_for("lock:", name)); }, errc::invalid_argument,
                      errc::invalid_argument))
            return;
    std::vector<std::string> all;
    for (const auto& main : main_keys) {
        for (auto& name : keys_of(main)) {
            require(hash_slot(name) == hash_slot(main.bytes()), "a helper key is in a different hash slot");
            all.push_back(std::move(name));
        }
        if (one == other) break;
    }
    std::ranges::sort(all);
    require(std::ranges::adjacent_find(all) == all.end(), "two keys collide");
}

}  // namespace
}  // namespace tranca::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const auto text = tranca::fuzz::text_of(data, size);
    tranca::fuzz::check_name(text);
    const auto cut = text.find('\n');
    const auto one = text.substr(0, cut);
    tranca::fuzz::check_pair(one, cut == std::string_view::npos ? std::string_view{"other"} : text.substr(cut + 1));
    return 0;
}
