#include <tranca/quorum_mutex.hpp>

#include <fmt/ranges.h>

#include <tranca/detail/lock.hpp>
#include <tranca/detail/mutex_protocol.hpp>

namespace tranca {

namespace {

using namespace detail;
using namespace std::chrono_literals;

constexpr unsigned max_doublings = 5;  // of the pause between two attempts

// Ids of a stream as one number: 64 for each millisecond.
std::string id_text(std::uint64_t number) {
    return fmt::format("{}-{}", number / grants_per_millisecond, number % grants_per_millisecond);
}

std::uint64_t id_number(std::string_view id) {
    if (const auto fence = fence_of(id); fence != 0)
        return fence / fences_per_grant + start_of_2012 * grants_per_millisecond;
    // The sequence number is too large for a fence: use the first id of the next millisecond.
    const auto last = std::string{id.substr(0, id.find('-'))} + "-" + std::to_string(grants_per_millisecond - 1);
    return fence_of(last) / fences_per_grant + start_of_2012 * grants_per_millisecond + 1;
}

// Proposes the id for the next fence of a quorum_mutex: the time of day, or a larger one if a master has had larger ids.
//
// A client whose clock is ahead raises the ids on the masters. Smaller proposals of other clients then cost a second round trip.
// To avoid it the next time, a client remembers the largest id and advances it with time. It adds 63 ids a millisecond instead of 64,
// so that the time of day catches up. Thread-safe.
class fence_proposer {
public:
    [[nodiscard]] std::uint64_t next() noexcept {
        using std::chrono::microseconds;
        const auto time_of_day =
            std::chrono::duration_cast<microseconds>(std::chrono::system_clock::now().time_since_epoch()).count();
        const std::lock_guard lock{mutex_};
        const auto now = clock::now();
        const auto elapsed = std::chrono::duration_cast<microseconds>(now - seen_at_).count();
        const auto ids_in = [](std::int64_t time, std::uint64_t ids_per_millisecond) {
            return static_cast<std::uint64_t>(std::max<std::int64_t>(time, 0)) * ids_per_millisecond / 1'000;
        };
        largest_ = std::max(ids_in(time_of_day, grants_per_millisecond),
                            largest_ + 1 + ids_in(elapsed, grants_per_millisecond - 1));
        seen_at_ = now;
        return largest_;
    }

    // A master had the id `seen` at the time `when`.
    void learn(std::uint64_t seen, clock::time_point when) noexcept {
        const std::lock_guard lock{mutex_};
        if (seen <= largest_) return;
        largest_ = seen;
        seen_at_ = when;
    }

private:
    std::mutex mutex_;
    std::uint64_t largest_ = 0;
    clock::time_point seen_at_ = clock::now();
};

class quorum_lock final : public lock {
public:
    quorum_lock(lock_context all, std::string kind, fencing fences, milliseconds limit)
        : lock(std::move(all), std::move(kind)),
          fence_(fences == fencing::on ? helper_key(context().name().bytes(), "fences") : ""),
          limit_(limit) {}

    acquired_lease acquire(caller& requester, clock::time_point deadline) const override {
        std::vector<token> unconfirmed;
        const attempt_function one_attempt = [&] { return try_with_reconnect(requester, unconfirmed); };
        // Random, so that two clients that split the votes do not retry at the same time.
        const auto interval =
            std::chrono::duration_cast<clock::duration>(500us * (1 + 3 * jitter_of(token::generate())));
        co_return co_await acquire_by_polling(requester, deadline, one_attempt, interval, max_doublings);
    }

private:
    // How the servers replied to an attempt. Some replies arrive after the decision.
    struct votes {
        std::atomic<std::size_t> granted{0}, with_fence{0}, refused{0};
    };

    // One attempt, and a second one if connections were lost. `unconfirmed`: owners whose requests a frozen server may still execute.
    [[nodiscard]] acquired_lease try_with_reconnect(caller& requester, std::vector<token>& unconfirmed) const {
        for (bool is_first = true;; is_first = false) {
            const auto owner = token::generate();
            try {
                co_await require_majority_rights(requester);
                if (auto acquired = co_await try_once(requester, owner))
                    co_return start_lease(owner, std::move(*acquired));
                if (requester.is_stopped()) co_return nullptr;
                context().queue().on_refusal();
                for (const auto& each : std::exchange(unconfirmed, {}))
                    release_later(context(), each);
                co_return nullptr;
            } catch (const error& failure) {
                if (requester.is_stopped()) co_return nullptr;
                context().queue().on_failure(failure);
                if (failure.in_doubt()) unconfirmed.push_back(owner);
                const bool was_stale =
                    failure.reason() != errc::timeout && remedy_for(failure.reason()) == remedy::reconnect;
                if (!is_first || !was_stale) throw;
            }
        }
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
        if (found.failure) throw error(found.failure->reason(), found.failure->text());  // not in doubt
        co_return {};
    }

    // One attempt. Whatever it leaves on a minority is released. Empty: taken, or stopped.
    [[nodiscard]] task<std::optional<granted>> try_once(caller& requester, token owner) const {
        const auto sent = clock::now();
        const auto number = fences_.next();
        auto command = context().commands->set_if_free(owner);
        if (!fence_.empty())
            command.add("XADD", fence_, "MAXLEN", 0, id_text(number), "f", 1).add("PEXPIRE", fence_, fence_life);
        const auto all = std::make_shared<votes>();
        const reply_reader read = [all](connection_pool&, const std::vector<reply>& replies) {
            const bool is_granted = replies.front().is_ok();
            ++(is_granted ? all->granted : all->refused);
            if (is_granted && (replies.size() == 1 || !replies[1].is_error())) ++all->with_fence;
            return is_granted ? 1 : 0;
        };
        const auto found = co_await ask_all(requester, command, read);
        const bool has_majority = !found.failure && found.value == 1;
        const bool has_enough_replies = all->granted + all->refused >= context().majority();
        auto failure = has_enough_replies || requester.is_stopped() ? std::nullopt : found.failure;
        const bool needs_fence = has_majority && all->with_fence < context().majority();
        const auto count = static_cast<std::int64_t>(all->granted);
        auto fence = fence_.empty() ? 0 : fence_of(id_text(number));
        try {
            if (needs_fence) fence = co_await raise_fence(requester);
        } catch (const error& why) {
            fence = 0;
            failure = why;
        }
        const bool is_in_time = clock::now() < context().times.safe_until(sent);
        if (has_majority && is_in_time && (fence != 0 || fence_.empty()))
            co_return granted{{.fence = fence}, sent, count};
        release_later(context(), owner);
        if (has_majority && !is_in_time) throw context().times.late_grant(clock::now() - sent);
        if (failure) throw *failure;
        co_return std::nullopt;
    }

    // The servers have had larger numbers: asks for the largest, and stores a larger one on a majority. 0: not stored, or stopped.
    [[nodiscard]] task<std::uint64_t> raise_fence(caller& requester) const {
        const auto asked = clock::now();
        const request next_id{"XADD", fence_, "MAXLEN", 0, "*", "f", 1};
        const auto largest = std::make_shared<std::atomic<std::uint64_t>>(0);
        const reply_reader read = [largest](connection_pool&, const std::vector<reply>& replies) {
            *largest = std::max(largest->load(), id_number(replies.front().text()));
            return 1;
        };
        const auto found = co_await ask_all(requester, next_id, read);
        if (requester.is_stopped()) co_return 0;
        if (found.failure) throw *found.failure;
        if (found.value != 1) throw error(errc::wrong_type, "the key of the fences");
        const auto number = *largest + 1;
        // Backdated, so that our next id is ahead. Otherwise clients that alternate refuse each other's ids.
        fences_.learn(number, asked - 2 * (clock::now() - asked));
        const request larger_id{"XADD", fence_, "MAXLEN", 0, id_text(number), "f", 1};
        const reply_reader accept = [](connection_pool&, const std::vector<reply>&) { return 1; };
        const auto stored = co_await ask_all(requester, larger_id, accept);
        co_return stored.failure || stored.value != 1 ? 0 : fence_of(id_text(number));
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

// The drift is put into the margin.
lease_times rules_of(const quorum_options& options) {
    auto lease = options.lease;
    static_cast<void>(lease_times{lease});  // first, so that errors show the user's own values
    const auto drift = options.drift.value_or(ceil_milliseconds(clock::duration{lease.ttl} / 100) + 2ms);
    require_not_negative(drift, "drift");
    if (drift == 0ms) return lease_times{lease};
    const auto margin = lease.margin.value_or(ceil_milliseconds(clock::duration{lease.ttl} / 10));
    if (drift >= lease.ttl || margin + drift >= lease.ttl)
        throw error(errc::invalid_argument, fmt::format("drift ({} ms) and margin ({} ms) leave nothing of ttl ({} ms)",
                                                        drift.count(), margin.count(), lease.ttl.count()));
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
    const auto rules = rules_of(options);
    const auto usable_time = rules.safe_until({}).time_since_epoch();  // the ttl without the margin
    const auto kind = fmt::format("|quorum|{}|{}|{}|{}|{}|{}|{}", fmt::join(known, " "), rules.ttl().count(),
                                  usable_time.count(), rules.renew_every().count(), options.lease.max_hold.count(),
                                  static_cast<int>(options.fencing), options.label);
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
