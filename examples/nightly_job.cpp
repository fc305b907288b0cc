// One of many machines does a job at a time that all of them know; the others skip it.
//
//     nightly_job [URL]        or REDIS_URL; redis://localhost:6379 if neither is given
//
// The clocks of the machines differ. A short job may be done before the last machine asks. If its lock were released
// then, the last machine would find it free, and do the job again.

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <string>
#include <thread>

#include <tranca/tranca.hpp>

using namespace std::chrono_literals;

namespace {

// Every machine calls this at two o'clock by its own clock. Returns whether this machine did the job.
bool run_nightly_job(const tranca::client& redis) {
    const tranca::mutex tonight{redis, "example:nightly"};
    auto held = tonight.try_acquire();
    if (!held) return false;  // another machine does the job, or has just done it

    std::cout << "the job runs\n";

    held.release_after(1min);  // stays taken for a minute from its start, so that a late clock finds it taken
    return true;
}

}  // namespace

int main(int argc, char** argv) try {
    const char* const given = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    const tranca::client redis{given != nullptr ? given : "redis://localhost:6379"};

    const bool first = run_nightly_job(redis);
    std::this_thread::sleep_for(500ms);  // the other machine's clock is so much behind
    const bool second = run_nightly_job(redis);
    std::cout << "first machine: " << (first ? "did it" : "skipped it") << '\n';
    std::cout << "second machine: " << (second ? "did it" : "skipped it") << '\n';

    // So that this example can be run again at once.
    tranca::mutex{redis, "example:nightly"}.force_release();
    return first && !second ? EXIT_SUCCESS : EXIT_FAILURE;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
