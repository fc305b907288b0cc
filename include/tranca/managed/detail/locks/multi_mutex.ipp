// A multi_mutex acquires its keys in sorted order, and while it waits for one it keeps only the earlier ones, so two
// multi_mutexes cannot deadlock. A deadlock is still possible with a caller that holds one of the keys as a plain mutex
// and waits for another. To break it, an attempt keeps its keys for a limited time, which doubles on every restart.

#include <tranca/managed/multi_mutex.hpp>

#include <set>

#include <tranca/managed/detail/protocol/mutex_protocol.hpp>
#include <tranca/managed/detail/runtime/driver.hpp>
#include <tranca/managed/detail/runtime/lock.hpp>
#include <tranca/managed/detail/runtime/server_check.hpp>

namespace tranca::inline TRANCA_ABI::managed {

namespace {

using namespace detail;
using namespace std::chrono_literals;

constexpr std::size_t max_names = 100;
constexpr milliseconds first_keep_time{250};

// A call_reader for mutex_protocol::confirm().
ownership read_confirmation(const lock_context&, call& answered) {
    if (const auto failure = answered.failure()) throw *failure;
    return answered.replies().front().type() == reply_view::kind::text ? ownership::ours : ownership::absent;
}

// One attempt to acquire all keys, with fresh owner tokens.
class multi_attempt {
public:
    multi_attempt(wait_context& requester, const lock_context& lock, clock::time_point deadline, wait_limit& limit)
        : requester_(requester), lock_(lock), deadline_(deadline), limit_(limit) {
        kept_.keys.reserve(lock.key_count());
        releases_.reserve(lock.key_count());
    }
    multi_attempt(const multi_attempt&) = delete;
    ~multi_attempt() { release_kept(); }

    // Returns false if a key stayed busy until the deadline or for longer than `keep_time`, if a kept key was lost, or
    // if the requester was stopped. Throws error.
    task<bool> take_all(clock::duration keep_time) {
        auto keep_until = clock::time_point::max();
        bool has_waited = false;
        while (next() < lock_.key_count()) {
            const bool is_busy = co_await try_remaining();
            if (next() == lock_.key_count()) break;
            if (is_busy && clock::now() >= deadline_) co_return false;
            if (next() > 0) keep_until = std::min(keep_until, clock::now() + keep_time);
            const bool is_granted = co_await wait_for_next(std::min(deadline_, keep_until));
            if (!is_granted) co_return false;
            has_waited = true;
        }
        if (!has_waited && lease_now() < lock_.times.safe_until(kept_.lease_start)) co_return true;
        co_return co_await check_leases();
    }

    [[nodiscard]] holding&& take_result() noexcept { return std::move(kept_); }

    // Releases the keys acquired so far, and returns whether the server has confirmed that.
    task<bool> give_up() {
        release_kept();
        return await_releases(requester_, lock_.clients, releases_, limit_.end());
    }

private:
    // Returns the index of the first key that is not yet held.
    [[nodiscard]] std::size_t next() const noexcept { return kept_.keys.size(); }

    [[nodiscard]] const mutex_protocol& commands_of(std::size_t index) const noexcept {
        return static_cast<const mutex_protocol&>(lock_.commands_of(index));
    }

    void keep(const token& owner, std::uint64_t fence, lease_time lease_start) noexcept {
        kept_.lease_start = kept_.keys.empty() ? lease_start : std::min(kept_.lease_start, lease_start);
        kept_.keys.push_back({owner, fence});
    }

    void release(std::size_t index, const token& owner, bool acquire_may_arrive_late) noexcept {
        auto sent = release_in_background(lock_, index, owner, acquire_may_arrive_late);
        if (releases_.size() == releases_.capacity()) releases_.clear();  // Keeps push_back() from allocating.
        releases_.push_back(std::move(sent));
    }

    void release_kept() noexcept {
        for (; !kept_.keys.empty(); kept_.keys.pop_back())
            release(next() - 1, kept_.keys.back().owner, kept_.acquire_may_arrive_late);
    }

    // Tries all remaining keys in one pipeline, keeps them up to the first that is not granted, and releases the later
    // ones. Returns true if that key was busy. If its request failed, the error is thrown unless a retry may help.
    task<bool> try_remaining() {
        for (std::size_t index = next(); index < lock_.key_count(); ++index)
            if (!is_server_checked(lock_, index)) co_await check_server(requester_, lock_, index, limit_);
        const lease_clock_offset offset;
        const auto begun = clock::now();
        const auto first = next();
        const auto owner = token::generate();
        broadcast calls;
        calls.reserve(lock_.key_count() - first);
        const scope_exit cleanup{[&] { release_surplus(calls, first, owner); }};
        const bool is_plain = lock_.uses_fast_path_fencing && allows_plain_fences(lock_, 0);
        for (std::size_t index = first; index < lock_.key_count(); ++index) {
            auto attempt = is_plain ? commands_of(index).acquire_fast(owner) : commands_of(index).acquire(owner, {});
            if (is_plain) attempt.add("GET", lock_.name(index));  // Unlike SET NX, GET fails for a key of another type.
            calls.push_back(start_call(requester_, lock_, index, std::move(attempt)));
        }
        for (const auto& sent : calls) {
            const bool is_done = co_await await_call(requester_, lock_.clients, *sent, limit_);
            if (requester_.is_stopped()) co_return false;
            if (const auto failure = is_done ? sent->failure() : detail::give_up(lock_.client(), *sent, begun)) {
                if (!may_be_stale(failure->reason()) && !is_redirect(failure->reason())) throw *failure;
                co_return false;
            }
            const auto result = commands_of(next()).read(sent->replies());
            const auto* const success = std::get_if<grant>(&result);
            if (success == nullptr) co_return std::holds_alternative<busy_reply>(result) && !sent->has_overtaken();
            keep(owner, success->fence, offset.lease_time_of(sent->sent_at()));
        }
        co_return false;
    }

    void release_surplus(const broadcast& calls, std::size_t first, const token& owner) noexcept {
        for (std::size_t index = next(); index < first + calls.size(); ++index) {
            auto& sent = *calls[index - first];
            sent.cancel();
            if (may_have_acquired(sent)) release(index, owner, sent.has_lost_reply());
        }
    }

    task<bool> wait_for_next(clock::time_point until) {
        const std::function<void()> renew = [this] { renew_kept(); };
        driver one_key{requester_,        lock_,  next(),
                       token::generate(), limit_, {.deadline = until, .before_request = &renew}};
        const bool is_granted = co_await one_key.run();
        if (!is_granted) co_return false;
        keep(one_key.owner(), one_key.result().fence, one_key.lease_start());
        kept_.acquire_may_arrive_late = kept_.acquire_may_arrive_late || one_key.is_in_doubt();
        co_return true;
    }

    [[nodiscard]] request extension_of(std::size_t index) const {
        return commands_of(index).extend(kept_.keys[index].owner, lock_.times.ttl());
    }

    // The waiting thread renews these names, so they expire if it stalls. check_leases() detects that.
    void renew_kept() {
        const auto now = clock::now();
        if (now - renewed_at_ < clock::duration{lock_.times.ttl()} / 4) return;
        renewed_at_ = now;
        for (std::size_t index = 0; index < next(); ++index)
            static_cast<void>(start_call(requester_, lock_, index, extension_of(index),
                                         {.allows_unconfirmed_route = true, .is_urgent = true}));
    }

    // Restarts all leases, and returns false if a name was lost while it was kept. The fencing tokens are issued again,
    // because a name may have had another holder after a force_release(), until a delayed request took it back.
    task<bool> check_leases() {
        const lease_clock_offset offset;
        const auto calls = start_broadcast(requester_, lock_, {.is_idempotent = true}, [this](std::size_t index) {
            return commands_of(index).confirm(kept_.keys[index].owner);
        });
        const auto outcome = co_await await_broadcast(requester_, lock_, calls, limit_, read_confirmation);
        if (outcome.failure) throw *outcome.failure;
        const auto now = lease_now(), sent = offset.lease_time_of(outcome.sent);
        lock_.times.require_in_time(sent, now);
        if (outcome.value != ownership::ours && clock::now() >= deadline_)
            throw lock_.times.late_grant(now - kept_.lease_start);
        if (outcome.value != ownership::ours) co_return false;
        kept_.lease_start = sent;
        for (std::size_t index = 0; index < calls.size(); ++index)
            kept_.keys[index].fence = required_fence_of(calls[index]->replies().front().text());
        co_return true;
    }

    wait_context& requester_;
    const lock_context& lock_;
    const clock::time_point deadline_;
    wait_limit& limit_;
    clock::time_point renewed_at_ = clock::now();
    holding kept_{};
    broadcast releases_;  // The most recent releases, which give_up() waits for.
};

class multi_lock final : public single_master_lock {
public:
    using single_master_lock::single_master_lock;

private:
    task<std::optional<holding>> acquire_keys(wait_context& requester, clock::time_point deadline) const override {
        auto limit = wait_limit::of_acquire(context(), deadline);
        wait_retries retries{context(), deadline};
        // The jitter keeps two callers that block each other from giving up at the same time.
        auto keep_time = std::chrono::floor<clock::duration>(first_keep_time * (1 + token::generate().jitter()));
        while (!requester.is_stopped()) {
            multi_attempt attempt{requester, context(), deadline, limit};
            std::optional<error> failure;
            bool has_all = false;
            try {
                has_all = co_await attempt.take_all(keep_time);
            } catch (const error& thrown) {
                failure = thrown;
            }
            if (has_all) co_return attempt.take_result();
            const bool is_undone = co_await attempt.give_up();
            if (failure) {
                const auto reason = in_doubt_if(*failure, !is_undone);
                co_await retries.pause_after(requester, reason);
                continue;
            }
            if (clock::now() >= deadline) break;
            retries.on_success();
            keep_time = std::min<clock::duration>(2 * keep_time, 24h);
        }
        co_return std::nullopt;
    }
};

std::shared_ptr<const lock> make_multi(const client& redis, const lock_names& names, const multi_options& options) {
    std::set<std::string> keys;
    for (const auto& name : names)
        keys.emplace(main_key_for(options.prefix, name).bytes());
    if (keys.empty() || keys.size() > max_names)
        reject_argument("a lock needs from 1 to {} names, not {}", max_names, keys.size());
    lock_context context{
        {state_of(redis)}, {}, lease_times{lease_options_in(options)}, options.replicas, options.prefix.size()};
    context.uses_fast_path_fencing = options.fairness == fairness::bounded;  // A plain SET may overtake the queue.
    context.allows_transactions = true;
    for (const auto& name : keys)
        context.commands.push_back(std::make_shared<mutex_protocol>(key{name}, context.times.ttl(),
                                                                    checked_label(options.label),
                                                                    state_of(redis)->options().max_clock_setback));
    return std::make_shared<multi_lock>(std::move(context));
}

}  // namespace

multi_mutex::multi_mutex(const client& redis, const detail::lock_names& names, const multi_options& options)
    : acquirable(make_multi(redis, names, options)) {}

}  // namespace tranca::inline TRANCA_ABI::managed
