#include <tranca/managed/mutex.hpp>

#include <tranca/managed/detail/protocol/hand_off.hpp>
#include <tranca/managed/detail/protocol/mutex_protocol.hpp>
#include <tranca/managed/detail/runtime/inspect.hpp>
#include <tranca/managed/detail/runtime/lock.hpp>
#include <tranca/managed/recursive_mutex.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace {

using namespace detail;

std::shared_ptr<const lock> make_mutex(const client& redis, std::string_view name, const mutex_options& options,
                                       bool is_recursive) {
    const lease_times times{lease_options_in(options)};
    const bool has_fences = options.fencing == fencing::on;
    const auto fence_ttl = has_fences ? milliseconds{state_of(redis)->options().max_clock_setback} : milliseconds{0};
    const auto commands = std::make_shared<mutex_protocol>(main_key_for(options.prefix, name), times.ttl(),
                                                           checked_label(options.label), fence_ttl);
    lock_context context{{state_of(redis)}, {commands}, times, options.replicas, options.prefix.size()};
    context.is_recursive = is_recursive;
    context.allows_hand_off = !is_recursive;
    context.allows_transactions = true;
    if (options.fairness == fairness::strict) return std::make_shared<single_key_lock>(std::move(context));
    context.uses_fast_path_fencing = has_fences;
    add_local_queue(context, options.label, hash_of(has_fences, is_recursive));
    return std::make_shared<single_key_lock>(std::move(context));
}

}  // namespace

mutex::mutex(const client& redis, detail::lock_name name, const mutex_options& options)
    : acquirable(make_mutex(redis, name, options, false)) {}

recursive_mutex::recursive_mutex(const client& redis, detail::lock_name name, const mutex_options& options)
    : acquirable(make_mutex(redis, name, options, true)) {}

guard mutex::adopt(std::string_view text) const {
    const auto primitive = lock_of(*this);
    const auto offer = parse_hand_off(primitive->context().commands_of(), text);
    return detail::adopt(*primitive, offer.owner);
}

bool mutex::force_release() const {
    const auto state = inspect();
    return state.held() &&
           release_holder(detail::lock_of(*this)->context().clients.front(), state, state.holders.front());
}

}  // namespace tranca::inline TRANCA_ABI::managed
