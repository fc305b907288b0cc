// multi_fixture: the base of the tests of several names at once.
//
//     using MultiMutex = multi_fixture;
//     TEST_F(MultiMutex, TakesAllOrNone) { const auto held = others({"b"}).acquire(); ... }
#pragma once

namespace tranca::testing {

using names = std::vector<std::string>;

/// Some names: one as a mutex, more as a multi_mutex.
[[nodiscard]] inline acquirable lock_on(const client& redis, const names& all, const lease_options& lease = {}) {
    if (all.size() == 1) return mutex{redis, all.front(), {.lease = lease}};
    return multi_mutex{redis, all, {.lease = lease}};
}

class multi_fixture : public redis_fixture {
protected:
    [[nodiscard]] multi_mutex both(const lease_options& lease = {}) const {
        return {redis, {"a", "b"}, {.lease = lease, .label = "me"}};
    }

    /// As another process would have it.
    [[nodiscard]] acquirable others(const names& all) const { return lock_on(stranger, all); }

    /// The keys of all locks, without their helper keys.
    [[nodiscard]] names locked_keys() {
        auto keys = raw.keys();
        std::erase_if(keys, is_helper_key);
        return keys;
    }

    client redis{server.url()};
    client stranger{server.url()};
};

}  // namespace tranca::testing
