// The six rungs of the ladder: what each of them does over a connection.

#include <fmt/format.h>

#include <tranca/detail/ladder_scripts.hpp>
#include <tranca/detail/lock.hpp>
#include <tranca/detail/mutex_protocol.hpp>
#include <tranca/ladder/locks.hpp>
#include <tranca/ladder/semaphores.hpp>

namespace tranca::ladder {

namespace {

using namespace detail;

lease_times rules_of(lease_options options) {
    if (options.renew_every && *options.renew_every != milliseconds::zero())
        throw error(errc::invalid_argument, "renew_every: the ladder never renews by itself; call guard::extend()");
    if (options.max_hold != milliseconds::zero())
        throw error(errc::invalid_argument,
                    "max_hold: the ladder never renews by itself, so its ttl bounds every hold");
    options.renew_every = milliseconds::zero();
    return lease_times{options};
}

// A lock that is acquired by several commands in sequence, and waited for by polling.
class stepwise_lock final : public lock {
public:
    // Sends the commands over a connection; returns whether `owner` holds the lock now.
    using steps = std::function<bool(connection& redis, const token& owner)>;

    stepwise_lock(const client& redis, std::shared_ptr<const lease_commands> commands, const lease_times& rules,
                  milliseconds interval, steps enter)
        : lock({{redis.pool()}, std::move(commands), rules}), poll_(interval), enter_(std::move(enter)) {
        require_positive(interval, "poll");
    }

    bool blocks() const noexcept override { return true; }

    acquired_lease acquire(caller& requester, clock::time_point deadline) const override {
        const auto owner = token::generate();
        bool is_unconfirmed = false;
        const attempt_function one_attempt = [&]() -> acquired_lease { co_return try_once(owner, is_unconfirmed); };
        std::shared_ptr<lease> held;
        try {
            held = co_await acquire_by_polling(requester, deadline, one_attempt, poll_);
        } catch (const error&) {
            if (is_unconfirmed) release_later(context(), owner);
            throw;
        }
        if (!held && is_unconfirmed) release_later(context(), owner);
        co_return held;
    }

private:
    // `is_unconfirmed`: an earlier attempt may still take effect.
    std::shared_ptr<lease> try_once(const token& owner, bool& is_unconfirmed) const {
        auto& pool = context().pool();
        const auto& commands = *context().commands;
        const auto slot_key = context().name().bytes();
        auto sent = clock::now();
        bool must_release = is_unconfirmed;  // some steps of an attempt may have been executed
        const auto enter = [&](connection& redis) {
            require_rights(redis, pool, commands, context().command_deadline());
            if (std::exchange(must_release, true)) redis.command(script::with_text(commands.release(owner, {})));
            sent = clock::now();
            return enter_(redis, owner);
        };
        try {
            if (!pool.with_connection(resend::safe, slot_key, enter)) return nullptr;
        } catch (const error& failure) {
            try {
                const auto until = deadline_after(milliseconds{250});
                const bool is_released = result_of(run_command(pool, commands.release(owner, {}), until)) == 1;
                is_unconfirmed = !is_released && is_silence(failure.reason());
            } catch (const error&) {
                is_unconfirmed = is_unconfirmed || failure.in_doubt();
            }
            throw error(failure.reason(), failure.text(), is_unconfirmed ? effect::in_doubt : effect::none);
        }
        auto held = start_lease(owner, {{}, sent});
        if (held->held()) return held;
        held->release();
        throw context().times.late_grant(clock::now() - sent);
    }

    milliseconds poll_;
    steps enter_;
};

// A key that holds the owner's token.
class token_in_key final : public lease_commands {
public:
    token_in_key(key name, bool has_ttl) : lease_commands(kinds::ladder_lock, std::move(name)), has_ttl_(has_ttl) {}

    [[nodiscard]] request release(const token& owner, const grant&) const override {
        return scripts::release_lock.call({main_key()}, owner);
    }
    // A lock without ttl has nothing to extend: it is only asked whether it is still ours.
    [[nodiscard]] request extend(const token& owner, const grant&, milliseconds ttl) const override {
        if (!has_ttl_) return scripts::check_lock.call({main_key()}, owner);
        return scripts::extend_mutex.call({main_key()}, ttl, owner);
    }

private:
    bool has_ttl_;
};

// First rung.
std::shared_ptr<const lock> make_naive(const client& redis, const key& name, const naive_lock_options& options) {
    const auto enter = [name](connection& server, const token& mine) {
        return server.command(request{"SETNX", name, mine}).integer() == 1;
    };
    return std::make_shared<stepwise_lock>(redis, std::make_shared<token_in_key>(name, false), lease_times::endless(),
                                           options.poll, enter);
}

// Second rung.
std::shared_ptr<const lock> make_timeout(const client& redis, const key& name, const lock_options& options) {
    const auto rules = rules_of(options.lease);
    const auto enter = [name, ttl = rules.ttl()](connection& server, const token& mine) {
        if (server.command(request{"SETNX", name, mine}).integer() == 1) {
            server.command(request{"PEXPIRE", name, ttl});  // a crash before this is the flaw
            return true;
        }
        // A holder may have crashed before its PEXPIRE. Only -1 means that: -2 is "no key", 0 "about to expire".
        constexpr int no_ttl = -1;
        if (server.command(request{"TTL", name}).integer() == no_ttl) server.command(request{"PEXPIRE", name, ttl});
        return false;
    };
    return std::make_shared<stepwise_lock>(redis, std::make_shared<token_in_key>(name, true), rules, options.poll,
                                           enter);
}

// Third rung.
std::shared_ptr<const lock> make_px(const client& redis, const key& name, const lock_options& options) {
    const auto rules = rules_of(options.lease);
    const auto enter = [name, ttl = rules.ttl()](connection& server, const token& mine) {
        return server.command(request{"SET", name, mine, "NX", "PX", ttl}).is_ok();
    };
    return std::make_shared<stepwise_lock>(redis, std::make_shared<token_in_key>(name, true), rules, options.poll,
                                           enter);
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
            throw error(
                errc::invalid_argument,
                fmt::format("the name {} ends in {}, which is a key of another semaphore", printable(name), ending));
    return prefixed_key("", name);
}

void require_limit(std::int64_t limit) {
    if (limit <= 0) throw error(errc::invalid_argument, fmt::format("limit ({}) must be greater than 0", limit));
}

// A member of the set of holders, and of the set that orders them where there is one.
class token_in_set final : public lease_commands {
public:
    token_in_set(key holders, std::string order, const lease_times& rules, wall_clock now)
        : lease_commands(kinds::ladder_semaphore, std::move(holders)),
          order_(std::move(order)),
          rules_(rules),
          now_(std::move(now)) {}

    [[nodiscard]] request release(const token& owner, const grant&) const override {
        return scripts::release_permit.call({main_key(), order_}, owner);
    }
    // The score is the start of the lease. Shift it, so that the lease ends `ttl` from now.
    [[nodiscard]] request extend(const token& owner, const grant&, milliseconds ttl) const override {
        return scripts::refresh_permit.call({main_key()}, owner, book_seconds(now_() + (ttl - rules_.ttl())));
    }

private:
    std::string order_;
    lease_times rules_;
    wall_clock now_;
};

// Fourth rung.
std::shared_ptr<const lock> make_clock(const client& redis, const key& name, std::int64_t limit,
                                       semaphore_options options) {
    require_limit(limit);
    const auto rules = rules_of(options.lease);
    const auto now = options.now ? std::move(options.now) : wall_clock{std::chrono::system_clock::now};
    const auto enter = [name, limit, ttl = rules.ttl(), now](connection& server, const token& mine) {
        const auto time = now();
        request steps{"ZREMRANGEBYSCORE", name, "-inf", book_seconds(time - ttl)};
        steps.add("ZADD", name, book_seconds(time), mine).add("ZRANK", name, mine);
        if (server.transaction(steps)[2].integer() < limit) return true;
        server.command(request{"ZREM", name, mine});
        return false;
    };
    return std::make_shared<stepwise_lock>(redis, std::make_shared<token_in_set>(name, "", rules, now), rules,
                                           options.poll, enter);
}

// Fifth rung.
std::shared_ptr<const lock> make_fair(const client& redis, const key& name, std::int64_t limit,
                                      semaphore_options options) {
    require_limit(limit);
    const auto rules = rules_of(options.lease);
    const auto now = options.now ? std::move(options.now) : wall_clock{std::chrono::system_clock::now};
    const auto order = std::string{name.bytes()} + ":owner";
    const auto counter = std::string{name.bytes()} + ":counter";
    const auto enter = [=, ttl = rules.ttl()](connection& server, const token& mine) {
        // Expires holders by this client's clock, carries that over to the order, and takes the next number.
        request first{"ZREMRANGEBYSCORE", name, "-inf", book_seconds(now() - ttl)};
        first.add("ZINTERSTORE", order, 2, order, name, "WEIGHTS", 1, 0).add("INCR", counter);
        const auto number = server.transaction(first)[2].integer();
        // Scores are doubles: from 2^53 on two numbers may share one.
        if (number >= std::int64_t{1} << 53)
            throw error(errc::server,
                        "the counter \"" + printable(counter) + "\" has reached 2^53: ranks are no longer exact");
        // Between the two transactions is the flaw.
        request second{"ZADD", name, book_seconds(now()), mine};
        second.add("ZADD", order, number, mine).add("ZRANK", order, mine);
        if (server.transaction(second)[2].integer() < limit) return true;
        static_cast<void>(server.transaction(request{"ZREM", name, mine}.add("ZREM", order, mine)));
        return false;
    };
    return std::make_shared<stepwise_lock>(redis, std::make_shared<token_in_set>(name, order, rules, now), rules,
                                           options.poll, enter);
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
    : acquirable(make_naive(redis, prefixed_key(options.prefix, name), options)) {}

timeout_lock::timeout_lock(const client& redis, std::string_view name, const lock_options& options)
    : acquirable(make_timeout(redis, prefixed_key(options.prefix, name), options)) {}

px_lock::px_lock(const client& redis, std::string_view name, const lock_options& options)
    : acquirable(make_px(redis, prefixed_key(options.prefix, name), options)) {}

clock_semaphore::clock_semaphore(const client& redis, std::string_view name, std::int64_t limit,
                                 semaphore_options options)
    : acquirable(make_clock(redis, semaphore_key(name), limit, std::move(options))) {}

fair_semaphore::fair_semaphore(const client& redis, std::string_view name, std::int64_t limit,
                               semaphore_options options)
    : acquirable(make_fair(redis, semaphore_key(name), limit, std::move(options))) {}

guarded_semaphore::guarded_semaphore(const client& redis, std::string_view name, std::int64_t limit,
                                     const guarded_semaphore_options& options)
    : acquirable(std::make_shared<guarded>(
          redis, name, fair_semaphore{redis, name, limit, {options.lease, options.poll, options.now}}, options)) {}

}  // namespace tranca::ladder
