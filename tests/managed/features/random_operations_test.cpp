// A model-based test. Three clients run a random sequence of public operations on one lock, with random options and a
// random fault during each operation. A model records what the library has promised, and is compared with the guards
// and the servers after every step.
//
// The default suite runs one fixed sequence per primitive. TRANCA_TEST_SEQUENCES=N runs N new ones, which
// TRANCA_TEST_SEED replays. A failure prints its steps.
#include <fmt/ranges.h>

#include <tranca/tranca.hpp>

namespace tranca::testing {
namespace {

class random_sequence {
public:
    random_sequence(std::string primitive, std::uint64_t number) : primitive_{std::move(primitive)}, random_{number} {
        if (!is("quorum") && pick(2) == 0) servers_.push_back(&pair_.emplace().master());
        if (pair_) {  // A new replica acknowledges nothing for up to a second.
            pair_->master().checked_command({"SET", "first write", "1"});
            pair_->wait_in_sync();
        }
        while (servers_.size() < (is("quorum") ? 3U : 1U))
            servers_.push_back(&empty_server(servers_.size()));
        for (auto* const server : servers_) {
            observers_.emplace_back(server->url());
            for (auto& each : actors_)
                each.links.emplace_back(server->tcp());
        }
        for (auto& each : actors_)
            connect(each);
    }

    void run(int steps) {
        for (int step = 0; step < steps && !::testing::Test::HasFailure(); ++step) {
            perform_with_a_fault(actors_.at(pick(actors_.size())));
            check_guards();
            check_reservations();
            check_writes();
        }
        for (auto& each : actors_)
            destroy(each);
        std::this_thread::sleep_for(2 * ttl);
        check_nothing_is_left();
        EXPECT_FALSE(::testing::Test::HasFailure()) << fmt::format("{}", fmt::join(trace_, "\n"));
    }

private:
    static constexpr milliseconds ttl = 3s, tolerance = 50ms;

    struct actor {
        std::string label;
        std::deque<tcp_proxy> links{};
        std::vector<client> clients{};
        std::optional<acquirable> lock{};
        guard held{};
        held_lock claim{};
        bool is_renewed = true;
        bool is_evicted = false;  // The actor lost the lock to force_release(), but may not know yet.
        bool is_extended = false;
        clock::time_point acquired_at{};
        std::shared_ptr<std::atomic<bool>> is_destroyed{};
    };

    // A lock that stays taken without a guard, after release_after() or hand_off().
    struct reservation {
        held_lock claim;
        clock::time_point until;
        std::string offer{};
    };

    [[nodiscard]] std::size_t pick(std::size_t count) { return random_() % count; }
    [[nodiscard]] bool is(std::string_view primitive) const { return primitive_ == primitive; }
    [[nodiscard]] bool has_permits() const { return is("semaphore") || is("numbered"); }
    [[nodiscard]] bool has_transactions() const { return is("mutex") || is("multi"); }
    [[nodiscard]] std::string key() const { return has_permits() ? "semaphore:thing" : "lock:thing"; }
    void note(std::string_view text) { trace_.back().append(" ").append(text); }

    [[nodiscard]] lease_options lease_for(const actor& self) const { return {ttl, self.is_renewed ? 1s : 0s}; }
    [[nodiscard]] replicas wanted_replicas() const { return {.count = pair_ ? 1 : 0, .within = 200ms}; }

    [[nodiscard]] mutex mutex_for(const actor& self) {
        const auto order = pick(2) == 0 ? fairness::strict : fairness::bounded;
        return {self.clients.front(),
                "thing",
                {LEASE_FIELDS(lease_for(self)), .fairness = order, .replicas = wanted_replicas(), .label = self.label}};
    }

    [[nodiscard]] semaphore semaphore_for(const actor& self) const {
        return {self.clients.front(),
                "thing",
                2,
                {LEASE_FIELDS(lease_for(self)), .numbered = is("numbered"), .replicas = wanted_replicas(),
                 .label = self.label}};
    }

    [[nodiscard]] acquirable choose_lock(actor& self) {
        const auto lease = lease_for(self);
        self.claim = {};
        if (is("mutex")) return mutex_for(self);
        if (is("quorum"))
            return quorum_mutex{
                std::span<const client>{self.clients}, "thing", {LEASE_FIELDS(lease), .label = self.label}};
        if (is("multi"))
            return multi_mutex{self.clients.front(),
                               {"other", "thing"},
                               {LEASE_FIELDS(lease), .replicas = wanted_replicas(), .label = self.label}};
        if (has_permits()) {
            self.claim = {.mode = mode::counted, .weight = pick(3) == 0 ? 2 : 1};
            return semaphore_for(self).weighted(self.claim.weight);
        }
        shared_mutex both{
            self.clients.front(), "thing", {LEASE_FIELDS(lease), .replicas = wanted_replicas(), .label = self.label}};
        if (pick(2) == 0) return both;
        self.claim.mode = mode::shared;
        return both.shared();
    }

    void connect(actor& self) {
        self.is_renewed = pick(4) != 0;
        self.is_destroyed = std::make_shared<std::atomic<bool>>(false);
        client_options options;
        if (pick(2) == 0)
            options.on_event = [is_destroyed = self.is_destroyed, late = late_events_](const event& happening) {
                if (happening.type == event::kind::renewed) std::this_thread::sleep_for(900ms);
                if (*is_destroyed) ++*late;
            };
        for (const auto& link : self.links)
            self.clients.emplace_back(link.url() + "?command_timeout=200ms&connect_timeout=200ms", options);
    }

    void destroy(actor& self) {
        std::vector<std::function<void()>> destructors{[&] { self.clients.clear(); }, [&] { self.lock.reset(); },
                                                       [&] { self.held = {}; }};
        std::ranges::shuffle(destructors, random_);
        for (const auto& destructor : destructors)
            destructor();
        *self.is_destroyed = true;
    }

    // Faults.

    void perform_with_a_fault(actor& self) {
        trace_.push_back(self.label + ":");
        const auto chosen = pick(10);
        is_faulty_ = chosen < 4;
        if (chosen < 5)
            note(std::array{"[reply lost]", "[no replies]", "[unreachable]", "[replica lags]", "[no scripts]"}[chosen]);
        for (auto& link : self.links) {
            if (chosen == 0) link.swallow_reply();
            if (chosen == 1) link.black_hole(direction::to_client);
            if (chosen == 2) link.refuse_connections();
            if (chosen == 2) link.reset_connections();
        }
        if (chosen == 3 && pair_) replica_lag_ = frozen(pair_->replica());
        if (chosen == 4) flush_scripts(*servers_.front());
        const bool had_long_lease = !self.held.is_released() && self.is_extended;
        if (const auto failure = thrown_by([&] { self.held ? use_guard(self) : get_guard(self); })) {
            note(failure->what());
            EXPECT_TRUE(is_faulty_ ? failure->temporary() || failure->reason() == errc::lease_lost
                                   : self.is_evicted && failure->reason() == errc::lease_lost);
        }
        const bool was_faulty = chosen < 4;
        if (was_faulty && had_long_lease) ++unknown_leftovers_;
        heal(self);
        std::this_thread::sleep_for(was_faulty ? 300ms : 20ms);  // Lets background retries finish.
    }

    void heal(actor& self) {
        std::ranges::for_each(self.links, &tcp_proxy::pass);
        replica_lag_.reset();
        is_faulty_ = false;
    }

    // Operations.

    void get_guard(actor& self) {
        self.held = {};
        const auto offer = std::ranges::find_if(reservations_, [](const auto& each) { return !each.offer.empty(); });
        if (offer != reservations_.end() && pick(4) != 0) return adopt(self, offer);
        if (pick(reservations_.empty() ? 10 : 2) == 0) return evict_all();
        if (has_transactions() && !is_faulty_ && pick(4) == 0) return write_under_px_lock(self);
        self.lock = choose_lock(self);
        const auto wait = pick(3) == 0 ? 400ms : 0ms;
        note(fmt::format("try_acquire_for({})", wait.count()));
        const bool is_free = std::ranges::all_of(observers_, [&](const client& observer) {
            const auto state = inspect(observer, key());
            return !state.held() && state.waiters == 0 && !inspect(observer, "lock:other").held();
        });
        keep(self, self.lock->try_acquire_for(wait));
        EXPECT_TRUE(self.held || !is_free || is_faulty_) << "a free lock was not granted";
    }

    void adopt(actor& self, std::vector<reservation>::iterator position) {
        note("adopt");
        const auto offer = *position;
        reservations_.erase(position);
        self.claim = offer.claim;
        try {
            keep(self, is("mutex") ? mutex_for(self).adopt(offer.offer) : semaphore_for(self).adopt(offer.offer));
        } catch (const error& failure) {
            if (!failure.in_doubt()) reservations_.push_back(offer);
            else ++unknown_leftovers_;
            throw;
        }
        EXPECT_TRUE(self.held || clock::now() > offer.until) << "a valid offer was not adopted";
        EXPECT_TRUE(!self.held || self.claim.permit_numbers == offer.claim.permit_numbers);
    }

    void keep(actor& self, guard acquired) {
        self.held = std::move(acquired);
        note(self.held ? "granted" : "busy");
        self.is_evicted = false;
        self.is_extended = false;
        self.acquired_at = clock::now();
        self.claim.permit_numbers.assign(self.held.permit_numbers().begin(), self.held.permit_numbers().end());
        if (const auto fence = self.held.fence("thing")) {
            EXPECT_GE(*fence, last_fence_ + (self.claim.mode == mode::shared ? 0 : 1));
            last_fence_ = *fence;
        }
    }

    void evict_all() {
        note("force_release");
        for (const auto& observer : observers_)
            for (const auto& state : find_locks(observer))
                for (const auto& holder : state.holders)
                    force_release(observer, state, holder);
        for (auto& each : actors_)
            each.is_evicted = true;
        reservations_.clear();
        unknown_leftovers_ = 0;
    }

    void use_guard(actor& self) {
        if (pick(has_transactions() ? 3 : 12) == 0) return write(self.held, self.is_evicted);
        const auto chosen = pick(is("mutex") || has_permits() ? 10 : 7);
        note(std::array{"release", "release_in_background", "extend", "extend(1h)", "sleep", "destroy", "release_after",
                        "hand_off"}[std::min<std::size_t>(chosen, 7)]);
        switch (chosen) {
        case 0: self.held.release(); break;
        case 1: self.held.release_in_background(); break;
        case 2: EXPECT_TRUE(self.held.extend() || self.is_evicted || !self.is_renewed); break;
        case 3: extend_for_long(self); break;
        case 4: std::this_thread::sleep_for(1200ms); break;
        case 5:
            destroy(self);
            connect(self);
            break;
        case 6: release_after(self); break;
        default: hand_off(self);
        }
    }

    void write(auto& held, bool is_evicted) {
        const command_list increment{{"INCR", "writes"}};
        const bool releases = pick(2) == 0;
        note(releases ? "commit" : "transaction");
        const auto send = [&] { return releases ? held.commit(increment) : held.transaction(increment); };
        if (!has_transactions()) {
            EXPECT_TRUE(fails_with(errc::invalid_argument, send));
            EXPECT_FALSE(held.is_released());
            return;
        }
        try {
            const auto replies = send();
            ++writes_;
            EXPECT_EQ(replies[0].integer(), writes_);
            EXPECT_FALSE(is_evicted) << "a lost lock allowed a write";
            EXPECT_TRUE(releases ? !held : !held.is_released());
        } catch (const error& failure) {
            may_have_written_ = failure.in_doubt() && !is_evicted;
            const bool ends_lease = failure.in_doubt() || failure.reason() == errc::lease_lost;
            EXPECT_TRUE(ends_lease ? !held : !held.is_released());
            throw;
        }
    }

    // The core shares the key. Its guard lasts for only one step, so the fault comes after the acquire.
    void write_under_px_lock(actor& self) {
        note("px_lock");
        tranca::connection redis{self.links.front().url()};
        auto held = tranca::px_lock{redis, "thing", {.ttl = ttl}}.try_acquire();
        if (!held) return;
        self.is_evicted = false;
        if (pick(3) == 0) evict_all();
        is_faulty_ = pick(3) == 0;
        if (is_faulty_) self.links.front().swallow_reply();
        write(held, self.is_evicted);
    }

    // A failover may lose the extension, which this imitates on the servers. The next renewal must restore it.
    void extend_for_long(actor& self) {
        self.is_extended = true;
        if (!self.held.extend(1h) || !self.is_renewed || self.is_evicted || pick(2) == 0) return;
        note("and the servers lose it");
        heal(self);
        for (auto* const server : servers_) {
            if (server->checked_command({"TYPE", key()}) != "zset")
                server->checked_command({"PEXPIRE", key(), std::to_string(ttl.count())});
            else
                for (const auto& holder : inspect(observers_.front(), key()).holders)
                    if (holder.label == self.label && holder.remaining > 30min)
                        server->checked_command(
                            {"ZADD", key(), std::to_string(wall_time() + ttl.count()), holder.entry});
        }
        std::this_thread::sleep_for(1500ms);
    }

    void release_after(actor& self) {
        const auto valid_until = self.held.safe_until();
        auto result = self.held.release_after(10min);
        heal(self);
        if (result == release_result::unknown) {
            note("is retried");
            result = pick(2) == 0 ? self.held.release() : self.held.release_after(10min);
        }
        if (result == release_result::released && !self.is_evicted && clock::now() < valid_until)
            reservations_.push_back({self.claim, self.acquired_at + 10min - tolerance});
        else ++unknown_leftovers_;
    }

    void hand_off(actor& self) {
        const auto begun = clock::now();
        const auto wait = pick(4) == 0 ? 1s : 10min;
        reservations_.push_back({self.claim, begun + wait - tolerance, self.held.hand_off(wait)});
    }

    // Invariants.

    // Returns how many holders a majority of the servers keeps until `time`. An empty label matches any.
    [[nodiscard]] std::ptrdiff_t kept_until(clock::time_point time, std::string_view label = {}) const {
        std::vector<std::ptrdiff_t> counts;
        for (const auto& observer : observers_)
            counts.push_back(std::ranges::count_if(inspect(observer, key()).holders, [&](const lock_holder& holder) {
                return (label.empty() || holder.label == label) && clock::now() + *holder.remaining >= time;
            }));
        std::ranges::sort(counts);
        return counts[counts.size() / 2];
    }

    void check_guards() {
        std::erase_if(reservations_, [](const reservation& each) { return each.until < clock::now(); });
        holder_set holders{2};
        for (const auto& each : reservations_)
            EXPECT_EQ(holders.enter(holders.size(), each.claim), std::nullopt);
        for (const auto& each : actors_) {
            const bool is_held = static_cast<bool>(each.held);
            const auto safe_until = each.held.safe_until();
            EXPECT_TRUE(is_held || safe_until <= clock::now()) << "a false guard claims to be safe";
            if (!is_held || each.is_evicted) continue;
            EXPECT_EQ(holders.enter(holders.size(), each.claim), std::nullopt);
            EXPECT_GE(kept_until(safe_until, each.label), 1) << "a guard trusts a later deadline than the servers keep";
        }
    }

    // The servers must keep every reservation, and no other long lease that lacks a guard.
    void check_reservations() const {
        const auto far_ahead = clock::now() + 2 * ttl;
        const auto reserved =
            std::ranges::count_if(reservations_, [&](const auto& each) { return each.until > far_ahead; });
        const auto extended = std::ranges::count_if(
            actors_, [](const actor& each) { return !each.held.is_released() && each.is_extended; });
        EXPECT_GE(kept_until(far_ahead), reserved) << "a reservation was cut short";
        EXPECT_LE(kept_until(far_ahead), reserved + extended + unknown_leftovers_) << "a long lease is orphaned";
    }

    void check_writes() {
        const auto stored = servers_.front()->checked_command({"GET", "writes"}).text;
        const std::int64_t applied = stored.empty() ? 0 : std::stoll(stored);
        EXPECT_GE(applied, writes_) << "an acknowledged write is missing";
        EXPECT_LE(applied, writes_ + (may_have_written_ ? 1 : 0))
            << "a write was repeated, or applied despite an error";
        writes_ = applied;
        may_have_written_ = false;
    }

    void check_nothing_is_left() const {
        EXPECT_LE(kept_until(clock::now()), std::ssize(reservations_) + unknown_leftovers_) << "the lock is orphaned";
        EXPECT_EQ(*late_events_, 0) << "an event handler outlived its owners";
    }

    const std::string primitive_;
    std::mt19937_64 random_;
    std::optional<replica_pair> pair_;
    std::vector<redis_server*> servers_;
    std::vector<client> observers_;
    std::array<actor, 3> actors_{{{"A"}, {"B"}, {"C"}}};
    std::optional<fault> replica_lag_;
    bool is_faulty_ = false;
    std::vector<std::string> trace_;

    // The model, together with the claims of the actors.
    std::vector<reservation> reservations_;
    std::ptrdiff_t unknown_leftovers_ = 0;  // Long leases that a fault may legitimately have left behind.
    std::uint64_t last_fence_ = 0;
    std::int64_t writes_ = 0;
    bool may_have_written_ = false;  // This step has left a transaction in doubt.
    const std::shared_ptr<std::atomic<int>> late_events_ = std::make_shared<std::atomic<int>>(0);
};

class RandomOperations : public ::testing::TestWithParam<std::string> {};
INSTANTIATE_TEST_SUITE_P(, RandomOperations,
                         ::testing::Values("mutex", "semaphore", "numbered", "shared", "multi", "quorum"),
                         [](const auto& shown) { return shown.param; });

TEST_P(RandomOperations, KeepEveryGuarantee) {
    const char* const wanted = std::getenv("TRANCA_TEST_SEQUENCES");
    const auto sequences = wanted != nullptr ? std::stoul(wanted) : 1;
    const std::uint64_t first_seed = wanted != nullptr ? seed(GetParam()) : GetParam().size();
    for (std::uint64_t sequence = 0; sequence < sequences && !HasFailure(); ++sequence)
        random_sequence{GetParam(), first_seed + sequence}.run(100);
}

}  // namespace
}  // namespace tranca::testing
