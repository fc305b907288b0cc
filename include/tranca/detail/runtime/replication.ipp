#include <tranca/detail/runtime/replication.hpp>

#include <limits>
#include <set>

namespace tranca::inline v1::detail {

namespace {

constexpr auto gone_before_acknowledgement = "the lock was gone before the replicas had acknowledged it";

// The replicas get this long even for a grant that arrives at the deadline.
constexpr milliseconds shortest_replica_wait{100};

// Returns how many replicas have acknowledged. Throws errc::too_few_replicas.
std::int64_t read_acknowledgements(const replicas& wanted, call& answered) {
    if (result_of(answered.replies()[0]) != 1) throw lease_lost(gone_before_acknowledgement);
    const auto& copies = answered.replies()[1];
    const auto count = wanted.on_disk ? copies[1].integer() : copies.integer();
    const bool lacks_disk = wanted.on_disk && copies[0].integer() < 1;
    if (!lacks_disk && count >= wanted.count) return count;
    throw error(errc::too_few_replicas, fmt::format("{}{} of {} replicas acknowledged it within {} ms",
                                                    lacks_disk ? "not on the server's disk, and " : "", count,
                                                    wanted.count, wanted.within.count()));
}

// WAIT blocks its connection, and counts only the writes of that connection. So a renewal goes before it.
task<std::int64_t> renew_and_wait(wait_context& requester, const lock_context& lock, std::size_t index, request renewal,
                                  replicas wanted) {
    auto commands = script::with_text(renewal);
    if (wanted.on_disk) commands.add("WAITAOF", 1, wanted.count, wanted.within);
    else commands.add("WAIT", wanted.count, wanted.within);
    const auto begun = clock::now();
    const auto time_limit = wanted.within + lock.command_timeout();
    wait_limit limit{time_limit};
    const call_options options{
        .is_idempotent = true, .repeat_until = limit.end(), .time_limit = time_limit, .needs_own_connection = true};
    const auto sent = start_call(requester, lock, index, std::move(commands), options);
    const bool is_done = co_await await_call(requester, lock.clients, *sent, limit);
    if (!is_done) sent->cancel();
    if (const auto failure = sent->failure())
        throw with_cure_if_unsupported(*failure, "if the server has no WAIT, leave out the option `replicas`");
    if (!is_done) throw give_up(lock.client(), *sent, begun);
    co_return read_acknowledgements(wanted, *sent);
}

// Restarts the lease on every key, so that a late acknowledgement does not yield a guard that is about to expire.
task<void> renew_all_keys(wait_context& requester, const lock_context& lock, holding& acquired) {
    const auto begun = lease_now();
    const auto calls = start_broadcast(requester, lock, {.is_idempotent = true}, [&](std::size_t index) {
        return lock.commands_of(index).extend(acquired.holder(index), lock.times.ttl());
    });
    const auto outcome = co_await await_broadcast(requester, lock, calls, wait_limit{lock.command_timeout()});
    if (outcome.failure) throw *outcome.failure;
    if (outcome.value != 1) throw lease_lost(gone_before_acknowledgement);
    acquired.lease_start = begun;
}

milliseconds replica_wait_until(clock::time_point deadline, milliseconds within) {
    if (deadline == clock::time_point::min()) return within;
    return std::min(within, std::max(ceil_milliseconds(deadline - clock::now()), shortest_replica_wait));
}

}  // namespace

// Replication keeps the order of writes, so one acknowledgement covers all keys of a server.
task<std::int64_t> await_replicas(wait_context& requester, const lock_context& lock, const holding& acquired,
                                  milliseconds ttl, milliseconds within) {
    auto wanted = lock.replicas;
    wanted.within = within;
    std::set<endpoint::address> servers;
    auto fewest = std::numeric_limits<std::int64_t>::max();
    for (std::size_t index = 0; index < acquired.keys.size(); ++index) {
        if (!servers.insert(lock.client().address_for(lock.name(index).bytes())).second) continue;
        auto renewal = lock.commands_of(index).extend(acquired.holder(index), ttl);
        const auto count = co_await renew_and_wait(requester, lock, index, std::move(renewal), wanted);
        fewest = std::min(fewest, count);
    }
    co_return fewest;
}

task<void> replicate_grant(wait_context& requester, const lock_context& lock, holding& acquired,
                           clock::time_point deadline) {
    retry_policy retries{std::min(deadline, steady_time_of(lock.times.safe_until(acquired.lease_start)))};
    for (;;) {
        std::optional<error> failure;
        try {
            if (retries.failures > 0) co_await renew_all_keys(requester, lock, acquired);
            const auto within = replica_wait_until(retries.deadline, lock.replicas.within);
            acquired.replicas = co_await await_replicas(requester, lock, acquired, lock.times.ttl(), within);
            lock.times.require_in_time(acquired.lease_start, lease_now());
            co_return;
        } catch (const error& thrown) {
            if (thrown.reason() == errc::lease_lost) throw error(errc::too_few_replicas, thrown.text());
            failure = thrown;
        }
        const auto retry_at = retries.on_failure(failure->reason(), true, clock::now());
        if (retry_at) co_await sleep_until(requester, *retry_at);
        if (!retry_at || clock::now() >= retries.deadline || requester.is_stopped()) throw not_in_doubt(*failure);
    }
}

}  // namespace tranca::inline v1::detail
