#include <tranca/managed/detail/net/transport.hpp>

#include <cassert>
#include <utility>

#include <tranca/managed/detail/net/send_order.hpp>
#include <tranca/managed/detail/protocol/protocol.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

using namespace std::chrono_literals;

// Bounds memory use during an outage. Calls beyond this limit fail instead of being retried.
constexpr std::size_t max_delayed_calls = 10'000;

// Each connection attempt needs a thread, so calls beyond this limit per server wait until a dedicated pipeline is
// free.
constexpr std::ptrdiff_t max_connecting = 16;

// Calls that do not block share this many dedicated connections per server, unless max_idle_connections is higher.
constexpr std::size_t min_brief_connections = 16;

// Bounds the discovery rate while a server keeps refusing additional connections.
constexpr milliseconds refresh_delay{400};

// The I/O thread waits this long before reading replies that nobody awaits, as the next caller often reads them first.
constexpr milliseconds unattended_time{20};

static std::size_t hash_of_key(const request& commands) noexcept try {
    return std::hash<std::string_view>{}(first_key(commands));
} catch (const std::bad_alloc&) {
    return 0;
}

transport::transport(endpoint where, const client_options& options, transport_owner& owner)
    : where_(std::move(where)),
      max_idle_connections_(options.max_idle_connections),
      max_idle_time_(options.max_idle_time),
      owner_(owner),
      connector_(std::make_shared<connector>(where_, options.credentials)) {
    if (interrupt_->descriptor() < 0 || waiter_interrupt_.descriptor() < 0)
        throw error(errc::no_resources, "out of file descriptors for the client");
    if (needs_discovery(where_)) router_.emplace(connector_, options, interrupt_, [this] { request_poll(); });
}

void transport::send(std::shared_ptr<call> outgoing) {
    std::unique_lock lock{mutex_};
    inbox_.push(std::move(outgoing));
    const bool must_wake_poller = role_.has_working_poller();
    lock.unlock();
    if (must_wake_poller) interrupt_->raise();
}

void transport::send_in_background(std::shared_ptr<call> outgoing) {
    send(std::move(outgoing));
    owner_.request_poller(poller_needed_at());
}

void transport::record_timeout(clock::time_point waiting_since) noexcept {
    if (replied_at_.load() < waiting_since) failed_at_ = clock::now();
}

bool transport::is_congested(clock::time_point now) const noexcept {
    return has_backlog_ && now - replied_at_.load() < 250ms;
}

void transport::close() noexcept {
    std::unique_lock lock{mutex_};
    is_closed_ = is_close_pending_ = true;
    interrupt_->raise();
    unlock_and_request_poller(lock);
}

void transport::request_poll() noexcept {
    std::unique_lock lock{mutex_};
    is_poll_requested_ = true;
    interrupt_->raise();
    unlock_and_request_poller(lock);
}

bool transport::has_calls_to_deliver(clock::time_point since) noexcept {
    const std::lock_guard lock{mutex_};
    if (is_close_pending_) return true;
    if (!was_reached() && is_connecting()) return false;  // Such a client cannot have any locks to release.
    return (has_calls_ || !inbox_.empty()) && connect_failed_at_.load() < since;
}

// Poller selection.

bool transport::begin_wait() noexcept {
    const auto now = clock::now();
    std::unique_lock lock{mutex_};
    const bool is_poller = role_.begin_wait(std::this_thread::get_id(), now, owner_.renews_leases());
    if (is_poller) take_inbox();
    unlock_and_request_poller(lock);
    return is_poller;
}

void transport::begin_following() noexcept {
    const auto now = clock::now();
    std::unique_lock lock{mutex_};
    role_.begin_following(now);
    unlock_and_request_poller(lock);
}

void transport::end_wait() noexcept {
    const std::lock_guard lock{mutex_};
    role_.end_wait();
}

void transport::begin_sleep() noexcept {
    std::unique_lock lock{mutex_};
    role_.begin_sleep();
    unlock_and_request_poller(lock);
}

bool transport::end_sleep() noexcept {
    const std::lock_guard lock{mutex_};
    role_.end_wait();
    return role_.end_sleep();
}

bool transport::poll_if_needed(clock::time_point now) noexcept {
    const std::lock_guard lock{mutex_};
    if (needed_at() > now) return false;
    if (role_.has_sleeping_poller()) waiter_interrupt_.raise();  // Its poll() would keep closed sockets open.
    take_inbox();
    return role_.take();
}

clock::time_point transport::poller_needed_at() noexcept {
    const std::lock_guard lock{mutex_};
    return needed_at();
}

// This function and the next two require `mutex_` to be locked.
clock::time_point transport::needed_at() const noexcept {
    if (role_.has_working_poller()) return clock::time_point::max();
    if (!inbox_.empty() || is_close_pending_ || is_poll_requested_) return clock::time_point::min();
    if (role_.has_sleeping_poller()) return role_.has_followers() ? clock::time_point::min() : clock::time_point::max();
    return role_.has_followers() && (has_calls_ || subscriber_.has_listeners()) ? clock::time_point::min() : due_at_;
}

void transport::take_inbox() noexcept {
    has_calls_ = has_calls_ || !inbox_.empty();
    unrouted_.append(inbox_);
    this_poll_applies_close_ = is_close_pending_;
    is_poll_requested_ = false;
}

void transport::unlock_and_request_poller(std::unique_lock<std::mutex>& lock) noexcept {
    const auto when = needed_at();
    lock.unlock();
    if (when != clock::time_point::max()) owner_.request_poller(when);
}

// The senders are woken after the role is given up, so that they can become the poller for their next call.
void transport::end_polling() noexcept {
    call_list finished = std::move(finished_);
    const bool has_closed = std::exchange(this_poll_applies_close_, false);
    const bool has_calls = has_unfinished_calls();
    const bool expects_input = (has_calls && awaits_replies()) || (router_ && router_->is_discovering());
    const auto due_at = expects_input ? std::min(next_time(), clock::now() + unattended_time) : next_time();
    std::unique_lock lock{mutex_};
    role_.leave();
    has_calls_ = has_calls;
    due_at_ = due_at;
    if (has_closed) is_close_pending_ = false;
    unlock_and_request_poller(lock);
    while (!finished.empty())
        finished.pop()->finish();
}

bool transport::awaits_replies() const noexcept {
    return !unrouted_.empty() || !std::ranges::all_of(pipelines_, &pipeline::is_idle);
}

bool transport::has_unfinished_calls() const noexcept {
    return !returned_.empty() || !delayed_.empty() || awaits_replies();
}

// Returns when work is due even if no input arrives.
clock::time_point transport::next_time() const noexcept {
    if (!returned_.empty() || !finished_.empty() || this_poll_applies_close_) return clock::time_point::min();
    auto next = std::min(next_retry_, next_idle_check_);
    if (router_) next = std::min(next, router_->next_time());
    for (const auto& target : pipelines_)
        next = std::min(next, target.next_time());
    return next;
}

// Before poll(): routing and writing.

clock::time_point transport::prepare(std::vector<os::poll_entry>& entries) {
    const auto now = clock::now();
    const bool had_calls = has_unfinished_calls();
    if (router_) apply_discovery(now);
    first_entry_ = entries.size();
    entries.push_back({interrupt_->descriptor(), os::readable, 0});
    const auto next_for_subscriber = subscriber_.prepare(now, entries, unrouted_);
    take_due_retries(now);
    close_idle_pipelines(now);
    route_all(now);
    bool is_connecting = !keys_awaiting_route_.empty();
    for (auto& target : pipelines_) {
        const bool was_connected = target.is_connected();
        run_and_collect(target, now, [&] { target.write(now, interrupt_); });
        if (target.is_shared() && target.is_connected() && !was_connected) retire_reserved(target.address());
        entries.push_back(target.poll_entry());
        is_connecting = is_connecting || target.is_connecting();
    }
    plan_idle_check(now);
    is_connecting_ = is_connecting;
    has_backlog_ = std::ranges::any_of(pipelines_, &pipeline::has_backlog);
    // If the last calls were canceled, skip the sleep so that end_polling() tells has_calls_to_deliver() promptly.
    if (had_calls && !has_unfinished_calls()) return clock::time_point::min();
    return std::min(next_for_subscriber, next_time());
}

void transport::take_due_retries(clock::time_point now) noexcept {
    if (now < next_retry_ && !this_poll_applies_close_) return;
    next_retry_ = clock::time_point::max();
    for (call_list all = std::move(delayed_); !all.empty();) {
        const auto when = all.front().retry_at_;
        const bool is_due =
            this_poll_applies_close_ || when <= now + 5ms;  // The slack batches retries into fewer scans.
        (is_due ? returned_ : delayed_).push(all.pop());
        if (!is_due) next_retry_ = std::min(next_retry_, when);
    }
}

void transport::apply_discovery(clock::time_point now) noexcept {
    const auto result = router_->take_result(now);
    if (result.outage) owner_.on_discovery_outage(*result.outage);
    if (result.change && result.change->may_have_lost_data) leave_masters(result.change->former_masters, now);
    if (result.change) owner_.on_topology_change(*result.change);
    if (now < router_->next_time()) return;
    router_->on_timer(is_in_use(now), now);
    if (router_->is_dormant()) subscriber_.unsubscribe_if_unused();
}

// An acquire on an open connection does not wait for discovery, so polling goes on for as long as one may be reused.
bool transport::is_in_use(clock::time_point now) noexcept {
    if (has_unfinished_calls() || subscriber_.has_listeners() || owner_.holds_leases()) return true;
    const bool is_connected = std::ranges::any_of(pipelines_, &pipeline::is_connected);
    return is_connected && now < deadline_after(max_idle_time_, replied_at_.load());
}

static error master_replaced() noexcept try {
    return {errc::connection_lost, "the server is no longer the master"};
} catch (const std::bad_alloc&) {
    return no_memory();
}

// A former master may still have our owner tokens, so its late replies must neither grant nor extend a lease.
void transport::leave_masters(const std::vector<endpoint::address>& former, clock::time_point now) noexcept {
    const auto is_former = [&](const pipeline& target) {
        return std::ranges::find(former, target.address()) != former.end();
    };
    for (auto& target : pipelines_) {
        if (!is_former(target)) continue;
        if (target.runs_user_command()) {
            target.retire();
            continue;
        }
        call_list unwritten;
        target.return_unwritten(unwritten);
        for (auto failed = target.fail_all(master_replaced()); !failed.empty();)
            retry_or_finish_first(failed, now);
        returned_.append(unwritten);
    }
    for (auto& rerouted : returned_)
        rerouted.redirect_.reset();
    std::ranges::replace_if(
        last_route_, [&](const pipeline* last) { return last != nullptr && is_former(*last); }, nullptr);
    pipelines_.remove_if([&](const pipeline& target) { return is_former(target) && target.is_idle(); });
    subscriber_.on_masters_replaced(former, now);
}

void transport::route_all(clock::time_point now) {
    unrouted_.prepend(returned_);
    keys_awaiting_route_.clear();
    for (call_list all = std::move(unrouted_); !all.empty();) {
        auto& outgoing = all.front();
        if (outgoing.is_canceled()) {
            all.pop();
            continue;
        }
        try {
            auto* const target = pipeline_for(outgoing, now);
            if (target != nullptr) add_first(all, *target, now);
            else unrouted_.push(all.pop());
            continue;
        } catch (const error& failure) {
            outgoing.set_failure(failure);
            if (is_server_state(failure.reason()))
                replied_at_ = now;  // This error came from the server, so it is reachable.
            if (!is_redirect(failure.reason())) connect_failed_at_ = failed_at_ = clock::now();
        } catch (const std::bad_alloc&) {
            outgoing.set_failure(no_memory());
        }
        outgoing.replies_.clear();
        outgoing.awaits_route_since_.reset();
        retry_or_finish_first(all, now);
    }
}

void transport::add_first(call_list& from, pipeline& target, clock::time_point now) noexcept {
    // The scan is skipped while the server is down, when thousands of calls may be delayed and none can be overtaken.
    if (target.is_connected()) overtake_delayed_calls(from.front());
    from.front().awaits_route_since_.reset();
    target.add(from, now);
}

// Returns null if the call must wait for discovery, a dedicated pipeline, or an earlier release.
pipeline* transport::pipeline_for(call& outgoing, clock::time_point now) {
    if (lacks_evalsha_ && script::starts_with_evalsha(outgoing.commands_))
        outgoing.commands_ = script::with_text(outgoing.commands_);
    auto* const target = destination_of(outgoing, now);
    const auto& options = outgoing.options_;
    const bool is_routed_by_slot = where_.servers == endpoint::deployment::cluster && !options.node;
    if (target == nullptr || !target->is_shared() || !is_routed_by_slot) return target;

    // The send-order rule for a moved slot. The old node is remembered until it has answered the releases.
    last_route_.resize(cluster_slots);
    auto& last = last_route_[options.slot];
    const bool overtakes_release = last != nullptr && last != target && last->has_release_for(options.slot);
    if (overtakes_release && must_follow_releases(options)) return nullptr;
    if (!overtakes_release) last = target;
    return target;
}

// Returns null if the call must wait for discovery or a dedicated pipeline.
pipeline* transport::destination_of(call& outgoing, clock::time_point now) {
    const auto& options = outgoing.options_;
    if (const auto& redirected = outgoing.redirect_) {
        if (redirected->kind == redirect::kinds::moved) router_->on_moved(*redirected, now);
        return pipeline_to(redirected->to, options);
    }
    if (options.node) return pipeline_to(*options.node, options);
    if (!router_) return pipeline_to(single_server_, options);

    const auto server = route_for(outgoing, now);
    if (!server) return nullptr;
    if (options.expected_server && options.expected_server != server)
        throw error(errc::moved, "its server has been replaced");
    return pipeline_to(*server, options);
}

// The send-order rule during discovery.
bool transport::is_behind_unrouted_call(const call& outgoing) const noexcept {
    if (outgoing.options_.is_urgent || keys_awaiting_route_.empty()) return false;
    return keys_awaiting_route_.contains(hash_of_key(outgoing.commands_));
}

// Returns nothing while the call, or an earlier one for its key, waits for discovery.
std::optional<endpoint::address> transport::route_for(call& outgoing, clock::time_point now) {
    const auto& options = outgoing.options_;
    if (!outgoing.awaits_route_since_) outgoing.awaits_route_since_ = now;
    if (is_behind_unrouted_call(outgoing)) return std::nullopt;
    auto server = router_->known(options.slot);
    const bool is_connected = check_connection_to(server, now);
    const auto decision = router_->decide({.slot = options.slot,
                                           .needs_confirmation = !options.allows_unconfirmed_route,
                                           .since = *outgoing.awaits_route_since_,
                                           .has_connection = is_connected || count_connecting_to(server) > 0,
                                           .max_stale_wait = outgoing.max_stale_wait_},
                                          now);
    outgoing.is_route_unconfirmed_ = decision == route_decision::send_unconfirmed;
    if (decision != route_decision::wait) return server;
    keys_awaiting_route_.insert(hash_of_key(outgoing.commands_));
    return std::nullopt;
}

// Returns whether any connection is still open, which shows that the address still leads to the same server process.
// The shared connection comes first, because checking it rarely needs a system call.
bool transport::check_connection_to(const endpoint::address& server, clock::time_point now) noexcept {
    for (const bool is_dedicated : {false, true}) {
        for (auto& target : pipelines_) {
            if (target.is_dedicated() != is_dedicated || target.address() != server || target.is_retired()) continue;
            target.close_if_stale(now);
            if (target.is_connected()) return true;
        }
    }
    return false;
}

std::ptrdiff_t transport::count_connecting_to(const endpoint::address& server) const noexcept {
    return std::ranges::count_if(
        pipelines_, [&](const pipeline& target) { return target.is_connecting() && target.address() == server; });
}

bool transport::has_room_for_brief_call(const endpoint::address& server) const noexcept {
    const auto running = std::ranges::count_if(
        pipelines_, [&](const pipeline& target) { return target.runs_brief_call() && target.address() == server; });
    return std::cmp_less(running, std::max(min_brief_connections, max_idle_connections_));
}

pipeline* transport::pipeline_to(const endpoint::address& server, const call_options& options) {
    const bool is_dedicated = options.needs_own_connection;
    if (is_dedicated && !options.may_block && !has_room_for_brief_call(server)) {
        if (options.retry_until == clock::time_point::min()) return nullptr;
        const bool is_overdue = clock::now() >= options.retry_until;
        if (is_overdue) throw error(errc::timeout, "waiting for a free connection to " + where_.printable());
        next_retry_ = std::min(next_retry_, options.retry_until);  // A stalled server would not wake the poller.
        return nullptr;
    }
    pipeline* unconnected = nullptr;
    for (auto& target : pipelines_) {
        if (target.is_dedicated() != is_dedicated || target.address() != server) continue;
        if (target.reservation() != options.reservation) continue;
        if (!is_dedicated || (target.is_idle() && target.is_connected())) return &target;
        if (target.is_idle() && unconnected == nullptr) unconnected = &target;
    }
    if (is_dedicated && count_connecting_to(server) >= max_connecting) return nullptr;
    if (unconnected != nullptr) return unconnected;
    const bool has_sentinels = where_.servers == endpoint::deployment::sentinel;
    return &pipelines_.emplace_back(connector_, server, has_sentinels ? server_role::master : server_role::any,
                                    is_dedicated, options.reservation);
}

// Dedicated connections beyond max_idle_connections stay for a second, since another caller may need one soon.
void transport::close_idle_pipelines(clock::time_point now) noexcept {
    std::size_t dedicated = 0;
    for (auto& target : pipelines_) {
        const bool is_counted = target.is_dedicated() && target.is_connected();
        if (is_counted) ++dedicated;
        const bool is_surplus = is_counted && dedicated > max_idle_connections_;
        const auto idle_timeout = is_surplus ? std::min(1'000ms, max_idle_time_) : max_idle_time_;
        target.close_if_idle_since(deadline_after(-idle_timeout, now));
    }
}

// This must run after pipeline::write(), because a connection opened there may become idle without another prepare().
void transport::plan_idle_check(clock::time_point now) noexcept {
    const auto dedicated = std::ranges::count_if(
        pipelines_, [](const pipeline& target) { return target.is_dedicated() && target.is_connected(); });
    next_idle_check_ = std::cmp_greater(dedicated, max_idle_connections_) ? now + 250ms : clock::time_point::max();
}

// After poll(): reading replies, and finishing or retrying calls.

void transport::receive(std::span<const os::poll_entry> entries) noexcept {
    const auto now = clock::now();
    auto entry = entries.begin() + static_cast<std::ptrdiff_t>(first_entry_);
    if (entry->revents != 0) interrupt_->clear();
    ++entry;
    entry += subscriber_.receive({entry, entries.end()});
    for (auto& target : pipelines_) {
        const bool is_readable = (entry->revents & ~os::writable) != 0 && target.is_connected();
        ++entry;
        run_and_collect(target, now, [&] {
            if (is_readable) target.read(now);
            target.require_progress(now);
        });
        if (is_closed_ && target.is_idle()) target.close_if_idle_since(now);
    }
    if (is_closed_) subscriber_.unsubscribe_if_unused();
}

// Runs `work`, and then collects the calls that the pipeline has answered, failed or returned for rerouting.
void transport::run_and_collect(pipeline& target, clock::time_point now, const auto& work) noexcept {
    std::optional<error> failure;
    try {
        work();
    } catch (...) {
        failure = current_error();  // Any exception may have dropped a reply, so the connection must be closed.
    }
    while (!target.answered().empty())
        handle_first_answered(target, now);
    if (failure) on_pipeline_failure(target, *failure, now);
    target.return_if_drained(returned_);
}

void transport::handle_first_answered(pipeline& target, clock::time_point now) noexcept {
    auto& answered = target.answered().front();
    replied_at_.store(now, std::memory_order_relaxed);
    // The send-order rule: an earlier call may have failed while this one was in flight.
    if (target.has_resends()) answered.has_overtaken_ = true;
    if (!answered.has_overtaken_) overtake_delayed_calls(answered);
    try {
        const auto failure = first_error_in(answered.replies_, answered.commands_, target.server(),
                                            answered.options_.has_application_script);
        answered.set_failure(failure);
        if (!failure && answered.is_route_unconfirmed_ && means_not_held(answered.replies_.front())) {
            answered.options_.allows_unconfirmed_route = false;  // The lease may still exist on the real master.
            return returned_.push(target.answered().pop());
        }
        if (!failure && answered.options_.is_release && is_unfinished(answered.replies_.front()))
            returned_.push(std::make_shared<call>(request{answered.commands_}, answered.options_));
        if (!failure) return finished_.push(target.answered().pop());
        lacks_evalsha_ = lacks_evalsha_ || answered.lacks_evalsha();
        const bool must_resend = answered.prepare_resend(where_.servers == endpoint::deployment::cluster);
        if (must_resend) {
            answered.set_failure(std::nullopt);  // A sender that gives up must not see NOSCRIPT as the result.
            return target.hold_for_resend();
        }
        on_error_reply(target, answered, *failure);
    } catch (...) {
        answered.replies_.clear();
        answered.set_failure(current_error());
    }
    answered.redirect_.reset();
    retry_or_finish_first(target.answered(), now);
}

// The send-order rule for delayed retries. Makes those for the same key due now, and marks `later` if there are any.
void transport::overtake_delayed_calls(call& later) noexcept {
    if (delayed_.empty() || !may_be_acquire(later.options_)) return;
    const auto key_hash = hash_of_key(later.commands_);
    for (auto& earlier : delayed_) {
        if (earlier.key_hash_ != key_hash || earlier.is_canceled()) continue;
        earlier.retry_at_ = next_retry_ = clock::time_point::min();
        later.has_overtaken_ = true;
    }
}

void transport::on_error_reply(pipeline& target, call& answered, const error& failure) {
    const auto reason = failure.reason();
    if (is_redirect(reason) && where_.servers == endpoint::deployment::cluster) {
        router_->on_server_failure(target.address(), clock::now());
        const bool have_all_failed = std::ranges::all_of(answered.replies_, &owned_reply::is_error);
        if (have_all_failed)
            answered.set_failure(error{errc::try_again, failure.text() + "; invalid redirect or too many redirects"});
    }
    if (is_redirect(reason) && where_.servers != endpoint::deployment::cluster)
        answered.set_failure(
            error{errc::server, failure.text() + "; this is a Cluster: use redis-cluster:// in the URL"});
    const bool needs_cluster = reason == errc::try_again || reason == errc::cluster_down;
    if (needs_cluster && answered.options_.has_application_script && where_.servers != endpoint::deployment::cluster)
        return answered.set_failure(script_error(failure.text()));
    if (reason == errc::authentication && connector_->has_changing_credentials()) {  // They may have expired.
        answered.set_failure(error{errc::connection_lost, failure.text()});
        target.retire();
    }
    if (router_ && (reason == errc::cluster_down || ends_connection(reason)))
        router_->on_server_failure(target.address(), clock::now());
    if (ends_connection(reason)) {
        target.retire();
        close_idle_dedicated(target.address(), clock::now());
    }
}

void transport::on_pipeline_failure(pipeline& target, const error& failure, clock::time_point now) noexcept {
    const bool has_failed_to_connect = !target.is_connected();
    auto failed = target.fail_all(failure);
    if (failed.empty()) return;                                // The server has closed an idle connection.
    if (is_server_state(failure.reason())) replied_at_ = now;  // This error came from the server.
    failed_at_ = clock::now();
    if (has_failed_to_connect) connect_failed_at_ = failed_at_.load();
    if (failure.reason() != errc::max_clients) close_idle_dedicated(target.address(), now);
    if (router_) {
        // A refused extra connection, or a blocking command that times out, says little about the open connections.
        const bool has_other_connection = check_connection_to(target.address(), now);
        if (!target.is_shared() && has_other_connection) router_->refresh_by(now + refresh_delay);
        else router_->on_server_failure(target.address(), now);
    }
    const bool may_be_replaced = has_failed_to_connect && router_ && may_differ_elsewhere(failure.reason());
    while (!failed.empty()) {
        if (may_be_replaced && !failed.front().was_rerouted_) {
            failed.front().was_rerouted_ = true;
            returned_.push(failed.pop());
        } else {
            retry_or_finish_first(failed, now);
        }
    }
}

// A firewall or failover that broke one connection has most likely broken the idle ones too.
void transport::close_idle_dedicated(const endpoint::address& server, clock::time_point now) noexcept {
    for (auto& target : pipelines_)
        if (target.is_dedicated() && target.is_idle() && target.address() == server) target.close_if_idle_since(now);
}

// Behind a proxy or virtual IP address, a new shared connection may lead to another master than the reserved ones.
void transport::retire_reserved(const endpoint::address& server) noexcept {
    for (auto& target : pipelines_)
        if (target.reservation() != 0 && target.is_connected() && target.address() == server) target.retire();
}

void transport::retry_or_finish_first(call_list& failed, clock::time_point now) noexcept {
    assert(failed.front().failure());
    auto& first = failed.front();
    const auto reason = first.failure()->reason();
    const auto when = first.next_attempt(reason, now);
    if (when == now) return returned_.push(failed.pop());
    if (!when || delayed_.size() >= max_delayed_calls) return finished_.push(failed.pop());
    first.key_hash_ = hash_of_key(first.commands_);
    next_retry_ = std::min(next_retry_, *when);
    delayed_.push(failed.pop());
}

}  // namespace tranca::inline TRANCA_ABI::managed::detail
