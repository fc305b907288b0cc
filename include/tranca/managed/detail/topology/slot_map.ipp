#include <tranca/managed/detail/topology/slot_map.hpp>

#include <limits>
#include <set>

#include <fmt/format.h>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

[[noreturn]] void reject_slot_map(std::string_view reason) {
    throw error(errc::protocol, fmt::format("CLUSTER SLOTS: {}", reason));
}

// [host, port, id, ...]
endpoint::address node_in(const reply_view& received, const endpoint::address& sender) {
    const auto host = received[0].is_nil() ? std::string_view{} : received[0].text();
    const auto port = received[1].integer();
    if (port < 1 || port > std::numeric_limits<std::uint16_t>::max()) reject_slot_map("a node has no port");
    const bool unknown = host.empty() || host == "?";
    return {unknown ? sender.host : std::string{host}, static_cast<std::uint16_t>(port)};
}

// "10.0.0.7:6381", ":6381", "::1:6381", "[::1]:6381": the port follows the last colon.
std::optional<endpoint::address> address_in(std::string_view text, const endpoint::address& sender) {
    const auto colon = text.rfind(':');
    if (colon == std::string_view::npos) return std::nullopt;
    const auto port = parse_integer<std::uint16_t>(text.substr(colon + 1));
    if (!port || *port == 0) return std::nullopt;
    auto host = text.substr(0, colon);
    if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
    const bool unknown = host.empty() || host == "?";
    return endpoint::address{unknown ? sender.host : std::string{host}, *port};
}

void add_once(std::vector<endpoint::address>& all, endpoint::address one) {
    if (std::ranges::find(all, one) == all.end()) all.push_back(std::move(one));
}

}  // namespace

slot_map slot_map::read(const reply_view& received, const address& sender) {
    slot_map result;
    for (std::size_t i = 0; i < received.size(); ++i)
        result.read_range(received[i], sender);
    return result;
}

// [first slot, last slot, master, replica ...]
void slot_map::read_range(const reply_view& range, const address& sender) {
    if (range.size() < 3) reject_slot_map("a range without a node");
    const auto first = range[0].integer();
    const auto last = range[1].integer();
    if (first < 0 || last < first || last >= cluster_slots)
        reject_slot_map(fmt::format("no such slots: {}-{}", first, last));
    const auto owner = number_of(node_in(range[2], sender));
    std::fill(owners_.begin() + first, owners_.begin() + last + 1, owner);
    for (std::size_t i = 3; i < range.size(); ++i)
        add_once(replicas_, node_in(range[i], sender));
    for (std::size_t i = 2; i < range.size(); ++i) {
        const auto node = range[i];
        if (node.size() > 2 && node[2].type() == reply_view::kind::text) ids_[node_in(node, sender)] = node[2].text();
    }
}

slot_map::number slot_map::number_of(const address& master) {
    const auto position = std::ranges::find(masters_, master);
    const auto index = static_cast<std::size_t>(position - masters_.begin());
    if (index >= cluster_slots) reject_slot_map("more nodes than slots");
    if (position == masters_.end()) masters_.push_back(master);
    return static_cast<number>(index + 1);
}

const endpoint::address* slot_map::master_of(unsigned slot) const noexcept {
    if (slot >= cluster_slots || owners_[slot] == 0) return nullptr;
    return &masters_[owners_[slot] - 1U];
}

bool slot_map::has_master(const address& node) const noexcept {
    return std::ranges::find(masters_, node) != masters_.end();
}

std::string_view slot_map::id_of(const address& node) const noexcept {
    const auto entry = ids_.find(node);
    return entry == ids_.end() ? std::string_view{} : entry->second;
}

bool slot_map::may_share_node_with(const slot_map& other) const {
    if (empty() || other.empty()) return false;
    if (ids_.empty() || other.ids_.empty()) return true;  // Nothing proves that they differ.
    std::set<std::string_view> own_ids;
    for (const auto& entry : ids_)
        own_ids.insert(entry.second);
    const auto is_shared = [&](const auto& entry) { return own_ids.contains(entry.second); };
    return std::ranges::any_of(other.ids_, is_shared);
}

bool slot_map::may_be_same_cluster(const slot_map& other) const {
    return may_share_node_with(other) || (std::ranges::is_permutation(masters_, other.masters_) &&
                                          std::ranges::is_permutation(replicas_, other.replicas_));
}

bool slot_map::has_same_routes(const slot_map& other) const noexcept {
    if (masters_ == other.masters_) return owners_ == other.owners_;
    return std::ranges::equal(owners_, other.owners_, [&](number own, number theirs) {
        return own == 0 || theirs == 0 ? own == theirs : masters_[own - 1U] == other.masters_[theirs - 1U];
    });
}

void slot_map::learn_moved(unsigned slot, const address& to) {
    if (slot < cluster_slots) owners_[slot] = number_of(to);
}

std::optional<redirect> parse_redirect(std::string_view error_text, const endpoint::address& sender) {
    const auto word = take_item(error_text, " ");
    if (word != "MOVED" && word != "ASK") return std::nullopt;
    const auto slot = parse_integer<unsigned>(take_item(error_text, " "));
    auto to = address_in(take_item(error_text, " "), sender);
    if (!slot || *slot >= cluster_slots || !to) return std::nullopt;
    return redirect{word == "ASK" ? redirect::kinds::ask : redirect::kinds::moved, *slot, std::move(*to)};
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
