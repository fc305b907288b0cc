#include <tranca/managed/detail/runtime/quorum_driver.hpp>

#include <cassert>

#include <tranca/managed/detail/runtime/driver.hpp>
#include <tranca/managed/detail/runtime/server_check.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

// Waiters renew the rank of a master every few seconds.
constexpr milliseconds rank_ttl = 30s;

// A call_reader for quorum_master::store_fence().
static ownership read_stored(const lock_context&, call& answered) {
    if (const auto failure = answered.failure()) throw *failure;
    return answered.replies().front().is_nil() ? ownership::absent : ownership::ours;
}

// Returns a master's string reply, or an empty string if the call is pending, has failed or returned nil.
static std::string text_of(const std::shared_ptr<call>& sent) {
    if (!sent->is_done() || sent->failure() || sent->replies().front().is_nil()) return {};
    return std::string{sent->replies().front().text()};
}

quorum_driver::quorum_driver(wait_context& requester, const lock_context& lock, fence_proposer* fences,
                             clock::time_point deadline)
    : requester_(requester),
      lock_(lock),
      fences_(fences),
      deadline_(deadline),
      machine_({lock.key_count(), lock.times.ttl(), lock.quorum_timeout, lock.command_timeout(), deadline,
                first_owner_.jitter()},
               clock::now()) {
    for (std::size_t index = 0; index < lock.key_count(); ++index)
        masters_.emplace_back(requester, lock, index, first_owner_);
}

task<std::optional<holding>> quorum_driver::run() {
    std::optional<error> failure;
    try {
        auto result = co_await run_steps();
        if (result) co_return std::move(result);
    } catch (const error& thrown) {
        failure = thrown;
    }
    lock_.queue().set_contended(false);  // The queue of the first master may not be the holder's.
    for (std::size_t index = 0; index < masters_.size(); ++index)
        release(index);
    co_await await_releases(requester_, lock_.clients, releases_of_grants_, deadline_after(lock_.quorum_timeout));
    if (failure && !requester_.is_stopped()) throw *failure;
    co_return std::nullopt;
}

task<std::optional<holding>> quorum_driver::run_steps() {
    auto next = machine_.start(lock_.queue().is_contended());
    while (next.type != quorum_step::kind::busy && !requester_.is_stopped()) {
        try {
            if (next.type == quorum_step::kind::acquired) co_return take_result();
            next = co_await perform(next);
        } catch (const error& failure) {
            next = on_failure(failure);
        }
    }
    co_return std::nullopt;
}

task<quorum_step> quorum_driver::perform(const quorum_step& next) {
    for (const auto index : next.release)
        release(index);
    switch (next.type) {
    case quorum_step::kind::try_all: return try_all(next.is_plain);
    case quorum_step::kind::collect_votes: return collect_votes();
    case quorum_step::kind::rank_masters: return rank_masters();
    case quorum_step::kind::wait_in_queue: return wait_in_queue(next.master, next.until);
    case quorum_step::kind::await_notification: return await_notification(next.until);
    case quorum_step::kind::raise_fence: return raise_fence();
    default: assert(next.type == quorum_step::kind::pause); return pause(next.until);
    }
}

task<quorum_step> quorum_driver::try_all(bool is_plain) {
    co_await check_permissions();
    attempt_start_ = lease_now();
    fence_ = fences_ != nullptr ? fences_->next(std::chrono::system_clock::now(), clock::now()) : 0;
    for (auto& master : masters_)
        master.send_attempt(is_plain, machine_.is_first_in_line(), fence_);
    const auto calls = attempts();
    const auto outcome = co_await await_broadcast(requester_, lock_, calls, wait_limit{reply_timeout()}, read_vote);
    co_return machine_.on_attempt(outcome.failure, votes(), clock::now());
}

task<quorum_step> quorum_driver::collect_votes() {
    lock_.queue().keep_turn();
    const auto calls = attempts();
    co_await await_each(calls);
    std::ranges::for_each(masters_, &quorum_master::subscribe_if_busy);
    co_return machine_.on_all_votes(votes(), clock::now());
}

// Clients may spell the addresses differently, so they order the masters by a random rank that each master stores.
task<quorum_step> quorum_driver::rank_masters() {
    const auto calls = start_broadcast(requester_, lock_, {}, [name = lock_.name().bytes()](std::size_t) {
        return scripts::quorum_rank.call({name, helper_key(name, "rank")}, token::generate(), rank_ttl);
    });
    co_await await_each(calls);
    std::vector<std::string> ranks;
    std::ranges::transform(calls, std::back_inserter(ranks), text_of);
    co_return machine_.on_ranks(ranks, votes(), clock::now());
}

task<quorum_step> quorum_driver::wait_in_queue(std::size_t index, clock::time_point until) {
    const auto result = co_await masters_[index].wait_in_queue(until, reply_timeout());
    co_return machine_.on_queue_result(result, clock::now());
}

task<quorum_step> quorum_driver::await_notification(clock::time_point until) {
    while (std::ranges::none_of(masters_, &quorum_master::is_notified) && clock::now() < until &&
           !requester_.is_stopped())
        co_await requester_.wait_until(until, lock_.clients);
    co_return machine_.on_wake(std::ranges::any_of(masters_, &quorum_master::is_notified), clock::now());
}

task<quorum_step> quorum_driver::pause(clock::time_point until) {
    co_await sleep_until(requester_, until);
    co_return machine_.on_wake(false, clock::now());
}

// Reads the next free ID of a majority, and then stores a larger one.
task<quorum_step> quorum_driver::raise_fence() {
    assert(fences_ != nullptr);
    const auto sent_at = clock::now();
    const auto next_ids = co_await store_on_majority("*");
    for (const auto& sent : next_ids)
        if (const auto id = text_of(sent); !id.empty()) fence_ = std::max(fence_, fence_after(id));
    // Backdating puts our next proposal ahead. Otherwise clients that alternate would reject each other's proposals.
    fences_->learn(fence_, sent_at - 2 * (clock::now() - sent_at));
    co_await store_on_majority(id_of(fence_));
    co_return quorum_step{quorum_step::kind::acquired};
}

quorum_step quorum_driver::on_failure(const error& failure) {
    std::ranges::for_each(masters_, &quorum_master::on_failure);
    if (machine_.failures() == 0) has_reported_outage_ = false;
    const auto now = clock::now();
    auto next = machine_.on_failure(failure, lock_.was_reached(), now);
    // Release before reporting the outage, because the event handler may be slow.
    for (const auto index : std::exchange(next.release, {}))
        release(index);
    if (next.until > now && !requester_.is_stopped()) report_outage(lock_, failure, deadline_, has_reported_outage_);
    return next;
}

holding quorum_driver::take_result() {
    lock_.times.require_in_time(attempt_start_, lease_now());
    if (machine_.has_missed_notification(clock::now()))
        std::ranges::for_each(masters_, &quorum_master::test_subscription);
    holding result{.keys = {}, .lease_start = attempt_start_};
    for (auto& master : masters_)
        master.move_into(result, fence_);
    lock_.queue().set_contended(machine_.is_first_in_line());
    return result;
}

// A failed acquisition waits only for the masters that had granted the lock, because the others may be unresponsive.
void quorum_driver::release(std::size_t index) {
    const bool has_granted = masters_[index].vote().type == quorum_vote::kind::granted;
    auto sent = masters_[index].release_and_replace_token();
    std::erase_if(releases_of_grants_, std::mem_fn(&call::is_done));
    if (sent && has_granted) releases_of_grants_.push_back(std::move(sent));
}

// Throws unless the ACL user may release and renew on a majority of the masters.
task<void> quorum_driver::check_permissions() {
    std::size_t passed = 0;
    for (std::size_t index = 0; index < masters_.size(); ++index)
        if (is_server_checked(lock_, index)) ++passed;
    const bool has_majority = passed >= lock_.keys_needed();

    // Without a majority, all masters are checked again, so that an error counts only those that reply now.
    broadcast checks;
    for (std::size_t index = 0; index < masters_.size(); ++index) {
        if (has_majority && is_server_checked(lock_, index)) continue;
        checks.push_back(lock_.client(index).checks().start(lock_, index));
        checks.back()->add_waker(requester_.get_waker());
    }
    if (has_majority) co_return;
    co_await await_connections(checks);

    // The check makes the masters compile the scripts, so it gets more time. A wait without a deadline gives up on
    // masters that have never replied, so it allows them as long as a mutex would.
    auto timeout = 2 * reply_timeout();
    if (deadline_ == clock::time_point::max()) timeout = std::max(timeout, lock_.command_timeout());
    const auto outcome = co_await await_broadcast(requester_, lock_, checks, wait_limit{timeout}, read_server_check);
    if (outcome.failure) throw not_in_doubt(*outcome.failure);
}

static milliseconds longest_connect_timeout(const lock_context& lock) {
    milliseconds longest{0};
    for (const auto& client : lock.clients)
        longest = std::max<milliseconds>(longest, client->where().connect_timeout);
    return longest;
}

static bool awaits_connection(const std::shared_ptr<call>& sent) { return !sent->was_written() && !sent->is_done(); }

// Waits until a majority of the calls is written or none is waiting for a connection, so that connecting does not count
// against the short reply timeout. A wait without a deadline also allows for connect_timeout, because it gives up on
// masters that it has never reached.
task<void> quorum_driver::await_connections(const broadcast& calls) {
    auto timeout = lock_.command_timeout();
    if (deadline_ == clock::time_point::max()) timeout += longest_connect_timeout(lock_);
    const auto until = std::min(wait_limit::of_acquire(lock_, deadline_).connect_by(), deadline_after(timeout));
    while (std::cmp_less(std::ranges::count_if(calls, &call::was_written), lock_.keys_needed()) &&
           std::ranges::any_of(calls, awaits_connection) && clock::now() < until && !requester_.is_stopped())
        co_await requester_.wait_until(std::min(until, deadline_after(20ms)), lock_.clients);
}

// Waits for the replies of all masters that are not known to be unresponsive.
task<void> quorum_driver::await_each(const broadcast& calls) {
    const auto begun = clock::now();
    wait_limit limit{reply_timeout()};
    for (std::size_t index = 0; index < calls.size(); ++index) {
        auto& client = lock_.client(index);
        if (!client.is_unresponsive()) co_await await_call(requester_, lock_.clients, *calls[index], limit);
        if (!calls[index]->is_done()) client.transport().record_timeout(begun);
    }
}

// Throws unless a majority has stored the ID.
task<broadcast> quorum_driver::store_on_majority(std::string id) {
    auto calls =
        start_broadcast(requester_, lock_, {}, [&](std::size_t index) { return masters_[index].store_fence(id); });
    const auto outcome = co_await await_broadcast(requester_, lock_, calls, wait_limit{reply_timeout()}, read_stored);
    if (outcome.failure) throw *outcome.failure;
    if (outcome.value == ownership::foreign)
        throw error(errc::wrong_type, "the key of its fencing tokens is not a stream");
    if (outcome.value == ownership::absent)
        throw error(errc::try_again, "the lock was gone before its fencing token was stored");
    co_return calls;
}

broadcast quorum_driver::attempts() const {
    broadcast calls;
    std::ranges::transform(masters_, std::back_inserter(calls), &quorum_master::attempt);
    return calls;
}

std::vector<quorum_vote> quorum_driver::votes() const {
    std::vector<quorum_vote> result;
    std::ranges::transform(masters_, std::back_inserter(result), &quorum_master::vote);
    return result;
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
