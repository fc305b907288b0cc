// Limits one customer to five phone lines with a semaphore. A call needs one permit and a conference needs three.
// The permits are numbered, so that each holder knows which lines are its own.
//
//     five_at_a_time [URL]        The default is $REDIS_URL, or else redis://localhost:6379.

#include <cstdlib>
#include <exception>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include <tranca/managed.hpp>

namespace {

// Starts a call if enough lines are free, without waiting. The call lasts as long as its guard stays in `running`.
void start_call(const tranca::managed::semaphore& lines, const std::string& caller,
                std::vector<tranca::managed::guard>& running) {
    auto held = lines.try_acquire();
    std::cout << caller << (held ? ": connected on line" : ": busy");
    if (held) {
        for (const auto number : held.permit_numbers())
            std::cout << ' ' << number;
        running.push_back(std::move(held));
    }
    std::cout << '\n';
}

}  // namespace

int main(int argc, char** argv) try {
    const char* const custom_url = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    tranca::managed::client redis{custom_url != nullptr ? custom_url : "redis://localhost:6379"};
    const tranca::managed::semaphore calls{redis, "example:calls:acme", 5, {.numbered = true}};
    const tranca::managed::semaphore conferences = calls.weighted(3);

    std::vector<tranca::managed::guard> running;
    for (int call = 1; call <= 3; ++call)
        start_call(calls, "call " + std::to_string(call), running);
    start_call(conferences, "conference", running);  // Fails, because only two lines are free.
    running.pop_back();                              // Call 3 hangs up, and its guard releases the line.
    start_call(conferences, "conference", running);
    start_call(calls, "call 4", running);
    std::cout << "free: " << calls.available() << '\n';

    running.clear();
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
