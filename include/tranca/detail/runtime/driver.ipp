#include <tranca/detail/runtime/driver.hpp>

#include <tranca/detail/runtime/background_requests.hpp>
#include <tranca/detail/runtime/server_check.hpp>

namespace tranca::inline v2::detail {

using namespace std::chrono_literals;

constexpr int max_routine_asks = 512;  // in flight, for each client

void report_outage(const lock_context& lock, const error& failure, clock::time_point deadline, bool& has_reported) {
    if (deadline == clock::time_point::max() && !std::exchange(has_reported, true))
        lock.client().report(event::kind::server_unavailable, lock.name(), failure.what());
}

// With Sentinel and in a Cluster, a request must not go to another server than that whose rights were checked.
static std::optional<endpoint::address> server_if_replaceable(const lock_context& lock, std::size_t index) {
    const auto& client = lock.client(index);
    if (client.where().servers == endpoint::deployment::single) return std::nullopt;
    return client.address_for(lock.name(index).bytes());
}

// Not a lambda: GCC warns about one in the frame of a coroutine.
static void subtract(std::atomic<int>* counter, int amount) noexcept {
    if (amount != 0) *counter -= amount;
}

driver::driver(wait_context& requester, const lock_context& lock, std::size_t index, const token& owner,
               wait_limit& limit, driver_options options)
    : requester_(requester),
      lock_(lock),
      index_(index),
      limit_(limit),
      before_ask_(options.before_ask),
      machine_(lock.commands_of(index), lock.times, owner, options.starts_plainly, options.deadline, clock::now()),
      use_(options.use) {
    if (use_ != token_use::own) machine_.keep_token();
}

// The frame of this function exists for as long as a wait lasts. So all that needs memory happens in other functions.
task<bool> driver::run() {
    std::optional<error> failure;
    try {
        while (is_waiting() && !requester_.is_stopped()) {
            if (is_ask_due()) co_await ask();
            else if (listener_ && listener_->has_notice()) read_notice();
            else co_await sleep();
        }
    } catch (const error& thrown) {
        failure = thrown;
    } catch (const std::bad_alloc&) {
        failure = no_memory();
    }
    listener_.reset();
    if (std::holds_alternative<granted>(next_)) co_return true;
    is_release_in_doubt_ = machine_.needs_release() && use_ != token_use::quorum;
    if (is_release_in_doubt_) co_await withdraw();
    if (failure && !requester_.is_stopped())
        throw in_doubt_if(*failure, machine_.is_in_doubt() || is_release_in_doubt_);
    co_return false;
}

// Postpones a routine request while many are in flight. So 100,000 waiters cannot crowd out all other requests.
bool driver::is_ask_due() {
    auto& ask = std::get<ask_again>(next_);
    if (ask.when == clock::time_point::min()) return true;
    const auto now = clock::now();
    if (now < ask.when) return false;
    if (!ask.is_routine || now >= machine_.deadline() || lock_.client(index_).routine_asks() < max_routine_asks)
        return true;
    ask.when = std::min(machine_.deadline(), deadline_after(ceil_milliseconds(150ms + 300ms * owner().jitter()), now));
    return false;
}

wait_context::wait driver::sleep() {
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
    if (weight != 0) routine_asks += weight;
    const scope_exit uncount{std::bind_front(subtract, &routine_asks, weight)};
    try {
        if (!is_server_checked(lock_, index_)) co_await check_server(requester_, lock_, index_, limit_);
    } catch (const error& failure) {
        next_ = on_failure(failure, false);
        co_return;
    }
    if (machine_.starts_plainly() && !allows_plain_fences(lock_, index_)) machine_.use_script();
    if (before_ask_ != nullptr) (*before_ask_)();
    offset_ = lease_clock_offset{};  // reads the clocks
    const auto now = clock::now();
    const auto channel = machine_.wants_ticket(now) ? listen_for_notices() : std::string{};
    const call_options options{.expected_server = server_if_replaceable(lock_, index_),
                               .is_retry = machine_.failures() > 1};
    const auto sent = start_call(requester_, lock_, index_, machine_.next_request(channel, now), options);
    const scope_exit cancel{std::bind_front(&call::cancel, sent.get())};  // only the release may follow for this token
    const bool is_done = co_await await_call(requester_, lock_.clients_of(index_), *sent, limit_);
    const auto silent_since = requester_.is_stopped() ? clock::time_point::min() : now;
    const auto failure = is_done ? sent->failure() : give_up(lock_.client(index_), *sent, silent_since);
    if (!failure) next_ = on_replies(*sent, channel);
    else if (is_redirect(failure->reason()) && !sent->was_written()) next_ = ask_again{now};  // checks the rights there
    else next_ = on_failure(*failure, may_have_run(*sent));
}

// Returns the channel for the ticket.
std::string driver::listen_for_notices() {
    if (lock_.queues) lock_.queue().keep_turn();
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
    if (std::holds_alternative<busy>(next) && answered.has_overtaken() && ++overtakings_ <= max_overtakings)
        return ask_again{clock::now()};
    if (std::holds_alternative<token_released>(next)) {
        start_over();
        return ask_again{clock::now()};
    }
    auto& subscriptions = lock_.client(index_).transport().subscriptions();
    if (const auto* const waiting = std::get_if<ask_again>(&next); waiting != nullptr && waiting->is_refused) {
        was_refused_ = true;
        subscriptions.on_lock_refused(answered.server(), channel, waiting->is_subscription_seen);
    }
    const auto* const result = std::get_if<granted>(&next);
    if (result != nullptr && result->has_missed_notice && !listener_->has_notice())
        subscriptions.on_notice_missed(answered.server());
    return next;
}

void driver::start_over() {
    listener_.reset();
    repeat_release(lock_, index_, owner(), nullptr);
    machine_.start_over(token::generate());
}

step driver::on_failure(const error& failure, bool may_have_run) {
    if (use_ == token_use::quorum) throw failure;
    const auto now = clock::now();
    auto next = machine_.on_failure(failure, may_have_run, lock_.was_reached(), now);
    const bool pauses = std::get<ask_again>(next).when > now;
    if (pauses && !requester_.is_stopped()) report_outage(lock_, failure, machine_.deadline(), has_reported_outage_);
    return next;
}

// Releases the token, which also withdraws its ticket.
task<void> driver::withdraw() {
    const std::array release{release_in_background(lock_, index_, owner())};
    if (machine_.is_in_doubt() && use_ == token_use::own) repeat_release(lock_, index_, owner(), release.front());
    const bool is_confirmed = co_await await_releases(requester_, lock_.clients_of(index_), release, limit_.end());
    is_release_in_doubt_ = !is_confirmed;
}

task<void> wait_retries::pause_after(wait_context& requester, const error& failure) {
    if (requester.is_stopped()) co_return;
    is_in_doubt_ = is_in_doubt_ || failure.in_doubt();
    const auto now = clock::now();
    const auto retry_at = policy_.on_failure(failure.reason(), lock_.was_reached(), now);
    if (!retry_at) throw in_doubt_if(failure, is_in_doubt_);
    if (*retry_at > now) report_outage(lock_, failure, policy_.deadline, has_reported_outage_);
    co_await sleep_until(requester, *retry_at);
}

}  // namespace tranca::inline v2::detail
