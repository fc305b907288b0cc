// A cap as the book has it: at most five calls at a time. five_at_a_time does the same in one step, with
// tranca::semaphore.
//
//     ladder_five_at_a_time [URL]        or REDIS_URL; redis://localhost:6379 if neither is given

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <utility>
#include <vector>

#include <tranca/tranca.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
    const char* const given = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    tranca::client redis{given != nullptr ? given : "redis://localhost:6379"};
    const tranca::ladder::guarded_semaphore calls{redis, "example:calls:acme", 5, {.lease = {.ttl = 10s}}};

    std::vector<tranca::guard> running;
    for (int call = 1; call <= 9; ++call) {
        if (call == 8) running.pop_back();  // one hangs up: its guard gives the permit back
        auto permit = calls.try_acquire();
        std::cout << "call " << call << (permit ? ": put through\n" : ": refused, five are running\n");
        if (permit) running.push_back(std::move(permit));
    }

    running.clear();
    redis.command("DEL", "example:calls:acme:counter");  // the rung leaves its counter behind, one a name
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
