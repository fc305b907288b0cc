#include <tranca/detail/runtime/connection_pool.hpp>

#include <map>

#include <tranca/detail/net/router.hpp>
#include <tranca/detail/runtime/io_loop.hpp>
#include <tranca/detail/runtime/local_queue.hpp>

namespace tranca::detail {

using namespace std::chrono_literals;

// What belongs to one process.
struct connection_pool::state {
    struct idle_connection {
        connection redis;
        clock::time_point since;
    };
    struct outage {
        error failure;  // of the last attempt to connect
        clock::time_point since;
        clock::time_point retry_at;
    };
    struct server_state {
        std::vector<idle_connection> idle;  // in the order of their last use
        std::uint64_t rights = 0;           // a bit for each check that was passed
        std::optional<outage> down;
    };

    state(const endpoint& where, const client_options& given) : options(given), servers(where) {}
    ~state() {
        close();
        join_or_detach(surplus_closer);
        io->stop();
    }

    void close() {
        closing.request_stop();
        const std::lock_guard lock{mutex};
        close_signal.notify_one();
    }

    // Takes the most recently used idle connection to `server`. Drops stale ones.
    std::optional<connection> take_idle(const endpoint::address& server) {
        for (;;) {
            std::unique_lock lock{mutex};
            if (const auto version = servers.version(); std::exchange(version_seen, version) != version)
                std::erase_if(by_server, [&](const auto& one) { return !servers.is_master(one.first); });
            auto& idle = by_server[server].idle;
            if (!idle.empty() && deadline_after(options.max_idle_time, idle.back().since) <= clock::now()) idle.clear();
            if (idle.empty()) return std::nullopt;
            std::optional<connection> taken{std::move(idle.back().redis)};
            idle.pop_back();
            lock.unlock();
            if (!taken->stale()) return taken;
        }
    }

    void keep(connection&& redis) {
        const std::lock_guard lock{mutex};
        if (closing.stop_requested()) return;
        auto& idle = by_server[address_of(redis.where())].idle;
        idle.push_back({std::move(redis), clock::now()});
        if (idle.size() <= options.max_idle_connections || has_surplus) return;
        join_or_detach(surplus_closer);
        surplus_closer = start_thread([this] { close_surplus(); });
        has_surplus = true;
    }

    // Connections beyond max_idle_connections stay for a second, since another thread may need one soon.
    void close_surplus() {
        std::unique_lock lock{mutex};
        while (has_surplus && !close_signal.wait_for(lock, 250ms, [&] { return closing.stop_requested(); })) {
            has_surplus = false;
            for (auto& [address, server] : by_server) {
                auto& idle = server.idle;
                if (idle.size() <= options.max_idle_connections) continue;
                const auto surplus_end = idle.end() - static_cast<std::ptrdiff_t>(options.max_idle_connections);
                idle.erase(idle.begin(), std::ranges::lower_bound(idle.begin(), surplus_end, clock::now() - 1s, {},
                                                                  &idle_connection::since));
                has_surplus = true;
            }
        }
    }

    const client_options& options;
    std::stop_source closing;
    const std::stop_token closing_token = closing.get_token();
    router servers;
    queue_registry queues;
    const std::shared_ptr<io_loop> io = std::make_shared<io_loop>();

    std::mutex mutex;  // guards all below
    std::map<endpoint::address, server_state> by_server;
    std::uint64_t version_seen = 0;  // of the router's slot map
    bool has_surplus = false;        // `surplus_closer` runs
    std::condition_variable close_signal;
    std::thread surplus_closer;
};

connection_pool::connection_pool(endpoint where, client_options options)
    : where_(std::move(where)), options_(std::move(options)) {
    where_.validate();
    // Both allocate on their first call: now, while there is memory.
    static_cast<void>(current_state());
    static_cast<void>(no_memory());
}

connection_pool::~connection_pool() = default;

connection_pool::state& connection_pool::current_state() const { return state_.get(where_, options_); }
io_loop& connection_pool::io() const { return *current_state().io; }
queue_registry& connection_pool::queues() const { return current_state().queues; }
const std::stop_token& connection_pool::closing() const { return current_state().closing_token; }

unsigned connection_pool::slot_of(std::string_view slot_key) const noexcept {
    return is_cluster() ? hash_slot(slot_key) : 0;
}

connection_pool::borrowed connection_pool::borrow(std::string_view slot_key, const routing& route) {
    if (route.ask) {
        auto lent = borrow_from(*route.ask, route);
        lent->mode.sends_asking = true;
        return lent;
    }
    if (!fails_over()) return borrow_from(address_of(where_), route);
    auto& servers = current_state().servers;
    const auto slot = slot_of(slot_key);
    auto found = servers.find(slot, route.until);
    if (found.redis) return {*this, std::move(*found.redis)};
    try {
        return borrow_from(found.server, route);
    } catch (const error& failure) {
        if (!may_differ_elsewhere(failure.reason())) throw;
        auto next = servers.find(slot, route.until);  // searches again: the server is now suspect
        if (next.redis) return {*this, std::move(*next.redis)};
        if (next.server == found.server) throw;
        return borrow_from(next.server, route);
    }
}

connection_pool::borrowed connection_pool::borrow_from(const endpoint::address& server, const routing& route) {
    if (auto idle = current_state().take_idle(server)) return {*this, std::move(*idle), clock::now()};
    return {*this, connect(server, route)};
}

// While a server is down, waiters share one attempt to connect. The pauses grow with the length of the outage.
connection connection_pool::connect(const endpoint::address& server, const routing& route) {
    auto& mine = current_state();
    const auto now = clock::now();
    std::unique_lock lock{mine.mutex};
    if (auto& down = mine.by_server[server].down) {
        if (route.may_use_cached_error && now < down->retry_at) throw down->failure;
        down->retry_at = now + std::min<clock::duration>((now - down->since) / 4, 250ms);
    }
    lock.unlock();
    try {
        connection made{where_.at(server), route.until, asks_sentinels() ? server_role::master : server_role::any};
        lock.lock();
        mine.by_server[server].down.reset();
        return made;
    } catch (const error& failure) {
        mine.servers.suspect(server);
        lock.lock();
        if (auto& down = mine.by_server[server].down) down->failure = failure;
        else down = {failure, now, now};
        throw;
    }
}

std::optional<connection> connection_pool::take_idle(std::string_view slot_key) {
    return current_state().take_idle(address_for(slot_key));
}

void connection_pool::give_back(connection redis, std::optional<clock::time_point> taken_at) noexcept try {
    if (redis.failed()) {
        failed_at_ = clock::now();
        // What ended one idle connection, a firewall or a failover, has most likely ended the others.
        suspect(redis.where(), taken_at.value_or(clock::time_point::min()));
    }
    if (!redis.usable()) return;
    remember_reached();
    if (redis.mode.is_last_use || redis.awaited() > 0) return;
    redis.mode = {};
    current_state().keep(std::move(redis));
} catch (const std::exception&) {
    // No memory to keep it, or no thread to close it later.
}

void connection_pool::suspect(const endpoint& server, clock::time_point idle_since) noexcept try {
    auto& mine = current_state();
    mine.servers.suspect(address_of(server));
    const std::lock_guard lock{mine.mutex};
    std::erase_if(mine.by_server[address_of(server)].idle, [&](const auto& one) { return one.since <= idle_since; });
} catch (const std::exception&) {
    // No memory: the next borrower detects the failure.
}

void connection_pool::drop_idle() noexcept {
    const std::lock_guard lock{current_state().mutex};
    for (auto& [address, server] : current_state().by_server)
        server.idle.clear();
}

bool connection_pool::is_check_due() const noexcept { return current_state().servers.is_check_due(); }

bool connection_pool::can_reuse(const connection& redis, std::string_view slot_key, clock::time_point until) noexcept {
    if (redis.stale()) return false;
    if (redis.mode.sends_asking) return true;
    try {
        auto found = current_state().servers.find(slot_of(slot_key), until);
        if (found.redis) give_back(std::move(*found.redis));
        return address_of(redis.where()) == found.server;
    } catch (const std::exception&) {
        return false;  // the next borrow() reports why
    }
}

endpoint::address connection_pool::address_for(std::string_view slot_key) const {
    return current_state().servers.known(slot_of(slot_key)).value_or(endpoint::address{});
}

std::vector<endpoint::address> connection_pool::masters() { return current_state().servers.masters(); }

bool connection_pool::rights_checked(unsigned index, const endpoint& server) const {
    const std::lock_guard lock{current_state().mutex};
    return (current_state().by_server[address_of(server)].rights >> index & 1U) != 0;
}

void connection_pool::set_rights_checked(unsigned index, const endpoint& server) {
    const std::lock_guard lock{current_state().mutex};
    current_state().by_server[address_of(server)].rights |= std::uint64_t{1} << index;
}

static error bad_redirect(std::string_view text) {
    return {errc::try_again, std::string{text} + "; this redirect is invalid, or one of too many"};
}

// Prepares the next run after TRYAGAIN or CLUSTERDOWN.
void connection_pool::on_cluster_change(retry_state& retry, errc reason, bool is_from_node) {
    if (is_from_node && !retry.has_retry_deadline())
        retry.policy.deadline = deadline_after(where_.command_timeout, retry.begun);
    if (needs_new_slot_map(reason)) current_state().servers.suspect();
    retry.route = {.until = retry.policy.deadline};
}

void connection_pool::prepare_retry(retry_state& retry, std::optional<borrowed>& used, error failure) {
    retry.in_doubt = retry.in_doubt || failure.in_doubt();
    if (is_cluster() && used && is_redirect(failure.reason())) {
        if (apply_redirect(retry.route, (*used)->redirected())) return;
        failure = bad_redirect(failure.text());
        retry.route = {.until = retry.policy.deadline};
    } else if (is_cluster() && is_cluster_change(failure.reason())) {
        on_cluster_change(retry, failure.reason(), used.has_value());
    }
    const auto reason = failure.reason();
    const bool was_stale = used && used->was_idle() && may_be_stale(reason);
    if (was_stale) suspect((*used)->where());

    const auto retry_at = retry.policy.on_failure(reason, clock::now());
    // Without a deadline, retry only after a stale idle connection.
    const bool may_retry = retry_at && (retry.has_retry_deadline() ? *retry_at < retry.policy.deadline : was_stale);
    const bool may_have_run = retry.in_doubt || (used && !precedes_execution(reason));
    const bool is_safe = !may_have_run || retry.again == resend::safe;
    if (!may_retry || !is_safe || is_out_of_connections(reason)) throw failure.in_doubt_if(retry.in_doubt);
    used.reset();
    std::this_thread::sleep_until(*retry_at);
}

bool connection_pool::apply_redirect(routing& route, const std::optional<redirect>& elsewhere) {
    if (!elsewhere || route.redirects++ >= max_redirects) return false;
    route.ask.reset();
    if (elsewhere->kind == redirect::kinds::ask) route.ask = elsewhere->to;
    else current_state().servers.learn(*elsewhere);
    return true;
}

bool connection_pool::follow_redirect(routing& route, const endpoint& node, const reply_view& received) {
    if (!is_cluster() || !received.is_error()) return false;
    if (needs_new_slot_map(reason_in(received))) current_state().servers.suspect();
    if (!is_redirect(reason_in(received))) return false;
    if (apply_redirect(route, parse_redirect(received.text(), address_of(node)))) return true;
    route = {};
    throw bad_redirect(received.text());
}

void connection_pool::close() noexcept {
    current_state().close();
    drop_idle();
    io().drain(deadline_after(where_.command_timeout));
}

void connection_pool::report(event::kind what, const key& name, std::string_view detail,
                             std::chrono::nanoseconds elapsed, clock::time_point since) const noexcept {
    const event happening{what, name.bytes(), detail, elapsed, since};
    if (options_.sink) options_.sink->on(happening);
    if (!options_.on_event || !is_failure(what)) return;
    try {
        options_.on_event(happening);
    } catch (...) {
        // Nobody else can be notified.
    }
}

}  // namespace tranca::detail
