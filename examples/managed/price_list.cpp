// A read-write lock around a cached price. Readers run concurrently, and one upgrades to a writer on a cache miss.
//
//     price_list [URL]        The default is $REDIS_URL, or else redis://localhost:6379.

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <shared_mutex>
#include <string>
#include <thread>
#include <vector>

#include <tranca/managed.hpp>

using namespace std::chrono_literals;

namespace {

// Returns the cached price, and refreshes it first if it is missing.
std::string price(tranca::managed::client& redis, const tranca::managed::shared_mutex& prices) {
    for (;;) {
        auto held = prices.shared().acquire();
        const auto cached = redis.command("GET", "example:price");
        if (!cached.is_nil()) return cached.text();

        // No other writer can get in before a successful upgrade, so the price is then still missing. Only one reader
        // can wait for an upgrade, because two would deadlock. The others release their read locks and start over.
        if (prices.try_upgrade_for(held, 5s) != tranca::managed::upgrade_result::upgraded) continue;
        redis.command("SET", "example:price", "12.50");
        redis.command("INCR", "example:refreshes");
    }
}

void run_readers(const std::string& url, int count) {
    std::vector<std::jthread> readers;
    for (int i = 0; i < count; ++i)
        readers.emplace_back([&url] {
            tranca::managed::client redis{url};
            if (price(redis, tranca::managed::shared_mutex{redis, "example:prices"}) != "12.50") std::abort();
        });
}

}  // namespace

int main(int argc, char** argv) try {
    const char* const custom_url = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    const std::string url = custom_url != nullptr ? custom_url : "redis://localhost:6379";
    tranca::managed::client redis{url};
    redis.command("DEL", "example:price", "example:refreshes");

    run_readers(url, 5);
    std::cout << "five readers, refreshed " << redis.command("GET", "example:refreshes").text() << " time\n";

    const tranca::managed::shared_mutex prices{redis, "example:prices"};
    auto writer = prices.acquire();
    std::cout << "read lock while a writer holds it: " << (prices.shared().try_acquire().empty() ? "busy" : "acquired")
              << '\n';
    if (!prices.downgrade(writer)) throw tranca::lease_lost("the price list");
    const auto reader = prices.shared().acquire();
    std::cout << "readers share a fencing token: " << (writer.fence() == reader.fence() ? "yes" : "no") << '\n';

    tranca::managed::lockable list{prices};
    const std::shared_lock reading{list};
    list.require();
    std::cout << "readers now: " << prices.inspect().holders.size() << '\n';

    redis.command("DEL", "example:price", "example:refreshes");
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
