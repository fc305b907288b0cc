// Runs a scheduled job once, although every machine starts it.
//
//     nightly_job [URL]        The default is $REDIS_URL, or else redis://localhost:6379.
//
// Because of clock skew, a short job may finish before the last machine starts it. If the lock were released right
// away, that machine would run the job again, so release_after() keeps the lock for a minimum time.

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <string>
#include <thread>

#include <tranca/managed.hpp>

using namespace std::chrono_literals;

namespace {

// Every machine calls this at 02:00 by its own clock. Returns whether this machine ran the job.
bool run_nightly_job(const tranca::managed::client& redis) {
    const tranca::managed::mutex tonight{redis, "example:nightly"};
    auto held = tonight.try_acquire();
    if (!held) return false;  // Another machine is running the job, or has just finished it.

    std::cout << "the job runs\n";

    held.release_after(1min);  // Keeps the lock until one minute after it was acquired.
    return true;
}

}  // namespace

int main(int argc, char** argv) try {
    const char* const custom_url = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    const tranca::managed::client redis{custom_url != nullptr ? custom_url : "redis://localhost:6379"};

    const bool first = run_nightly_job(redis);
    std::this_thread::sleep_for(500ms);  // Simulates a second machine whose clock is behind.
    const bool second = run_nightly_job(redis);
    std::cout << "first machine: " << (first ? "ran it" : "skipped it") << '\n';
    std::cout << "second machine: " << (second ? "ran it" : "skipped it") << '\n';

    // Clean up, so that the example can be run again immediately.
    tranca::managed::mutex{redis, "example:nightly"}.force_release();
    return first && !second ? EXIT_SUCCESS : EXIT_FAILURE;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
