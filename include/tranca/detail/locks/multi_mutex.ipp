#include <tranca/multi_mutex.hpp>

#include <set>

#include <tranca/detail/protocol/mutex_protocol.hpp>
#include <tranca/detail/runtime/lock.hpp>

namespace tranca {

namespace {

using namespace detail;

constexpr std::size_t max_names = 100;  // the server does nothing else while it takes them

// Names in several hash slots of a Cluster. It waits for the names of one slot, then tries each other slot once.
// If a slot is busy, it releases all names and waits for that slot. A waiter holds nothing, so there is no deadlock.
class multi_slot_lock final : public lock {
public:
    explicit multi_slot_lock(const lock_context& all) : lock(all) {
        for (const auto& part : all.parts)
            slots_.emplace_back(lock_context{{all.servers.front()}, part, all.times, all.replicas});
    }

    [[nodiscard]] acquired_lease acquire(caller& requester, clock::time_point deadline) const override {
        std::size_t slot = 0;
        // Random, so that two clients that block each other do not retry at the same time.
        const milliseconds pause{1 + static_cast<int>(10 * jitter_of(token::generate()))};
        const attempt_function try_once = [&] { return acquire_all(requester, slot, deadline); };
        co_return co_await acquire_by_polling(requester, deadline, try_once, pause);
    }

private:
    // One attempt. Begins with slots_[slot]. After a refusal, `slot` is the index of the busy one.
    [[nodiscard]] acquired_lease acquire_all(caller& requester, std::size_t& slot, clock::time_point deadline) const {
        auto owner = token::generate();
        granted all{{}, clock::time_point::max(), std::numeric_limits<std::int64_t>::max()};
        try {
            for (std::size_t count = 0; count < slots_.size(); ++count, slot = (slot + 1) % slots_.size()) {
                const auto until = count == 0 ? deadline : clock::time_point::min();
                const auto one = co_await slots_[slot].acquire_with_token(requester, owner, until);
                if (!one) {
                    if (count > 0) release_later(context(), owner);
                    co_return nullptr;
                }
                all.fence = std::max(all.fence, one->fence);
                all.sent = std::min(all.sent, one->sent);
                all.replicas = std::min(all.replicas, one->replicas);
            }
            const lock_command raise = [fence = all.fence](const lease_commands& part) {
                return static_cast<const multi_mutex_protocol&>(part).raise_fences(fence);
            };
            const auto raised = co_await run_by_io_thread(requester, context(), raise, context().command_deadline());
            if (raised.failure) throw *raised.failure;
            if (clock::now() >= context().times.safe_until(all.sent))
                throw context().times.late_grant(clock::now() - all.sent);
            co_return start_lease(owner, std::move(all));
        } catch (const std::exception&) {
            release_later(context(), owner);
            throw;
        }
    }

    std::vector<remote_lock> slots_;
};

template <class Names>
std::shared_ptr<const lock> make(const client& redis, const Names& names, const multi_options& options) {
    const lease_times rules{options.lease};
    std::set<std::string> keys;
    for (const auto& name : names)
        keys.emplace(main_key_for(options.prefix, name).bytes());
    if (keys.empty() || keys.size() > max_names)
        refuse_argument("a lock needs from 1 to {} names, not {}", max_names, keys.size());
    std::map<unsigned, std::vector<std::string>> by_slot;
    for (const auto& each : keys)
        by_slot[redis.pool()->is_cluster() ? hash_slot(each) : 0].push_back(each);
    std::vector<std::shared_ptr<const lease_commands>> parts;
    for (const auto& [slot, some] : by_slot)
        parts.push_back(std::make_shared<multi_mutex_protocol>(some, rules.ttl(), checked_label(options.label)));
    lock_context all{std::vector(parts.size(), redis.pool()), parts.front(), rules, options.replicas};
    if (parts.size() == 1) return std::make_shared<remote_lock>(all);
    all.parts = parts;
    return std::make_shared<multi_slot_lock>(all);
}

}  // namespace

multi_mutex::multi_mutex(const client& redis, std::initializer_list<std::string_view> names,
                         const multi_options& options)
    : acquirable(make(redis, names, options)) {}

multi_mutex::multi_mutex(const client& redis, std::span<const std::string> names, const multi_options& options)
    : acquirable(make(redis, names, options)) {}

}  // namespace tranca
