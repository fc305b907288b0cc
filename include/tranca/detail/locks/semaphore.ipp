#include <tranca/semaphore.hpp>

#include <tranca/detail/locks/inspect.hpp>
#include <tranca/detail/protocol/permit_protocol.hpp>
#include <tranca/detail/runtime/lock.hpp>

namespace tranca {

namespace {

using namespace detail;

constexpr std::int64_t largest_limit = std::int64_t{1} << 31;
constexpr std::int64_t largest_weight = 1'000;

void require_limit(std::int64_t limit) {
    if (limit <= 0 || limit > largest_limit) refuse_argument("limit: must be from 1 to 2^31, not {}", limit);
}

const permit_protocol& commands_of(const acquirable& primitive) {
    return static_cast<const permit_protocol&>(primitive.impl()->context().commands_of());
}

std::shared_ptr<const lock> make_semaphore(const client& redis, std::string_view name, std::int64_t limit,
                                           const semaphore_options& options) {
    require_limit(limit);
    const lease_times times{options.lease};
    permit_rules rules{.limit = limit,
                       .is_numbered = options.numbered,
                       .ttl = times.ttl(),
                       .fence_life = redis.state()->options().max_clock_setback,
                       .label = checked_label(options.label)};
    const auto commands = std::make_shared<permit_protocol>(main_key_for(options.prefix, name), std::move(rules));
    return std::make_shared<remote_lock>(
        lock_context{{redis.state()}, {commands}, times, options.replicas, options.prefix.size()});
}

}  // namespace

semaphore::semaphore(const client& redis, std::string_view name, std::int64_t limit, const semaphore_options& options)
    : acquirable(make_semaphore(redis, name, limit, options)) {}

semaphore semaphore::weighted(std::int64_t count) const {
    const auto most = std::min(limit(), largest_weight);
    if (count <= 0 || count > most) refuse_argument("weight: must be from 1 to {}, not {}", most, count);
    auto rules = commands_of(*this).rules();
    rules.weight = count;
    auto context = impl()->context();
    context.commands = {std::make_shared<permit_protocol>(main_key(), std::move(rules))};
    return semaphore{std::make_shared<remote_lock>(std::move(context))};
}

std::int64_t semaphore::limit() const noexcept { return commands_of(*this).rules().limit; }

std::int64_t semaphore::available() const {
    const auto state = read_state(impl()->context().clients.front(), main_key().bytes());
    auto free = state.limit.value_or(limit());
    for (const auto& holder : state.holders)
        free -= holder.permits;
    return std::max<std::int64_t>(free, 0);
}

std::vector<lock_holder> semaphore::holders() const {
    return read_state(impl()->context().clients.front(), main_key().bytes()).holders;
}

void semaphore::set_limit(std::int64_t limit) const {
    require_limit(limit);
    run_idempotent(impl()->context().clients.front(), commands_of(*this).set_limit(limit));
}

}  // namespace tranca
