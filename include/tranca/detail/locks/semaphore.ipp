#include <tranca/semaphore.hpp>

#include <fmt/format.h>

#include <tranca/detail/protocol/semaphore_protocol.hpp>
#include <tranca/detail/runtime/lock.hpp>

namespace tranca {

namespace {

using namespace detail;

constexpr std::int64_t largest_limit = std::int64_t{1} << 31;
constexpr std::int64_t largest_weight = 1'000;

void require_limit(std::int64_t limit) {
    if (limit <= 0 || limit > largest_limit) refuse_argument("limit: must be from 1 to 2^31, not {}", limit);
}

std::shared_ptr<const lock> make_lock(const std::shared_ptr<connection_pool>& pool, const key& name, permit_rules rules,
                                      const lease_times& lease, const replicas& required_replicas) {
    const auto kind = fmt::format("|{}", rules.count);
    const auto commands = std::make_shared<permit_protocol>(name, std::move(rules));
    const auto threads = commands->queues_on_server() ? sharing::none : sharing::try_then_queue;
    return std::make_shared<remote_lock>(lock_context{{pool}, commands, lease, required_replicas, threads}, kind);
}

const permit_protocol& commands_of(const acquirable& one) {
    return static_cast<const permit_protocol&>(*one.impl()->context().commands);
}

std::shared_ptr<const lock> make(const client& redis, std::string_view name, std::int64_t limit,
                                 const semaphore_options& options) {
    require_limit(limit);
    const lease_times lease{options.lease};
    permit_rules rules{
        .limit = limit, .ttl = lease.ttl(), .label = checked_label(options.label), .is_numbered = options.numbered};
    if (options.fairness == fairness::on) {
        require_positive(options.waiter_lease, "waiter_lease");
        rules.is_numbered = true;
        rules.waiter_lease = options.waiter_lease;
    }
    return make_lock(redis.pool(), main_key_for(options.prefix, name), std::move(rules), lease, options.replicas);
}

}  // namespace

semaphore::semaphore(const client& redis, std::string_view name, std::int64_t limit, const semaphore_options& options)
    : acquirable(make(redis, name, limit, options)) {}

semaphore semaphore::weighted(std::int64_t count) const {
    const auto most = std::min(limit(), largest_weight);
    if (count <= 0 || count > most) refuse_argument("weight: must be from 1 to {}, not {}", most, count);
    auto rules = commands_of(*this).rules();
    rules.count = count;
    const auto& context = impl()->context();
    return semaphore{
        make_lock(context.servers.front(), context.name(), std::move(rules), context.times, context.replicas)};
}

std::int64_t semaphore::limit() const noexcept { return commands_of(*this).rules().limit; }

std::int64_t semaphore::available() const {
    const auto found = read_state(impl()->context().pool(), main_key().bytes());
    auto free = found.limit.value_or(limit());
    for (const auto& each : found.holders)
        free -= each.permits;
    return std::max<std::int64_t>(free, 0);
}

std::vector<lock_holder> semaphore::holders() const {
    return read_state(impl()->context().pool(), main_key().bytes()).holders;
}

void semaphore::set_limit(std::int64_t limit) const {
    require_limit(limit);
    const auto steps = commands_of(*this).set_limit(limit);
    impl()->context().pool().with_connection(resend::safe, main_key().bytes(),
                                             [&](connection& redis) { static_cast<void>(redis.transaction(steps)); });
}

}  // namespace tranca
