// The standard's own guards: std::scoped_lock over two locks, and require() before the step that matters.
//
//     std_scoped_lock [URL]        or REDIS_URL; redis://localhost:6379 if neither is given
//
// std::scoped_lock cannot detect that a lease ran out while it was held. require() can.

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <mutex>
#include <thread>

#include <tranca/tranca.hpp>

using namespace std::chrono_literals;

namespace {

// Sells one piece; throws lease_lost, before anything is sold, if the work took longer than the ttl.
void sell(tranca::client& redis, tranca::lockable& stock, tranca::lockable& till, std::chrono::milliseconds work) {
    const std::scoped_lock both{stock, till};
    std::this_thread::sleep_for(work);

    stock.require();
    till.require();
    redis.command("DECR", "example:stock");
}

}  // namespace

int main(int argc, char** argv) try {
    const char* const given = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    tranca::client redis{given != nullptr ? given : "redis://localhost:6379"};
    // Never renewed, so that the second sale below is too slow; by default the work may take as long as it likes.
    const tranca::mutex_options options{.lease = {.ttl = 1s, .renew_every = 0ms}};
    tranca::lockable stock{tranca::mutex{redis, "example:stock", options}};
    tranca::lockable till{tranca::mutex{redis, "example:till", options}};
    redis.command("SET", "example:stock", 2);

    sell(redis, stock, till, 1ms);
    std::cout << "sold, " << redis.command("GET", "example:stock").text() << " left\n";
    try {
        sell(redis, stock, till, 1200ms);
    } catch (const tranca::lease_lost&) {
        std::cout << "too slow, still " << redis.command("GET", "example:stock").text() << " left\n";
    }

    redis.command("DEL", "example:stock");
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
