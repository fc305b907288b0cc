#include <tranca/detail/runtime/lock.hpp>

#include <set>

#include <tranca/detail/runtime/driver.hpp>
#include <tranca/detail/runtime/server_check.hpp>
#include <tranca/detail/runtime/thread_leases.hpp>

namespace tranca::inline v1::detail {

namespace {

// For so long an adoption is repeated, unless its lease would end earlier.
constexpr milliseconds longest_adoption{10'000};

void release_all_in_background(const lock_context& lock, const holding& acquired) noexcept {
    for (std::size_t index = 0; index < acquired.keys.size(); ++index)
        release_in_background(lock, index, acquired.keys[index].owner);
}

// Returns how many replicas have acknowledged. Throws errc::too_few_replicas.
std::int64_t read_acknowledgements(const replicas& wanted, call& answered) {
    if (result_of(answered.replies()[0]) != 1)
        throw error(errc::too_few_replicas, "the lock was gone before the replicas had acknowledged it");
    const auto& copies = answered.replies()[1];
    const auto count = wanted.on_disk ? copies[1].integer() : copies.integer();
    const bool lacks_disk = wanted.on_disk && copies[0].integer() < 1;
    if (!lacks_disk && count >= wanted.count) return count;
    throw error(errc::too_few_replicas, fmt::format("{}{} of {} replicas acknowledged it within {} ms",
                                                    lacks_disk ? "not on the server's disk, and " : "", count,
                                                    wanted.count, wanted.within.count()));
}

// WAIT blocks its connection, and counts only the writes of that connection. So a renewal goes before it.
task<std::int64_t> await_replicas(wait_context& requester, const lock_context& lock, std::size_t index,
                                  holder_id owner) {
    const auto& wanted = lock.replicas;
    auto commands = script::with_text(lock.commands_of(index).extend(owner, lock.times.ttl()));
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

}  // namespace

lock::lock(lock_context context) : context_(std::make_shared<const lock_context>(std::move(context))) {
    require_replicas(context_->replicas, context_->times.ttl());
}

void add_local_queue(lock_context& context, std::string_view label, std::size_t options) {
    const auto all_options = hash_of(std::hash<std::string_view>{}(label), options, context.times.hash(),
                                     context.replicas.count, context.replicas.on_disk);
    context.queues = context.client().queues().find(context.commands.front(), all_options);
}

void require_open(const lock_context& lock) {
    if (lock.client().closing().stop_requested()) throw error(errc::stopped, "its tranca::client was destroyed");
}

// The steps of acquire() that do not wait. Without an event handler it does not even read the clock.
class acquire_scope {
public:
    explicit acquire_scope(const lock_context& lock) noexcept : lock_(lock) { report(event::kind::asked); }
    acquire_scope(const acquire_scope&) = delete;

    local_queue::entry entry = local_queue::entry::ask_directly;
    std::shared_ptr<lease> held{};

    // Keeps these arguments out of the frame of acquire().
    [[nodiscard]] task<local_queue::entry> enter_queue(wait_context& requester, clock::time_point deadline) {
        return lock_.queue().enter(requester, deadline, lock_.times.ttl(), held);
    }

    [[nodiscard]] guard finish(const wait_context& requester) {
        end_turn();
        if (!held && !requester.is_cancelled()) require_open(lock_);
        auto result = internals::make_guard(std::move(held));
        if (result.empty()) {
            report(event::kind::busy);
            return result;
        }
        if (lock_.is_recursive) lock_.client().leases_by_thread().add(lease_of(result));
        report(event::kind::acquired, {}, lease_of(result)->begun());
        return result;
    }

    // Call it while an exception is handled. Throws that again, with the key in its text.
    [[noreturn]] void fail(clock::time_point deadline) try { throw; } catch (const error& failure) {
        const bool is_out_of_reach = remedy_for(failure.reason()) == remedy::reconnect;
        if (entry == local_queue::entry::turn && is_out_of_reach && deadline == clock::time_point::max())
            lock_.queue().fail_endless_waits(failure);
        end_turn();
        report(failure.in_doubt() ? event::kind::in_doubt : event::kind::failed, failure.text());
        throw lock_.cannot("acquire", failure);
    } catch (...) {
        end_turn();
        report(event::kind::failed);
        throw;
    }

private:
    void end_turn() noexcept {
        if (std::exchange(entry, local_queue::entry::busy) == local_queue::entry::turn) lock_.queue().end_turn(held);
    }

    void report(event::kind what, std::string_view reason = {}, clock::time_point since = {}) const noexcept {
        if (has_handler()) lock_.client().report(what, lock_.name(), reason, clock::now() - start_, since);
    }
    [[nodiscard]] bool has_handler() const noexcept { return lock_.client().has_event_handler(); }

    const lock_context& lock_;
    clock::time_point start_ = has_handler() ? clock::now() : clock::time_point{};
};

task<guard> acquire(wait_context& requester, const lock& primitive, clock::time_point deadline) {
    using entry = local_queue::entry;
    acquire_scope scope{primitive.context()};
    try {
        if (requester.is_stopped()) scope.entry = entry::busy;
        else if (!primitive.context().queues) scope.entry = entry::ask_directly;
        else if (primitive.context().queue().try_take_turn()) scope.entry = entry::turn;
        else scope.entry = co_await scope.enter_queue(requester, deadline);
        if (scope.entry == entry::turn || scope.entry == entry::ask_directly)
            scope.held = co_await primitive.acquire(requester, deadline);
        co_return scope.finish(requester);
    } catch (...) {
        scope.fail(deadline);
    }
}

guard adopt(const lock& primitive, const token& offered) {
    acquire_scope scope{primitive.context()};
    try {
        require_open(primitive.context());
        blocking_context this_thread{{}, primitive.context().client().closing()};
        scope.held = static_cast<const remote_lock&>(primitive).adopt(this_thread, offered).get();
        return scope.finish(this_thread);
    } catch (...) {
        scope.fail(clock::time_point::min());
    }
}

// The request is repeated with the same new token, so a lost reply costs only time. The lease counts from the first.
acquired_lease remote_lock::adopt(wait_context& requester, token offered) const {
    const auto& commands = context().commands_of();
    auto check_limit = wait_limit::with_connecting(context().client().where());
    if (!is_server_checked(context(), 0)) co_await check_server(requester, context(), 0, check_limit);
    holding acquired{.keys{{token::generate()}}, .lease_start = lease_now()};
    const auto owner = acquired.keys.front().owner;
    const auto begun = clock::now();
    wait_limit limit{longest_adoption, context().times.safe_until(begun)};
    const call_options options{.is_idempotent = true, .repeat_until = limit.end()};
    const auto sent = start_call(requester, context(), 0, commands.adopt(offered, owner), options);
    const bool is_done = co_await await_call(requester, context().clients, *sent, limit);
    try {
        if (!is_done) {
            sent->cancel();
            require_open(context());
            throw no_reply(context().client(), *sent, begun);
        }
        if (const auto failure = sent->failure()) throw in_doubt_if(*failure, sent->is_in_doubt());
        if (sent->replies().front().type() == reply_view::kind::integer) co_return nullptr;
        auto result = commands.read(sent->replies());
        auto* const success = std::get_if<grant>(&result);
        if (success == nullptr) throw error(errc::protocol, "not the reply to an adoption");
        const auto now = lease_now();
        if (now >= context().times.safe_until(acquired.lease_start))
            throw context().times.late_grant(now - acquired.lease_start);
        acquired.keys.front().fence = success->fence;
        acquired.permits = std::move(success->permits);
    } catch (const error&) {
        if (may_have_run(*sent)) release_in_background(context(), 0, owner);
        throw;
    }
    co_return co_await start_replicated_lease(requester, std::move(acquired));
}

static holding holding_of(driver& one_key) {
    return {.keys{{one_key.owner(), one_key.result().fence}},
            .permits = std::move(one_key.result().permits),
            .lease_start = one_key.lease_start(),
            .acquire_may_arrive_late = one_key.is_in_doubt()};
}

// Under contention a plain attempt would only be refused. Without a local queue, fairness::strict forbids it.
driver remote_lock::make_driver(wait_context& requester, clock::time_point deadline, wait_limit& limit) const {
    const bool starts_plainly = context().queues && (!context().queue().is_contended() || clock::now() >= deadline);
    return {requester, context(), 0, token::generate(), limit, {deadline, starts_plainly}};
}

acquired_lease remote_lock::acquire(wait_context& requester, clock::time_point deadline) const {
    auto limit = wait_limit::of_acquire(context(), deadline);
    auto one_key = make_driver(requester, deadline, limit);
    const bool is_granted = co_await one_key.run();
    if (context().queues && deadline != clock::time_point::min())
        context().queue().set_contended(one_key.was_refused());
    if (!is_granted) co_return nullptr;
    if (!is_wanted(context().replicas)) co_return start_lease_of(one_key);
    co_return co_await start_replicated_lease_of(requester, one_key);
}

// Functions of their own, so that the frame of a wait has no room for a holding.
std::shared_ptr<lease> remote_lock::start_lease_of(driver& one_key) const { return start_lease(holding_of(one_key)); }

acquired_lease remote_lock::start_replicated_lease_of(wait_context& requester, driver& one_key) const {
    return start_replicated_lease(requester, holding_of(one_key));
}

std::shared_ptr<lease> lock::start_lease(holding&& acquired) const {
    std::shared_ptr<lease> held;
    try {
        held = std::make_shared<lease>(context_, std::move(acquired));
        held->start_renewals();
        return held;
    } catch (const std::exception& failure) {
        release_all_in_background(*context_, held ? held->acquired() : acquired);
        throw error(errc::no_resources, std::string{"it could not be renewed: "} + failure.what());
    }
}

acquired_lease lock::start_replicated_lease(wait_context& requester, holding acquired) const {
    if (!is_wanted(context().replicas)) co_return start_lease(std::move(acquired));
    std::optional<error> failure;
    try {
        // Replication keeps the order of writes, so one acknowledgement covers all keys of a server.
        std::set<endpoint::address> servers;
        acquired.replicas = std::numeric_limits<std::int64_t>::max();
        for (std::size_t index = 0; index < acquired.keys.size(); ++index) {
            if (!servers.insert(context().client().address_for(context().name(index).bytes())).second) continue;
            const auto count =
                co_await await_replicas(requester, context(), index, {acquired.keys[index].owner, acquired.permits});
            acquired.replicas = std::min(acquired.replicas, count);
        }
        const auto now = lease_now();
        if (now >= context().times.safe_until(acquired.lease_start))
            throw context().times.late_grant(now - acquired.lease_start);
    } catch (const error& thrown) {
        failure = thrown;
    }
    if (!failure) co_return start_lease(std::move(acquired));
    broadcast releases;
    for (std::size_t index = 0; index < acquired.keys.size(); ++index)
        releases.push_back(release_in_background(context(), index, acquired.keys[index].owner));
    const bool is_undone = co_await await_releases(requester, context().clients, releases, clock::time_point::max());
    if (requester.is_stopped()) co_return nullptr;
    throw in_doubt_if(not_in_doubt(*failure), !is_undone);
}

}  // namespace tranca::inline v1::detail
