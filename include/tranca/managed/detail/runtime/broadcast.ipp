#include <tranca/managed/detail/runtime/broadcast.hpp>

#include <cassert>

namespace tranca::inline TRANCA_ABI::managed::detail {

ownership read_result(const lock_context&, call& answered) {
    if (const auto failure = answered.failure()) throw *failure;
    return result_of(answered.replies().front());
}

namespace {

tally count_results(const lock_context& lock, const broadcast& calls, call_reader read) {
    tally votes{.keys = calls.size(), .needed = lock.keys_needed()};
    for (const auto& sent : calls) {
        if (!sent->is_done()) continue;
        try {
            if (sent->replies().empty()) {
                votes.add(*sent->failure());
                continue;
            }
            const auto result = read(lock, *sent);
            votes.add(result);
            if (result == ownership::ours)
                votes.first_sent = std::min(votes.first_sent.value_or(sent->sent_at()), sent->sent_at());
        } catch (const error& failure) {
            votes.add(failure);
        }
    }
    return votes;
}

// Failures do not end the wait early. A refused connection is quicker than a reply, so the healthy masters would be
// missing from the error and from lock_context::was_reached().
bool is_decided(const lock_context& lock, const tally& votes) {
    return votes.is_complete() || (lock.is_quorum() && votes.result());
}

lock_result result_from(const lock_context& lock, const broadcast& calls, const tally& votes, clock::time_point begun) {
    lock_result result{.value = votes.result().value_or(ownership::absent), .sent = votes.first_sent.value_or(begun)};
    result.was_in_doubt = std::ranges::any_of(
        calls, [&](const auto& sent) { return (sent->is_done() || !votes.result()) && sent->is_in_doubt(); });
    if (votes.result()) return result;
    result.failure = in_doubt_if(*votes.failure, result.was_in_doubt);
    if (lock.is_quorum()) {
        const auto text =
            fmt::format("{} of {} servers replied; {}", votes.done + votes.not_held, votes.keys, votes.failure->text());
        result.failure = in_doubt_if(error{votes.failure->reason(), text}, result.was_in_doubt);
    }
    result.was_in_doubt = result.was_in_doubt || votes.done > 0;
    return result;
}

}  // namespace

task<lock_result> await_broadcast(wait_context& requester, const lock_context& lock, const broadcast& calls,
                                  wait_limit limit, call_reader read) {
    assert(calls.size() == lock.key_count());
    const auto begun = clock::now();
    const bool has_time = begun < limit.end();
    // Count before waiting, because a shared call may have completed before the requester's waker was added.
    auto votes = count_results(lock, calls, read);
    // Wait at least once if a call is pending, because waiting is what gets it written to the socket.
    for (bool is_over = votes.is_complete(); !is_over;) {
        const bool must_not_wait = requester.is_stopped() || is_decided(lock, votes);
        co_await requester.wait_until(must_not_wait ? clock::time_point::min() : limit.next_check(), lock.clients);
        votes = count_results(lock, calls, read);
        is_over = is_decided(lock, votes) || limit.is_over(clock::now()) || requester.is_stopped();
    }
    // A wait that was cut short is no evidence that the server is unresponsive.
    const auto silent_since = has_time && !requester.is_stopped() ? begun : clock::time_point::min();
    if (!is_decided(lock, votes))
        for (std::size_t index = 0; index < calls.size(); ++index)
            if (!calls[index]->is_done()) votes.add(no_reply(lock.client(index), *calls[index], silent_since));
    if (!votes.result() && !votes.failure) votes = count_results(lock, calls, read);  // The last reply just arrived.
    co_return result_from(lock, calls, votes, begun);
}

lock_result send_and_wait(const lock_context& lock, request commands) {
    blocking_context this_thread;
    const call_options options{
        .is_idempotent = true, .retry_until = lock.times.expired_by(clock::now()), .allows_unconfirmed_route = true};
    const broadcast calls{start_call(this_thread, lock, 0, std::move(commands), options)};
    return await_broadcast(this_thread, lock, calls, wait_limit{lock.command_timeout()}).get();
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
