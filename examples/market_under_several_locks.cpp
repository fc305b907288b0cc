// The marketplace of "Redis in Action", section 6.2.4, in which unrelated purchases do not wait for each other.
//
//     market_under_several_locks URL
//
// Alice and Bob can each afford two items. Each of them tries to buy all six at once, with one thread per item.
// The hash tag {market} matters only in a Cluster, where it keeps the keys of a purchase on one master.

#include <cstdio>
#include <future>
#include <random>
#include <stdexcept>
#include <string>
#include <vector>

#include <fmt/format.h>

#include <tranca/tranca.hpp>

namespace {

// The lock on the item keeps it from being sold twice, and the lock on the buyer keeps two purchases from spending the
// same money. The seller needs none, because nothing depends on that balance.
//
// A call can pay and still throw, if the reply to its commit is lost. The inventory therefore records the ID of each
// purchase, so that a retry with the same ID returns true without paying again. IDs must be unique across processes and
// runs. A refusal is not recorded, so a later call with that ID can still pay. If a caller can repeat a request while
// its first attempt is still retrying, record refusals too.
bool buy(const tranca::connection& redis, const std::string& id, const std::string& buyer, const std::string& item) {
    const auto inventory = std::string{"{market}:inventory:"} + buyer;
    const auto item_lock_name = std::string{"{market}:item:"} + item;
    const auto buyer_lock_name = std::string{"{market}:user:"} + buyer;
    auto held = tranca::multi_lock{redis, {item_lock_name, buyer_lock_name}}.acquire();
    const auto found = redis.transaction(
        {{"ZSCORE", "{market}:offers", item}, {"HGET", "{market}:funds", buyer}, {"HEXISTS", inventory, id}});
    if (found[2].integer() == 1) return true;
    if (found[0].is_nil()) return false;  // It has been sold.
    const double price = found[0].real();
    if (found[1].real() < price) return false;

    // If this thread has been paused beyond the TTL, commit() writes nothing and throws lease_lost.
    // There is no rollback, so a command that fails, as on a balance that is not a number, leaves a purchase that has
    // to be finished by hand. Its error is not temporary, so do not retry, which would only find the offer gone.
    held.commit({{"ZREM", "{market}:offers", item},
                 {"HINCRBYFLOAT", "{market}:funds", buyer, -price},
                 {"HINCRBYFLOAT", "{market}:funds", "seller", price},
                 {"HSET", inventory, id, item}});
    return true;
}

std::string random_id() {
    std::random_device random;
    return fmt::format("{:08x}{:08x}{:08x}{:08x}", random(), random(), random(), random());
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc < 2) throw std::invalid_argument{"usage: market_under_several_locks URL"};
    tranca::connection redis{argv[1]};
    const std::vector<std::string> items{"lamp", "desk", "vase", "rug", "clock", "chair"};
    redis.command("HSET", "{market}:funds", "alice", 25, "bob", 25, "seller", 0);
    for (const auto& item : items)
        redis.command("ZADD", "{market}:offers", 9.99, item);

    const auto buy_and_retry = [&](const std::string& id, const std::string& buyer, const std::string& item) {
        buy(redis, id, buyer, item);  // Suppose that this answer is lost.
        return buy(redis, id, buyer, item);
    };
    std::vector<std::future<bool>> purchases;
    for (const auto& item : items)
        for (const char* const buyer : {"alice", "bob"})
            purchases.push_back(std::async(std::launch::async, buy_and_retry, random_id(), buyer, item));
    int sold = 0;
    for (auto& purchase : purchases)
        sold += purchase.get() ? 1 : 0;

    const auto funds = redis.command("HMGET", "{market}:funds", "alice", "bob", "seller");
    fmt::print("{} items sold\n", sold);
    fmt::print("alice has {:.2f}\nbob has {:.2f}\n", funds[0].real(), funds[1].real());
    fmt::print("the seller has {:.2f}\n", funds[2].real());
    redis.command("DEL", "{market}:offers", "{market}:funds", "{market}:inventory:alice", "{market}:inventory:bob");
} catch (const std::exception& failure) {
    fmt::print(stderr, "{}\n", failure.what());
    return 1;
}
