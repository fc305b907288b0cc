#include <tranca/managed/detail/runtime/lock.hpp>

#include <cassert>

#include <tranca/managed/detail/runtime/driver.hpp>
#include <tranca/managed/detail/runtime/replication.hpp>
#include <tranca/managed/detail/runtime/thread_leases.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

std::shared_ptr<call> release_key(const lock_context& lock, const holding& acquired, std::size_t index) noexcept {
    const auto& held = acquired.keys[index];
    if (!held.replaced_owner) return release_in_background(lock, index, held.owner, acquired.acquire_may_arrive_late);
    // The replacement may have failed, so both tokens are released before the repeats for the first one begin.
    release_in_background(lock, index, *held.replaced_owner, /*acquire_may_arrive_late=*/false);
    auto release = release_in_background(lock, index, held.owner, /*acquire_may_arrive_late=*/false);
    if (acquired.acquire_may_arrive_late) repeat_release(lock, index, held.first_owner(), release);
    return release;
}

// A wait without a deadline gives up on a server that was never reached, and so would all such waits behind it.
bool ends_untimed_waits(const error& failure, clock::time_point deadline) noexcept {
    return remedy_for(failure.reason()) == remedy::reconnect && deadline == clock::time_point::max();
}

broadcast send_new_owner_tokens(wait_context& requester, const lock_context& lock, holding& acquired) {
    // The transfer is not retried, because its own late duplicate would bring the problem back.
    return start_broadcast(requester, lock, {}, [&](std::size_t index) {
        auto& held = acquired.keys[index];
        held.replaced_owner = std::exchange(held.owner, token::generate());
        return lock.commands_of(index).transfer(*held.replaced_owner, held.owner, lock.times.ttl());
    });
}

// A transaction takes its owner token as proof that nobody else has held the lock. If the key is evicted or
// force-released, however, a late duplicate of the acquire can restore that token after another holder. So after an
// unanswered request, the lock moves to a token that no acquire has carried.
task<void> replace_owner_tokens(wait_context& requester, const lock_context& lock, holding& acquired) {
    const auto calls = send_new_owner_tokens(requester, lock, acquired);
    const auto outcome = co_await await_broadcast(requester, lock, calls, wait_limit{lock.command_timeout()});
    std::ranges::for_each(calls, &call::cancel);
    if (outcome.failure) throw *outcome.failure;
    if (outcome.value != ownership::ours)
        throw error(errc::connection_lost, "the lock was lost right after a reconnect");
    lock.times.require_in_time(acquired.lease_start, lease_now());
}

}  // namespace

// Only renewals keep the connection for replicas::renewals from being closed as idle, and the server may have no room
// for another one.
static std::shared_ptr<const lock_context> finish_context(lock_context context) {
    if (covers_renewals(context.replicas)) {
        const milliseconds max_idle_time = context.client().options().max_idle_time;
        context.times.renew_at_least_every(std::max(max_idle_time / 2, milliseconds{1'000}));
    }
    return std::make_shared<const lock_context>(std::move(context));
}

lock::lock(lock_context context) : context_(finish_context(std::move(context))) {
    assert(!context_->clients.empty() && !context_->commands.empty());
    require_replicas(context_->replicas, context_->times.ttl());
}

void add_local_queue(lock_context& context, std::string_view label, std::size_t options) {
    const auto all_options = hash_of(std::hash<std::string_view>{}(label), options, context.times.hash(),
                                     context.replicas.count, context.replicas.on_disk, context.replicas.renewals);
    context.queues = context.client().queues().find(context.commands.front(), all_options);
}

void require_open(const lock_context& lock) {
    if (lock.client().closing().stop_requested())
        throw error(errc::stopped, "its tranca::managed::client was destroyed");
}

// The bookkeeping around an acquisition. However it ends, the turn is given up and exactly one outcome is reported.
class acquire_scope {
public:
    explicit acquire_scope(const lock_context& lock) noexcept : lock_(lock) { report(event::kind::asked); }
    acquire_scope(const acquire_scope&) = delete;

    // Cleans up after an exception other than tranca::error, such as std::bad_alloc.
    ~acquire_scope() {
        end_turn();
        if (!has_outcome_) report(event::kind::failed);
    }

    local_queue::entry entry = local_queue::entry::bypass;
    std::shared_ptr<lease> held{};

    [[nodiscard]] guard finish(const wait_context& requester) {
        end_turn();
        if (!held && !requester.is_canceled()) require_open(lock_);
        auto result = internals::make_guard(std::move(held));
        if (result.empty()) {
            report(event::kind::busy);
            return result;
        }
        if (lock_.is_recursive) lock_.client().leases_by_thread().add(lease_of(result));
        report(event::kind::acquired, {}, lease_of(result)->begun());
        return result;
    }

    // Reports the failure, and rethrows it with the key in its message.
    [[noreturn]] void fail(const error& failure, clock::time_point deadline) {
        if (entry == local_queue::entry::turn && ends_untimed_waits(failure, deadline))
            lock_.queue().fail_untimed_waits(failure);
        end_turn();
        report(failure.in_doubt() ? event::kind::in_doubt : event::kind::failed, failure.text());
        throw lock_.wrap_error("acquire", failure);
    }

private:
    void end_turn() noexcept {
        if (std::exchange(entry, local_queue::entry::not_acquired) == local_queue::entry::turn)
            lock_.queue().end_turn(held);
    }

    void report(event::kind what, std::string_view reason = {}, clock::time_point since = {}) noexcept {
        has_outcome_ = what != event::kind::asked;
        lock_.client().report(what, lock_.name(), reason, clock::now() - start_, since);
    }

    const lock_context& lock_;
    bool has_outcome_ = false;
    clock::time_point start_ = clock::now();
};

task<guard> acquire(wait_context& requester, const lock& primitive, clock::time_point deadline) {
    using entry = local_queue::entry;
    const auto& lock = primitive.context();
    acquire_scope scope{lock};
    try {
        if (requester.is_stopped()) scope.entry = entry::not_acquired;
        else if (!lock.queues) scope.entry = entry::bypass;
        else if (lock.queue().try_take_turn()) scope.entry = entry::turn;
        else scope.entry = co_await lock.queue().enter(requester, deadline, lock.times.ttl(), scope.held);
        if (scope.entry == entry::turn || scope.entry == entry::bypass)
            scope.held = co_await primitive.acquire(requester, deadline);
        co_return scope.finish(requester);
    } catch (const error& failure) {
        scope.fail(failure, deadline);
    }
}

guard adopt(const lock& primitive, const token& offered) {
    acquire_scope scope{primitive.context()};
    try {
        require_open(primitive.context());
        blocking_context this_thread{{}, primitive.context().client().closing()};
        scope.held = static_cast<const single_key_lock&>(primitive).adopt(this_thread, offered);
        return scope.finish(this_thread);
    } catch (const error& failure) {
        scope.fail(failure, clock::time_point::min());
    }
}

// A mutex has its local queue instead of the limiter, or promises strict FIFO order. A single attempt needs no ticket.
task<std::optional<holding>> single_key_lock::acquire_keys(wait_context& requester, clock::time_point deadline) const {
    const bool is_limited = context().commands_of().has_shared_key() && deadline != clock::time_point::min();
    return is_limited ? acquire_when_admitted(requester, deadline) : acquire_on_server(requester, deadline, nullptr);
}

task<std::optional<holding>> single_key_lock::acquire_when_admitted(wait_context& requester,
                                                                    clock::time_point deadline) const {
    ticket_limiter::place place{context().client().tickets(), context().name().bytes(),
                                context().commands_of().weight(), requester, deadline};
    const bool is_admitted = co_await place.wait_for_admission();
    if (!is_admitted) co_return std::nullopt;
    try {
        co_return co_await acquire_on_server(requester, deadline, &place);
    } catch (const error& failure) {
        if (ends_untimed_waits(failure, deadline)) place.fail_untimed_waits(failure);
        throw;
    }
}

task<std::optional<holding>> single_key_lock::acquire_on_server(wait_context& requester, clock::time_point deadline,
                                                                ticket_limiter::place* place) const {
    auto limit = wait_limit::of_acquire(context(), deadline);
    // Skip the SET NX fast path under contention, where it would only waste a round trip. Locks without a local queue,
    // such as a mutex with fairness::strict, never use it because it can overtake waiters.
    const bool uses_fast_path = context().queues && (!context().queue().is_contended() || clock::now() >= deadline);
    const driver_options options{.deadline = deadline, .uses_fast_path = uses_fast_path, .place = place};
    driver one_key{requester, context(), 0, token::generate(), limit, options};
    holding acquired{.keys{{one_key.owner()}}};  // Allocated first, so that nothing can fail after the grant.
    const bool is_granted = co_await one_key.run();
    if (context().queues && deadline != clock::time_point::min()) context().queue().set_contended(one_key.was_busy());
    if (!is_granted) co_return std::nullopt;
    acquired.keys.front() = {one_key.owner(), one_key.result().fence};
    acquired.permits = std::move(one_key.result().permits);
    acquired.lease_start = one_key.lease_start();
    acquired.acquire_may_arrive_late = one_key.is_in_doubt();
    co_return std::move(acquired);
}

acquired_lease single_master_lock::acquire(wait_context& requester, clock::time_point deadline) const {
    if (deadline <= clock::now()) deadline = clock::time_point::min();
    for (wait_retries retries{context(), deadline}; !requester.is_stopped();) {
        auto acquired = co_await acquire_keys(requester, deadline);
        if (!acquired) break;
        std::optional<error> failure;
        try {
            if (acquired->acquire_may_arrive_late && context().allows_transactions)
                co_await replace_owner_tokens(requester, context(), *acquired);
            if (is_wanted(context().replicas)) {
                const auto holders = acquired->holders();
                const auto replicated =
                    co_await replicate_grant(requester, context(), holders, acquired->lease_start, deadline);
                acquired->replicas = replicated.replicas;
                acquired->lease_start = replicated.lease_start;
            }
        } catch (const error& thrown) {
            failure = thrown;
        }
        if (!failure) co_return start_lease(std::move(*acquired));

        broadcast releases;
        for (std::size_t index = 0; index < acquired->keys.size(); ++index)
            releases.push_back(release_key(context(), *acquired, index));
        const bool is_undone =
            co_await await_releases(requester, context().clients, releases, clock::time_point::max());
        failure = in_doubt_if(*failure, !is_undone);
        co_await retries.pause_after(requester, *failure);
    }
    co_return nullptr;
}

std::shared_ptr<lease> lock::start_lease(holding&& acquired) const {
    std::shared_ptr<lease> held;
    const scope_fail release_all{[&] {
        for (std::size_t index = 0; index < context_->key_count(); ++index)
            release_key(*context_, held ? held->acquired() : acquired, index);
    }};
    held = std::make_shared<lease>(context_, std::move(acquired));
    held->activate();
    return held;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
