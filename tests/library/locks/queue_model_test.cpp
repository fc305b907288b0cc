// Whose turn it is in the queue of a read_write_lock, and who is woken. The test sends the scripts of waiters itself,
// so that those can arrive late, vanish, and overtake each other.
#include "library/fixtures/model_fixture.hpp"

namespace tranca::testing {
namespace {

class QueueModel : public model_fixture {
protected:
    struct place {
        milliseconds arrival;
        std::string ticket;
        milliseconds seen;

        auto operator<=>(const place&) const = default;
        friend void PrintTo(const place& self, std::ostream* stream) {
            *stream << self.ticket << " since " << self.arrival.count() << ", seen at " << self.seen.count();
        }
    };

    [[nodiscard]] static bool is_writer(const std::string& ticket) { return ticket.front() == 'w'; }
    [[nodiscard]] const fifo_store& store_of(const std::string& ticket) const {
        return is_writer(ticket) ? static_cast<const fifo_store&>(writers) : readers;
    }
    [[nodiscard]] std::string any_ticket() { return one_of<std::string>({"w1", "w2", "r1", "r2", "r3"}); }
    [[nodiscard]] auto find(const std::string& ticket) { return std::ranges::find(line, ticket, &place::ticket); }

    /// Returns whether neither a holder nor one of the first `rank` tickets keeps `ticket` out.
    [[nodiscard]] bool has_turn(const std::string& ticket, std::ptrdiff_t rank) const {
        if (is_writer(ticket)) return holders.empty() && rank == 0;
        const auto is_ahead = [](const place& each) { return is_writer(each.ticket); };
        return std::ranges::none_of(holders, is_writer) && std::none_of(line.begin(), line.begin() + rank, is_ahead);
    }

    void wake_front() {
        for (const auto& each : line) {
            if (!is_writer(each.ticket) || &each == &line.front()) woken[each.ticket] = ticket_lifetime;
            if (is_writer(each.ticket)) return;
        }
    }

    /// An owner token begins with its ticket, so that it tells writers from readers too.
    [[nodiscard]] std::string new_owner(const std::string& ticket) { return ticket + std::to_string(history.size()); }

    void claim_with_ticket() {
        const auto ticket = any_ticket(), owner = new_owner(ticket);
        const auto waited = one_of<milliseconds>({0ms, 0ms, 700ms});
        history.push_back(ticket + " claims after " + std::to_string(waited.count()) + " ms");
        const auto result = simulated.command(
            store_of(ticket).ticket_claim_command(owner, ticket, static_cast<double>(waited.count())));

        if (find(ticket) == line.end()) line.push_back({now, ticket, now});
        *find(ticket) = {std::min(find(ticket)->arrival, now - waited), ticket, now};
        std::ranges::sort(line);
        line_ttl = ticket_lifetime;
        const auto is_alive = [&](const place& each) { return std::chrono::abs(now - each.seen) <= ticket_lifetime; };
        const bool has_dead_front = !is_alive(line.front());
        line.erase(line.begin(), std::ranges::find_if(line, is_alive));
        if (has_dead_front) wake_front();
        woken.erase(ticket);

        const auto rank = find(ticket) - line.begin();
        if (!has_turn(ticket, rank)) return expect_place(result, rank, /*can_be_woken=*/true);
        line.erase(find(ticket));
        expect_grant(result, owner);
    }

    void claim_without_ticket() {
        const auto ticket = any_ticket(), owner = new_owner(ticket);
        history.push_back(owner + " tries");
        const auto result = simulated.command(store_of(ticket).claim_command(owner));
        if (!line.empty() || !has_turn(ticket, 0)) return expect_place(result, 0, /*can_be_woken=*/false);
        expect_grant(result, owner);
    }

    void expect_grant(const reply& result, const std::string& owner) {
        holders.push_back(owner);
        EXPECT_EQ(result.native_handle().type, REDIS_REPLY_STRING);
        EXPECT_GE(ttl_of(writers.key), 1h) << "the time spent waiting must not count against the TTL";
    }

    static void expect_place(const reply& result, std::ptrdiff_t rank, bool can_be_woken) {
        ASSERT_EQ(result.native_handle().type, REDIS_REPLY_ARRAY);
        EXPECT_EQ(result[0].integer(), rank);
        EXPECT_EQ(result[1].integer(), can_be_woken ? 1 : 0);
    }

    void withdraw() {
        const auto ticket = any_ticket();
        history.push_back(ticket + " withdraws");
        simulated.command("EVAL", withdraw_ticket_script(), 2, writers.queue_key, writers.seen_key, ticket);
        const bool was_first = !line.empty() && line.front().ticket == ticket;
        std::erase_if(line, [&](const place& each) { return each.ticket == ticket; });
        if (was_first) wake_front();
    }

    void release() {
        if (holders.empty()) return;
        const auto owner = one_of(holders);
        history.push_back(owner + " releases");
        EXPECT_EQ(simulated.command(store_of(owner).release_command(owner)).integer(), 1);
        std::erase(holders, owner);
        if (holders.empty()) wake_front();
    }

    /// Deletes the lock's key, after which the leases of its readers must not count anymore.
    void lose_key() {
        history.emplace_back("delete the lock");
        raw.del(writers.key);
        holders.clear();
    }

    void pass_time() {
        const auto time = one_of<milliseconds>({1ms, 500ms, 500ms, 1'000ms});
        advance(time);
        line_ttl -= time;
        if (line_ttl <= 0ms) line.clear();
        for (auto& each : woken)
            each.second -= time;
        std::erase_if(woken, [](const auto& each) { return each.second <= 0ms; });
    }

    void maybe_lose_key_or_time() {
        if (pick(4) == 0) lose_key();
        if (pick(4) != 0) return;
        history.emplace_back("the clock is set back");
        now -= 2s;
    }

    void compare() {
        const auto score_of = [&](const std::string& key, const std::string& ticket) {
            return milliseconds{std::llround(std::stod(raw.checked_command({"ZSCORE", key, ticket}).text))};
        };
        std::vector<place> stored;
        for (const auto& each : raw.checked_command({"ZRANGE", writers.queue_key, "0", "-1"}).items)
            stored.push_back(
                {score_of(writers.queue_key, each.text), each.text, score_of(writers.seen_key, each.text)});
        EXPECT_EQ(stored, line);
        EXPECT_EQ(raw.checked_command({"ZCARD", writers.seen_key}), std::ssize(line));
        for (const auto& key : {writers.queue_key, writers.seen_key})
            EXPECT_EQ(ttl_of(key), line.empty() ? 0ms : line_ttl);

        std::map<std::string, milliseconds> wake_lists;
        for (const auto& key : raw.keys(writers.queue_key + ":*"))
            wake_lists[key.substr(writers.queue_key.size() + 1)] = ttl_of(key);
        EXPECT_EQ(wake_lists, woken);
    }

    const writer_store writers{simulated, "thing", {1h}};
    const reader_store readers{simulated, "thing", {1h}};
    std::vector<place> line;
    milliseconds line_ttl{0};
    std::map<std::string, milliseconds> woken;  // The TTL of each ticket's wake list.
    std::vector<std::string> holders;
};

TEST_F(QueueModel, MatchesRandomOperations) {
    const auto claim = [&] { claim_with_ticket(); };
    const auto leave = [&] { release(); };
    run(1'500,
        {claim, claim, claim, leave, leave, [&] { claim_without_ticket(); }, [&] { withdraw(); }, [&] { pass_time(); },
         [&] { maybe_lose_key_or_time(); }},
        [&] { compare(); });
}

TEST_F(QueueModel, WakesAWriterIfTheOnlyOtherReaderHasJustExpired) {
    read_lock{simulated, "thing", {1h}}.acquire().abandon();
    auto last = read_lock{simulated, "thing", {2h}}.acquire();
    advance(1h);
    simulated.command(writers.ticket_claim_command("owner", "w1", 0));
    last.release();
    EXPECT_EQ(raw.exists(writers.queue_key + ":w1"), 1);
}

}  // namespace
}  // namespace tranca::testing
