// Uses two distributed locks with std::scoped_lock, through the tranca::managed::lockable adapter.
//
//     std_scoped_lock [URL]        The default is $REDIS_URL, or else redis://localhost:6379.
//
// std::scoped_lock cannot detect that a lease has expired, so call require() right before the critical write.

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <mutex>
#include <thread>

#include <tranca/managed.hpp>

using namespace std::chrono_literals;

namespace {

// Sells one item. Throws lease_lost, without selling anything, if either lease expired during the work.
void sell(tranca::managed::client& redis, tranca::managed::lockable& stock, tranca::managed::lockable& checkout,
          std::chrono::milliseconds work) {
    const std::scoped_lock both{stock, checkout};
    std::this_thread::sleep_for(work);

    stock.require();
    checkout.require();
    redis.command("DECR", "example:stock");
}

}  // namespace

int main(int argc, char** argv) try {
    const char* const custom_url = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    tranca::managed::client redis{custom_url != nullptr ? custom_url : "redis://localhost:6379"};
    // Disable renewal, so that the second sale outlasts its lease. By default, work may take longer than the TTL.
    const tranca::managed::mutex_options options{.ttl = 1s, .renew_every = 0ms};
    tranca::managed::lockable stock{tranca::managed::mutex{redis, "example:stock", options}};
    tranca::managed::lockable checkout{tranca::managed::mutex{redis, "example:checkout", options}};
    redis.command("SET", "example:stock", 2);

    sell(redis, stock, checkout, 1ms);
    std::cout << "sold, " << redis.command("GET", "example:stock").text() << " left\n";
    try {
        sell(redis, stock, checkout, 1200ms);
    } catch (const tranca::lease_lost&) {
        std::cout << "too slow, still " << redis.command("GET", "example:stock").text() << " left\n";
    }

    redis.command("DEL", "example:stock");
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
