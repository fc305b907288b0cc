// The marketplace of "Redis in Action", section 6.2.4, in which unrelated purchases do not wait for each other.
//
//     market_under_several_locks URL
//
// Alice and Bob can each afford two items. Each of them tries to buy all six at once, with one thread per item.
// The hash tag {market} matters only in a Cluster, where it keeps the keys of a purchase on one master.

#include <cstdio>
#include <future>
#include <stdexcept>
#include <string>
#include <vector>

#include <fmt/format.h>

#include <tranca/tranca.hpp>

namespace {

// The lock on the item keeps it from being sold twice, and the lock on the buyer keeps two purchases from spending the
// same money. The seller needs none, because nothing depends on that balance.
bool buy(const tranca::connection& redis, const std::string& buyer, const std::string& item) {
    auto held = tranca::multi_lock{redis, {"{market}:item:" + item, "{market}:user:" + buyer}}.acquire();
    const auto found = redis.transaction({{"ZSCORE", "{market}:offers", item}, {"HGET", "{market}:funds", buyer}});
    if (found[0].is_nil()) return false;  // It has been sold.
    const double price = found[0].real();
    if (found[1].real() < price) return false;

    // If this thread has been paused beyond the TTL, commit() writes nothing and throws lease_lost.
    held.commit({{"HINCRBYFLOAT", "{market}:funds", buyer, -price},
                 {"HINCRBYFLOAT", "{market}:funds", "seller", price},
                 {"SADD", "{market}:inventory:" + buyer, item},
                 {"ZREM", "{market}:offers", item}});
    return true;
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc < 2) throw std::invalid_argument{"usage: market_under_several_locks URL"};
    tranca::connection redis{argv[1]};
    const std::vector<std::string> items{"lamp", "desk", "vase", "rug", "clock", "chair"};
    redis.command("HSET", "{market}:funds", "alice", 25, "bob", 25, "seller", 0);
    for (const auto& item : items)
        redis.command("ZADD", "{market}:offers", 9.99, item);

    std::vector<std::future<bool>> purchases;
    for (const auto& item : items)
        for (const char* const buyer : {"alice", "bob"})
            purchases.push_back(std::async(std::launch::async, [&, buyer] { return buy(redis, buyer, item); }));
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
