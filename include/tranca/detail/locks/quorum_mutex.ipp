// A quorum_mutex is a mutex on each master, of which a holder needs a majority.
//
// A caller tries all masters at once. If it gets no majority, it gives back what it has won, and waits in the queue of
// the first master that refused. All clients use the same order of masters, so their waiters meet in one queue.
// When a waiter gets that master, and every few seconds, it tries all masters again.
//
// A waiter that was handed that master is next. From then on its attempts leave a ticket on each master that refuses.
// So if a quicker caller has taken the other masters, that caller's release hands them all to this waiter.
//
// A release reaches the masters one after another. So a waiter that was just handed a master keeps it briefly.
// It keeps nothing longer: the holder may need a master that has restarted. If several waiters are next and each has a
// minority, all but the owner of the first master give theirs back much sooner. So those masters soon reach that owner.

#include <tranca/quorum_mutex.hpp>

#include <fmt/ranges.h>

#include <tranca/detail/protocol/mutex_protocol.hpp>
#include <tranca/detail/runtime/driver.hpp>
#include <tranca/detail/runtime/lock.hpp>
#include <tranca/detail/runtime/server_check.hpp>

namespace tranca::inline v1 {

namespace {

using namespace detail;
using namespace std::chrono_literals;

// Fences grow without any clock while the masters remember the last one.
constexpr milliseconds quorum_fence_life = 15min;

// Waiters renew the rank of a master every few seconds.
constexpr milliseconds rank_life = 30s;

// A fence whose id is larger than `id`.
std::uint64_t fence_after(std::string_view id) {
    if (const auto fence = fence_of(id); fence != 0) return fence + fences_per_grant;
    // That millisecond has no fence left: use the first one of the next.
    return fence_of(std::string{take_until(id, "-")} + "-0") + grants_per_millisecond * fences_per_grant;
}

// Proposes the next fence of a quorum_mutex: from the time of day, or a larger one if a master has had larger ones.
//
// A client whose clock is ahead raises the fences on the masters. Smaller proposals of other clients then cost two more
// round trips. To avoid them the next time, a client remembers the largest fence and advances it with time. It adds 63
// grants a millisecond instead of 64, so that the time of day catches up. Thread-safe.
class fence_proposer {
public:
    [[nodiscard]] std::uint64_t next() {
        const auto time_of_day = std::chrono::system_clock::now().time_since_epoch() - milliseconds{start_of_2012};
        if (time_of_day < 1s)
            throw error(errc::invalid_argument, "fences need the date, but this machine's clock is not set");
        const std::lock_guard lock{mutex_};
        const auto now = clock::now();
        largest_ += fences_per_grant + fences_in(now - std::exchange(seen_at_, now), grants_per_millisecond - 1);
        return largest_ = std::max(largest_, fences_in(time_of_day, grants_per_millisecond));
    }

    // A master had the fence `seen` at the time `when`.
    void learn(std::uint64_t seen, clock::time_point when) noexcept {
        const std::lock_guard lock{mutex_};
        if (seen <= largest_) return;
        largest_ = seen;
        seen_at_ = when;
    }

private:
    // `rate`: grants in a millisecond.
    static std::uint64_t fences_in(std::chrono::nanoseconds time, std::uint64_t rate) {
        return static_cast<std::uint64_t>(std::max(time, 0ns) / 1us) * rate / 1'000 * fences_per_grant;
    }

    std::mutex mutex_;
    std::uint64_t largest_ = 0;
    clock::time_point seen_at_ = clock::now();
};

// What the acquisitions of one quorum_mutex share, besides their lock_context.
struct quorum_settings {
    bool has_fences;
    mutable fence_proposer fences{};
};

// A call_reader for an attempt. An error of store_fence behind it only means that the master has had a larger fence.
std::int64_t read_vote(const lock_context& lock, call& answered) {
    const auto attempt = std::span{answered.replies()}.first(1);
    if (attempt.front().is_error()) throw *answered.failure();
    return std::holds_alternative<grant>(lock.commands_of().read(attempt)) ? 1 : 0;
}

bool has_stored_fence(call& attempt) { return !attempt.failure() && !attempt.replies().back().is_nil(); }

// A call_reader for store_fence.
std::int64_t read_stored(const lock_context&, call& answered) {
    if (const auto failure = answered.failure()) throw *failure;
    return answered.replies().front().is_nil() ? 0 : 1;
}

// One acquisition. Unless it wins, it releases what the masters may hold for it when it is destroyed.
class quorum_acquisition {
public:
    quorum_acquisition(wait_context& requester, const lock_context& lock, const quorum_settings& settings,
                       clock::time_point deadline)
        : requester_(requester), lock_(lock), settings_(settings), deadline_(deadline) {
        const auto owner = token::generate();
        masters_.reserve(lock.key_count());
        while (masters_.size() < lock.key_count())
            masters_.push_back({owner});
    }
    quorum_acquisition(const quorum_acquisition&) = delete;
    ~quorum_acquisition() {
        for (std::size_t index = 0; index < masters_.size(); ++index)
            release(index);
    }

    // Empty: taken until the deadline, or stopped. Throws error.
    task<std::optional<holding>> run() {
        // A caller that had to wait last time goes to the queue at once. It would overtake the next waiter otherwise.
        bool tries_all = !lock_.queue().is_contended() || clock::now() >= deadline_;
        for (wait_retries retries{lock_, deadline_}; !requester_.is_stopped(); tries_all = true) {
            std::optional<error> failure;
            try {
                co_await check_majority();
                std::optional<holding> result;
                if (tries_all) result = co_await try_all();
                if (!result && has_overtaken_own_release() && ++overtakings_ <= max_redirects) continue;
                if (result || (tries_all && clock::now() >= deadline_)) co_return result;
                retries.on_success();
                if (is_next_) co_await wait_at_all_refusals();
                else co_await wait_at_first_refusal();
            } catch (const error& thrown) {
                failure = thrown;
            }
            if (!failure) continue;
            for (auto& node : masters_)
                node.acquire_may_arrive_late =
                    node.acquire_may_arrive_late || (node.attempt && node.attempt->is_in_doubt());
            release_all();
            if (failure->reason() == errc::timeout) widen_time_limit();
            co_await retries.pause_after(requester_, *failure);
        }
        co_return std::nullopt;
    }

    // Releases all masters. Waits only for those that have granted the lock: others may be silent.
    task<bool> give_up() {
        release_all();
        return await_releases(requester_, lock_.clients, releases_of_grants_, deadline_after(lock_.time_limit));
    }

private:
    struct master {
        token owner;
        std::shared_ptr<call> attempt{};                // of the last try_all()
        std::unique_ptr<notices::listener> listener{};  // for the ticket of an attempt
        std::string channel{};                          // of that ticket
        bool needs_release = false;                     // for an earlier attempt, or for a ticket
        bool acquire_may_arrive_late = false;           // see repeat_release()
    };

    [[nodiscard]] const protocol& commands() const noexcept { return lock_.commands_of(); }
    [[nodiscard]] std::string key_for(std::string_view role) const { return helper_key(lock_.name().bytes(), role); }

    // 1: granted, 0: refused. Empty: the master has failed, or not replied yet.
    [[nodiscard]] std::optional<std::int64_t> vote_of(const master& node) const noexcept try {
        if (!node.attempt || !node.attempt->is_done() || node.attempt->replies().empty()) return std::nullopt;
        return read_vote(lock_, *node.attempt);
    } catch (const std::exception&) {
        return std::nullopt;
    }

    // A master may have refused because this client's own release still awaits its retry.
    [[nodiscard]] bool has_overtaken_own_release() const noexcept {
        return std::ranges::any_of(
            masters_, [this](const master& node) { return vote_of(node) == 0 && node.attempt->has_overtaken(); });
    }

    void end_attempt(master& node) noexcept {
        if (!node.attempt) return;
        node.attempt->cancel();
        if (vote_of(node) != 0 && may_have_run(*node.attempt)) node.needs_release = true;
        node.acquire_may_arrive_late = node.acquire_may_arrive_late || node.attempt->has_lost_reply();
        node.attempt.reset();
    }

    // Returns the release, if one was needed. The token has ended then.
    std::shared_ptr<call> release(std::size_t index) noexcept {
        end_attempt(masters_[index]);
        if (!std::exchange(masters_[index].needs_release, false)) return nullptr;
        auto sent = release_in_background(lock_, index, masters_[index].owner);
        if (std::exchange(masters_[index].acquire_may_arrive_late, false))
            repeat_release(lock_, index, masters_[index].owner, sent);
        return sent;
    }

    // The same for an acquisition that goes on. A late copy of that release must not end a later grant.
    std::shared_ptr<call> release_and_replace_token(std::size_t index) {
        end_attempt(masters_[index]);
        if (!masters_[index].needs_release) return nullptr;
        auto sent = release(index);
        masters_[index].listener.reset();
        masters_[index].owner = token::generate();
        return sent;
    }

    void release_all() {
        std::erase_if(releases_of_grants_, [](const auto& sent) { return sent->is_done(); });
        for (std::size_t index = 0; index < masters_.size(); ++index) {
            const bool has_granted = vote_of(masters_[index]) == 1;
            if (auto sent = release_and_replace_token(index); sent && has_granted)
                releases_of_grants_.push_back(std::move(sent));
        }
    }

    // After a time-out, doubles the limit: the masters may only be far away.
    void widen_time_limit() noexcept {
        const auto longest = std::min(lock_.command_timeout(), lock_.times.ttl() / 4);
        widened_limit_ = std::max(widened_limit_, std::min(2 * widened_limit_, longest));
    }

    // A widened limit ends at the deadline.
    [[nodiscard]] milliseconds time_limit() const {
        const auto time_left = ceil_milliseconds(std::max(deadline_, begun_) - clock::now());
        return std::clamp(time_left, lock_.time_limit, widened_limit_);
    }

    // Returns as soon as a majority has decided, on a stop request, or after the time limit.
    [[nodiscard]] task<lock_result> await_majority(const broadcast& calls, call_reader read) {
        return await_broadcast(requester_, lock_, calls, wait_limit{time_limit()}, read);
    }

    // Throws unless the account may release and renew on a majority of the masters.
    task<void> check_majority() {
        broadcast checks;
        for (std::size_t index = 0; index < masters_.size(); ++index) {
            checks.push_back(nullptr);
            if (is_server_checked(lock_, index)) continue;
            checks[index] = lock_.client(index).checks().start(lock_, index);
            checks[index]->add_waker(requester_.get_waker());
        }
        if (std::cmp_greater_equal(std::ranges::count(checks, nullptr), lock_.keys_needed())) co_return;
        co_await await_connections(checks);
        // The check makes the masters compile the scripts, so it gets more time.
        const auto outcome =
            co_await await_broadcast(requester_, lock_, checks, wait_limit{2 * time_limit()}, read_rights);
        if (outcome.failure) throw not_in_doubt(*outcome.failure);
    }

    // The time limit is for replies. Returns when a majority of the calls is written, or none is left to connect.
    task<void> await_connections(const broadcast& calls) {
        const auto is_written = [](const auto& sent) { return !sent || sent->was_written(); };
        const auto is_connecting = [&](const auto& sent) { return !is_written(sent) && !sent->is_done(); };
        const auto until =
            std::min(wait_limit::of_acquire(lock_, deadline_).connect_by(), deadline_after(lock_.command_timeout()));
        while (std::cmp_less(std::ranges::count_if(calls, is_written), lock_.keys_needed()) &&
               std::ranges::any_of(calls, is_connecting) && clock::now() < until && !requester_.is_stopped())
            co_await requester_.wait_until(std::min(until, deadline_after(20ms)), lock_.clients);
    }

    // Asks all masters at once. Empty: no majority has granted it.
    task<std::optional<holding>> try_all() {
        holding result{.keys = {}, .lease_start = lease_now()};
        auto fence = settings_.has_fences ? settings_.fences.next() : 0;
        const auto attempts = send_attempts(fence);
        const auto outcome = co_await await_majority(attempts, read_vote);
        std::size_t replied = 0, with_fence = 0;
        for (const auto& node : masters_) {
            const auto vote = vote_of(node);
            replied += vote ? 1U : 0U;
            with_fence += vote == 1 && has_stored_fence(*node.attempt) ? 1U : 0U;
        }
        if (outcome.failure && replied < lock_.keys_needed()) throw *outcome.failure;
        if (outcome.failure || outcome.value != 1) co_return std::nullopt;
        if (with_fence < lock_.keys_needed()) fence = co_await raise_fence();
        const auto now = lease_now();
        if (now >= lock_.times.safe_until(result.lease_start)) throw lock_.times.late_grant(now - result.lease_start);
        for (const auto& node : masters_) {
            result.keys.push_back({node.owner, fence});
            if (!node.attempt->is_done()) result.pending_acquires.push_back(node.attempt);
            result.acquire_may_arrive_late = result.acquire_may_arrive_late || node.acquire_may_arrive_late;
        }
        const bool has_queued = !order_.empty();
        if (has_queued && clock::now() - handed_over_at_ > 2 * widened_limit_) test_subscriptions();  // no notice came
        masters_.clear();  // the lease releases them
        lock_.queue().set_contended(is_next_);
        co_return result;
    }

    broadcast send_attempts(std::uint64_t fence) {
        const bool is_plain = std::exchange(is_first_request_, false);
        broadcast attempts;
        attempts.reserve(masters_.size());
        for (auto& node : masters_) {
            end_attempt(node);
            const auto index = attempts.size();
            auto attempt =
                is_plain ? commands().acquire_plainly(node.owner) : commands().acquire(node.owner, ticket_for(index));
            if (fence != 0) attempt.add_request(script::with_text(fence_script(index, id_of(fence))));
            node.attempt = start_call(requester_, lock_, index, std::move(attempt));
            attempts.push_back(node.attempt);
        }
        return attempts;
    }

    // Only the waiter that is next has tickets on all masters. A notice makes it try again, so it needs no stamp.
    [[nodiscard]] std::optional<ticket> ticket_for(std::size_t index) {
        if (!is_next_) return std::nullopt;
        auto& node = masters_[index];
        auto& subscriptions = subscriptions_of(index);
        if (!node.listener)
            node.listener = std::make_unique<notices::listener>(subscriptions, node.owner, *requester_.get_waker());
        node.listener->take();
        node.channel = subscriptions.channel_of(address_of(lock_.client(index).where()));
        node.needs_release = true;
        return ticket{.channel = node.channel};
    }

    [[nodiscard]] request fence_script(std::size_t index, std::string_view id) const {
        return scripts::quorum_store_fence.call({lock_.name().bytes(), key_for("fences")}, masters_[index].owner, id,
                                                quorum_fence_life);
    }

    // Throws unless a majority has stored it.
    task<broadcast> store_on_majority(std::string id) {
        auto calls = start_broadcast(requester_, lock_, {}, [&](std::size_t index) { return fence_script(index, id); });
        const auto outcome = co_await await_majority(calls, read_stored);
        if (outcome.failure) throw *outcome.failure;
        if (outcome.value < 0) throw error(errc::wrong_type, "the key of the fences");
        if (outcome.value == 0) throw error(errc::try_again, "the lock was gone before its fence was stored");
        co_return calls;
    }

    // The masters have had larger fences: asks for the largest, and stores a larger one.
    task<std::uint64_t> raise_fence() {
        const auto sent_at = clock::now();
        const auto next_ids = co_await store_on_majority("*");
        std::uint64_t fence = 0;
        for (const auto& sent : next_ids)
            if (sent->is_done() && !sent->failure() && !sent->replies().front().is_nil())
                fence = std::max(fence, fence_after(sent->replies().front().text()));
        // Backdated, so that our next id is ahead. Otherwise clients that alternate refuse each other's ids.
        settings_.fences.learn(fence, sent_at - 2 * (clock::now() - sent_at));
        co_await store_on_majority(id_of(fence));
        co_return fence;
    }

    // Waits for the replies of all masters that are not known to be silent.
    task<void> await_each(const broadcast& calls) {
        const auto begun = clock::now();
        wait_limit limit{time_limit()};
        for (std::size_t index = 0; index < calls.size(); ++index) {
            auto& client = lock_.client(index);
            if (!client.is_silent()) co_await await_call(requester_, lock_.clients, *calls[index], limit);
            if (!calls[index]->is_done()) client.transport().remember_silence(begun);
        }
    }

    // Finds the masters that answer, in an order on which all clients agree, however they spell the addresses:
    // by a random rank that the first waiter has stored on each.
    task<void> rank_masters() {
        const auto rank = key_for("rank");
        const auto calls = start_broadcast(requester_, lock_, {}, [&](std::size_t) {
            return scripts::quorum_rank.call({lock_.name().bytes(), rank}, token::generate(), rank_life);
        });
        co_await await_each(calls);
        std::map<std::string, std::size_t> by_rank;
        for (std::size_t index = 0; index < calls.size(); ++index)
            if (calls[index]->is_done() && !calls[index]->failure())
                by_rank.emplace(calls[index]->replies().front().text(), index);
        order_.clear();
        for (const auto& [value, index] : by_rank)
            order_.push_back(index);
    }

    // Waits in the queue of the first master that has refused, and gives the others back. Returns when it has that
    // master, or when it is time to try all again.
    task<void> wait_at_first_refusal() {
        is_first_request_ = false;
        co_await rank_masters();
        const auto queue_at = std::ranges::find_if(
            order_, [&](std::size_t index) { return !masters_[index].attempt || vote_of(masters_[index]) == 0; });
        const bool has_queue = queue_at != order_.end();
        for (std::size_t index = 0; index < masters_.size(); ++index)
            if (!has_queue || index != *queue_at) release_and_replace_token(index);
        if (has_queue) {
            const bool has_waited = co_await wait_at(*queue_at);
            if (has_waited) co_return;
        }
        const auto pause = retry_delay(errc::try_again) * (1 + token::generate().jitter());
        co_await sleep_until(requester_, std::min(deadline_, deadline_after(ceil_milliseconds(pause))));
    }

    // When to try all masters again, in case the master with the queue has a stale key.
    [[nodiscard]] clock::time_point next_try() const {
        const auto now = clock::now();
        const auto longest = std::min<clock::duration>(3s, clock::duration{lock_.times.ttl()} / 3);
        return now + std::min<clock::duration>(std::max<clock::duration>(now - begun_, 250ms), longest);
    }

    // False: the master has failed.
    task<bool> wait_at(std::size_t index) {
        auto& node = masters_[index];
        node.needs_release = true;
        const auto until = std::min(deadline_, next_try());
        auto limit = wait_limit::after(until, widened_limit_);
        driver one_master{requester_, lock_, index, node.owner, limit, {.deadline = until, .use = token_use::quorum}};
        try {
            const bool is_granted = co_await one_master.run();
            is_next_ = is_granted && one_master.was_refused();
            if (is_granted) handed_over_at_ = clock::now();
            co_return true;
        } catch (const error& failure) {
            node.acquire_may_arrive_late = node.acquire_may_arrive_late || failure.in_doubt();
            co_return false;
        }
    }

    [[nodiscard]] clock::time_point keeps_masters_until() const {
        const auto first =
            std::ranges::find_if(order_, [&](std::size_t index) { return vote_of(masters_[index]).has_value(); });
        const bool has_first = first != order_.end() && vote_of(masters_[*first]) == 1;
        const clock::duration longest = std::min(2 * widened_limit_, lock_.times.ttl() / 10);
        return handed_over_at_ + (has_first ? longest : longest / 8);
    }

    // For the waiter that is next. Returns when a master has sent a notice, or when it is time to try all again.
    task<void> wait_at_all_refusals() {
        lock_.queue().keep_turn();
        broadcast attempts;
        std::ranges::transform(masters_, std::back_inserter(attempts), &master::attempt);
        co_await await_each(attempts);
        const auto keeps_until = keeps_masters_until();
        auto until = std::min(deadline_, next_try());
        for (std::size_t index = 0; index < masters_.size(); ++index) {
            if (vote_of(masters_[index]) == 0) {
                const auto& node = masters_[index];
                const auto reason = read_refusal(node.attempt->replies().front());
                subscriptions_of(index).on_lock_refused(node.attempt->server(), node.channel,
                                                        reason.is_subscription_seen);
                const auto now = clock::now();
                until = std::min(until, now + time_until_next_ask(reason, lock_.times.ttl(), now - begun_));
            } else if (clock::now() < keeps_until) {
                until = std::min(until, keeps_until);
            } else {
                release_and_replace_token(index);
            }
        }
        co_await await_notice(until);
    }

    task<void> await_notice(clock::time_point until) {
        const auto has_notice = [](const master& node) { return node.listener && node.listener->has_notice(); };
        while (std::ranges::none_of(masters_, has_notice) && clock::now() < until && !requester_.is_stopped())
            co_await requester_.wait_until(until, lock_.clients);
        if (std::ranges::any_of(masters_, has_notice)) handed_over_at_ = clock::now();
    }

    void test_subscriptions() {
        for (std::size_t index = 0; index < masters_.size(); ++index)
            subscriptions_of(index).on_notice_missed(address_of(lock_.client(index).where()));
    }

    [[nodiscard]] notices& subscriptions_of(std::size_t index) const {
        return lock_.client(index).transport().subscriptions();
    }

    wait_context& requester_;
    const lock_context& lock_;
    const quorum_settings& settings_;
    const clock::time_point deadline_;
    const clock::time_point begun_ = clock::now();
    std::vector<master> masters_;
    std::vector<std::shared_ptr<call>> releases_of_grants_;
    milliseconds widened_limit_ = lock_.time_limit;
    std::vector<std::size_t> order_;      // see rank_masters()
    clock::time_point handed_over_at_{};  // when it last got a master, or a notice
    unsigned overtakings_ = 0;
    bool is_first_request_ = true;
    bool is_next_ = false;  // it was handed the master on which it waited
};

class quorum_lock final : public lock {
public:
    quorum_lock(lock_context context, bool has_fences) : lock(std::move(context)), settings_{has_fences} {}

    acquired_lease acquire(wait_context& requester, clock::time_point deadline) const override {
        quorum_acquisition acquisition{requester, context(), settings_, deadline};
        std::exception_ptr failure;
        try {
            auto result = co_await acquisition.run();
            if (result) co_return start_lease(std::move(*result));
        } catch (const error&) {
            failure = std::current_exception();
        }
        context().queue().set_contended(false);  // the queue of the first master may not be the holder's
        co_await acquisition.give_up();
        if (failure) std::rethrow_exception(failure);
        co_return nullptr;
    }

private:
    quorum_settings settings_;
};

std::string identity_of(const endpoint& where) {
    if (where.kind == endpoint::transport::unix_socket) return where.path;
    const bool is_loopback = where.host == "localhost" || where.host == "127.0.0.1" || where.host == "::1";
    return fmt::format("{}:{}", is_loopback ? "localhost" : where.host, where.port);
}

// Adds the drift to the margin.
lease_times times_of(const quorum_options& options) {
    auto lease = options.lease;
    static_cast<void>(lease_times{lease});  // first, so that errors show the user's own values
    const auto drift = options.drift.value_or(ceil_milliseconds(clock::duration{lease.ttl} / 100) + 2ms);
    require_not_negative(drift, "drift");
    if (drift == 0ms) return lease_times{lease};
    const auto margin = lease.margin.value_or(ceil_milliseconds(clock::duration{lease.ttl} / 10));
    if (drift >= lease.ttl || margin + drift >= lease.ttl)
        refuse_argument("drift ({} ms) and margin ({} ms) leave nothing of ttl ({} ms)", drift.count(), margin.count(),
                        lease.ttl.count());
    lease.margin = margin + drift;
    return lease_times{lease};
}

std::shared_ptr<const lock> make_quorum(const quorum_mutex::clients& masters, std::string_view name,
                                        const quorum_options& options) {
    if (masters.empty()) throw error(errc::invalid_argument, "a quorum needs at least one master");
    lock_context context{
        .clients = {}, .commands = {}, .times = times_of(options), .prefix_size = options.prefix.size()};
    std::vector<std::string> identities;
    for (const client& master : masters) {
        if (master.where().servers != endpoint::deployment::single)
            throw error(errc::invalid_argument,
                        "a master of a quorum is one server, not one that Sentinel chooses, nor a Cluster");
        auto identity = identity_of(master.where());
        if (std::ranges::find(identities, identity) != identities.end())
            throw error(errc::invalid_argument, master.where().printable() + ": the same master twice in a quorum");
        identities.push_back(std::move(identity));
        context.clients.push_back(state_of(master));
    }
    context.time_limit = options.time_limit.value_or(std::clamp(options.lease.ttl / 20, 1ms, 50ms));
    require_positive(context.time_limit, "time_limit");
    // Without the fences of a mutex: a quorum proposes its own.
    context.commands.push_back(std::make_shared<mutex_protocol>(main_key_for(options.prefix, name), context.times.ttl(),
                                                                checked_label(options.label), 0ms, true));
    const bool has_fences = options.fencing == fencing::on;
    add_local_queue(context, options.label, std::hash<std::string>{}(fmt::format("{}|{}", identities, has_fences)));
    return std::make_shared<quorum_lock>(std::move(context), has_fences);
}

}  // namespace

quorum_mutex::quorum_mutex(const clients& masters, std::string_view name, const quorum_options& options)
    : acquirable(make_quorum(masters, name, options)) {}

}  // namespace tranca::inline v1
