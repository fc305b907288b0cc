// The receiving side of guard::hand_off().

#include <tranca/managed/detail/runtime/lock.hpp>

#include <tranca/managed/detail/runtime/inspect.hpp>
#include <tranca/managed/detail/runtime/io_loop.hpp>
#include <tranca/managed/detail/runtime/replication.hpp>
#include <tranca/managed/detail/runtime/server_check.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

namespace {

// An adoption is retried for this long, unless its lease would end earlier.
constexpr milliseconds adoption_timeout{10'000};

// The request is retried with the same owner token, so a lost reply costs only time. The lease is measured from the
// first attempt.
std::optional<holding> take_offer(blocking_context& this_thread, const lock_context& lock, const token& offered) {
    const auto adopter = token::generate();
    holding acquired{.keys{{adopter}}, .lease_start = lease_now()};
    const auto begun = clock::now();
    wait_limit limit{adoption_timeout, lock.times.safe_until(begun)};
    const call_options options{.is_idempotent = true, .retry_until = limit.end()};
    const auto sent = start_call(this_thread, lock, 0, lock.commands_of().adopt(offered, adopter), options);
    try {
        if (!await_call(this_thread, lock.clients, *sent, limit).get()) {
            sent->cancel();
            require_open(lock);
            throw no_reply(lock.client(), *sent, begun);
        }
        if (const auto failure = sent->failure()) throw *failure;
        if (sent->replies().front().type() == reply_view::kind::integer) return std::nullopt;
        auto result = lock.commands_of().read(sent->replies());
        auto* const success = std::get_if<grant>(&result);
        if (success == nullptr) throw error(errc::protocol, "unexpected reply to an adoption request");
        lock.times.require_in_time(acquired.lease_start, lease_now());
        acquired.keys.front().fence = success->fence;
        acquired.permits = std::move(success->permits);
        acquired.acquire_may_arrive_late = sent->has_lost_reply();
        return acquired;
    } catch (const error& failure) {
        throw in_doubt_if(failure, may_have_run(*sent));
    }
}

// Returns when the offer expires, or nothing if it is gone.
std::optional<clock::time_point> read_offer_expiry(const lock_context& lock, const token& offered) try {
    for (const auto& holder : read_state(lock).holders)
        if (holder.token == offered.text() && holder.remaining) return deadline_after(*holder.remaining);
    return std::nullopt;
} catch (const error& failure) {
    throw not_in_doubt(failure);
}

// Undoes an adoption, and returns whether the offer is certain to be available again. That is not certain after a lost
// reply, because a delayed copy of the request would adopt it a second time.
bool restore_offer(const lock_context& lock, const holding& acquired, const token& offered, clock::time_point expiry) {
    const auto time_left = std::max(ceil_milliseconds(expiry - clock::now()), milliseconds{1});
    const auto offer = holder_id::for_offer(offered, acquired.permits);
    const auto outcome = send_and_wait(lock, lock.commands_of().transfer(acquired.holders().front(), offer, time_left));
    return !outcome.failure && outcome.value == ownership::ours && !acquired.acquire_may_arrive_late;
}

// The expiry is read separately, because a repeated adoption could no longer return it.
std::optional<holding> take_and_replicate(blocking_context& this_thread, const lock_context& lock,
                                          const token& offered) {
    const auto expiry = read_offer_expiry(lock, offered);
    auto acquired = expiry ? take_offer(this_thread, lock, offered) : std::nullopt;
    if (!acquired) return std::nullopt;
    try {
        const auto holders = acquired->holders();
        const auto replicated =
            replicate_grant(this_thread, lock, holders, acquired->lease_start, clock::time_point::min()).get();
        acquired->replicas = replicated.replicas;
        acquired->lease_start = replicated.lease_start;
        return acquired;
    } catch (const error& failure) {
        throw in_doubt_if(failure, !restore_offer(lock, *acquired, offered, *expiry));
    }
}

}  // namespace

std::shared_ptr<lease> single_key_lock::adopt(blocking_context& this_thread, const token& offered) const {
    auto check_limit = wait_limit::with_connecting(context().client().where());
    check_server(this_thread, context(), 0, check_limit).get();
    context().client().io().notifiers().start();  // A later failure to start this thread would release the lock.
    auto acquired = is_wanted(context().replicas) ? take_and_replicate(this_thread, context(), offered)
                                                  : take_offer(this_thread, context(), offered);
    return acquired ? start_lease(std::move(*acquired)) : nullptr;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
