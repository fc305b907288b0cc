#include <tranca/managed/shared_mutex.hpp>

#include <tranca/managed/detail/protocol/permit_protocol.hpp>
#include <tranca/managed/detail/runtime/driver.hpp>
#include <tranca/managed/detail/runtime/lock.hpp>
#include <tranca/managed/detail/runtime/replication.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace {

using namespace detail;

lock_context context_for(const client& redis, std::string_view name, const shared_options& options, permit_role role) {
    const lease_times times{lease_options_in(options)};
    permit_rules rules{.role = role,
                       .ttl = times.ttl(),
                       .grace_period = state_of(redis)->options().max_clock_setback,
                       .label = checked_label(options.label)};
    const auto commands = std::make_shared<permit_protocol>(main_key_for(options.prefix, name), std::move(rules));
    lock_context context{{state_of(redis)}, {commands}, times, options.replicas, options.prefix.size()};
    context.is_writer = role == permit_role::writer;
    return context;
}

// The exclusive side of a shared_mutex. It also owns the shared side.
class shared_mutex_lock final : public single_key_lock {
public:
    shared_mutex_lock(const client& redis, std::string_view name, const shared_options& options)
        : single_key_lock(context_for(redis, name, options, permit_role::writer)),
          readers(context_for(redis, name, options, permit_role::reader)) {}

    single_key_lock readers;
};

const shared_mutex_lock& sides_of(const acquirable& primitive) {
    return static_cast<const shared_mutex_lock&>(*lock_of(primitive));
}

// The server knows a holder by its owner token and label, so the requests are built from the guard's own options.
lock_context upgrade_context(const shared_mutex& primitive, const lease& held) {
    const auto& of_handle = sides_of(primitive).context();
    auto context = held.context();
    const bool is_same_lock = &context.client() == &of_handle.client() && context.name() == of_handle.name() &&
                              context.commands_of().type() == protocol::kind::shared_mutex;
    if (!is_same_lock || context.times.ttl() != of_handle.times.ttl())
        reject_argument("the guard does not belong to the lock \"{}\", or has a different TTL",
                        of_handle.name().printable());
    auto rules = static_cast<const permit_protocol&>(context.commands_of()).rules();
    rules.role = permit_role::upgrade;
    context.commands = {std::make_shared<permit_protocol>(context.name(), std::move(rules))};
    context.replicas = of_handle.replicas;
    context.is_writer = false;
    return context;
}

// Returns the writer's fencing token, or 0 if another upgrade is already waiting. Returns nullopt if other readers
// remain at the deadline or the wait is stopped.
std::optional<std::uint64_t> request_upgrade(blocking_context& this_thread, const lock_context& lock, lease& holder,
                                             clock::time_point deadline) {
    auto limit = wait_limit::of_acquire(lock, deadline);
    driver upgrade{this_thread, lock, 0, holder.owner(), limit, {.deadline = deadline, .use = token_use::upgrade}};
    const scope_exit after_giving_up{[&] {
        if (upgrade.is_release_in_doubt()) holder.forbid_upgrade();  // That release could undo a later upgrade.
    }};
    return upgrade.run().get() ? std::optional{upgrade.result().fence} : std::nullopt;
}

// An upgrade that the replicas do not acknowledge is undone and tried again, as a grant is.
upgrade_result upgrade_reader(blocking_context& this_thread, const shared_mutex& primitive, const lock_context& lock,
                              guard& held, clock::time_point deadline) {
    auto& holder = *lease_of(held);
    holder_id writer{holder.owner()};
    writer.is_writer = true;
    for (wait_retries retries{lock, deadline}; holder.may_upgrade();) {
        const auto fence = request_upgrade(this_thread, lock, holder, deadline);
        if (!fence) return upgrade_result::busy;
        if (*fence == 0) break;
        const scope_exit after_renewals{
            [&] { holder.record_possible_ttl(lock.times.ttl()); }};  // WAIT follows a renewal.
        try {
            if (is_wanted(lock.replicas))
                static_cast<void>(replicate_grant(this_thread, lock, {&writer, 1}, lease_now(), deadline).get());
            holder.set_fence(*fence);
            holder.become_writer();
            return upgrade_result::upgraded;
        } catch (const error& failure) {
            if (!primitive.downgrade(held)) return upgrade_result::lost;
            retries.pause_after(this_thread, failure).get();
        }
    }
    return upgrade_result::refused;
}

}  // namespace

shared_mutex::shared_mutex(const client& redis, detail::lock_name name, const shared_options& options)
    : acquirable(std::make_shared<shared_mutex_lock>(redis, name, options)) {}

shared_side shared_mutex::shared() const { return shared_side{{detail::lock_of(*this), &sides_of(*this).readers}}; }

// A downgrade that got no reply may still be executed. It would undo a later upgrade, so upgrades are forbidden then.
bool shared_mutex::downgrade(guard& held) const {
    if (!held) return false;
    const auto holder = lease_of(held);
    const auto lock = upgrade_context(*this, *holder);
    const wait_limit limit{lock.command_timeout(), holder->valid_until()};
    const call_options options{
        .slot = lock.client().slot_of(lock.name().bytes()), .is_idempotent = true, .retry_until = limit.end()};
    std::optional<std::uint64_t> fence;
    holder->before_downgrade();
    try {
        const auto answered =
            run_call(lock.clients.front(), lock.commands_of().release(holder->owner()), options, limit);
        if (answered->is_in_doubt()) holder->forbid_upgrade();
        if (const auto failure = answered->failure()) throw *failure;
        fence = read_downgrade(answered->replies().front());
    } catch (const error& failure) {
        if (failure.in_doubt()) holder->forbid_upgrade();
        throw lock.wrap_error("downgrade", failure);
    }
    if (fence) holder->set_fence(*fence);
    else holder->mark_lost("the lease had ended on the server");
    return holder->held();
}

upgrade_result shared_mutex::try_upgrade_until(guard& held, clock::time_point deadline,
                                               const std::stop_token& stop) const {
    if (!held) return upgrade_result::lost;
    const auto holder = lease_of(held);
    const auto lock = upgrade_context(*this, *holder);
    if (holder->is_writer()) return upgrade_result::upgraded;
    if (deadline <= clock::now()) deadline = clock::time_point::min();
    // The wait ends with the reader's lease.
    std::stop_source end;
    const stop_listener<> on_stop_or_loss{stop, holder->lost(), [&] { end.request_stop(); }};
    blocking_context this_thread{end.get_token(), lock.client().closing()};
    try {
        const auto result = upgrade_reader(this_thread, *this, lock, held, deadline);
        if (result == upgrade_result::busy) require_open(lock);
        if (holder->held()) return result;
    } catch (const error& failure) {
        if (failure.reason() != errc::lease_lost) throw lock.wrap_error("upgrade", failure);
        holder->mark_lost("the lease had ended on the server");
    }
    return upgrade_result::lost;
}

}  // namespace tranca::inline TRANCA_ABI::managed
