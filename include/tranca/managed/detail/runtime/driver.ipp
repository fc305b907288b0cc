#include <tranca/managed/detail/runtime/driver.hpp>

#include <tranca/managed/detail/runtime/background_requests.hpp>
#include <tranca/managed/detail/runtime/server_check.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

constexpr int max_ticket_refreshes = 512;  // Requests in flight per client.

void report_outage(const lock_context& lock, const error& failure, clock::time_point deadline, bool& has_reported) {
    if (deadline == clock::time_point::max() && !std::exchange(has_reported, true))
        lock.client().report(event::kind::server_unavailable, lock.name(), failure.what());
}

// With Sentinel or Cluster, a request must go only to the server on which the permissions were checked.
static std::optional<endpoint::address> server_if_replaceable(const lock_context& lock, std::size_t index) {
    const auto& client = lock.client(index);
    if (client.where().servers == endpoint::deployment::single) return std::nullopt;
    return client.address_for(lock.name(index).bytes());
}

// This is not a lambda because GCC warns about lambdas in a coroutine frame.
static void subtract(std::atomic<int>* counter, int amount) noexcept {
    if (amount != 0) *counter -= amount;
}

driver::driver(wait_context& requester, const lock_context& lock, std::size_t index, const token& owner,
               wait_limit& limit, driver_options options)
    : requester_(requester),
      lock_(lock),
      index_(index),
      limit_(limit),
      before_request_(options.before_request),
      place_(options.place),
      machine_(lock.commands_of(index), lock.times, owner, options.uses_fast_path, options.deadline, clock::now()),
      use_(options.use) {
    if (use_ != token_use::own) machine_.keep_token();
}

// This coroutine's frame lives for the whole wait. Large locals are kept in other functions so that waiters stay small.
task<bool> driver::run() {
    std::optional<error> failure;
    try {
        while (is_waiting() && !requester_.is_stopped()) {
            if (is_request_due()) co_await send_request();
            else if (listener_ && listener_->has_notification()) read_notification();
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

// Postpones a ticket refresh while many are in flight, so that a large number of waiters cannot starve other requests.
bool driver::is_request_due() {
    auto& planned = std::get<send_again>(next_);
    if (planned.when == clock::time_point::min()) return true;
    const auto now = clock::now();
    if (now < planned.when) return false;
    if (!planned.is_ticket_refresh || now >= machine_.deadline() ||
        lock_.client(index_).ticket_refreshes() < max_ticket_refreshes)
        return true;
    planned.when =
        std::min(machine_.deadline(), deadline_after(ceil_milliseconds(150ms + 300ms * owner().jitter()), now));
    return false;
}

wait_context::wait driver::sleep() {
    return requester_.wait_until(std::get<send_again>(next_).when, lock_.clients_of(index_));
}

void driver::read_notification() {
    const auto received = listener_->take();
    if (received) next_ = machine_.on_notification(*received, clock::now());
    else std::get<send_again>(next_).when = clock::now();
}

// Sends one request, and waits for its replies.
task<void> driver::send_request() {
    auto& ticket_refreshes = lock_.client(index_).ticket_refreshes();
    const int weight = std::get<send_again>(next_).is_ticket_refresh ? 1 : 0;
    if (weight != 0) ticket_refreshes += weight;
    const scope_exit uncount{std::bind_front(subtract, &ticket_refreshes, weight)};
    try {
        if (!is_server_checked(lock_, index_)) co_await check_server(requester_, lock_, index_, limit_);
    } catch (const error& failure) {
        next_ = on_failure(failure, false);
        co_return;
    }
    if (machine_.uses_fast_path() && !allows_plain_fences(lock_, index_)) machine_.use_script();
    if (before_request_ != nullptr) (*before_request_)();
    offset_ = lease_clock_offset{};  // Samples the clocks before the request is sent.
    const auto now = clock::now();
    const auto channel = machine_.wants_ticket(now) ? listen_for_notifications() : std::string{};
    const call_options options{.expected_server = server_if_replaceable(lock_, index_),
                               .is_retry = machine_.failures() > 1};
    const auto sent = start_call(requester_, lock_, index_, machine_.next_request(channel, now), options);
    // Cancel on every path, because a request that is resent after the release would take the lock again.
    const scope_exit cancel{std::bind_front(&call::cancel, sent.get())};
    const bool is_done = co_await await_call(requester_, lock_.clients_of(index_), *sent, limit_);
    const auto silent_since = requester_.is_stopped() ? clock::time_point::min() : now;
    const auto failure = is_done ? sent->failure() : give_up(lock_.client(index_), *sent, silent_since);
    // If the key has moved to another server, retry immediately, which first checks the permissions there.
    if (!failure) next_ = on_replies(*sent, channel);
    else if (is_redirect(failure->reason()) && !sent->was_written()) next_ = send_again{now};
    else next_ = on_failure(*failure, may_have_run(*sent));
}

// Registers for this owner token's notification, and returns the Pub/Sub channel to store in the ticket.
std::string driver::listen_for_notifications() {
    if (lock_.queues) lock_.queue().keep_turn();
    auto& client = lock_.client(index_);
    auto& subscriptions = client.transport().subscriptions();
    if (!listener_) listener_.emplace(subscriptions, owner(), *requester_.get_waker());
    listener_->take();  // Discards any earlier notification, which the next reply supersedes.
    return subscriptions.channel_of(client.address_for(lock_.name(index_).bytes()));
}

step driver::on_replies(call& answered, std::string_view channel) {
    has_reported_outage_ = false;
    auto next = machine_.on_replies(answered.replies(), answered.sent_at(), clock::now());
    // The lock may have been busy only because this request overtook a release. See net/send_order.hpp.
    if (std::holds_alternative<busy>(next) && answered.has_overtaken()) {
        ++reorder_retries_;
        if (reorder_retries_ <= max_overtakings) return send_again{clock::now()};
    }
    if (std::holds_alternative<token_released>(next)) {
        start_over();
        return send_again{clock::now()};
    }
    auto& subscriptions = lock_.client(index_).transport().subscriptions();
    if (const auto* const waiting = std::get_if<send_again>(&next); waiting != nullptr && waiting->was_busy) {
        was_busy_ = true;
        subscriptions.on_lock_busy(answered.server(), channel, waiting->is_subscription_seen);
    }
    if (place_ != nullptr) place_->on_reply(was_busy_ || std::holds_alternative<busy>(next));
    const auto* const result = std::get_if<granted>(&next);
    if (result != nullptr && result->has_missed_notification && !listener_->has_notification())
        subscriptions.on_notification_missed(answered.server());
    return next;
}

void driver::start_over() {
    listener_.reset();
    repeat_release(lock_, index_, owner(), nullptr);
    machine_.start_over(token::generate());
}

step driver::on_failure(const error& failure, bool may_have_run) {
    if (use_ == token_use::quorum) throw failure;
    if (place_ != nullptr && !requester_.is_stopped()) place_->on_failure(failure);
    const auto now = clock::now();
    auto next = machine_.on_failure(failure, may_have_run, lock_.was_reached(), now);
    const bool pauses = std::get<send_again>(next).when > now;
    if (pauses && !requester_.is_stopped()) report_outage(lock_, failure, machine_.deadline(), has_reported_outage_);
    return next;
}

// Releases the owner token, which withdraws its ticket or frees a lock that was granted in the meantime.
task<void> driver::withdraw() {
    const bool acquire_may_arrive_late = machine_.is_in_doubt() && use_ == token_use::own;
    const std::array release{release_in_background(lock_, index_, owner(), acquire_may_arrive_late)};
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

}  // namespace tranca::inline TRANCA_ABI::managed::detail
