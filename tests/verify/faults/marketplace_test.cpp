// The marketplace under px_lock.
#include "verify/faults/marketplace.hpp"

namespace tranca::testing {
namespace {

template <bool Reads>
struct core_locks {
    static constexpr bool reads_with_acquire = Reads;

    [[nodiscard]] guard acquire(const std::string& item, const command_list& reads) const {
        const px_lock lock{redis, item, {ttl}};
        return Reads ? lock.reading(reads).acquire() : lock.acquire();
    }

    void force_release(const std::string& key) const {
        const px_lock lock{direct, key, {.prefix = ""}};
        if (const auto holder = lock.holder()) static_cast<void>(lock.release(holder->owner_token));
    }

    void evict(const std::string& key) const { direct.command("DEL", key); }

    connection redis;
    connection direct;
};

using lock_kinds = ::testing::Types<core_locks<false>, core_locks<true>>;
INSTANTIATE_TYPED_TEST_SUITE_P(Core, Marketplace, lock_kinds);

}  // namespace
}  // namespace tranca::testing
