// The fixture for tests against a real Redis Cluster. All tests in a binary share one Cluster, which is restored to a
// healthy, empty state before each test.
//
//     using ClusterSlots = cluster_fixture;
//     TEST_F(ClusterSlots, AreFound) { const px_lock lock{connection{url}, name_at(1)}; ... }
#pragma once

#include "support/cluster_set.hpp"

namespace tranca::testing {

/// Returns the hash slot of a key, like CLUSTER KEYSLOT.
[[nodiscard]] inline unsigned key_slot(std::string_view key) {
    const auto open = key.find('{'), close = key.find('}', open);
    if (close != key.npos && close > open + 1) key = key.substr(open + 1, close - open - 1);
    unsigned crc = 0;  // CRC-16/XMODEM
    for (const char byte : key) {
        crc ^= unsigned{static_cast<unsigned char>(byte)} << 8;
        for (int bit = 0; bit < 8; ++bit)
            crc = crc << 1 ^ ((crc & 0x8000) != 0 ? 0x1021U : 0U);
    }
    return crc % cluster_set::slots;
}

class cluster_fixture : public ::testing::Test {
protected:
    cluster_fixture() : cluster_fixture{shared_set()} {}
    explicit cluster_fixture(cluster_set& cluster) : set{cluster} { set.clear(); }

    /// Returns a lock name that hashes to master `which` (0 to 2) with any prefix. Each `salt` gives a different name.
    [[nodiscard]] std::string name_at(std::size_t which, int salt = 0) {
        const auto& owner = set.server(set.master_indices().at(which));
        for (int i = 0;; ++i) {
            auto name = "{n" + std::to_string(salt) + "-" + std::to_string(i) + "}";
            if (&owner_of(name) == &owner) return name;
        }
    }
    [[nodiscard]] redis_server& owner_of(const std::string& name) { return set.owner_of(key_slot(name)); }

    [[nodiscard]] redis_server& master_other_than(const redis_server& owner) {
        const auto first = set.master_indices().at(0);
        return set.server(&set.server(first) == &owner ? set.master_indices().at(1) : first);
    }
    void move_elsewhere(const std::string& name) {
        set.move_slot(key_slot(name), set.index_of(master_other_than(owner_of(name))));
    }

    cluster_set& set;
    const std::string url{set.url() + "?command_timeout=1s&connect_timeout=1s"};

private:
    [[nodiscard]] static cluster_set& shared_set() {
        static cluster_set set{6s};
        return set;
    }
};

/// Adds a lock name, its hash slot, and the source and target masters for migrating that slot.
class slot_fixture : public cluster_fixture {
protected:
    explicit slot_fixture(int salt = 0) : name{name_at(0, salt)} {}

    const std::string name;
    const unsigned slot = key_slot(name);
    redis_server* const from = &owner_of(name);
    redis_server* const to = &master_other_than(*from);
};

}  // namespace tranca::testing
