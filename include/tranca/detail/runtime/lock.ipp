#include <tranca/detail/runtime/lock.hpp>

#include <tranca/detail/io_loop.hpp>

namespace tranca::detail {

lock::lock(lock_context context, std::string options_key) {
    require_replicas(context.replicas, context.times.ttl());
    // A thread may pass its lease on only to a waiter that wants the same kind of lease.
    if (context.can_pass_on())
        options_key +=
            fmt::format("|{}|{}|{}", context.times.as_text(), context.replicas.count, context.replicas.on_disk);
    if (context.threads != sharing::none)
        context.queues = context.pool().queues().find(context.name(), std::move(options_key));
    context_ = std::make_shared<const lock_context>(std::move(context));
}

void require_open(const lock_context& lock) {
    if (lock.pool().closing().stop_requested()) throw error(errc::stopped, "its tranca::client was destroyed");
}

// Ends a turn of the local queue on scope exit.
struct queue_turn {
    ~queue_turn() { queue.end_turn(to_pass_on); }

    local_queue& queue;
    std::shared_ptr<lease> to_pass_on{};
};

// Lets one thread of the process at a time ask the server. Throws error, also one that another thread got.
static acquired_lease acquire_in_turn(caller& requester, const lock& primitive, clock::time_point deadline) {
    auto& queue = primitive.context().queue();
    auto entry = co_await queue.enter(requester, deadline);
    while (entry.passed_lease) {
        if (entry.passed_lease->held()) co_return std::move(entry.passed_lease);
        entry.passed_lease->release_in_background();  // this thread woke up after the lease had ended
        entry = co_await queue.enter(requester, deadline);
    }
    require_open(primitive.context());
    if (entry.failure) throw not_in_doubt(*entry.failure);
    if (entry.must_ask) co_return co_await primitive.acquire(requester, deadline);
    if (!entry.turn) co_return nullptr;
    queue_turn turn{queue};
    try {
        auto held = co_await primitive.acquire(requester, deadline);
        if (primitive.context().can_pass_on()) turn.to_pass_on = held;
        co_return held;
    } catch (const error& failure) {
        const bool is_out_of_reach = remedy_for(failure.reason()) == remedy::reconnect;
        if (is_out_of_reach && deadline == clock::time_point::max()) queue.on_giving_up(failure);
        throw;
    }
}

static acquired_lease try_then_queue(caller& requester, const lock& primitive, clock::time_point deadline) {
    try {
        auto held = co_await primitive.acquire(requester, clock::time_point::min());
        if (held || clock::now() >= deadline || requester.is_stopped()) co_return held;
    } catch (const error& failure) {
        if (is_final(failure.reason()) || clock::now() >= deadline) throw;
    }
    co_return co_await acquire_in_turn(requester, primitive, deadline);
}

static acquired_lease acquire_lease(caller& requester, const lock& primitive, clock::time_point deadline) {
    const auto& lock = primitive.context();
    if (lock.threads == sharing::none) return primitive.acquire(requester, deadline);
    if (lock.threads == sharing::queue_and_pass_on) return acquire_in_turn(requester, primitive, deadline);
    // Under contention, an attempt before queueing is usually refused, or overtakes a waiter that was just woken.
    // So skip it, unless the caller would then wait behind another thread without having asked the server.
    if (lock.queue().is_contended() && lock.queue().is_idle() && clock::now() < deadline)
        return acquire_in_turn(requester, primitive, deadline);
    return try_then_queue(requester, primitive, deadline);
}

// An attempt can overtake a release that this client sends in the background. So after a refusal, wait for the
// releases that were pending at the start, and try once more.
static acquired_lease acquire_behind_releases(caller& requester, const lock& primitive, clock::time_point deadline) {
    const auto& io = primitive.context().pool().io();
    const std::uint64_t earlier_releases = io.releases_begun;
    const auto limit = primitive.context().command_deadline();
    auto held = co_await acquire_lease(requester, primitive, deadline);
    if (held || clock::now() >= limit) co_return held;
    while (io.releases_ended < earlier_releases && clock::now() < limit && !requester.is_stopped())
        co_await requester.wait_until(deadline_after(milliseconds{1}));
    if (requester.is_stopped()) co_return nullptr;
    co_return co_await acquire_lease(requester, primitive, clock::time_point::min());
}

// Reports the events of one acquire. Without a sink it does not even read the clock.
struct acquire_reporter {
    void operator()(event::kind what, std::string_view why = {}, clock::time_point since = {}) const noexcept {
        if (lock.pool().has_sink()) lock.pool().report(what, lock.name(), why, clock::now() - start, since);
    }

    const lock_context& lock;
    clock::time_point start = lock.pool().has_sink() ? clock::now() : clock::time_point{};
};

task<guard> acquire(caller& requester, std::shared_ptr<const lock> primitive, clock::time_point deadline) {
    const auto& lock = primitive->context();
    const acquire_reporter report{lock};
    report(event::kind::asked);
    try {
        std::shared_ptr<lease> held;
        const auto& io = lock.pool().io();
        const std::uint64_t releases_ended = io.releases_ended;
        const auto attempt = releases_ended < io.releases_begun ? acquire_behind_releases : acquire_lease;
        if (!requester.is_stopped()) held = co_await attempt(requester, *primitive, deadline);
        if (!held && !requester.is_cancelled()) require_open(lock);
        if (held && requester.is_thread()) held->set_thread();
        if (held) report(event::kind::acquired, {}, held->begun());
        else report(event::kind::busy);
        co_return guard{std::move(held)};
    } catch (const error& failure) {
        report(failure.in_doubt() ? event::kind::in_doubt : event::kind::failed, failure.text());
        throw lock.cannot("acquire", failure);
    } catch (...) {
        report(event::kind::failed);
        throw;
    }
}

std::shared_ptr<lease> lock::start_lease(const token& owner, granted acquired) const {
    std::shared_ptr<lease> held;
    try {
        held = std::make_shared<lease>(context_, owner, std::move(acquired));
        held->start_renewals();
        return held;
    } catch (const std::exception& failure) {
        if (held) held->release();
        else release_later(*context_, owner);
        throw error(errc::no_resources, std::string{"it could not be renewed: "} + failure.what());
    }
}

acquired_lease lock::acquire_by_polling(caller& requester, clock::time_point deadline, const attempt_function& try_once,
                                        clock::duration interval, unsigned doublings) const {
    retry_policy retries{.deadline = deadline, .silence_allowed = context_->pool().where().command_timeout};
    for (unsigned refusals = 0; !requester.is_stopped();) {
        std::optional<clock::time_point> retry_at;
        try {
            auto held = co_await try_once();
            if (held || clock::now() >= deadline) co_return held;
            retries.on_success();
            retry_at = std::min(deadline, clock::now() + interval * (1U << std::min(refusals++, doublings)));
        } catch (const error& failure) {
            retries.was_reached = std::ranges::any_of(context_->servers, &connection_pool::was_reached);
            retry_at = retries.on_failure(failure.reason(), clock::now());
            if (!retry_at && !requester.is_stopped()) throw;
        }
        while (!requester.is_stopped() && clock::now() < *retry_at)
            co_await requester.wait_until(*retry_at);
    }
    co_return nullptr;
}

bool has_rights(const connection_pool& pool, const lease_commands& lock, const endpoint& server) {
    return pool.rights_checked(static_cast<unsigned>(lock.kind()), server);
}

// Sends each script by text and by hash: EVAL and EVALSHA are separate rights.
request rights_probe(const lease_commands& lock) {
    const auto nobody = token::generate();
    const auto release = lock.probe(nobody);
    const auto extension = lock.extend(nobody, {}, milliseconds{1'000});
    return script::with_text(release)
        .add_request(script::with_text(extension))
        .add_request(release)
        .add_request(extension);
}

void read_rights(const std::vector<reply>& replies, connection_pool& pool, const lease_commands& lock,
                 const endpoint& server) {
    bool has_failed = false;
    for (const auto& one : replies) {
        if (!one.is_error()) continue;
        const auto reason = reason_in(one);
        if (lacks_rights(reason))
            throw error(reason, "the account may not release or renew it: " + std::string{one.text()});
        if (is_temporary(reason)) throw error(reason, std::string{one.text()});
        has_failed = true;
    }
    if (!has_failed) pool.set_rights_checked(static_cast<unsigned>(lock.kind()), server);
}

void require_rights(connection& redis, connection_pool& pool, const lease_commands& lock, clock::time_point until) {
    if (has_rights(pool, lock, redis.where()) || redis.mode.sends_asking) return;
    try {
        read_rights(redis.pipeline(rights_probe(lock), until), pool, lock, redis.where());
    } catch (const error& failure) {
        throw not_in_doubt(failure);
    }
}

}  // namespace tranca::detail
