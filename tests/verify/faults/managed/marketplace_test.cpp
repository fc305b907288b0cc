// The marketplace under managed::mutex.
#include "verify/faults/marketplace.hpp"

namespace tranca::testing {
namespace {

struct managed_locks {
    static constexpr bool reads_with_acquire = false;

    // Without renewal, a sleeping thread loses its lease as a paused process would.
    [[nodiscard]] guard acquire(const std::string& item, const command_list& /*reads*/) const {
        return mutex{redis, item, {.ttl = ttl, .renew_every = 0s}}.acquire();
    }

    void force_release(const std::string& key) {
        const auto state = inspect(direct, key);
        for (const auto& holder : state.holders)
            managed::force_release(direct, state, holder);
    }

    void evict(const std::string& key) { direct.command("DEL", key, helper_key(key, "queue")); }

    client redis;
    client direct;
};

INSTANTIATE_TYPED_TEST_SUITE_P(Managed, Marketplace, managed_locks);

}  // namespace
}  // namespace tranca::testing
