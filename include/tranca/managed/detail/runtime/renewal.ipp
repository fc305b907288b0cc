// Renews the leases that are due. Mutexes with the same server and TTL are batched into one script call.

#include <tranca/managed/detail/runtime/io_loop.hpp>

#include <map>

#include <tranca/managed/detail/protocol/mutex_protocol.hpp>
#include <tranca/managed/detail/runtime/lease.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

// Limits the keys per script call, because the script blocks the server while it runs.
constexpr std::size_t max_batch_size = 100;

// A short lease cannot wait for command_timeout before an unresponsive connection is replaced. Its timeout has this
// lower bound because other requests share the connection.
constexpr milliseconds min_renewal_timeout{250};

// The renewal of one lease, which collects the results for its keys.
struct renewal {
    std::shared_ptr<lease> held;
    lease_time begun;
    bool is_verification;
    clock::duration time_left = held->valid_until() - steady_time_of(begun);
    // A verification requests only the time that the guard still relies on, so it does not extend the key unless the
    // new master has missed an extension.
    milliseconds ttl =
        is_verification ? std::max(ceil_milliseconds(time_left), milliseconds{1}) : held->renewal_ttl(begun);
    tally votes{.keys = held->context().key_count(), .needed = held->context().keys_needed()};
    std::vector<std::size_t> missing_keys{};
    bool is_decided = false;
    bool needs_replicas = covers_renewals(held->context().replicas);
    renewal_replicator::server_map servers{};  // Only filled if needs_replicas is set.

    void decide() {
        const auto result = votes.result();
        if (is_decided || (!result && !votes.is_complete())) return;
        is_decided = true;
        if (result == ownership::ours && is_verification) held->on_verified(begun);
        else if (result == ownership::ours && needs_replicas) replicate();
        else if (result) held->on_renewal(*result, begun);
        else held->on_renewal_failed(*votes.failure);
    }

    void replicate() const {
        held->on_unacknowledged_renewal(begun);
        held->context().client().io().replicator().add(held, servers, begun);
    }

    // Sets the lock again on the masters of a quorum that do not have it, once a majority has confirmed it.
    void restore_missing_keys() {
        const auto& lock = held->context();
        if (!lock.is_quorum() || is_verification || votes.done < votes.needed) return;
        for (const auto index : std::exchange(missing_keys, {}))
            held->restore_key(index);
    }
};

// One key of a lease.
struct key_renewal {
    std::shared_ptr<renewal> parent;
    std::size_t index;

    [[nodiscard]] const lock_context& lock() const noexcept { return parent->held->context(); }
    [[nodiscard]] holder_id holder() const noexcept { return parent->held->holder(index); }
    [[nodiscard]] clock::duration time_left() const noexcept { return parent->time_left; }

    void add_result(const auto& result_or_error) const {
        parent->votes.add(result_or_error);
        parent->decide();
        parent->restore_missing_keys();
    }

    void add_reply(ownership result, const call& answered) const {
        if (result != ownership::ours) parent->missing_keys.push_back(index);
        if (parent->needs_replicas) parent->servers[index] = answered.server();
        add_result(result);
    }
};

// Keys that one command renews.
using batch = std::vector<key_renewal>;

request request_for(const batch& keys) {
    const auto& first = keys.front();
    const auto ttl = first.parent->ttl;
    if (keys.size() == 1) return first.lock().commands_of(first.index).extend(first.holder(), ttl);
    std::vector<std::string_view> names;
    std::vector<std::string> values;
    for (const auto& renewed : keys) {
        // can_batch() admits only mutexes.
        const auto& commands = static_cast<const mutex_protocol&>(renewed.lock().commands_of(renewed.index));
        names.push_back(commands.name().bytes());
        values.push_back(commands.value_for(renewed.holder()));
    }
    return scripts::mutex_extend.call(names, ttl, values);
}

// Allows half of the shortest remaining lease, to leave time for a second attempt.
milliseconds renewal_timeout_for(const batch& keys) {
    const auto& soonest = *std::ranges::min_element(keys, {}, &key_renewal::time_left);
    const auto half = std::chrono::floor<milliseconds>(soonest.time_left() / 2);
    return std::min<milliseconds>(std::max(half, min_renewal_timeout),
                                  soonest.lock().client(soonest.index).where().command_timeout);
}

void start_renewal(batch keys);

void apply_single_result(const key_renewal& renewed, call& answered) try {
    renewed.add_reply(read_result(renewed.lock(), answered), answered);
} catch (const error& failure) {
    renewed.add_result(failure);
}

// Only successes are trusted in a batch. Any other result may be caused by another key, or by a proxy that routed the
// script by its first key, so the affected key is retried on its own.
void apply_batch_results(const batch& keys, call& answered) {
    const auto failure = answered.failure();
    // A proxy may reject keys that span servers with a nonstandard error, which is classified as errc::unavailable.
    const bool concerns_all_keys =
        failure && !is_permanent(failure->reason()) && failure->reason() != errc::unavailable;
    const auto has_succeeded = [&](std::size_t i) {
        const auto& results = answered.replies().front();
        const bool is_per_key = results.type() == reply_view::kind::array && results.size() == keys.size();
        return is_per_key && results[i].type() == reply_view::kind::integer &&
               results[i].integer() == static_cast<std::int64_t>(ownership::ours);
    };
    for (std::size_t i = 0; i < keys.size(); ++i) {
        if (concerns_all_keys) keys[i].add_result(*failure);
        else if (!failure && has_succeeded(i)) keys[i].add_reply(ownership::ours, answered);
        else start_renewal({keys[i]});
    }
}

// An exception such as std::bad_alloc is only reported, because the renewal is due again before the lease ends.
detached send_renewal(std::shared_ptr<async_context> requester, batch keys) {
    const auto& lock = keys.front().lock();
    const auto index = keys.front().index;
    try {
        const call_options options{
            .timeout = renewal_timeout_for(keys), .allows_unconfirmed_route = true, .is_urgent = true};
        const auto sent = start_call(*requester, lock, index, request_for(keys), options);
        // No deadline is needed, because the transport completes every call with a reply, a failure or a timeout.
        while (!sent->is_done())
            co_await requester->wait_until(clock::time_point::max(), lock.clients_of(index));
        if (keys.size() == 1) apply_single_result(keys.front(), *sent);
        else apply_batch_results(keys, *sent);
    } catch (...) {
        lock.client().io().report_exception(lock.name(index).bytes());
    }
}

void start_renewal(batch keys) {
    const auto requester = std::make_shared<async_context>(keys.front().lock().client());
    requester->start_urgently(send_renewal(requester, std::move(keys)));
}

// In a Cluster one command cannot have keys of several hash slots.
bool can_batch(const key_renewal& renewed) {
    const auto& lock = renewed.lock();
    return lock.commands_of(renewed.index).type() == protocol::kind::mutex && !lock.client().is_cluster();
}

}  // namespace

void renew(const std::vector<due_lease>& due, lease_time now) {
    std::map<std::pair<const client_state*, milliseconds>, batch> batches;  // Keyed by client and TTL.
    for (const auto& [held, is_verification] : due) {
        const auto parent =
            std::make_shared<renewal>(renewal{.held = held, .begun = now, .is_verification = is_verification});
        const auto& lock = held->context();
        for (std::size_t index = 0; index < lock.key_count(); ++index) {
            const key_renewal renewed{parent, index};
            if (!can_batch(renewed)) {
                start_renewal({renewed});
                continue;
            }
            auto& keys = batches[{&lock.client(index), parent->ttl}];
            keys.push_back(renewed);
            if (keys.size() == max_batch_size) start_renewal(std::exchange(keys, {}));
        }
    }
    for (auto& [server, keys] : batches)
        if (!keys.empty()) start_renewal(std::move(keys));
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
