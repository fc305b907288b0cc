#include <tranca/managed/detail/runtime/replication.hpp>

#include <limits>
#include <map>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

// The replicas get this long even for a grant that arrives at the deadline.
constexpr milliseconds min_replica_wait{100};

void require_all_renewed(std::span<const owned_reply> renewals) {
    for (const auto& renewal : renewals)
        if (result_of(renewal) != ownership::ours)
            throw lease_lost("the lock was gone before the replicas had acknowledged it");
}

// WAIT blocks its connection, so it needs a dedicated one. Because it covers only the writes of that connection,
// the keys with these indexes are renewed there first.
task<std::int64_t> renew_and_wait(wait_context& requester, const lock_context& lock, std::span<const holder_id> holders,
                                  std::span<const std::size_t> indexes, milliseconds ttl, replicas wanted) {
    request commands;
    for (const auto index : indexes)
        commands.add_request(script::with_text(lock.commands_of(index).extend(holders[index], ttl)));
    commands.add_request(wait_request(wanted));
    const auto begun = clock::now();
    const auto timeout = wanted.within + lock.command_timeout();
    wait_limit limit{timeout};
    const call_options options{.is_idempotent = true,
                               .retry_until = limit.end(),
                               .timeout = timeout,
                               .needs_own_connection = true,
                               .may_block = true,
                               .ends_with_wait = true};
    const auto sent = start_call(requester, lock, indexes.front(), std::move(commands), options);
    const bool is_done = co_await await_call(requester, lock.clients, *sent, limit);
    if (!is_done) sent->cancel();
    if (const auto failure = sent->failure())
        throw with_hint_if_unsupported(*failure, "if the server does not support WAIT, omit the option `replicas`");
    if (!is_done) throw give_up(lock.client(), *sent, begun);
    const auto replies = sent->replies();
    require_all_renewed(replies.first(replies.size() - 1));
    co_return require_enough_replicas(wanted, replies.back());
}

milliseconds timeout_for_wait(clock::time_point deadline, milliseconds within) {
    if (deadline == clock::time_point::min()) return within;
    return std::min(within, std::max(ceil_milliseconds(deadline - clock::now()), min_replica_wait));
}

// Opens the connections that renewals will need, because the server may have reached maxclients by then.
broadcast reserve_connections(wait_context& requester, const lock_context& lock, clock::time_point until) {
    if (!covers_renewals(lock.replicas) || lock.times.renew_every() == milliseconds::zero()) return {};
    const call_options options{
        .is_idempotent = true, .retry_until = until, .reservation = reservation_for(lock.replicas)};
    return start_broadcast(requester, lock, options, [](std::size_t) { return request{"TIME"}; });
}

// Any reply shows that the connection is open. The request is TIME because the documented ACL does not permit PING.
ownership accept_any_reply(const lock_context&, call&) { return ownership::ours; }

// The reservation adds no round trip, because it runs alongside the WAIT.
task<std::int64_t> reserve_and_await_replicas(wait_context& requester, const lock_context& lock,
                                              std::span<const holder_id> holders, milliseconds within) {
    const wait_limit limit{within + lock.command_timeout()};
    const auto reservations = reserve_connections(requester, lock, limit.end());
    const scope_exit end_retries{[&] { std::ranges::for_each(reservations, &call::cancel); }};
    const auto count = co_await await_replicas(requester, lock, holders, lock.times.ttl(), within);
    if (reservations.empty()) co_return count;
    const auto reserved = co_await await_broadcast(requester, lock, reservations, limit, accept_any_reply);
    if (reserved.failure) throw *reserved.failure;
    co_return count;
}

}  // namespace

request wait_request(const replicas& wanted) {
    if (wanted.on_disk) return request{"WAITAOF", 1, wanted.count, wanted.within};
    return request{"WAIT", wanted.count, wanted.within};
}

// WAIT returns the number of replicas that have the writes. WAITAOF returns a pair: whether the master has synced them
// to disk, and how many replicas have.
std::int64_t require_enough_replicas(const replicas& wanted, const owned_reply& wait_reply) {
    constexpr std::size_t synced_master = 0, synced_replicas = 1;
    const auto count = wanted.on_disk ? wait_reply[synced_replicas].integer() : wait_reply.integer();
    const bool lacks_disk = wanted.on_disk && wait_reply[synced_master].integer() < 1;
    if (!lacks_disk && count >= wanted.count) return count;
    throw error(errc::too_few_replicas, fmt::format("{}{} of {} replicas acknowledged it within {} ms",
                                                    lacks_disk ? "not on the server's disk, and " : "", count,
                                                    wanted.count, wanted.within.count()));
}

// Every key is renewed, because after a failover the new master may have only some of them.
task<std::int64_t> await_replicas(wait_context& requester, const lock_context& lock, std::span<const holder_id> holders,
                                  milliseconds ttl, milliseconds within) {
    auto wanted = lock.replicas;
    wanted.within = within;
    std::map<endpoint::address, std::vector<std::size_t>> keys_by_server;
    for (std::size_t index = 0; index < holders.size(); ++index)
        keys_by_server[lock.client().address_for(lock.name(index).bytes())].push_back(index);
    auto fewest = std::numeric_limits<std::int64_t>::max();
    for (const auto& entry : keys_by_server) {
        const std::span<const std::size_t> indexes{entry.second};
        try {
            const auto count = co_await renew_and_wait(requester, lock, holders, indexes, ttl, wanted);
            fewest = std::min(fewest, count);
            continue;
        } catch (const error& failure) {
            if (!is_redirect(failure.reason()) || indexes.size() == 1) throw;
        }
        // A slot migration has separated the keys, so each must follow its own redirect.
        for (std::size_t i = 0; i < indexes.size(); ++i) {
            const auto count = co_await renew_and_wait(requester, lock, holders, indexes.subspan(i, 1), ttl, wanted);
            fewest = std::min(fewest, count);
        }
    }
    co_return fewest;
}

task<replicated_grant> replicate_grant(wait_context& requester, const lock_context& lock,
                                       std::span<const holder_id> holders, lease_time lease_start,
                                       clock::time_point deadline) {
    retry_policy retries{std::min(deadline, steady_time_of(lock.times.safe_until(lease_start)))};
    for (;;) {
        std::optional<error> failure;
        try {
            const auto begun = lease_now();
            const auto within = timeout_for_wait(retries.deadline, lock.replicas.within);
            const auto count = co_await reserve_and_await_replicas(requester, lock, holders, within);
            lock.times.require_in_time(begun, lease_now());
            co_return replicated_grant{count, begun};
        } catch (const error& thrown) {
            // No guard exists yet, so a lost grant is a temporary failure after which the caller may start over.
            if (thrown.reason() == errc::lease_lost) throw error(errc::too_few_replicas, thrown.text());
            failure = thrown;
        } catch (const std::bad_alloc&) {
            failure = no_memory();
        }
        const auto retry_at = retries.on_failure(failure->reason(), lock.was_reached(), clock::now());
        if (retry_at) co_await sleep_until(requester, *retry_at);
        if (!retry_at || clock::now() >= retries.deadline || requester.is_stopped()) throw not_in_doubt(*failure);
    }
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
