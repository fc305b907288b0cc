// Locks in a program with an event loop of its own, here poll(): it never waits for Redis. epoll, libuv, libevent, GLib
// and Qt watch a descriptor just as well.
//
//     event_loop [URL]        or REDIS_URL; redis://localhost:6379 if neither is given

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <stdexcept>
#include <utility>
#include <vector>

#include <poll.h>

#include <tranca/tranca.hpp>

using namespace std::chrono_literals;

namespace {

struct call {
    tranca::clock::time_point ends;
    tranca::async::guard permit;
};

}  // namespace

int main(int argc, char** argv) try {
    const char* const given = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    tranca::client redis{given != nullptr ? given : "redis://localhost:6379"};
    const tranca::semaphore calls{redis, "example:calls", 5};
    redis.command("PING");  // without a server the program ends here

    tranca::async::event_queue events;
    std::vector<call> running;
    std::size_t most = 0;
    int left = 20;
    for (int i = 0; i < left; ++i)
        tranca::async::acquire(calls, 5s, events.executor(),
                               [&](std::exception_ptr failure, tranca::async::guard held) {
                                   if (failure) std::rethrow_exception(failure);
                                   if (!held) throw std::runtime_error{"no permit within 5 seconds"};
                                   running.push_back({tranca::clock::now() + 2ms, std::move(held)});
                                   most = std::max(most, running.size());
                               });

    while (left > 0) {
        pollfd watched{.fd = events.descriptor(), .events = POLLIN, .revents = 0};
        if (poll(&watched, 1, 1) > 0) events.run();
        // A guard that ends here releases its permit, and the loop goes on at once.
        left -= static_cast<int>(
            std::erase_if(running, [](const call& each) { return each.ends <= tranca::clock::now(); }));
    }
    std::cout << "most at once: " << most << '\n';
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
