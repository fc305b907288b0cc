#include <tranca/detail/runtime/io_loop.hpp>

#include <map>

#include <tranca/detail/protocol/mutex_protocol.hpp>
#include <tranca/detail/runtime/lease.hpp>

namespace tranca::detail {

namespace {

// Leases per command. The server does nothing else while it renews them.
constexpr std::size_t max_batch_size = 100;

// One lease and the results of its servers.
struct extension {
    std::shared_ptr<lease> held;
    clock::time_point sent;
    tally votes = held->context().new_tally();
    std::vector<std::size_t> servers_without_key{};
    bool is_decided = false;

    void decide() {
        const auto result = votes.result();
        if (is_decided || (!result && !votes.is_complete())) return;
        is_decided = true;
        const auto& lock = held->context();
        if (!result) held->on_extension_failed(*votes.failure);
        else if (held->on_extension(*result, sent)) lock.pool().io().post_loss(held);
        else if (*result == 1) lock.pool().report(event::kind::renewed, lock.name(), {}, {}, held->begun());
    }
};

// One lease on one of its servers.
struct part {
    std::shared_ptr<extension> all;
    std::size_t server;

    [[nodiscard]] const lease& held() const noexcept { return *all->held; }
    [[nodiscard]] const lease_commands& commands() const noexcept { return held().context().part(server); }
};

// Leases that one command renews.
using group = std::vector<part>;

// At most half of the remaining time, to leave room for a second attempt.
clock::time_point time_limit(const part& one) {
    const auto sent = one.all->sent;
    const auto most = deadline_after(one.held().context().pool().where().command_timeout, sent);
    return std::min(most, sent + (one.held().safe_until() - sent) / 2);
}

request request_for(const group& some) {
    const auto& first = some.front().held();
    if (some.size() == 1)
        return some.front().commands().extend(first.owner(), first.acquired(), first.context().times.ttl());
    std::vector<std::string_view> locks;
    std::vector<std::string_view> owners;
    for (const auto& one : some) {
        locks.push_back(one.held().context().name().bytes());
        owners.push_back(one.held().owner().text());
    }
    return scripts::extend_mutex.call(locks, first.context().times.ttl(), owners);
}

// Sets the lock again on quorum servers that lost their data, once a majority has confirmed it.
void restore(extension& renewed) {
    const auto& held = *renewed.held;
    const auto& lock = held.context();
    if (renewed.votes.done < lock.majority() || !held.held()) return;
    // after_sleep sets the waiters flag, since a waiter may sleep on that server.
    for (const auto server : std::exchange(renewed.servers_without_key, {}))
        if (auto again = lock.commands->set_if_free(held.owner(), attempt::after_sleep); again.size() > 0)
            lock.pool().io().enqueue({lock.servers[server], std::string{lock.name().bytes()}, std::move(again),
                                      held.safe_until(), [](const call_result&) {}});
}

void send_extension(const group& some);

void on_reply(const group& some, const call_result& received) {
    const auto failure = failure_in(received);
    for (std::size_t i = 0; i < some.size(); ++i) {
        auto& all = *some[i].all;
        if (!failure) {
            const auto& results = std::get<std::vector<reply>>(received).front();
            const auto result = some.size() > 1 ? results[i].integer() : result_of(results);
            all.votes.add(result);
            if (result == 0) all.servers_without_key.push_back(some[i].server);
        } else if (some.size() > 1 && is_final(failure->reason())) {
            send_extension({some[i]});  // alone: another lock of the group may be the reason
        } else {
            all.votes.add(*failure);
        }
        all.decide();
        restore(all);
    }
}

void send_extension(const group& some) {
    const auto& first = some.front();
    const auto& lock = first.held().context();
    const auto until = time_limit(*std::ranges::min_element(some, {}, time_limit));
    lock.pool().io().enqueue({lock.servers[first.server], std::string{first.commands().name().bytes()},
                              request_for(some), until,
                              [some](const call_result& received) { on_reply(some, received); }});
}

// May it be renewed in a batch? Not if it ends soon: its short time limit would apply to the whole batch.
bool can_batch(const part& one) {
    const auto& lock = one.held().context();
    const bool has_time = one.held().safe_until() - one.all->sent > lock.times.ttl() / 2;
    return has_time && lock.commands->kind() == lease_commands::kinds::mutex && !lock.servers[one.server]->is_cluster();
}

}  // namespace

void renew(const std::vector<std::shared_ptr<lease>>& due, clock::time_point now) {
    std::map<std::pair<const connection_pool*, milliseconds>, group> groups;
    for (const auto& held : due) {
        const auto all = std::make_shared<extension>(extension{.held = held, .sent = now});
        const auto& lock = held->context();
        for (std::size_t i = 0; i < lock.servers.size(); ++i) {
            const part one{all, i};
            if (!can_batch(one)) {
                send_extension({one});
                continue;
            }
            auto& others = groups[{lock.servers[i].get(), lock.times.ttl()}];
            others.push_back(one);
            if (others.size() == max_batch_size) send_extension(std::exchange(others, {}));
        }
    }
    for (const auto& [server, some] : groups)
        if (!some.empty()) send_extension(some);
}

}  // namespace tranca::detail
