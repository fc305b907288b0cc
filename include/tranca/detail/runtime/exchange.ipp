#include <tranca/detail/runtime/exchange.hpp>

#include <tranca/detail/runtime/io_loop.hpp>

namespace tranca::inline v1::detail {

using namespace std::chrono_literals;

// A caller waits a little longer than the transport, whose error says more and which then replaces the connection.
constexpr milliseconds transport_head_start{10};

// A very short wait still gets this long to connect, as on a new client.
constexpr milliseconds shortest_connect_time{250};

wait_limit wait_limit::after(clock::time_point deadline, milliseconds length) noexcept {
    const auto now = clock::now();
    wait_limit limit{std::max(now, deadline), length, clock::time_point::max()};
    if (deadline > now) limit.connect_deadline_ = deadline;
    return limit;
}

wait_limit wait_limit::of_acquire(const lock_context& lock, clock::time_point deadline) noexcept {
    return after(deadline, lock.command_timeout() + transport_head_start);
}

wait_limit wait_limit::with_connecting(const endpoint& where) noexcept {
    return wait_limit{where.connect_timeout + where.command_timeout + transport_head_start};
}

bool wait_limit::is_over(clock::time_point now) noexcept {
    if (now >= half_ends_at_ && second_half_ > 0ms)
        half_ends_at_ = deadline_after(std::exchange(second_half_, 0ms), now);
    return now >= next_check();
}

clock::time_point wait_limit::connect_by() const noexcept {
    if (connect_deadline_ == clock::time_point::max()) return connect_deadline_;
    return std::max(connect_deadline_, deadline_after(shortest_connect_time));
}

std::shared_ptr<call> start_call(caller& requester, const lock_context& lock, std::size_t index, request&& commands,
                                 const call_options& options) {
    auto& client = lock.client(index);
    auto outgoing = std::make_shared<call>(std::move(commands), options, requester.get_waker());
    outgoing->set_slot(client.slot_of(lock.name(index).bytes()));
    client.transport().send(outgoing);
    return outgoing;
}

// Waits at least once, so that the call is written even if no time is left.
task<bool> await_call(caller& requester, client_list clients, const call& sent, wait_limit& limit) {
    for (auto connect_by = limit.connect_by(); !sent.is_done();) {
        const auto until = requester.is_stopped() ? clock::time_point::min() : std::min(limit.next_check(), connect_by);
        co_await requester.wait_until(until, clients);
        if (sent.is_done()) break;
        const auto now = clock::now();
        if (limit.is_over(now) || requester.is_stopped()) co_return false;
        if (now < connect_by) continue;
        if (!sent.was_written() && clients.front()->transport().is_connecting()) co_return false;
        connect_by = clock::time_point::max();
    }
    co_return true;
}

error no_reply(const client_state& client, const call& sent, clock::time_point begun) {
    auto& network = client.transport();
    network.remember_silence(begun);
    const bool is_in_doubt = sent.is_in_doubt() || (sent.was_written() && !sent.failure());
    // An unfinished call with a final error, such as NOSCRIPT, is being sent again with the text of its script.
    if (const auto earlier = sent.failure(); earlier && (sent.is_done() || !is_final(earlier->reason())))
        return in_doubt_if(*earlier, is_in_doubt);
    if (!is_in_doubt && network.is_connecting())
        return {errc::connect_failed, fmt::format("connecting to {}: not done in time", client.where().printable())};
    return in_doubt_if(error{errc::timeout, "waiting for a reply from " + client.where().printable()}, is_in_doubt);
}

error give_up(const client_state& client, call& sent, clock::time_point begun) {
    sent.cancel();
    return no_reply(client, sent, begun);
}

// A script that fails with a final error may already have written.
bool may_have_run(call& sent) noexcept {
    if (sent.is_in_doubt()) return true;
    if (!sent.is_done()) return sent.was_written();
    return std::ranges::any_of(sent.replies(), [](const reply& received) {
        return !received.is_error() || remedy_for(reason_in(received)) == remedy::give_up;
    });
}

std::shared_ptr<call> run_call(const std::shared_ptr<client_state>& client, request commands, call_options options,
                               wait_limit limit) {
    const auto begun = clock::now();
    thread_caller this_thread;
    options.allows_long_replies = true;
    auto sent = std::make_shared<call>(std::move(commands), options, this_thread.get_waker());
    client->transport().send(sent);
    if (!await_call(this_thread, {&client, 1}, *sent, limit).get()) throw give_up(*client, *sent, begun);
    if (sent->replies().empty()) throw in_doubt_if(*sent->failure(), sent->is_in_doubt());
    return sent;
}

static reply last_reply_of(call& answered) {
    if (const auto failure = answered.failure()) throw in_doubt_if(*failure, answered.is_in_doubt());
    return std::move(answered.replies().back());
}

reply run_idempotent(const std::shared_ptr<client_state>& client, request commands, clock::time_point until) {
    const auto timeout = client->where().command_timeout;
    const call_options options{.slot = client->slot_of(first_key(commands)),
                               .is_idempotent = true,
                               .repeat_until = std::min(until, deadline_after(timeout))};
    const wait_limit limit{timeout + transport_head_start, deadline_after(transport_head_start, until)};
    return last_reply_of(*run_call(client, std::move(commands), options, limit));
}

reply run_on_own_connection(const std::shared_ptr<client_state>& client, request commands) {
    const auto& where = client->where();
    const call_options options{.slot = client->slot_of(first_key(commands)),
                               .is_idempotent = true,
                               .repeat_until = deadline_after(where.command_timeout),
                               .needs_own_connection = true};
    return last_reply_of(*run_call(client, std::move(commands), options, wait_limit::with_connecting(where)));
}

std::shared_ptr<call> send_in_background(const lock_context& lock, std::size_t index,
                                         const std::function<request()>& make_request, bool is_release) noexcept try {
    auto& client = lock.client(index);
    const call_options options{.slot = client.slot_of(lock.name(index).bytes()),
                               .is_idempotent = true,
                               .repeat_until = lock.times.expired_by(clock::now()),
                               .is_release = is_release};
    auto outgoing = std::make_shared<call>(make_request(), options);
    client.transport().send_in_background(outgoing);
    return outgoing;
} catch (const std::exception&) {
    return nullptr;  // the ttl ends the lock
}

std::shared_ptr<call> release_in_background(const lock_context& lock, std::size_t index, const token& owner) noexcept {
    const auto& commands = lock.commands_of(index);
    return send_in_background(
        lock, index, [&] { return commands.release(owner); }, true);
}

static detached run_repeats(std::shared_ptr<caller> requester, lock_context lock, token owner,
                            std::shared_ptr<call> last) {
    for (const auto pause : {250ms, 1'000ms, 4'000ms, 16'000ms}) {
        if (last) last->add_waker(requester->get_waker());
        while (last && !last->is_done() && !requester->is_stopped())
            co_await requester->wait_until(clock::time_point::max(), lock.clients);
        co_await sleep_until(*requester, deadline_after(pause));
        if (requester->is_stopped()) break;
        last = release_in_background(lock, 0, owner);
        if (pause >= lock.times.ttl()) break;
    }
}

void repeat_release(const lock_context& lock, std::size_t index, const token& owner,
                    std::shared_ptr<call> first) noexcept try {
    const auto& client = lock.clients_of(index).front();
    const auto requester = std::make_shared<io_caller>(*client, std::stop_token{}, client->closing());
    const lock_context one_key{{client}, {lock.commands[lock.is_quorum() ? 0 : index]}, lock.times};
    requester->start(run_repeats(requester, one_key, owner, std::move(first)));
} catch (const std::exception&) {
    // No memory: the ttl ends the lock.
}

task<bool> await_releases(caller& requester, client_list clients, std::span<const std::shared_ptr<call>> releases,
                          clock::time_point until) {
    until = std::min(until, deadline_after(250ms));
    bool are_confirmed = true;
    for (const auto& release : releases) {
        if (release) release->add_waker(requester.get_waker());
        while (release && !release->is_done() && clock::now() < until)
            co_await requester.wait_until(until, clients);
        are_confirmed =
            are_confirmed && release && release->is_done() && !release->failure() && !release->is_in_doubt();
    }
    co_return are_confirmed;
}

void tally::add(std::int64_t result) noexcept {
    refusal = std::min(refusal, result);
    ++(result == 1 ? done : refused);
}

void tally::add(const error& reason) noexcept {
    if (reason.reason() == errc::wrong_type) return add(-1);  // for a holder the same as another owner
    ++failed;
    const bool is_permanent = is_final(reason.reason());
    if (is_permanent) ++failed_permanently;
    else if (failure && may_be_stale(failure->reason())) return;  // keep it: it allows a retry at once
    const bool rules_out_success = failed_permanently > keys - needed;
    if (!failure || is_permanent == rules_out_success) failure = reason;
}

bool tally::is_hopeless() const noexcept {
    const auto pending = keys - done - refused - failed;
    return done + pending < needed && refused + pending <= keys - needed;
}

std::optional<std::int64_t> tally::result() const noexcept {
    if (done >= needed) return 1;
    return refused > keys - needed ? std::optional{refusal} : std::nullopt;
}

std::int64_t read_result(const lock_context&, call& answered) {
    if (const auto failure = answered.failure()) throw *failure;
    return result_of(answered.replies().front());
}

namespace {

tally count_results(const lock_context& lock, const broadcast& calls, call_reader read) {
    tally votes{.keys = calls.size(), .needed = lock.keys_needed()};
    for (const auto& sent : calls) {
        if (!sent) votes.add(1);
        if (!sent || !sent->is_done()) continue;
        try {
            if (sent->replies().empty()) {
                votes.add(*sent->failure());
                continue;
            }
            const auto result = read(lock, *sent);
            votes.add(result);
            if (result == 1) votes.first_sent = std::min(votes.first_sent.value_or(sent->sent_at()), sent->sent_at());
        } catch (const error& failure) {
            votes.add(failure);
        }
    }
    return votes;
}

bool is_decided(const lock_context& lock, const tally& votes) {
    return votes.is_complete() || (lock.is_quorum() && (votes.result() || votes.is_hopeless()));
}

lock_result result_from(const lock_context& lock, const broadcast& calls, const tally& votes, clock::time_point begun) {
    lock_result result{.value = votes.result().value_or(0), .sent = votes.first_sent.value_or(begun)};
    result.was_in_doubt = std::ranges::any_of(
        calls, [&](const auto& sent) { return sent && (sent->is_done() || !votes.result()) && sent->is_in_doubt(); });
    if (votes.result()) return result;
    result.failure = in_doubt_if(*votes.failure, result.was_in_doubt);
    if (lock.is_quorum()) {
        const auto text =
            fmt::format("{} of {} servers replied; {}", votes.done + votes.refused, votes.keys, votes.failure->text());
        result.failure = in_doubt_if(error{votes.failure->reason(), text}, result.was_in_doubt);
    }
    result.was_in_doubt = result.was_in_doubt || votes.done > 0;
    return result;
}

}  // namespace

task<lock_result> await_broadcast(caller& requester, const lock_context& lock, const broadcast& calls, wait_limit limit,
                                  call_reader read) {
    const auto begun = clock::now();
    const bool has_time = begun < limit.end();
    // Looks at the calls first, since a shared one may have been done before the requester's waker was added.
    auto votes = count_results(lock, calls, read);
    // Waits at least once for a pending call, so that it is written.
    for (bool is_over = votes.is_complete(); !is_over;) {
        const bool must_not_wait = requester.is_stopped() || is_decided(lock, votes);
        co_await requester.wait_until(must_not_wait ? clock::time_point::min() : limit.next_check(), lock.clients);
        votes = count_results(lock, calls, read);
        is_over = is_decided(lock, votes) || limit.is_over(clock::now()) || requester.is_stopped();
    }
    // A caller that has not waited for its whole time has learnt nothing about silence.
    const auto silent_since = has_time && !requester.is_stopped() ? begun : clock::time_point::min();
    if (!is_decided(lock, votes))
        for (std::size_t index = 0; index < calls.size(); ++index)
            if (calls[index] && !calls[index]->is_done())
                votes.add(no_reply(lock.client(index), *calls[index], silent_since));
    if (!votes.result() && !votes.failure) votes = count_results(lock, calls, read);  // the last reply has just come
    co_return result_from(lock, calls, votes, begun);
}

}  // namespace tranca::inline v1::detail
