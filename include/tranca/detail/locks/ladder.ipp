// The six rungs of the ladder: the commands that each of them sends.

#include <fmt/format.h>

#include <tranca/detail/protocol/ladder_scripts.hpp>
#include <tranca/detail/protocol/mutex_protocol.hpp>
#include <tranca/detail/runtime/driver.hpp>
#include <tranca/detail/runtime/lock.hpp>
#include <tranca/detail/runtime/server_check.hpp>
#include <tranca/ladder/locks.hpp>
#include <tranca/ladder/semaphores.hpp>

namespace tranca::inline v1::ladder {

namespace {

using namespace detail;

lease_times times_of(const auto& options) {
    return lease_times{{.ttl = options.ttl, .renew_every = milliseconds::zero(), .margin = options.margin}};
}

// Seconds since 1970 with six decimals, as the book's clients write their scores.
std::string book_seconds(std::chrono::system_clock::time_point time) {
    constexpr std::int64_t million = 1'000'000;
    const std::int64_t total = std::chrono::floor<std::chrono::microseconds>(time.time_since_epoch()).count();
    const auto size = total < 0 ? -total : total;
    return fmt::format("{}{}.{:06}", total < 0 ? "-" : "", size / million, size % million);
}

// The name is the key, as in the book; NAME:owner and NAME:counter are reserved for the semaphore NAME.
key semaphore_key(std::string_view name) {
    require_proper_hash_tag(name);
    for (const std::string_view ending : {":owner", ":counter"})
        if (name.ends_with(ending))
            refuse_argument("the name {} ends in {}, which is a key of another semaphore", printable(name), ending);
    return prefixed_key("", name);
}

// The settings of a rung, and how its holder releases and extends. A lock stores its owner's token in a key, a
// semaphore in a sorted set.
struct rung final : lease_commands {
    rung(key lock_key, const lease_times& lease, milliseconds interval)
        : lease_commands(kind::ladder_lock, std::move(lock_key)), times(lease), poll(interval) {}

    rung(std::string_view semaphore, std::int64_t permits, const semaphore_options& options, std::string order_key = {})
        : lease_commands(kind::ladder_semaphore, semaphore_key(semaphore)),
          times(times_of(options)),
          poll(options.poll),
          limit(permits),
          order(std::move(order_key)),
          now(options.now ? options.now : std::chrono::system_clock::now) {
        if (limit <= 0) refuse_argument("limit ({}) must be greater than 0", limit);
    }

    request release(const token& owner) const override {
        return (limit > 0 ? scripts::release_permit : scripts::release_lock).call({main_key(), order}, owner);
    }

    request extend(const token& owner, milliseconds ttl) const override {
        // A permit's score is the start of its lease. Shift it, so that the lease ends `ttl` from now.
        if (limit > 0)
            return scripts::refresh_permit.call({main_key()}, owner, book_seconds(now() + ttl - times.ttl()),
                                                ttl < times.ttl() ? 1 : 0);
        if (times.is_endless()) return scripts::check_lock.call({main_key()}, owner);  // there is nothing to extend
        return scripts::extend_mutex.call({main_key()}, ttl, owner);
    }

    // The token stays, since the ladder never renews.
    request transfer(transfer_kind, const token& owner, const token&, milliseconds ttl) const override {
        return limit > 0 ? extend(owner, ttl) : scripts::transfer_mutex().call({main_key()}, owner, owner, ttl);
    }

    permit_demand demand() const noexcept override { return {.limit = std::max<std::int64_t>(limit, 1)}; }
    bool has_ttl() const noexcept override { return !times.is_endless(); }

    lease_times times;
    milliseconds poll;
    std::int64_t limit = 0;  // 0: it is a lock
    std::string order;       // the key that orders the holders of a fair semaphore
    wall_clock now;
};

// How an attempt of a rung talks to its server.
class session {
public:
    session(caller& requester, const lock_context& lock, wait_limit& limit)
        : requester_(requester), lock_(lock), limit_(limit) {}

    // One round trip. Throws error, also for an error reply.
    task<reply> command(request commands) {
        const auto begun = clock::now();
        const auto sent = start_call(requester_, lock_, 0, std::move(commands));
        const scope_exit cancel{[&] { sent->cancel(); }};
        const bool had_written = std::exchange(has_written_, true);
        const bool is_done = co_await await_call(requester_, lock_.clients, *sent, limit_);
        if (const auto failure = is_done ? sent->failure() : give_up(lock_.client(), *sent, begun)) {
            has_written_ = had_written || may_have_run(*sent);
            throw *failure;
        }
        lease_start_ = std::min(lease_start_, offset_.lease_time_of(sent->sent_at()));
        has_overtaken_ = has_overtaken_ || sent->has_overtaken();
        co_return std::move(sent->replies().back());
    }

    // The same between MULTI and EXEC. Returns the replies as an array.
    task<reply> transaction(const request& commands) { return command(as_transaction(commands)); }

    // Other clients expire a permit one ttl after its score. So the lease starts before the score is read.
    [[nodiscard]] std::chrono::system_clock::time_point read_clock(const rung& rules) {
        lease_start_ = std::min(lease_start_, lease_now());
        return rules.now();
    }

    [[nodiscard]] bool has_written() const noexcept { return has_written_; }
    [[nodiscard]] bool has_overtaken() const noexcept { return has_overtaken_; }
    [[nodiscard]] lease_time lease_start() const noexcept { return lease_start_; }

private:
    caller& requester_;
    const lock_context& lock_;
    wait_limit& limit_;
    const lease_clock_offset offset_;
    lease_time lease_start_ = lease_time::max();
    bool has_written_ = false;  // the server may have executed a command
    bool has_overtaken_ = false;
};

// One attempt of a rung. True: `owner` holds it now.
using steps = task<bool> (*)(session& server, const key& name, const token& owner, const rung& rules);

// Reads the reply to SETNX.
bool is_one(const reply& received) {
    if (received.integer() != 0 && received.integer() != 1)
        throw error(errc::protocol, "SETNX replied neither 0 nor 1");
    return received.integer() == 1;
}

// First rung.
task<bool> enter_naive(session& server, const key& name, const token& owner, const rung&) {
    const request set{"SETNX", name, owner};
    co_return is_one(co_await server.command(set));
}

// Second rung.
task<bool> enter_timeout(session& server, const key& name, const token& owner, const rung& rules) {
    const request set{"SETNX", name, owner}, read_ttl{"TTL", name}, expire{"PEXPIRE", name, rules.times.ttl()};
    const bool is_acquired = is_one(co_await server.command(set));
    // A crash here is the flaw. So a waiter also sets the ttl if the key has none.
    if (!is_acquired) {
        constexpr int no_ttl = -1;
        const auto ttl = co_await server.command(read_ttl);
        if (ttl.integer() != no_ttl) co_return false;
    }
    co_await server.command(expire);
    co_return is_acquired;
}

// Third rung.
task<bool> enter_px(session& server, const key& name, const token& owner, const rung& rules) {
    const request set{"SET", name, owner, "NX", "PX", rules.times.ttl()};
    co_return was_set(co_await server.command(set));
}

// Fourth rung.
task<bool> enter_clock(session& server, const key& name, const token& owner, const rung& rules) {
    const auto time = server.read_clock(rules);
    request enter{"ZREMRANGEBYSCORE", name, "-inf", book_seconds(time - rules.times.ttl())};
    enter.add("ZADD", name, book_seconds(time), owner).add("ZRANK", name, owner);
    const auto ranked = co_await server.transaction(enter);
    if (ranked[2].integer() < rules.limit) co_return true;
    const request leave{"ZREM", name, owner};
    co_await server.command(leave);
    co_return false;
}

// Fifth rung.
task<bool> enter_fair(session& server, const key& name, const token& owner, const rung& rules) {
    const auto& order = rules.order;
    const auto counter = std::string{name.bytes()} + ":counter";
    // Expires holders by this client's clock, carries that over to the order, and takes the next number.
    request count{"ZREMRANGEBYSCORE", name, "-inf", book_seconds(server.read_clock(rules) - rules.times.ttl())};
    count.add("ZINTERSTORE", order, 2, order, name, "WEIGHTS", 1, 0).add("INCR", counter);
    const auto counted = co_await server.transaction(count);
    const auto number = counted[2].integer();
    // Scores are doubles: from 2^53 on two numbers may share one.
    if (number >= std::int64_t{1} << 53)
        throw error(errc::server,
                    "the counter \"" + printable(counter) + "\" has reached 2^53: ranks are no longer exact");
    // Between the two transactions is the flaw.
    request enter{"ZADD", name, book_seconds(server.read_clock(rules)), owner};
    enter.add("ZADD", order, number, owner).add("ZRANK", order, owner);
    const auto ranked = co_await server.transaction(enter);
    if (ranked[2].integer() < rules.limit) co_return true;
    request leave{"ZREM", name, owner};
    leave.add("ZREM", order, owner);
    co_await server.transaction(leave);
    co_return false;
}

// A lock whose waiters poll.
class polling_lock : public lock {
public:
    polling_lock(lock_context context, milliseconds interval) : lock(std::move(context)), interval_(interval) {
        require_positive(interval, "poll");
    }

    acquired_lease acquire(caller& requester, clock::time_point deadline) const final {
        auto limit = wait_limit::of_acquire(context(), deadline);
        for (wait_retries retries{context(), deadline}; !requester.is_stopped();) {
            std::optional<error> failure;
            try {
                auto held = co_await try_once(requester, deadline, limit);
                if (held || clock::now() >= deadline) co_return held;
                retries.on_success();
            } catch (const error& thrown) {
                failure = thrown;
            }
            if (failure) co_await retries.pause_after(requester, *failure);
            else co_await sleep_until(requester, std::min(deadline, deadline_after(interval_)));
        }
        co_return nullptr;
    }

    // One attempt of a wait.
    [[nodiscard]] virtual acquired_lease try_once(caller& requester, clock::time_point deadline,
                                                  wait_limit& limit) const = 0;

private:
    milliseconds interval_;
};

// Runs the steps of a rung.
class stepwise_lock final : public polling_lock {
public:
    stepwise_lock(const client& redis, const rung& rules, steps enter)
        : polling_lock({{state_of(redis)}, {std::make_shared<rung>(rules)}, rules.times}, rules.poll), enter_(enter) {}

    // Each attempt has its own token, so that a late release cannot end a later grant.
    acquired_lease try_once(caller& requester, clock::time_point deadline, wait_limit& limit) const override {
        if (!is_server_checked(context(), 0)) co_await check_server(requester, context(), 0, limit);
        holding acquired{.keys{{token::generate()}}};
        const auto owner = acquired.keys.front().owner;
        session server{requester, context(), limit};
        std::optional<error> failure;
        try {
            const bool is_acquired = co_await enter_(server, rules_.name(), owner, rules_);
            // A release of this client may have freed the lock only afterwards.
            if (!is_acquired && server.has_overtaken()) co_return co_await try_once(requester, deadline, limit);
            if (!is_acquired) co_return nullptr;
            acquired.lease_start = server.lease_start();
            const auto now = lease_now();
            if (now < context().times.safe_until(acquired.lease_start)) co_return start_lease(std::move(acquired));
            failure = context().times.late_grant(now - acquired.lease_start);
        } catch (const error& thrown) {
            failure = thrown;
        }
        if (!server.has_written()) throw *failure;
        const std::array release{release_in_background(context(), 0, owner)};
        const bool is_undone = co_await await_releases(requester, context().clients, release, limit.end());
        throw in_doubt_if(*failure, !is_undone);
    }

private:
    const rung& rules_ = static_cast<const rung&>(context().commands_of());
    steps enter_;
};

auto make_rung(const client& redis, steps enter, const rung& rules) {
    return std::make_shared<stepwise_lock>(redis, rules, enter);
}

const polling_lock& polling_lock_of(const acquirable& primitive) {
    return static_cast<const polling_lock&>(*lock_of(primitive));
}

// Sixth rung.
class guarded final : public polling_lock {
public:
    guarded(const client& redis, std::string_view name, const fair_semaphore& permits,
            const guarded_semaphore_options& options)
        : polling_lock(lock_of(permits)->context(), options.poll),
          helper_(redis, name, {.ttl = options.helper_ttl}),
          helper_wait_(options.helper_wait),
          permits_(permits) {
        require_not_negative(options.helper_wait, "helper_wait");
    }

    acquired_lease try_once(caller& requester, clock::time_point deadline, wait_limit& limit) const override {
        // try_acquire() waits `helper_wait` for the helper lock. A timed acquire also stops at its deadline.
        const auto latest = deadline == clock::time_point::min() ? clock::time_point::max() : deadline;
        const auto entrance =
            co_await lock_of(helper_)->acquire(requester, std::min(latest, deadline_after(helper_wait_)));
        if (!entrance) co_return nullptr;
        std::shared_ptr<lease> held;
        std::exception_ptr failure;
        try {
            held = co_await polling_lock_of(permits_).try_once(requester, deadline, limit);
        } catch (const std::exception&) {
            failure = std::current_exception();
        }
        entrance->end_silently();
        const std::array release{release_in_background(entrance->context(), 0, entrance->owner())};
        // The wait for that release uses up the permit's lease, so it may take only half of it.
        auto until = limit.end();
        if (held) until = std::min(until, held->begun() + (held->safe_until() - held->begun()) / 2);
        co_await await_releases(requester, context().clients, release, until);
        if (failure) std::rethrow_exception(failure);
        co_return held;
    }

private:
    px_lock helper_;
    milliseconds helper_wait_;
    fair_semaphore permits_;
};

}  // namespace

naive_lock::naive_lock(const client& redis, std::string_view name, const naive_lock_options& options)
    : acquirable(
          make_rung(redis, enter_naive, {prefixed_key(options.prefix, name), lease_times::endless(), options.poll})) {}

timeout_lock::timeout_lock(const client& redis, std::string_view name, const lock_options& options)
    : acquirable(
          make_rung(redis, enter_timeout, {prefixed_key(options.prefix, name), times_of(options), options.poll})) {}

px_lock::px_lock(const client& redis, std::string_view name, const lock_options& options)
    : acquirable(make_rung(redis, enter_px, {prefixed_key(options.prefix, name), times_of(options), options.poll})) {}

clock_semaphore::clock_semaphore(const client& redis, std::string_view name, std::int64_t limit,
                                 semaphore_options options)
    : acquirable(make_rung(redis, enter_clock, {name, limit, options})) {}

fair_semaphore::fair_semaphore(const client& redis, std::string_view name, std::int64_t limit,
                               semaphore_options options)
    : acquirable(make_rung(redis, enter_fair, {name, limit, options, std::string{name} + ":owner"})) {}

guarded_semaphore::guarded_semaphore(const client& redis, std::string_view name, std::int64_t limit,
                                     const guarded_semaphore_options& options)
    : acquirable(std::make_shared<guarded>(
          redis, name, fair_semaphore{redis, name, limit, {options.ttl, options.margin, options.poll, options.now}},
          options)) {}

}  // namespace tranca::inline v1::ladder
