// The base fixture of the multi_mutex tests.
//
//     using MultiMutex = multi_fixture;
//     TEST_F(MultiMutex, TakesAllOrNone) { const auto held = others({"b"}).acquire(); ... }
#pragma once

namespace tranca::testing {

using names = std::vector<std::string>;

/// Returns a mutex for a single name, or a multi_mutex for several.
[[nodiscard]] inline acquirable lock_on(const client& redis, const names& all, const lease_options& lease = {}) {
    if (all.size() == 1) return mutex{redis, all.front(), {LEASE_FIELDS(lease)}};
    return multi_mutex{redis, all, {LEASE_FIELDS(lease)}};
}

class multi_fixture : public redis_fixture {
protected:
    [[nodiscard]] multi_mutex lock_on_a_and_b(const lease_options& lease = {}) const {
        return {redis, {"a", "b"}, {LEASE_FIELDS(lease), .label = "me"}};
    }

    /// Returns a lock on a second client, which simulates another process.
    [[nodiscard]] acquirable others(const names& all) const { return lock_on(other_client, all); }

    /// Returns the keys of all locks, without their helper keys.
    [[nodiscard]] names locked_keys() {
        auto keys = raw.keys();
        std::erase_if(keys, is_helper_key);
        return keys;
    }

    client redis{server.url()};
    client other_client{server.url()};
};

}  // namespace tranca::testing
