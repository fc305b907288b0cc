// The marketplace from Redis in Action, chapter 6: listing and buying an item under a fine-grained lock.
//
//     marketplace [URL]        The default is $REDIS_URL, or else redis://localhost:6379.
//
// commit() writes only if Redis still has the lock, so a buyer that was paused cannot buy an item that has been sold.
// The lock protects the item, not the buyer's funds. If a user can make concurrent purchases, lock the user as well,
// with a multi_mutex as in transfer_at_once.cpp.

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <string>

#include <tranca/managed.hpp>

using namespace std::chrono_literals;

namespace {

// The hash tag keeps the locks and the data in one slot of a Cluster.
const std::string market = "{example}:market";

std::string inventory_key(const std::string& user) { return "{example}:inventory:" + user; }
std::string user_key(const std::string& user) { return "{example}:user:" + user; }

// Each offer has its own lock, so that trades in different items do not contend.
tranca::managed::mutex offer_lock(const tranca::managed::client& redis, const std::string& offer) {
    return {redis, market + ":" + offer};
}

bool list_item(tranca::managed::client& redis, const std::string& item, const std::string& seller, double price) {
    const std::string offer = item + "." + seller;
    return tranca::managed::with(offer_lock(redis, offer), [&](tranca::managed::guard& held) {
        if (redis.command("SISMEMBER", inventory_key(seller), item).integer() == 0) return false;
        held.commit({{"ZADD", market, price, offer}, {"SREM", inventory_key(seller), item}});
        return true;
    });
}

bool buy_item(tranca::managed::client& redis, const std::string& buyer, const std::string& item,
              const std::string& seller) {
    const std::string offer = item + "." + seller;
    auto held = offer_lock(redis, offer).try_acquire_for(10s);
    if (!held) return false;

    const auto listed = redis.command("ZSCORE", market, offer);
    if (listed.is_nil()) return false;
    const double price = listed.real();
    if (price > redis.command("HGET", user_key(buyer), "funds").real()) return false;
    held.commit({
        {"HINCRBYFLOAT", user_key(seller), "funds", price},
        {"HINCRBYFLOAT", user_key(buyer), "funds", -price},
        {"SADD", inventory_key(buyer), item},
        {"ZREM", market, offer},
    });
    return true;
}

}  // namespace

int main(int argc, char** argv) try {
    const char* const custom_url = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    tranca::managed::client redis{custom_url != nullptr ? custom_url : "redis://localhost:6379"};
    redis.command("SADD", inventory_key("frank"), "lamp");
    redis.command("HSET", user_key("frank"), "funds", 43);
    redis.command("HSET", user_key("bill"), "funds", 125);

    std::cout << std::boolalpha << "frank lists his lamp: " << list_item(redis, "lamp", "frank", 9.99) << '\n';
    std::cout << "bill buys it: " << buy_item(redis, "bill", "lamp", "frank") << '\n';
    std::cout << "bill buys it again: " << buy_item(redis, "bill", "lamp", "frank") << '\n';
    for (const auto* const user : {"frank", "bill"})
        std::cout << user << " has " << redis.command("HGET", user_key(user), "funds").real() << " in cash and "
                  << redis.command("SCARD", inventory_key(user)).integer() << " in the inventory\n";

    redis.command("DEL", market, inventory_key("frank"), inventory_key("bill"), user_key("frank"), user_key("bill"));
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
