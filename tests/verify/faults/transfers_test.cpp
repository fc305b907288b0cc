// Tellers move money between a few accounts by reading both balances and committing new ones, while faults strike.
// Under a multi_lock, the total must never change. The control nests two px_locks, and can commit under only one of
// them.
#include "library/fixtures/library_fixture.hpp"

namespace tranca::testing {
namespace {

enum class locking { multi_lock, nested_px_locks };

constexpr milliseconds ttl = 500ms;
constexpr int opening_balance = 100, teller_count = 4;
const std::array<std::string, 3> accounts{"ann", "bob", "eve"};

struct transfer_results {
    std::atomic<int> acknowledged{0}, rejected{0}, in_doubt{0}, wrong_totals{0};
};

class teller {
public:
    teller(redis_server& server, int number, locking method, transfer_results& results)
        : method_(method),
          results_(results),
          random_(seed("teller " + std::to_string(number))),
          direct_(options_for(server.tcp())),
          link_(server.tcp()) {}

    void run() {
        for (int round = 0; round < 150; ++round) {
            auto order = accounts;
            std::shuffle(order.begin(), order.end(), random_);
            try {
                transfer(order[0], order[1]);
            } catch (const lease_lost&) {
                ++results_.rejected;
            } catch (const error& failure) {
                EXPECT_TRUE(failure.temporary()) << failure.what();
                if (failure.in_doubt()) ++results_.in_doubt;
            }
            link_.pass();
            audit();  // A later lost update could cancel out this one.
            std::this_thread::sleep_for(10ms);
        }
    }

private:
    void transfer(const std::string& from, const std::string& to) {
        if (random_() % 8 == 0) link_.swallow_reply("SET|EVAL");
        guard outer;
        if (method_ == locking::nested_px_locks) outer = px_lock{faulty_, from, {ttl}}.acquire();
        auto held =
            outer.empty() ? multi_lock{faulty_, {from, to}, {ttl}}.acquire() : px_lock{faulty_, to, {ttl}}.acquire();

        const auto balances = direct_.command("MGET", from, to);
        const int amount = static_cast<int>(1 + random_() % 20);
        inject_fault("lock:" + (random_() % 2 == 0 ? from : to));
        held.commit({{"SET", from, std::stoi(balances[0].text()) - amount},
                     {"SET", to, std::stoi(balances[1].text()) + amount},
                     {"INCR", "transfers"}});
        ++results_.acknowledged;
    }

    void inject_fault(const std::string& key) {
        const auto is_commit = matching_regex(" INCR ");
        switch (random_() % 8) {
        case 0: std::this_thread::sleep_for(ttl); break;
        case 1: link_.delay_requests(ttl + 100ms, is_commit); break;  // A pause that the guard cannot notice.
        case 2: link_.swallow_reply(is_commit); break;
        case 3:
        case 4: direct_.command("DEL", key); break;  // Eviction.
        default: return;
        }
        std::this_thread::sleep_for(100ms);  // Lets another teller take the lock.
    }

    void audit() {
        int total = 0;
        for (const auto& balance : direct_.command("MGET", accounts[0], accounts[1], accounts[2]))
            total += std::stoi(balance.text());
        if (total != 3 * opening_balance) ++results_.wrong_totals;
    }

    const locking method_;
    transfer_results& results_;
    std::mt19937_64 random_;
    connection direct_;
    tcp_proxy link_;
    connection faulty_{options_for(link_.where())};
};

class Transfers : public redis_fixture {
protected:
    void transfer_with(locking method) {
        for (const auto& account : accounts)
            raw.set(account, std::to_string(opening_balance));
        std::atomic<int> next_number{0};
        run_on_threads(teller_count, [&] { teller{server, next_number++, method, results}.run(); });
    }

    transfer_results results;
};

TEST_F(Transfers, ConserveMoneyUnderAMultiLock) {
    transfer_with(locking::multi_lock);
    EXPECT_EQ(results.wrong_totals, 0);
    EXPECT_GT(results.acknowledged, 0);
    EXPECT_GT(results.rejected, 0);
    EXPECT_GT(results.in_doubt, 0);
    const auto applied = raw.checked_command({"INCRBY", "transfers", "0"}).integer;
    EXPECT_GE(applied, results.acknowledged);
    EXPECT_LE(applied, results.acknowledged + results.in_doubt);
}

// Dozens of transfers lose their outer lock in each run, and one that another teller overtakes is enough.
TEST_F(Transfers, ChangeTheTotalUnderNestedPxLocks) {
    transfer_with(locking::nested_px_locks);
    EXPECT_GT(results.wrong_totals, 0);
}

}  // namespace
}  // namespace tranca::testing
