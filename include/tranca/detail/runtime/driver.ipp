// Performs an acquisition: sends its requests, and passes the replies to it. A link does the I/O.

#include <tranca/detail/runtime/io_loop.hpp>
#include <tranca/detail/runtime/lock.hpp>

namespace tranca::detail {

// Empty: the caller was stopped while it slept on the server. Throws error.
using received_replies = task<std::optional<std::vector<reply>>>;

// The connection of one acquisition.
class server_link {
public:
    server_link(caller& requester, const lock_context& lock, const std::shared_ptr<connection_pool>& pool)
        : requester_(requester), lock_(lock), pool_(pool) {}
    virtual ~server_link() = default;

    // Finds a connection for the next requests. `is_exclusive`: no other caller may use it meanwhile.
    virtual const endpoint& connect(connection_choice over, bool is_exclusive, const routing& route) = 0;

    // A stop request ends the wait for the reply with the index `stoppable_reply`. Empty: stop requests are ignored.
    virtual received_replies send(const request& commands, clock::time_point until,
                                  std::optional<std::size_t> stoppable_reply) = 0;

    virtual std::optional<connection::identity>& id() noexcept { return id_; }

    // Lets others use the connection. False: it may still carry a request, and is closed.
    virtual bool leave() noexcept = 0;

protected:
    caller& requester_;
    const lock_context& lock_;
    const std::shared_ptr<connection_pool>& pool_;  // one of lock_.servers
    std::optional<connection::identity> id_;
};

// Borrows a connection from the pool, and blocks the caller's thread.
class thread_link final : public server_link {
public:
    using server_link::server_link;

    const endpoint& connect(connection_choice over, bool, const routing& route) override {
        // After a failover the connection may still lead to the old master.
        if (connection_ && pool_->fails_over() && !pool_->can_reuse(**connection_, lock_.name().bytes(), route.until)) {
            if (over == connection_choice::current_or_fail)
                throw error(errc::connection_lost,
                            "the master may have changed before the replicas acknowledged the lock", effect::in_doubt);
            connection_.reset();
        }
        if (!connection_) connection_.emplace(pool_->borrow(lock_.name().bytes(), route));
        return (*connection_)->where();
    }

    received_replies send(const request& commands, clock::time_point until,
                          std::optional<std::size_t> stoppable_reply) override {
        auto& redis = **connection_;
        redis.send(commands, until);
        if (stoppable_reply && !stop_) stop_.emplace(requester_.stop(), lock_.pool().closing());
        std::vector<reply> replies;
        replies.reserve(commands.size());
        while (replies.size() < commands.size()) {
            const bool sleeps = replies.size() == stoppable_reply;
            if (auto woken = sleeps ? redis.try_receive(until, &*stop_) : std::nullopt)
                replies.push_back(std::move(*woken));
            else if (sleeps && stop_->raised()) co_return std::nullopt;
            else replies.push_back(redis.receive(until));
        }
        co_return replies;
    }

    std::optional<connection::identity>& id() noexcept override { return connection_ ? (*connection_)->id() : id_; }

    bool leave() noexcept override {
        const bool is_free = !connection_ || ((*connection_)->usable() && (*connection_)->awaited() == 0);
        if (!is_free) (*connection_)->retire();
        connection_.reset();
        return is_free;
    }

private:
    std::optional<connection_pool::borrowed> connection_;
    std::optional<interrupt> stop_;
};

// Suspends a coroutine on the I/O thread. Most requests go over the connection that all callers share. BLPOP and WAIT would block
// it, so an acquisition that sends them opens a session, which has its own connection.
class io_link final : public server_link {
public:
    using server_link::server_link;
    ~io_link() override { leave(); }

    const endpoint& connect(connection_choice over, bool is_exclusive, const routing& route) override {
        if (session_ == 0 && is_exclusive) session_ = lock_.pool().io().new_session();
        needs_open_connection_ = over == connection_choice::current_or_fail;
        ask_ = route.ask;
        return server_ = pool_->server(lock_.name().bytes());
    }

    received_replies send(const request& commands, clock::time_point until,
                          std::optional<std::size_t> stoppable_reply) override {
        const auto is_stopped = [&] { return stoppable_reply && requester_.is_stopped(); };
        if (is_stopped()) co_return std::nullopt;
        const auto found = std::make_shared<std::optional<call_result>>();
        lock_.pool().io().submit({.server = pool_,
                                  .slot_key = std::string{lock_.name().bytes()},
                                  .commands = commands,
                                  .until = until,
                                  .on_result =
                                      [found, to = requester_.get_waker()](call_result result) {
                                          *found = std::move(result);
                                          to->wake();
                                      },
                                  .session = session_,
                                  .needs_open_connection = needs_open_connection_,
                                  .may_resend = false,
                                  .route = {.ask = ask_}});
        while (!*found && !is_stopped())
            co_await requester_.wait_until(clock::time_point::max());
        if (!*found) co_return std::nullopt;
        if (const auto* const failure = std::get_if<error>(&**found)) {
            may_still_run_ = may_still_run_ || failure->in_doubt();
            throw *failure;
        }
        co_return std::get<std::vector<reply>>(std::move(**found));
    }

    bool leave() noexcept override {
        id_.reset();
        const bool may_still_run = std::exchange(may_still_run_, false);
        return session_ == 0 || (lock_.pool().io().end_session(std::exchange(session_, 0)) && !may_still_run);
    }

private:
    std::uint64_t session_ = 0;  // 0: none
    endpoint server_;
    std::optional<endpoint::address> ask_;
    bool needs_open_connection_ = false;
    bool may_still_run_ = false;  // a request whose reply was lost
};

static std::unique_ptr<server_link> link_for(caller& requester, const lock_context& lock, std::size_t server) {
    if (requester.is_thread()) return std::make_unique<thread_link>(requester, lock, lock.servers[server]);
    return std::make_unique<io_link>(requester, lock, lock.servers[server]);
}

task<bool> sleep_until_release(caller& requester, const lock_context& lock, std::size_t server,
                               clock::time_point until) {
    const auto link = link_for(requester, lock, server);
    const auto reply_by = std::min(until, deadline_after(milliseconds{300}));
    try {
        link->connect(connection_choice::current, true, {.until = reply_by});
        const request read_ttl{"PTTL", lock.name()};
        const auto replies = co_await link->send(read_ttl, reply_by, 0);
        const milliseconds ttl{replies ? replies->front().integer() : 0};  // -1: it never expires; -2: it is free
        auto time = std::chrono::floor<milliseconds>(until - clock::now()) - 2 * server_timer_precision;
        if (ttl != milliseconds{-1}) time = std::min(time, ttl - server_timer_precision);
        const auto sleep = sleep_on(helper_key(lock.name().bytes(), "wake"), time);
        if (time > milliseconds::zero()) co_await link->send(sleep, until, 0);
    } catch (const error&) {
        co_return false;  // a quorum tolerates the failure of one server
    }
    if (requester.is_stopped())
        release_later(lock, token::generate());  // passes on a wake-up that it may have received
    co_return true;
}

// Reads the reply to CLIENT INFO: "id=7 addr=10.0.0.1:50412 ...".
static connection::identity read_identity(const reply_view& info) {
    connection::identity found;
    for (auto rest = info.what() == reply_view::kind::text ? info.text() : ""; !rest.empty();) {
        auto value = take_item(rest, " \n");
        const auto name = take_item(value, "=");
        if (name == "id") found.number = whole_number<std::int64_t>(value).value_or(0);
        if (name == "addr") found.address = value;
    }
    return found;
}

// Performs the exchanges of one acquisition.
class driver {
public:
    driver(caller& requester, const lock_context& lock) : lock_(lock), link_(link_for(requester, lock, 0)) {}

    // Returns what the acquisition wants next.
    task<action> perform(acquisition& machine, const exchange& what) {
        action next = ended{};
        try {
            const auto replies = co_await send(machine, what);
            if (!replies) co_return machine.on_cancel(clock::now());
            next = machine.on_replies(*replies, clock::now());
        } catch (const error& failure) {
            route_ = {};  // the node that ASK named may be gone
            next = machine.on_failure(failure, clock::now());
        }
        if (machine.was_woken_spuriously()) lock_.pool().report(event::kind::spurious_wakeup, lock_.name());
        if (lock_.queues && machine.is_refused()) lock_.queue().on_refusal();
        else if (lock_.queues && machine.last_failure()) lock_.queue().on_failure(*machine.last_failure());
        // After a pause the slot map decides again, unless the last reply was a redirect.
        if (std::holds_alternative<pause>(next) && route_.redirects == 0) route_ = {};
        co_return next;
    }

    void leave_connection() {
        const auto id = link_->id();
        if (!link_->leave() && id && id->number != 0)
            kills_.add("CLIENT", "KILL", "ID", id->number, "ADDR", id->address);
    }

private:
    received_replies send(const acquisition& machine, const exchange& what) {
        if (what.over == connection_choice::other) leave_connection();
        route_.until = what.until;
        // Queued callers past their deadline get this attempt's result, so it must not be a cached connect error.
        route_.may_use_cached_error = what.keeps_failing && !(lock_.queues && lock_.queue().has_overdue_waiter());
        const auto& server = link_->connect(what.over, machine.is_asleep() || machine.waits_for_replicas(), route_);
        if (kills_.size() > 0) co_await link_->send(kills_, what.until, {});
        kills_ = {};
        const auto limit = std::min(what.until, lock_.command_deadline());
        if (!has_rights(lock_.pool(), *lock_.commands, server) && !route_.ask) co_await check_rights(server, limit);
        if (machine.is_asleep() && !link_->id()) {
            // The id lets CLIENT KILL drop a request that is still on the connection when the caller is stopped.
            const request client_info{"CLIENT", "INFO"};
            const auto info = co_await link_->send(client_info, limit, 0);  // 0: a stop request ends the wait
            if (!info) co_return std::nullopt;
            link_->id() = read_identity(info->front());
        }
        const auto stoppable_reply = machine.is_asleep() ? std::optional{machine.replies_before_sleep()} : std::nullopt;
        auto replies = co_await link_->send(what.commands, what.until, stoppable_reply);
        if (replies && lock_.pool().is_cluster()) follow_redirect(server, *replies);
        co_return replies;
    }

    task<std::monostate> check_rights(const endpoint& server, clock::time_point until) {
        const auto probe = rights_probe(*lock_.commands);
        try {
            const auto replies = co_await link_->send(probe, until, {});
            read_rights(*replies, lock_.pool(), *lock_.commands, server);
            co_return {};
        } catch (const error& failure) {
            throw not_in_doubt(failure);
        }
    }

    // Follows only the last reply. An earlier redirect may apply to one key alone, such as a wake list that has migrated.
    void follow_redirect(const endpoint& node, const std::vector<reply>& replies) try {
        if (!lock_.pool().follow_redirect(route_, node, replies.back())) route_.redirects = 0;
    } catch (const error& failure) {
        throw failure.in_doubt_if(replies.size() > 1);  // the other commands may have been executed
    }

    const lock_context& lock_;
    std::unique_ptr<server_link> link_;
    routing route_;
    request kills_;  // for connections that may still carry a request
};

task<std::optional<granted>> remote_lock::acquire_with_token(caller& requester, token& owner,
                                                             clock::time_point deadline, bool may_change_token) const {
    const auto& shared = context();
    const acquisition_rules rules{.lease = shared.times,
                                  .command_timeout = shared.pool().where().command_timeout,
                                  .replicas = shared.replicas,
                                  .was_reached = shared.pool().was_reached(),
                                  .is_contended = shared.queues && shared.queue().is_contended(),
                                  .may_change_token = may_change_token};
    acquisition machine{static_cast<const protocol&>(*shared.commands), owner, rules, deadline};
    driver io{requester, shared};
    for (action next = machine.start(clock::now());;) {
        if (auto* const what = std::get_if<exchange>(&next)) {
            next = co_await io.perform(machine, *what);
            if (machine.owner() != owner) release_later(shared, std::exchange(owner, machine.owner()));
        } else if (const auto* const delay = std::get_if<pause>(&next)) {
            io.leave_connection();
            while (clock::now() < delay->until && !requester.is_stopped())
                co_await requester.wait_until(delay->until);
            next = requester.is_stopped() ? machine.on_cancel(clock::now()) : machine.on_timer(clock::now());
        } else if (auto* const held = std::get_if<granted>(&next)) {
            co_return std::move(*held);
        } else if (const auto& failure = std::get<ended>(next).failure) {
            if (failure->in_doubt()) release_later(shared, owner);
            throw *failure;
        } else {
            co_return std::nullopt;
        }
    }
}

acquired_lease remote_lock::acquire(caller& requester, clock::time_point deadline) const {
    auto owner = token::generate();
    try {
        auto acquired = co_await acquire_with_token(requester, owner, deadline, true);
        co_return acquired ? start_lease(owner, std::move(*acquired)) : nullptr;
    } catch (const error& failure) {
        if (!failure.in_doubt() || !requester.is_stopped()) throw;
        co_return nullptr;  // a caller that has stopped gets no error: release_later() cleans up
    } catch (const std::bad_alloc&) {
        release_later(context(), owner);
        throw;
    }
}

}  // namespace tranca::detail
