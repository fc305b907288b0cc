#include <tranca/detail/runtime/driver.hpp>

#include <tranca/detail/runtime/plain_fences.hpp>
#include <tranca/detail/runtime/rights.hpp>

namespace tranca::detail {

using namespace std::chrono_literals;

constexpr int max_routine_asks = 512;  // in flight, for each client

// Reports once that a wait without a deadline goes on although its server fails.
static void report_outage(const lock_context& lock, const error& failure, clock::time_point deadline,
                          bool& has_reported) {
    if (deadline == clock::time_point::max() && !std::exchange(has_reported, true))
        lock.client().report(event::kind::server_unavailable, lock.name(), failure.what());
}

// With Sentinel and in a Cluster, a request must not go to another server than that whose rights were checked.
static std::optional<endpoint::address> server_if_replaceable(const lock_context& lock, std::size_t index) {
    const auto& client = lock.client(index);
    if (client.where().servers == endpoint::deployment::single) return std::nullopt;
    return client.address_for(lock.name(index).bytes());
}

driver::driver(caller& requester, const lock_context& lock, std::size_t index, const token& owner,
               driver_options options)
    : requester_(requester),
      lock_(lock),
      index_(index),
      machine_(static_cast<const protocol&>(lock.commands_of(index)), lock.times, owner, options.starts_plainly,
               options.deadline, clock::now()),
      is_step_of_quorum_(options.is_step_of_quorum) {}

// The frame of this function exists for as long as a wait lasts. So all that needs memory happens in other functions.
task<bool> driver::run() {
    std::exception_ptr failure;
    try {
        while (is_waiting() && !requester_.is_stopped()) {
            if (is_ask_due()) co_await ask();
            else if (listener_ && listener_->has_notice()) read_notice();
            else co_await sleep();
        }
    } catch (const std::exception&) {
        failure = std::current_exception();
    }
    listener_.reset();
    if (std::holds_alternative<granted>(next_)) co_return true;
    is_release_in_doubt_ = machine_.needs_release() && !is_step_of_quorum_;
    if (is_release_in_doubt_) co_await withdraw();
    if (failure && !requester_.is_stopped()) rethrow(failure);
    co_return false;
}

// Postpones a routine request while many are in flight. So 100,000 waiters cannot crowd out all other requests.
bool driver::is_ask_due() {
    auto& ask = std::get<ask_again>(next_);
    const auto now = clock::now();
    if (now < ask.when) return false;
    if (!ask.is_routine || now >= machine_.deadline() || lock_.client(index_).routine_asks() < max_routine_asks)
        return true;
    ask.when = std::min(machine_.deadline(), deadline_after(ceil_milliseconds(150ms + 300ms * owner().jitter()), now));
    return false;
}

caller::wait driver::sleep() {
    return requester_.wait_until(std::get<ask_again>(next_).when, lock_.clients_of(index_));
}

void driver::read_notice() {
    const auto received = listener_->take();
    if (received) next_ = machine_.on_notice(*received, clock::now());
    else std::get<ask_again>(next_).when = clock::now();
}

// Sends one request, and waits for its replies.
task<void> driver::ask() {
    auto& routine_asks = lock_.client(index_).routine_asks();
    const int weight = std::get<ask_again>(next_).is_routine ? 1 : 0;
    routine_asks += weight;
    const scope_exit uncount{[&routine_asks, weight] { routine_asks -= weight; }};
    const auto limits = limits_for(lock_, machine_.deadline(), machine_.begun());
    const bool lacks_plain_fences = must_use_script();  // starts its check, which is done before that of the rights
    try {
        if (!has_rights(lock_, index_)) co_await require_rights(requester_, lock_, index_, limits);
    } catch (const error& failure) {
        next_ = on_failure(failure, false);
        co_return;
    }
    if (lacks_plain_fences && must_use_script()) machine_.use_script();
    const auto now = clock::now();
    const auto channel = machine_.wants_ticket(now) ? listen_for_notices() : std::string{};
    const call_options options{.expected_server = server_if_replaceable(lock_, index_),
                               .is_retry = machine_.failures() > 1};
    const auto sent = start_call(requester_, lock_, index_, machine_.next_request(channel, now), options);
    const scope_exit cancel{[&] { sent->cancel(); }};  // only the release may be sent for a token that has ended
    const bool is_done = co_await await_call(requester_, lock_.clients_of(index_), *sent, limits);
    const auto silent_since = requester_.is_stopped() ? clock::time_point::min() : now;
    const auto failure = is_done ? sent->failure() : give_up(lock_.client(index_), *sent, silent_since);
    if (!failure) next_ = on_replies(*sent, channel);
    else if (is_redirect(failure->reason()) && !sent->was_written()) next_ = ask_again{now};  // checks the rights there
    else next_ = on_failure(*failure, may_have_run(*sent));
}

bool driver::must_use_script() const { return machine_.wants_plain_fence() && !allows_plain_fences(lock_, index_); }

// Returns the channel for the ticket.
std::string driver::listen_for_notices() {
    auto& client = lock_.client(index_);
    auto& subscriptions = client.transport().subscriptions();
    if (!listener_) listener_.emplace(subscriptions, owner(), *requester_.get_waker());
    listener_->take();  // drops an earlier notice: the reply to the next request says more
    return subscriptions.channel_of(client.address_for(lock_.name(index_).bytes()));
}

step driver::on_replies(call& answered, std::string_view channel) {
    has_reported_outage_ = false;
    auto next = machine_.on_replies(answered.replies(), answered.sent_at(), clock::now());
    // It may have been refused for a lock whose release, by this very client, was still to be sent again.
    if (std::holds_alternative<busy>(next) && answered.has_overtaken() && ++overtakings_ <= max_redirects)
        return ask_again{clock::now()};
    if (const auto* const waiting = std::get_if<ask_again>(&next); waiting != nullptr && waiting->is_refused) {
        was_refused_ = true;
        auto& subscriptions = lock_.client(index_).transport().subscriptions();
        subscriptions.on_lock_refused(answered.server(), channel, waiting->is_subscription_seen);
    }
    return next;
}

step driver::on_failure(const error& failure, bool may_have_run) {
    if (is_step_of_quorum_) throw failure;
    const auto now = clock::now();
    auto next = machine_.on_failure(failure, may_have_run, lock_.was_reached(), now);
    const bool pauses = std::get<ask_again>(next).when > now;
    if (pauses && !requester_.is_stopped()) report_outage(lock_, failure, machine_.deadline(), has_reported_outage_);
    return next;
}

// Releases the token, which also withdraws its ticket.
task<void> driver::withdraw() {
    const std::array release{release_in_background(lock_, index_, owner())};
    const auto until = limits_for(lock_, machine_.deadline(), machine_.begun()).reply;
    const bool is_confirmed = co_await await_releases(requester_, lock_.clients_of(index_), release, until);
    is_release_in_doubt_ = !is_confirmed;
}

void driver::rethrow(const std::exception_ptr& failure) const try {
    std::rethrow_exception(failure);
} catch (const error& thrown) {
    throw thrown.in_doubt_if(machine_.is_in_doubt() || is_release_in_doubt_);
}

task<void> wait_retries::pause_after(caller& requester, const error& failure) {
    if (requester.is_stopped()) co_return;
    is_in_doubt_ = is_in_doubt_ || failure.in_doubt();
    const auto now = clock::now();
    const auto retry_at = policy_.on_failure(failure.reason(), lock_.was_reached(), now);
    if (!retry_at) throw failure.in_doubt_if(is_in_doubt_);
    if (*retry_at > now) report_outage(lock_, failure, policy_.deadline, has_reported_outage_);
    co_await sleep_until(requester, *retry_at);
}

task<void> sleep_until(caller& requester, clock::time_point when) {
    while (!requester.is_stopped() && clock::now() < when)
        co_await requester.wait_until(when);
}

}  // namespace tranca::detail
