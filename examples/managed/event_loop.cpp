// Acquires semaphore permits from a poll() event loop without blocking it. The same approach works with epoll, libuv,
// libevent, GLib and Qt, because the loop only has to watch one file descriptor.
//
//     event_loop [URL]        The default is $REDIS_URL, or else redis://localhost:6379.

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <stdexcept>
#include <utility>
#include <vector>

#include <poll.h>

#include <tranca/managed.hpp>

using namespace std::chrono_literals;

namespace {

struct call {
    tranca::clock::time_point end_time;
    tranca::managed::async::guard permit;
};

}  // namespace

int main(int argc, char** argv) try {
    const char* const custom_url = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    tranca::managed::client redis{custom_url != nullptr ? custom_url : "redis://localhost:6379"};
    const tranca::managed::semaphore calls{redis, "example:calls", 5};
    redis.command("PING");  // Fails early if Redis is unreachable.

    tranca::managed::async::event_queue events;
    std::vector<call> running;
    std::size_t max_concurrent = 0;
    int remaining = 20;
    for (int i = 0; i < remaining; ++i)
        tranca::managed::async::acquire(calls, 5s, events.executor(),
                                        [&](std::exception_ptr failure, tranca::managed::async::guard held) {
                                            if (failure) std::rethrow_exception(failure);
                                            if (!held) throw std::runtime_error{"no permit within 5 seconds"};
                                            running.push_back({tranca::clock::now() + 2ms, std::move(held)});
                                            max_concurrent = std::max(max_concurrent, running.size());
                                        });

    while (remaining > 0) {
        pollfd watched{.fd = events.descriptor(), .events = POLLIN, .revents = 0};
        if (poll(&watched, 1, 1) > 0) events.run();
        // Destroying an async guard releases its permit in the background, so the loop does not block.
        remaining -= static_cast<int>(
            std::erase_if(running, [](const call& each) { return each.end_time <= tranca::clock::now(); }));
    }
    std::cout << "max concurrent calls: " << max_concurrent << '\n';
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
