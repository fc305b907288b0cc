#pragma once

// Redis Cluster: hash slots, which node serves them, and redirects. No I/O.
//
// In replies, an empty or unknown host stands for the host of the node that replied.
// Source: Redis Cluster specification, "MOVED Redirection" and "ASK redirection"; Redis documentation, CLUSTER SLOTS.

#include <map>

#include <tranca/managed/detail/protocol/key.hpp>
#include <tranca/managed/detail/protocol/reply.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// A Cluster redirect. MOVED applies to all later commands for the slot, and ASK only to the current one.
struct redirect {
    enum class kinds { moved, ask };

    kinds kind = kinds::moved;
    unsigned slot = 0;
    endpoint::address to{};
};

inline constexpr unsigned cluster_slots = 16'384;

/// Parses a MOVED or ASK error. Returns nothing for other errors and for malformed redirects.
[[nodiscard]] std::optional<redirect> parse_redirect(std::string_view error_text, const endpoint::address& sender);

/// CRC-16/XMODEM, a byte at a time: the shifts are the terms of its polynomial x^16 + x^12 + x^5 + 1.
[[nodiscard]] constexpr std::uint16_t crc16(std::string_view bytes) noexcept {
    unsigned sum = 0;
    for (const char byte : bytes) {
        unsigned quotient = (sum >> 8 ^ static_cast<unsigned char>(byte)) & 0xff;
        quotient ^= quotient >> 4;
        sum = sum << 8 ^ quotient << 12 ^ quotient << 5 ^ quotient;
    }
    return static_cast<std::uint16_t>(sum);
}

/// Returns the hash slot of a key, like CLUSTER KEYSLOT.
///
///     hash_slot("order:7") == hash_slot("{order:7}:items")
[[nodiscard]] inline unsigned hash_slot(std::string_view key_bytes) noexcept {
    return crc16(hash_tag(key_bytes)) % cluster_slots;
}

/// Maps hash slots to nodes, as reported by one node. The map may be out of date.
class slot_map {
public:
    using address = endpoint::address;

    slot_map() = default;

    /// Creates a map in which one server owns all slots.
    explicit slot_map(address server) : masters_{std::move(server)}, owners_(cluster_slots, 1) {}

    /// Parses the CLUSTER SLOTS reply of the node `sender`. Throws errc::protocol.
    [[nodiscard]] static slot_map read(const reply_view& received, const address& sender);

    [[nodiscard]] bool empty() const noexcept { return masters_.empty(); }

    /// Returns the master of a slot, or null if the slot is unassigned.
    [[nodiscard]] const address* master_of(unsigned slot) const noexcept;

    [[nodiscard]] const std::vector<address>& masters() const noexcept { return masters_; }
    [[nodiscard]] const std::vector<address>& replicas() const noexcept { return replicas_; }
    [[nodiscard]] bool has_master(const address& node) const noexcept;

    /// Returns the node ID at an address, or an empty string if it is unknown.
    [[nodiscard]] std::string_view id_of(const address& node) const noexcept;

    /// Returns whether the maps have a node ID in common, or one of them has nodes but no IDs.
    [[nodiscard]] bool may_share_node_with(const slot_map& other) const;

    /// Like may_share_node_with(), but also true if all addresses are the same, because proxies may make up IDs.
    [[nodiscard]] bool may_be_same_cluster(const slot_map& other) const;

    [[nodiscard]] bool has_same_routes(const slot_map& other) const noexcept;

    /// Applies a MOVED redirect. An out-of-range slot is ignored.
    void learn_moved(unsigned slot, const address& to);

private:
    using number = std::uint16_t;  // A one-based index into masters_, or 0 for an unassigned slot.

    [[nodiscard]] number number_of(const address& master);
    void read_range(const reply_view& range, const address& sender);

    std::vector<address> masters_;
    std::vector<address> replicas_;
    std::map<address, std::string> ids_;
    std::vector<number> owners_ = std::vector<number>(cluster_slots);
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
