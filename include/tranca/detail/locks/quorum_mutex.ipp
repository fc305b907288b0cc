#include <tranca/quorum_mutex.hpp>

#include <fmt/ranges.h>

#include <tranca/detail/protocol/mutex_protocol.hpp>
#include <tranca/detail/runtime/lock.hpp>

namespace tranca {

namespace {

using namespace detail;
using namespace std::chrono_literals;

// A waiter polls during this time at the start and at the end of its wait. In between it sleeps on a server.
constexpr milliseconds polling_time{300};
constexpr unsigned max_doublings = 5;  // of the pause between two polls

// A fence whose id is larger than `id`.
std::uint64_t fence_after(std::string_view id) {
    if (const auto fence = fence_of(id); fence != 0) return fence + fences_per_grant;
    // That millisecond has no fence left: use the first one of the next.
    return fence_of(std::string{take_until(id, "-")} + "-0") + grants_per_millisecond * fences_per_grant;
}

// Proposes the next fence of a quorum_mutex: from the time of day, or a larger one if a master has had larger ones.
//
// A client whose clock is ahead raises the fences on the masters. Smaller proposals of other clients then cost two more round trips.
// To avoid them the next time, a client remembers the largest fence and advances it with time. It adds 63 grants a millisecond instead
// of 64, so that the time of day catches up. Thread-safe.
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

class quorum_lock final : public lock {
public:
    quorum_lock(lock_context all, std::string options_key, fencing fences, milliseconds limit)
        : lock(std::move(all), std::move(options_key)),
          fence_(fences == fencing::on ? helper_key(context().name().bytes(), "fences") : ""),
          limit_(limit) {}

    acquired_lease acquire(caller& requester, clock::time_point deadline) const override {
        waiter state{requester, deadline};
        const attempt_function one_attempt = [&] { return try_once(state); };
        // Random, so that two clients that split the votes do not retry at the same time.
        const auto interval = std::chrono::floor<clock::duration>(500us * (1 + 3 * jitter_of(token::generate())));
        co_return co_await acquire_by_polling(requester, deadline, one_attempt, interval, max_doublings);
    }

private:
    // The state of one acquisition.
    struct waiter {
        caller& requester;
        clock::time_point deadline;
        clock::time_point begun = clock::now();
        attempt next_attempt = attempt::first;
        const connection_pool* refused_by = nullptr;  // a server that refused the last attempt
        std::vector<token> unconfirmed{};             // owners whose requests a frozen server may still execute
    };

    // How the servers replied to an attempt. Some replies arrive after the decision.
    struct votes {
        std::atomic<std::size_t> granted{0}, with_fence{0}, refused{0};
        std::atomic<const connection_pool*> refused_by{nullptr};

        std::int64_t add(const connection_pool& server, const std::vector<reply>& replies) {
            const bool is_granted = replies.front().is_ok();
            ++(is_granted ? granted : refused);
            if (!is_granted) refused_by = &server;
            else if (replies.size() == 1 || !replies[1].is_error()) ++with_fence;
            return is_granted ? 1 : 0;
        }
    };

    // One attempt. Unless it wins, its keys are released. That release also sets the waiters flag in the holder's keys.
    acquired_lease try_once(waiter& state) const {
        if (state.refused_by != nullptr) co_await sleep(state);
        if (state.requester.is_stopped()) co_return nullptr;
        std::optional<token> owner;
        try {
            co_await require_majority_rights(state.requester);
            owner = token::generate();
            if (auto acquired = co_await collect_votes(state, *owner))
                co_return start_lease(*owner, std::move(*acquired));
        } catch (const error& failure) {
            if (owner) release_later(context(), *owner);
            if (owner && failure.in_doubt()) state.unconfirmed.push_back(*owner);
            if (!state.requester.is_stopped()) context().queue().on_failure(failure);
            throw;
        } catch (const std::bad_alloc&) {
            if (owner) release_later(context(), *owner);
            throw;
        }
        release_later(context(), *owner);
        for (const auto& each : std::exchange(state.unconfirmed, {}))
            release_later(context(), each);
        if (!state.requester.is_stopped()) context().queue().on_refusal();
        co_return nullptr;
    }

    // The server may freeze, or miss the release. So no sleep is longer than the wait before it.
    task<std::monostate> sleep(waiter& state) const {
        const auto& all = context().servers;
        const auto server = std::ranges::find(all, std::exchange(state.refused_by, nullptr),
                                              [](const auto& each) { return each.get(); });
        const auto now = clock::now();
        const auto longest = static_cast<const protocol&>(*context().commands).longest_sleep(now - state.begun);
        const auto time = std::min({now - state.begun, state.deadline - now, longest});
        if (time < polling_time) co_return {};
        state.next_attempt = attempt::after_sleep;
        const auto index = static_cast<std::size_t>(server - all.begin());
        const bool has_slept = co_await sleep_until_release(state.requester, context(), index, now + time);
        if (!has_slept) state.begun = clock::now();  // polls again for a while
        co_return {};
    }

    // Throws unless the account may release and renew on a majority of the servers.
    [[nodiscard]] task<std::monostate> require_majority_rights(caller& requester) const {
        const auto& commands = *context().commands;
        const auto is_checked = [&](const auto& server) { return has_rights(*server, commands, server->where()); };
        const auto checked = std::ranges::count_if(context().servers, is_checked);
        if (static_cast<std::size_t>(checked) >= context().majority()) co_return {};
        const reply_reader read = [rules = context().commands](connection_pool& server, const auto& replies) {
            read_rights(replies, server, *rules, server.where());
            return 1;
        };
        const auto command = rights_probe(commands);
        const auto found = co_await ask_all(requester, command, read);
        if (found.failure) throw not_in_doubt(*found.failure);
        co_return {};
    }

    // Asks all servers for the lock. Empty: no majority granted it.
    task<std::optional<granted>> collect_votes(waiter& state, token owner) const {
        const auto sent = clock::now();
        auto fence = fence_.empty() ? 0 : fences_.next();
        auto command = context().commands->set_if_free(owner, state.next_attempt);
        if (fence != 0)
            command.add("XADD", fence_, "MAXLEN", 0, id_of(fence), "f", 1).add("PEXPIRE", fence_, fence_life);
        const auto all = std::make_shared<votes>();
        const reply_reader read = std::bind_front(&votes::add, all);
        const auto found = co_await ask_all(state.requester, command, read);
        if (found.failure && all->granted + all->refused < context().majority()) throw *found.failure;
        if (found.failure || found.value != 1) {
            state.refused_by = all->refused_by;
            co_return std::nullopt;
        }
        const bool needs_fence = all->with_fence < context().majority();
        if (needs_fence) fence = co_await raise_fence(state.requester);
        if (clock::now() >= context().times.safe_until(sent)) throw context().times.late_grant(clock::now() - sent);
        if (needs_fence && fence == 0) co_return std::nullopt;
        co_return granted{{.fence = fence}, sent, static_cast<std::int64_t>(all->granted)};
    }

    // The servers have had larger fences: asks for the largest, and stores a larger one on a majority. 0: not stored.
    [[nodiscard]] task<std::uint64_t> raise_fence(caller& requester) const {
        const auto asked = clock::now();
        const request next_id{"XADD", fence_, "MAXLEN", 0, "*", "f", 1};
        const auto largest = std::make_shared<std::atomic<std::uint64_t>>(0);
        const reply_reader read = [largest](connection_pool&, const std::vector<reply>& replies) {
            *largest = std::max(largest->load(), fence_after(replies.front().text()));
            return 1;
        };
        const auto found = co_await ask_all(requester, next_id, read);
        if (found.failure) throw *found.failure;
        if (found.value != 1) throw error(errc::wrong_type, "the key of the fences");
        const auto fence = largest->load();
        // Backdated, so that our next id is ahead. Otherwise clients that alternate refuse each other's ids.
        fences_.learn(fence, asked - 2 * (clock::now() - asked));
        const request larger_id{"XADD", fence_, "MAXLEN", 0, id_of(fence), "f", 1};
        const reply_reader accept = any_reply;
        const auto stored = co_await ask_all(requester, larger_id, accept);
        co_return stored.failure || stored.value != 1 ? 0 : fence;
    }

    // Returns as soon as a majority has decided, on a stop request, or after the time limit.
    [[nodiscard]] task<lock_result> ask_all(caller& requester, const request& command, const reply_reader& read) const {
        const auto make = [&](const lease_commands&) { return command; };
        return run_by_io_thread(requester, context(), make, deadline_after(limit_), clock::time_point::min(), read);
    }

    std::string fence_;  // its key; empty: none is wanted
    milliseconds limit_;
    mutable fence_proposer fences_;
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

std::shared_ptr<const lock> make(const quorum_mutex::clients& masters, std::string_view name,
                                 const quorum_options& options) {
    if (masters.empty()) throw error(errc::invalid_argument, "a quorum needs at least one master");
    std::vector<std::shared_ptr<connection_pool>> servers;
    std::vector<std::string> known;
    for (const client& each : masters) {
        const auto& pool = each.pool();
        if (pool->fails_over())
            throw error(errc::invalid_argument,
                        "a master of a quorum is one server, not one that Sentinel chooses, nor a Cluster");
        auto mine = identity_of(pool->where());
        if (std::ranges::find(known, mine) != known.end())
            throw error(errc::invalid_argument, pool->where().printable() + ": the same master twice in a quorum");
        known.push_back(std::move(mine));
        servers.push_back(pool);
    }
    const auto limit = options.time_limit.value_or(std::clamp(options.lease.ttl / 20, 1ms, 50ms));
    require_positive(limit, "time_limit");
    const auto rules = times_of(options);
    const auto kind = fmt::format("quorum|{}|{}|{}", known, options.fencing == fencing::on, options.label);
    // Without fencing: quorum_lock proposes the fences itself.
    const auto commands = std::make_shared<mutex_protocol>(main_key_for(options.prefix, name), rules.ttl(),
                                                           checked_label(options.label), fencing::off);
    return std::make_shared<quorum_lock>(lock_context{servers, commands, rules, {}, sharing::queue_and_pass_on}, kind,
                                         options.fencing, limit);
}

}  // namespace

quorum_mutex::quorum_mutex(const clients& masters, std::string_view name, const quorum_options& options)
    : acquirable(make(masters, name, options)) {}

}  // namespace tranca
