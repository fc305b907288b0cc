#include <tranca/detail/runtime/channel.hpp>

#include <tranca/detail/protocol/script.hpp>

namespace tranca::detail {

namespace {

using namespace std::chrono_literals;

// Limits the bytes in flight to one server, so that a write never waits for socket buffer space.
constexpr std::size_t max_pending_bytes = 64 * 1'024;
constexpr std::size_t max_waiting = 10'000;  // while a server is down; the oldest fail first

// Threads that connect for sessions. Many callers may want a connection of their own at the same time.
constexpr int max_connecting = 16;

submission take_first(std::deque<submission>& queue) {
    auto first = std::move(queue.front());
    queue.pop_front();
    return first;
}

}  // namespace

std::optional<error> failure_in(const call_result& received) {
    if (const auto* const failure = std::get_if<error>(&received)) return *failure;
    const auto& first = std::get<std::vector<reply>>(received).front();
    if (!first.is_error()) return std::nullopt;
    return error{classify_error_reply(first.text()), std::string{first.text()}};
}

void submission::finish(call_result received) noexcept {
    try {
        if (const auto report = std::exchange(on_result, nullptr)) report(std::move(received));
    } catch (const std::exception&) {
        // The handler failed, as for lack of memory. A caller that waits has a time limit, and the next renewal is due soon.
    }
}

channel::~channel() {
    if (connecting_ && connecting_->thread.joinable()) connecting_->thread.detach();
}

bool channel::end_session() noexcept {
    const bool is_free = sent_.empty();
    const auto pool = target_.pool.lock();
    if (is_free && pool && redis_) pool->give_back(std::move(*redis_));
    redis_.reset();
    sent_.clear();
    waiting_.clear();
    is_closed_to_requests_ = true;
    return is_free;
}

void channel::add(submission&& one) {
    waiting_.push_back(std::move(one));
    if (waiting_.size() <= max_waiting) return;
    take_first(waiting_).finish(error(errc::connect_failed, "too many requests wait for the server"));
}

// Removes the unsent requests that time out by `when`. The caller finishes them, since their handlers may add requests.
std::vector<submission> channel::take_expiring_by(clock::time_point when) {
    const auto has_time = [&](const submission& one) { return one.until > when; };
    if (std::ranges::all_of(waiting_, has_time)) return {};  // std::stable_partition allocates memory
    const auto first = std::stable_partition(waiting_.begin(), waiting_.end(), has_time);
    std::vector taken(std::move_iterator{first}, std::move_iterator{waiting_.end()});
    waiting_.erase(first, waiting_.end());
    return taken;
}

void channel::adopt(connection redis) {
    if (!redis_) redis_ = std::move(redis);
}

void channel::serve(clock::time_point now, std::vector<submission>& to_requeue) {
    if (connecting_ && connecting_->is_over) end_connecting(now);
    const bool is_readable = std::exchange(is_readable_, false);
    if (is_readable && redis_ && sent_.empty()) {
        if (redis_->stale()) redis_.reset();  // the server has closed it
        else is_polled_ = false;              // it sent something that is no reply, such as a TLS ticket
    } else if (is_readable || (redis_ && redis_->has_bytes())) {
        receive(to_requeue);
    }
    expire(now, to_requeue);
    if (!waiting_.empty()) serve_waiting(now, to_requeue);
}

void channel::serve_waiting(clock::time_point now, std::vector<submission>& to_requeue) {
    const auto pool = waiting_.front().server;
    // A failover may have replaced the server.
    const bool is_replaced = redis_ && pool->asks_sentinels() && pool->address_for({}) != address_of(redis_->where());
    // The server refused a request. Await the replies that are due; send the rest over another connection.
    if (redis_ && !redis_->usable() && !is_replaced && !sent_.empty()) return close_to_requests(to_requeue);
    if (redis_ && (!redis_->usable() || is_replaced))
        fail(error(errc::connection_lost, "the connection is no longer usable", effect::in_doubt));
    if (!redis_ && waiting_.front().needs_open_connection)
        return take_first(waiting_).finish(
            error(errc::connection_lost, "the connection over which the lock was acquired is lost", effect::in_doubt));
    if (!redis_ || pool->is_check_due()) connect(now);
    if (has_room()) send(now);
}

// Takes an idle connection, or starts a thread that connects. If already connected, that thread only checks the master.
void channel::connect(clock::time_point now) {
    const auto& first = waiting_.front();
    const bool needs_connection = !redis_;
    if (needs_connection && !target_.sends_asking) redis_ = first.server->take_idle(first.slot_key);
    if ((needs_connection && redis_) || connecting_ || now < retry_at_) return;
    const bool is_limited = target_.session != 0;  // the shared connection carries renewals: it must not wait
    if (is_limited && signals_->connecting_sessions >= max_connecting) {
        retry_at_ = now + 1ms;
        return;
    }
    const auto made = std::make_shared<connect_result>();
    auto connect_or_check = [made, needs_connection, is_limited, signals = signals_, pool = first.server,
                             slot_key = first.slot_key, route = first.route]() mutable {
        try {
            auto lent = pool->borrow(slot_key, route);
            if (needs_connection) made->redis = std::move(lent).take();
        } catch (const error& failure) {
            made->failure = failure;
        } catch (const std::exception&) {
            made->failure = no_memory();
        }
        pool.reset();  // the last owner's destructor joins the I/O thread
        if (is_limited) --signals->connecting_sessions;
        made->is_over = true;
        signals->wake.raise();
    };
    try {
        if (is_limited) ++signals_->connecting_sessions;
        made->thread = start_thread(std::move(connect_or_check));
        connecting_ = made;
    } catch (const std::exception& failure) {  // no thread: other channels must go on
        if (is_limited) --signals_->connecting_sessions;
        connect_failure_.emplace(errc::no_resources, failure.what());
        retry_at_ = now + 20ms;
    }
}

void channel::end_connecting(clock::time_point now) {
    const auto made = std::exchange(connecting_, nullptr);
    made->thread.join();  // it has nothing left to do
    const auto pool = target_.pool.lock();
    if (made->redis && redis_) {
        // An idle connection was found meanwhile, and replies are awaited on it.
        if (pool) pool->give_back(std::move(*made->redis));
    } else if (made->redis) {
        redis_ = std::move(made->redis);
        failures_ = 0;
        if (pool && pool->is_cluster()) target_.node = address_of(redis_->where());  // after a failover
    }
    connect_failure_ = made->failure;
    if (!made->failure || redis_) return;
    retry_at_ = now + retry_delay(made->failure->reason(), failures_++);
    for (auto& one : take_expiring_by(retry_at_))  // the others are tried again
        one.finish(*made->failure);
}

void channel::receive(std::vector<submission>& to_requeue) try {
    while (redis_ && !sent_.empty()) {
        auto received = redis_->try_receive(clock::now());
        if (!received) return;
        auto& first = sent_.front();
        first.replies.push_back(std::move(*received));
        if (first.replies.size() < first.commands.size()) continue;
        first.server->remember_reached();
        const auto size = first.commands.bytes().size();
        const bool must_resend = prepare_resend(first);
        if (must_resend) to_requeue.push_back(std::move(first));
        auto complete = take_first(sent_);
        pending_bytes_ -= size;
        if (!must_resend) complete.finish(std::move(complete.replies));
    }
} catch (const error& failure) {
    fail(failure);  // not in doubt if the server refused the connection
} catch (const std::exception&) {
    fail(no_memory());  // a reply is lost: the next one must not be taken for it
}

// True: the request must be sent again, to another Cluster node or with the text of its script.
bool channel::prepare_resend(submission& one) try {
    const auto failed = std::ranges::find_if(one.replies, &reply::is_error);
    if (failed == one.replies.end()) return false;
    if (needs_new_slot_map(reason_in(*failed))) redis_->retire();  // other nodes may know a new master
    if (!one.may_resend || !one.on_result) return false;
    if (remedy_for(reason_in(*failed)) == remedy::send_script && script::is_evalsha(one.commands))
        one.commands = script::with_text(one.commands);
    else if (!one.server->follow_redirect(one.route, redis_->where(), *failed)) return false;
    one.replies.clear();
    return true;
} catch (const error&) {
    return false;  // too many redirects
}

// Many small writes fill a Unix socket long before max_pending_bytes.
bool channel::has_room() const noexcept {
    if (!redis_ || pending_bytes_ >= max_pending_bytes) return false;
    return sent_.size() < 64 || wait_for_event(redis_->descriptor(), POLLOUT, clock::now());
}

void channel::send(clock::time_point now) try {
    request all;
    for (auto each = waiting_.begin(); each != waiting_.end() && pending_bytes_ < max_pending_bytes;) {
        auto& next = *each;
        if (next.not_before > now) {
            ++each;
            continue;
        }
        all.add_request(next.commands);
        pending_bytes_ += next.commands.bytes().size();
        sent_.push_back(std::move(next));
        each = waiting_.erase(each);
    }
    if (all.size() == 0) return;
    is_polled_ = true;
    constexpr std::size_t bytes_per_millisecond = 10'000;  // a name may be a megabyte long
    redis_->send(all, now + 50ms + milliseconds{all.bytes().size() / bytes_per_millisecond});
} catch (const error& failure) {
    fail(failure.in_doubt_if(true));
} catch (const std::exception&) {
    fail(no_memory());  // some requests count as sent: they must not get the replies to others
}

error channel::no_reply_to(const submission& one, effect outcome) const noexcept {
    try {
        const auto server = redis_ ? redis_->where() : one.server->server(one.slot_key);
        return {errc::timeout, "waiting for a reply from " + server.printable(), outcome};
    } catch (const std::exception&) {
        return no_memory();
    }
}

void channel::expire(clock::time_point now, std::vector<submission>& to_requeue) {
    for (auto& one : take_expiring_by(now))
        one.finish(!redis_ && connect_failure_ ? *connect_failure_ : no_reply_to(one));
    for (auto& one : sent_)
        if (one.on_result && now >= one.until) one.finish(no_reply_to(one, effect::in_doubt));
    if (sent_.empty() || sent_.front().on_result) return;
    // The connection may be dead or only slow. Its other requests keep their deadlines; new ones use another
    // connection.
    if (!is_closed_to_requests_ && !connecting_) close_to_requests(to_requeue);
    const auto& oldest = sent_.front();
    if (now >= oldest.until + oldest.server->where().command_timeout) fail(no_reply_to(oldest, effect::in_doubt));
}

void channel::close_to_requests(std::vector<submission>& to_requeue) {
    is_closed_to_requests_ = true;
    std::ranges::move(waiting_, std::back_inserter(to_requeue));
    waiting_.clear();
}

void channel::fail(const error& failure) {
    if (const auto pool = target_.pool.lock(); pool && redis_) pool->suspect(redis_->where());
    redis_.reset();
    pending_bytes_ = 0;
    while (!sent_.empty())
        take_first(sent_).finish(failure);
}

int channel::awaited_descriptor() const noexcept { return redis_ && is_polled_ ? redis_->descriptor() : -1; }

clock::time_point channel::next_time(clock::time_point now) const {
    auto next = clock::time_point::max();
    const bool can_send = !waiting_.empty() && has_room();
    for (const auto& one : waiting_) {
        next = std::min(next, one.until);
        // Another channel's reply may have led to a request for this one.
        if (can_send) next = std::min(next, std::max(now, one.not_before));
    }
    for (const auto& one : sent_)
        if (one.on_result) next = std::min(next, one.until);
    if (!sent_.empty() && !sent_.front().on_result) next = std::min(next, now + 100ms);
    if (!waiting_.empty() && !redis_ && !connecting_) next = std::min(next, std::max(now, retry_at_));
    return next;
}

}  // namespace tranca::detail
