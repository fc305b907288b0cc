#include <tranca/managed/semaphore.hpp>

#include <tranca/managed/detail/protocol/hand_off.hpp>
#include <tranca/managed/detail/protocol/permit_protocol.hpp>
#include <tranca/managed/detail/runtime/lock.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace {

using namespace detail;

constexpr std::int64_t largest_limit = std::int64_t{1} << 31;
constexpr std::int64_t largest_weight = 1'000;

void require_limit(std::int64_t limit) {
    if (limit <= 0 || limit > largest_limit) reject_argument("limit: must be from 1 to 2^31, not {}", limit);
}

const permit_protocol& commands_of(const acquirable& primitive) {
    return static_cast<const permit_protocol&>(lock_of(primitive)->context().commands_of());
}

std::shared_ptr<const lock> make_semaphore(const client& redis, std::string_view name, std::int64_t limit,
                                           const semaphore_options& options) {
    require_limit(limit);
    const lease_times times{lease_options_in(options)};
    permit_rules rules{.limit = limit,
                       .is_numbered = options.numbered,
                       .ttl = times.ttl(),
                       .grace_period = state_of(redis)->options().max_clock_setback,
                       .label = checked_label(options.label)};
    const auto commands = std::make_shared<permit_protocol>(main_key_for(options.prefix, name), std::move(rules));
    lock_context context{{state_of(redis)}, {commands}, times, options.replicas, options.prefix.size()};
    context.allows_hand_off = true;
    return std::make_shared<single_key_lock>(std::move(context));
}

}  // namespace

semaphore::semaphore(const client& redis, detail::lock_name name, std::int64_t limit, const semaphore_options& options)
    : acquirable(make_semaphore(redis, name, limit, options)) {}

semaphore semaphore::weighted(std::int64_t count) const {
    const auto max_count = std::min(limit(), largest_weight);
    if (count <= 0 || count > max_count) reject_argument("weight: must be from 1 to {}, not {}", max_count, count);
    auto rules = commands_of(*this).rules();
    rules.weight = count;
    auto context = detail::lock_of(*this)->context();
    context.commands = {std::make_shared<permit_protocol>(main_key(), std::move(rules))};
    return semaphore{std::make_shared<single_key_lock>(std::move(context))};
}

std::int64_t semaphore::limit() const noexcept { return commands_of(*this).rules().limit; }

std::int64_t semaphore::available() const {
    const auto state = inspect();
    auto free = state.limit.value_or(limit());
    for (const auto& holder : state.holders)
        free -= holder.permits;
    return std::max<std::int64_t>(free, 0);
}

guard semaphore::adopt(std::string_view text) const {
    const auto offer = parse_hand_off(commands_of(*this), text);
    return detail::adopt(*lock_of(weighted(offer.weight)), offer.owner);
}

void semaphore::set_limit(std::int64_t limit) const {
    require_limit(limit);
    run_idempotent(detail::lock_of(*this)->context().clients.front(), commands_of(*this).set_limit(limit));
}

}  // namespace tranca::inline TRANCA_ABI::managed
