// Stops work when its lock is lost, by checking the lost() stop token, and counts lock events for monitoring.
//
//     watched_lock [URL]         The default is $REDIS_URL, or else redis://localhost:6379.

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <memory>
#include <stop_token>
#include <thread>

#include <tranca/managed.hpp>

using namespace std::chrono_literals;

namespace {

// Simulates work that checks for lock loss. Returns false if the lock was lost before the work finished.
bool work(const tranca::managed::guard& held, std::chrono::milliseconds length) {
    const std::stop_token lost = held.lost();
    const auto end = tranca::clock::now() + length;
    while (tranca::clock::now() < end && !lost.stop_requested())
        std::this_thread::sleep_for(1ms);
    return !lost.stop_requested();
}

}  // namespace

int main(int argc, char** argv) try {
    const char* const custom_url = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    const tranca::managed::counters metrics;
    tranca::managed::client redis{custom_url != nullptr ? custom_url : "redis://localhost:6379", {.on_event = metrics}};
    const tranca::managed::mutex report{redis, "example:report", {.ttl = 1s}};

    {
        const auto held = report.acquire();
        std::cout << "work that outlasts the TTL: " << (work(held, 1500ms) ? "done" : "lost") << '\n';
    }
    {
        const auto held = report.acquire();
        const auto watched = held.lost();  // Ensures that the loss is counted before work() sees it.
        report.force_release();            // Simulates an operator who runs `tranca break`.
        std::cout << "work after a forced release: " << (work(held, 10s) ? "done" : "lost") << '\n';
    }

    using kind = tranca::managed::event::kind;
    std::cout << "acquired " << metrics.count(kind::acquired) << ", lost " << metrics.count(kind::lease_lost) << '\n';
    std::cout << "renewed: " << (metrics.count(kind::renewed) >= 2 ? "several times" : "too rarely") << '\n';
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
