// Traders buy and relist a few items, with one lock per item, while faults strike between their last check of the guard
// and their write. With commit(), no money or item may be created or lost. The control writes with MULTI/EXEC instead.
//
//     market            hash from each listed item to its seller
//     funds             hash from each user to its money
//     inventory:USER    set of items
#include <tranca/tranca.hpp>

namespace tranca::testing {
namespace {

enum class read_method { after_acquire, with_acquire };
enum class write_method { commit, multi_exec };

constexpr milliseconds ttl = 500ms;
const std::array<std::string, 3> users{"ann", "bob", "eve"}, items{"lamp", "vase", "desk"};

// Each user starts with one item and no money, and may go into debt. Every item costs 10, so no trade changes anybody's
// wealth. Returns the violation, or an empty string.
constexpr const char* audit_script = R"lua(
local is_seen, count = {}, 0
for _, user in ipairs(redis.call('HKEYS', 'funds')) do
  local owned = redis.call('SMEMBERS', 'inventory:' .. user)
  for _, item in ipairs(redis.call('HKEYS', 'market')) do
    if redis.call('HGET', 'market', item) == user then owned[#owned + 1] = item end
  end
  for _, item in ipairs(owned) do
    if is_seen[item] then return item .. ' is in two places' end
    is_seen[item], count = true, count + 1
  end
  if redis.call('HGET', 'funds', user) + 10 * #owned ~= 10 then return user .. ' has the wrong amount of money' end
end
return count == redis.call('HLEN', 'funds') and '' or 'an item is missing'
)lua";

struct market_results {
    std::mutex mutex;
    std::set<std::string> violations;
    std::atomic<int> acknowledged{0}, rejected{0}, in_doubt{0};
};

class trader {
public:
    trader(redis_server& server, std::string user, read_method reading, write_method method, market_results& results)
        : server_(server),
          user_(std::move(user)),
          reads_with_acquire_(reading == read_method::with_acquire),
          method_(method),
          results_(results) {}

    void run() {
        for (int round = 0; round < 200; ++round) {
            try {
                trade(items.at(random_() % items.size()));
            } catch (const lease_lost&) {
                ++results_.rejected;
            } catch (const error& failure) {
                EXPECT_TRUE(failure.temporary()) << failure.what();
                if (failure.in_doubt()) ++results_.in_doubt;
            }
            link_.pass();
            audit();  // Later trades could hide a violation.
            std::this_thread::sleep_for(10ms);
        }
    }

private:
    void trade(const std::string& item) {
        const auto inventory = "inventory:" + user_;
        const command_list reads{{"HGET", "market", item}, {"SISMEMBER", inventory, item}};
        const bool loses_the_reads = reads_with_acquire_ && random_() % 8 == 0;
        if (loses_the_reads) link_.swallow_reply(matching_regex(" SISMEMBER "));
        const px_lock lock{redis_, item, {ttl}};
        auto held = reads_with_acquire_ ? lock.reading(reads).acquire() : lock.acquire();
        const auto replies = reads_with_acquire_ ? held.replies() : direct_.transaction(reads);
        const auto seller = replies[0];
        const bool is_owner = replies[1].integer() == 1;
        if (!held || (seller.is_nil() && !is_owner)) return;

        inject_fault("lock:" + item);
        if (is_owner) return write(held, {{"SREM", inventory, item}, {"HSET", "market", item, user_}});
        write(held, {{"HINCRBY", "funds", seller.text(), "10"},
                     {"HINCRBY", "funds", user_, "-10"},
                     {"SADD", inventory, item},
                     {"HDEL", "market", item}});
    }

    void force_release(const std::string& key) const {
        const px_lock lock{direct_, key, {.prefix = ""}};
        if (const auto holder = lock.holder()) static_cast<void>(lock.release(holder->owner_token));
    }

    void write(guard& held, command_list commands) {
        commands.push_back({"INCR", "trades"});
        if (method_ == write_method::commit) held.commit(commands);
        else redis_.transaction(commands);
        ++results_.acknowledged;
    }

    void inject_fault(const std::string& key) {
        const auto is_write = method_ == write_method::commit ? matching_regex(" INCR ") : named("EXEC");
        switch (random_() % 8) {
        case 0: std::this_thread::sleep_for(ttl); break;
        case 1: link_.delay_requests(ttl + 100ms, is_write); break;  // A pause that the guard cannot notice.
        case 2: link_.swallow_reply(is_write); break;
        case 3: force_release(key); break;
        case 4: direct_.command("DEL", key); break;
        default: return;
        }
        std::this_thread::sleep_for(100ms);  // Lets another trader take the lock.
    }

    void audit() {
        const std::string violation{direct_.command("EVAL", audit_script, "0").text()};
        const std::lock_guard lock{results_.mutex};
        if (!violation.empty()) results_.violations.insert(violation);
    }

    redis_server& server_;
    const std::string user_;
    const bool reads_with_acquire_;
    const write_method method_;
    market_results& results_;
    std::mt19937_64 random_{seed(user_)};
    tranca::connection direct_{server_.url()};
    tcp_proxy link_{server_.tcp()};
    tranca::connection redis_{link_.url()};
};

class Marketplace : public redis_fixture, public ::testing::WithParamInterface<read_method> {
protected:
    void trade_with(write_method method) {
        for (std::size_t index = 0; index < users.size(); ++index) {
            raw.checked_command({"HSET", "funds", users[index], "0"});
            raw.checked_command({"HSET", "market", items[index], users[index]});
        }
        std::vector<std::jthread> threads;
        for (const auto& user : users)
            threads.emplace_back([&] { trader{server, user, GetParam(), method, results}.run(); });
    }

    market_results results;
};

TEST_P(Marketplace, KeepsAllMoneyAndItemsWithCommit) {
    trade_with(write_method::commit);
    EXPECT_THAT(results.violations, IsEmpty());
    EXPECT_GT(results.acknowledged, 0);
    EXPECT_GT(results.rejected, 0);
    EXPECT_GT(results.in_doubt, 0);
    const int applied = std::stoi(raw.checked_command({"GET", "trades"}).text);
    EXPECT_GE(applied, results.acknowledged);
    EXPECT_LE(applied, results.acknowledged + results.in_doubt);
}

// Dozens of purchases lose their lock in each run, and one that a rival overtakes is enough.
TEST_P(Marketplace, FailsTheAuditWithMultiExec) {
    trade_with(write_method::multi_exec);
    EXPECT_THAT(results.violations, Not(IsEmpty()));
}

INSTANTIATE_TEST_SUITE_P(, Marketplace, ::testing::Values(read_method::after_acquire, read_method::with_acquire));

}  // namespace
}  // namespace tranca::testing
