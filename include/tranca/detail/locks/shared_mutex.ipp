#include <tranca/shared_mutex.hpp>

#include <tranca/detail/protocol/shared_protocol.hpp>
#include <tranca/detail/runtime/lock.hpp>

namespace tranca {

namespace {

using namespace detail;

// The writers' side, which also owns the other two roles.
class shared_mutex_lock final : public remote_lock {
public:
    using roles = shared_protocol::roles;

    shared_mutex_lock(const client& redis, const key& name, const shared_options& options)
        : remote_lock(context_for(redis, name, options, roles::writer), "writer"),
          readers(context_for(redis, name, options, roles::reader)),
          upgrades(context_for(redis, name, options, roles::upgrade)) {}

    remote_lock readers;
    remote_lock upgrades;

private:
    static lock_context context_for(const client& redis, const key& name, const shared_options& options, roles role) {
        return {
            .servers = {redis.pool()},
            .commands = std::make_shared<shared_protocol>(name, options.lease.ttl, checked_label(options.label), role),
            .times = lease_times{options.lease},
            .replicas = role == roles::upgrade ? replicas{} : options.replicas,
            .threads = role == roles::writer ? sharing::try_then_queue : sharing::none};
    }
};

const shared_mutex_lock& sides_of(const acquirable& one) { return static_cast<const shared_mutex_lock&>(*one.impl()); }

void require_guard_of(const shared_mutex_lock& lock, const guard& held) {
    const auto& mine = lock.context();
    const auto& of_guard = held.lease()->context();
    if (of_guard.servers != mine.servers || of_guard.name() != mine.name() || of_guard.times.ttl() != mine.times.ttl())
        refuse_argument("the guard is not of the lock \"{}\", or has another ttl", mine.name().printable());
}

// After an error in doubt, the server may still execute a downgrade. It would undo a later upgrade, so forbid upgrades.
auto change_side(lease& held, std::string_view operation, const auto& change) {
    try {
        return change();
    } catch (const error& failure) {
        if (failure.in_doubt()) held.forbid_upgrade();
        throw held.context().cannot(operation, failure);
    }
}

}  // namespace

shared_mutex::shared_mutex(const client& redis, std::string_view name, const shared_options& options)
    : acquirable(std::make_shared<shared_mutex_lock>(redis, main_key_for(options.prefix, name), options)) {}

shared_side shared_mutex::shared() const { return shared_side{{impl(), &sides_of(*this).readers}}; }

bool shared_mutex::downgrade(guard& held) const {
    if (!held) return false;
    const auto& sides = sides_of(*this);
    require_guard_of(sides, held);
    const auto mine = held.lease();
    const auto command = sides.upgrades.context().commands->release(mine->owner(), {});
    const auto until = std::min(mine->safe_until(), sides.context().command_deadline());
    lock_result record;
    const auto received =
        change_side(*mine, "downgrade", [&] { return run_for_holder(sides.context(), command, until, record); });
    if (record.was_in_doubt) mine->forbid_upgrade();  // a retry succeeded, but the first request may still arrive
    if (const auto fence = fence_in(received)) mine->set_fence(*fence);
    else mine->report_lost("the lease had ended on the server");
    return mine->held();
}

upgrade_result shared_mutex::try_upgrade_until(guard& held, clock::time_point deadline,
                                               const std::stop_token& stop) const {
    if (!held) return upgrade_result::lost;
    const auto& sides = sides_of(*this);
    require_guard_of(sides, held);
    const auto mine = held.lease();
    if (!mine->may_upgrade()) return upgrade_result::refused;
    // The wait ends with the reader's lease.
    std::stop_source end;
    const stop_listener on_stop_or_loss{stop, mine->lost(), [&] { end.request_stop(); }};
    thread_caller me{end.get_token(), sides.context().pool().closing()};
    const auto found = change_side(*mine, "upgrade", [&] {
        auto owner = mine->owner();
        auto upgraded = sides.upgrades.acquire_with_token(me, owner, deadline).get();
        if (!upgraded) require_open(sides.context());
        return upgraded;
    });
    if (!found) return mine->held() ? upgrade_result::busy : upgrade_result::lost;
    if (found->fence != 0) mine->set_fence(found->fence);
    else if (!found->is_lease_gone) return upgrade_result::refused;
    else mine->report_lost("the lease had ended on the server");
    return mine->held() ? upgrade_result::upgraded : upgrade_result::lost;
}

std::vector<lock_holder> shared_mutex::holders() const {
    return read_state(impl()->context().pool(), main_key().bytes()).holders;
}

}  // namespace tranca
