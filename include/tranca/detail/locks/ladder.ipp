// The six rungs of the ladder: what each of them does over a connection.

#include <fmt/format.h>

#include <tranca/detail/protocol/ladder_scripts.hpp>
#include <tranca/detail/protocol/mutex_protocol.hpp>
#include <tranca/detail/runtime/lock.hpp>
#include <tranca/ladder/locks.hpp>
#include <tranca/ladder/semaphores.hpp>

namespace tranca::ladder {

namespace {

using namespace detail;

lease_times times_of(lease_options options) {
    if (options.renew_every && *options.renew_every != milliseconds::zero())
        throw error(errc::invalid_argument, "renew_every: the ladder never renews by itself; call guard::extend()");
    if (options.max_hold != milliseconds::zero())
        throw error(errc::invalid_argument,
                    "max_hold: the ladder never renews by itself, so its ttl bounds every hold");
    options.renew_every = milliseconds::zero();
    return lease_times{options};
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

// The settings of a rung, and how its holder releases and extends. A lock stores its owner's token in a key, a semaphore in a sorted set.
struct rung final : lease_commands {
    rung(key lock_key, const lease_times& lease, milliseconds interval)
        : lease_commands(kinds::ladder_lock, std::move(lock_key)), times(lease), poll(interval) {}

    rung(std::string_view semaphore, std::int64_t permits, const semaphore_options& options, std::string order_key = {})
        : lease_commands(kinds::ladder_semaphore, semaphore_key(semaphore)),
          times(times_of(options.lease)),
          poll(options.poll),
          limit(permits),
          order(std::move(order_key)),
          now(options.now ? options.now : std::chrono::system_clock::now) {
        if (limit <= 0) refuse_argument("limit ({}) must be greater than 0", limit);
    }

    request release(const token& owner, const grant&) const override {
        return (limit > 0 ? scripts::release_permit : scripts::release_lock).call({main_key(), order}, owner);
    }

    request extend(const token& owner, const grant&, milliseconds ttl) const override {
        // A permit's score is the start of its lease. Shift it, so that the lease ends `ttl` from now.
        if (limit > 0)
            return scripts::refresh_permit.call({main_key()}, owner, book_seconds(now() + ttl - times.ttl()),
                                                ttl < times.ttl() ? 1 : 0);
        if (times.is_endless()) return scripts::check_lock.call({main_key()}, owner);  // there is nothing to extend
        return scripts::extend_mutex.call({main_key()}, ttl, owner);
    }

    lease_times times;
    milliseconds poll;
    std::int64_t limit = 0;  // 0: it is a lock
    std::string order;       // the key that orders the holders of a fair semaphore
    wall_clock now;
};

// One attempt of a rung. True: `mine` holds it now.
using steps = bool (*)(connection& server, const key& name, const token& mine, const rung& rules);

// First rung.
bool enter_naive(connection& server, const key& name, const token& mine, const rung&) {
    return server.command(request{"SETNX", name, mine}).integer() == 1;
}

// Second rung.
bool enter_timeout(connection& server, const key& name, const token& mine, const rung& rules) {
    const bool is_mine = server.command(request{"SETNX", name, mine}).integer() == 1;
    // A crash here is the flaw. So a waiter also sets the ttl if the key has none.
    constexpr int no_ttl = -1;
    if (is_mine || server.command(request{"TTL", name}).integer() == no_ttl)
        server.command(request{"PEXPIRE", name, rules.times.ttl()});
    return is_mine;
}

// Third rung.
bool enter_px(connection& server, const key& name, const token& mine, const rung& rules) {
    return server.command(request{"SET", name, mine, "NX", "PX", rules.times.ttl()}).is_ok();
}

// Fourth rung.
bool enter_clock(connection& server, const key& name, const token& mine, const rung& rules) {
    const auto time = rules.now();
    request all{"ZREMRANGEBYSCORE", name, "-inf", book_seconds(time - rules.times.ttl())};
    all.add("ZADD", name, book_seconds(time), mine).add("ZRANK", name, mine);
    if (server.transaction(all)[2].integer() < rules.limit) return true;
    server.command(request{"ZREM", name, mine});
    return false;
}

// Fifth rung.
bool enter_fair(connection& server, const key& name, const token& mine, const rung& rules) {
    const auto& order = rules.order;
    const auto counter = std::string{name.bytes()} + ":counter";
    // Expires holders by this client's clock, carries that over to the order, and takes the next number.
    request first{"ZREMRANGEBYSCORE", name, "-inf", book_seconds(rules.now() - rules.times.ttl())};
    first.add("ZINTERSTORE", order, 2, order, name, "WEIGHTS", 1, 0).add("INCR", counter);
    const auto number = server.transaction(first)[2].integer();
    // Scores are doubles: from 2^53 on two numbers may share one.
    if (number >= std::int64_t{1} << 53)
        throw error(errc::server,
                    "the counter \"" + printable(counter) + "\" has reached 2^53: ranks are no longer exact");
    // Between the two transactions is the flaw.
    request second{"ZADD", name, book_seconds(rules.now()), mine};
    second.add("ZADD", order, number, mine).add("ZRANK", order, mine);
    if (server.transaction(second)[2].integer() < rules.limit) return true;
    static_cast<void>(server.transaction(request{"ZREM", name, mine}.add("ZREM", order, mine)));
    return false;
}

// Runs the steps of a rung, and waits by polling.
class stepwise_lock final : public lock {
public:
    stepwise_lock(const client& redis, const rung& rules, steps enter)
        : lock({{redis.pool()}, std::make_shared<rung>(rules), rules.times}), enter_(enter) {
        require_positive(rules.poll, "poll");
    }

    bool blocks() const noexcept override { return true; }

    acquired_lease acquire(caller& requester, clock::time_point deadline) const override {
        std::vector<token> unconfirmed;
        const attempt_function one_attempt = [&]() -> acquired_lease { co_return try_once(unconfirmed); };
        co_return co_await acquire_by_polling(requester, deadline, one_attempt, rules_.poll);
    }

private:
    // Each attempt has its own token, so that a late release cannot end a later grant.
    // `unconfirmed`: the tokens of earlier attempts that may still take effect.
    std::shared_ptr<lease> try_once(std::vector<token>& unconfirmed) const {
        auto& pool = context().pool();
        auto owner = token::generate();
        auto sent = clock::now();
        bool has_sent = false;
        const auto enter = [&](connection& redis) {
            require_rights(redis, pool, rules_, context().command_deadline());
            for (const auto& each : unconfirmed)
                redis.command(rules_.release(each, {}));
            if (std::exchange(has_sent, true)) {  // some steps may have run, or may still run
                redis.command(rules_.release(owner, {}));
                owner = token::generate();
            }
            sent = clock::now();
            return enter_(redis, rules_.name(), owner, rules_);
        };
        try {
            if (!pool.with_connection(resend::safe, rules_.name().bytes(), enter)) return nullptr;
        } catch (const error& failure) {
            if (has_sent && !undo(owner, failure)) {
                release_later(context(), owner);
                add_unconfirmed(unconfirmed, owner);
            }
            throw not_in_doubt(failure).in_doubt_if(!unconfirmed.empty());
        } catch (const std::bad_alloc&) {
            release_later(context(), owner);
            throw;
        }
        auto held = start_lease(owner, {{}, sent});
        if (held->held()) return held;
        held->release();
        throw context().times.late_grant(clock::now() - sent);
    }

    // Releases after a failed attempt. False: the attempt may still take effect.
    bool undo(const token& owner, const error& failure) const try {
        const auto received =
            run_command(context().pool(), rules_.release(owner, {}), deadline_after(milliseconds{250}));
        return result_of(received) == 1 || !is_silence(failure.reason());
    } catch (const error&) {
        return !failure.in_doubt();
    }

    const rung& rules_ = static_cast<const rung&>(*context().commands);
    steps enter_;
};

auto make_rung(const client& redis, steps enter, const rung& rules) {
    return std::make_shared<stepwise_lock>(redis, rules, enter);
}

// Sixth rung.
class guarded final : public lock {
public:
    guarded(const client& redis, std::string_view name, const fair_semaphore& permits,
            const guarded_semaphore_options& options)
        : lock(permits.impl()->context()),
          helper_(redis, name, {.lease = {.ttl = options.helper_ttl}}),
          helper_wait_(options.helper_wait),
          permits_(permits),
          poll_(options.poll) {
        require_not_negative(options.helper_wait, "helper_wait");
    }

    [[nodiscard]] acquired_lease acquire(caller& requester, clock::time_point deadline) const override {
        // try_acquire() waits `helper_wait` for the helper lock. A timed acquire also stops at its deadline.
        const auto latest = deadline == clock::time_point::min() ? clock::time_point::max() : deadline;
        const attempt_function try_once = [&]() -> acquired_lease {
            guard entrance =
                helper_.try_acquire_until(std::min(latest, deadline_after(helper_wait_)), requester.stop());
            if (entrance.busy()) co_return nullptr;
            auto permit = co_await permits_.impl()->acquire(requester, clock::time_point::min());
            entrance.release();
            if (!permit || permit->held()) co_return permit;
            const bool is_gone =
                permit->release() != release_result::unknown;  // it expired during the helper's release
            throw error(errc::timeout, "the ttl was over before the permit was used",
                        is_gone ? effect::none : effect::in_doubt);
        };
        co_return co_await acquire_by_polling(requester, deadline, try_once, poll_);
    }
    [[nodiscard]] bool blocks() const noexcept override { return true; }

private:
    px_lock helper_;
    milliseconds helper_wait_;
    fair_semaphore permits_;
    milliseconds poll_;
};

}  // namespace

naive_lock::naive_lock(const client& redis, std::string_view name, const naive_lock_options& options)
    : acquirable(
          make_rung(redis, enter_naive, {prefixed_key(options.prefix, name), lease_times::endless(), options.poll})) {}

timeout_lock::timeout_lock(const client& redis, std::string_view name, const lock_options& options)
    : acquirable(make_rung(redis, enter_timeout,
                           {prefixed_key(options.prefix, name), times_of(options.lease), options.poll})) {}

px_lock::px_lock(const client& redis, std::string_view name, const lock_options& options)
    : acquirable(
          make_rung(redis, enter_px, {prefixed_key(options.prefix, name), times_of(options.lease), options.poll})) {}

clock_semaphore::clock_semaphore(const client& redis, std::string_view name, std::int64_t limit,
                                 semaphore_options options)
    : acquirable(make_rung(redis, enter_clock, {name, limit, options})) {}

fair_semaphore::fair_semaphore(const client& redis, std::string_view name, std::int64_t limit,
                               semaphore_options options)
    : acquirable(make_rung(redis, enter_fair, {name, limit, options, std::string{name} + ":owner"})) {}

guarded_semaphore::guarded_semaphore(const client& redis, std::string_view name, std::int64_t limit,
                                     const guarded_semaphore_options& options)
    : acquirable(std::make_shared<guarded>(
          redis, name, fair_semaphore{redis, name, limit, {options.lease, options.poll, options.now}}, options)) {}

}  // namespace tranca::ladder
