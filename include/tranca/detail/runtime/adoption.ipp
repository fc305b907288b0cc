// The receiving side of guard::hand_off().

#include <tranca/detail/runtime/lock.hpp>

#include <tranca/detail/runtime/io_loop.hpp>
#include <tranca/detail/runtime/replication.hpp>
#include <tranca/detail/runtime/server_check.hpp>

namespace tranca::inline v1::detail {

namespace {

// An adoption is retried for this long, unless its lease would end earlier.
constexpr milliseconds longest_adoption{10'000};

// The request is repeated with the same owner token, so a lost reply costs only time. The lease counts from the first.
std::optional<holding> take_offer(blocking_context& this_thread, const lock_context& lock, const token& offered) {
    const auto adopter = token::generate();
    holding acquired{.keys{{adopter}}, .lease_start = lease_now()};
    const auto begun = clock::now();
    wait_limit limit{longest_adoption, lock.times.safe_until(begun)};
    const call_options options{.is_idempotent = true, .repeat_until = limit.end()};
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
        if (success == nullptr) throw error(errc::protocol, "not the reply to an adoption");
        lock.times.require_in_time(acquired.lease_start, lease_now());
        acquired.keys.front().fence = success->fence;
        acquired.permits = std::move(success->permits);
        acquired.acquire_may_arrive_late = sent->has_lost_reply();
        return acquired;
    } catch (const error& failure) {
        throw in_doubt_if(failure, may_have_run(*sent));
    }
}

// Returns whether the offer is certainly back. A delayed copy of the adoption would take it again.
bool restore_offer(const lock_context& lock, const holding& acquired, const pending_offer& offer) {
    const auto time_left = std::max(ceil_milliseconds(offer.expires_at - clock::now()), milliseconds{1});
    const auto transfer = [&](std::size_t) {
        return lock.commands_of().transfer(acquired.holder(0), holder_id::of_offer(offer.owner, acquired.permits),
                                           time_left);
    };
    blocking_context this_thread;
    const call_options options{.is_idempotent = true, .repeat_until = lock.times.expired_by(clock::now())};
    const auto calls = start_broadcast(this_thread, lock, options, transfer);
    const auto outcome = await_broadcast(this_thread, lock, calls, wait_limit{lock.command_timeout()}).get();
    return !outcome.failure && outcome.value == 1 && !acquired.acquire_may_arrive_late;
}

}  // namespace

std::shared_ptr<lease> remote_lock::adopt(blocking_context& this_thread, const pending_offer& offer) const {
    auto check_limit = wait_limit::with_connecting(context().client().where());
    check_server(this_thread, context(), 0, check_limit).get();
    context().client().io().notifiers().start();  // Otherwise start_lease() could fail for it, and release the lock.
    auto acquired = take_offer(this_thread, context(), offer.owner);
    if (!acquired) return nullptr;
    try {
        if (is_wanted(context().replicas))
            replicate_grant(this_thread, context(), *acquired, clock::time_point::min()).get();
    } catch (const error& failure) {
        throw in_doubt_if(failure, !restore_offer(context(), *acquired, offer));
    }
    return start_lease(std::move(*acquired));
}

}  // namespace tranca::inline v1::detail
