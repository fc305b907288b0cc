#include <tranca/managed/detail/runtime/round_trip.hpp>

#include <tranca/detail/protocol/command_arguments.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

// Callers wait slightly longer than the transport so that its timeout fires first. The transport has a more specific
// error message, and it also replaces the connection.
constexpr milliseconds transport_head_start{10};

// Even a very short wait gets this long to connect, because otherwise it could never succeed on a new client.
constexpr milliseconds min_connect_time{250};

wait_limit wait_limit::after(clock::time_point deadline, milliseconds length) noexcept {
    const auto now = clock::now();
    wait_limit limit{std::max(now, deadline), length, clock::time_point::max()};
    if (deadline > now) limit.connect_deadline_ = deadline;
    return limit;
}

wait_limit wait_limit::of_acquire(const lock_context& lock, clock::time_point deadline) noexcept {
    return after(deadline, lock.command_timeout() + transport_head_start);
}

static milliseconds timeout_with_connecting(const endpoint& where) noexcept {
    return where.connect_timeout + where.command_timeout + transport_head_start;
}

wait_limit wait_limit::with_connecting(const endpoint& where) noexcept {
    return wait_limit{timeout_with_connecting(where)};
}

bool wait_limit::is_over(clock::time_point now) noexcept {
    if (now >= half_ends_at_ && second_half_ > 0ms)
        half_ends_at_ = deadline_after(std::exchange(second_half_, 0ms), now);
    return now >= next_check();
}

clock::time_point wait_limit::connect_by() const noexcept {
    if (connect_deadline_ == clock::time_point::max()) return connect_deadline_;
    return std::max(connect_deadline_, deadline_after(min_connect_time));
}

std::shared_ptr<call> start_call(wait_context& requester, const lock_context& lock, std::size_t index,
                                 request&& commands, const call_options& options) {
    auto& client = lock.client(index);
    auto outgoing = std::make_shared<call>(std::move(commands), options, requester.get_waker());
    outgoing->set_slot(client.slot_of(lock.name(index).bytes()));
    if (lock.is_quorum()) outgoing->set_max_stale_wait(lock.reply_timeout() / 2);
    client.transport().send(outgoing);
    return outgoing;
}

// Waits at least once, so that the call is written even if no time is left.
task<bool> await_call(wait_context& requester, client_list clients, const call& sent, wait_limit& limit) {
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
    network.record_timeout(begun);
    const bool is_in_doubt = sent.is_in_doubt() || (sent.was_written() && !sent.failure());
    // An unfinished call with a final error, such as NOSCRIPT, is being sent again with the text of its script.
    if (const auto earlier = sent.failure(); earlier && (sent.is_done() || !is_permanent(earlier->reason())))
        return in_doubt_if(*earlier, is_in_doubt);
    if (!sent.was_written() && client.uses_discovery())
        if (const auto cause = network.servers().last_failure()) return {errc::connect_failed, cause->text()};
    if (!is_in_doubt && network.is_connecting())
        return {errc::connect_failed, fmt::format("connecting to {}: timed out", client.where().printable())};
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
    return std::ranges::any_of(sent.replies(), [](const owned_reply& received) {
        if (reason_in(received) == errc::authentication) return false;
        return !received.is_error() || remedy_for(reason_in(received)) == remedy::give_up;
    });
}

bool may_have_acquired(call& sent) noexcept {
    if (!sent.is_done() || sent.replies().empty()) return may_have_run(sent);
    const auto type = sent.replies().front().type();
    return type != reply_view::kind::nil && type != reply_view::kind::array && may_have_run(sent);
}

// Abandoning a request leaves it in doubt, so the timeout starts over whenever the call is written, however long it has
// waited for a connection. That includes the time to connect, because the reply may be a redirect.
static bool await_last_attempt(blocking_context& this_thread, const std::shared_ptr<client_state>& client, call& sent) {
    const auto timeout = timeout_with_connecting(client->where());
    for (;;) {
        const bool is_canceled = sent.cancel_unless_sent_after(deadline_after(-timeout));
        if (is_canceled) return sent.is_done();
        wait_limit limit{time_left_until(deadline_after(timeout, sent.sent_at()))};
        const bool is_done = await_call(this_thread, {&client, 1}, sent, limit).get();
        if (is_done) return true;
    }
}

std::shared_ptr<call> run_call(const std::shared_ptr<client_state>& client, request commands, call_options options,
                               wait_limit limit) {
    const auto begun = clock::now();
    blocking_context this_thread;
    options.allows_long_replies = true;
    auto sent = std::make_shared<call>(std::move(commands), options, this_thread.get_waker());
    client->transport().send(sent);
    bool is_done = await_call(this_thread, {&client, 1}, *sent, limit).get();
    if (!is_done && options.needs_own_connection) is_done = await_last_attempt(this_thread, client, *sent);
    if (!is_done) throw give_up(*client, *sent, begun);
    if (sent->replies().empty()) throw in_doubt_if(*sent->failure(), sent->is_in_doubt());
    return sent;
}

std::shared_ptr<call> run_at_most_once(const std::shared_ptr<client_state>& client, request commands,
                                       script_author author) {
    const auto& where = client->where();
    const auto words = split_commands(commands);
    const bool has_application_script = author == script_author::application && has_script(words);
    const call_options options{.slot = client->slot_of(first_key(commands)),
                               .retry_until = deadline_after(where.command_timeout),
                               .needs_own_connection = true,
                               .may_block = may_block(words.front()),
                               .has_application_script = has_application_script};
    return run_call(client, std::move(commands), options, wait_limit::with_connecting(where));
}

static owned_reply last_reply_of(call& answered) {
    if (const auto failure = answered.failure()) throw in_doubt_if(*failure, answered.is_in_doubt());
    return std::move(answered.replies().back());
}

owned_reply run_idempotent(const std::shared_ptr<client_state>& client, request commands, clock::time_point until) {
    const auto timeout = client->where().command_timeout;
    const call_options options{.slot = client->slot_of(first_key(commands)),
                               .is_idempotent = true,
                               .retry_until = std::min(until, deadline_after(timeout))};
    const wait_limit limit{timeout + transport_head_start, deadline_after(transport_head_start, until)};
    return last_reply_of(*run_call(client, std::move(commands), options, limit));
}

owned_reply run_on_own_connection(const std::shared_ptr<client_state>& client, request commands) {
    const auto& where = client->where();
    const call_options options{.slot = client->slot_of(first_key(commands)),
                               .is_idempotent = true,
                               .retry_until = deadline_after(where.command_timeout),
                               .needs_own_connection = true};
    return last_reply_of(*run_call(client, std::move(commands), options, wait_limit::with_connecting(where)));
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
