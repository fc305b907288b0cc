// Leader election: one process leads, while the others stand by and can look up the leader's address.
//
//     leader [URL]        The default is $REDIS_URL, or else redis://localhost:6379.

#include <chrono>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <stop_token>
#include <string>
#include <thread>

#include <tranca/managed.hpp>

using namespace std::chrono_literals;

namespace {

// Every machine calls this with its own address. The winner leads until it is stopped or loses its lock.
void run_candidate(const tranca::managed::client& redis, const std::string& address, const std::stop_token& stop) try {
    const tranca::managed::elector planner{redis, "example:planner", address, {.ttl = 5s}};
    planner.run(stop, [&](const tranca::managed::term& term, const std::stop_token& term_ended) {
        std::cout << term.address << " is the leader\n";
        while (!term_ended.stop_requested())
            std::this_thread::sleep_for(1ms);  // Real work would use term.number as its fencing token.
    });
} catch (const tranca::error& failure) {  // An exception that escaped this thread would terminate the program.
    std::cerr << failure.what() << '\n';
}

// Waits until the candidate with this address leads.
void wait_for(const tranca::managed::elector& planner, const std::string& address) {
    for (auto leader = planner.leader(); !leader || leader->address != address; leader = planner.leader())
        std::this_thread::sleep_for(1ms);
}

}  // namespace

int main(int argc, char** argv) try {
    const char* const custom_url = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    const tranca::managed::client redis{custom_url != nullptr ? custom_url : "redis://localhost:6379"};
    const tranca::managed::elector planner{redis, "example:planner", ""};
    static_cast<void>(planner.leader());  // Fails early if Redis is unreachable.

    // Two threads stand in for two machines.
    const auto candidate = [&](const std::string& address) {
        return std::jthread{[&redis, address](const std::stop_token& stop) { run_candidate(redis, address, stop); }};
    };
    auto first = candidate("10.0.0.1:8080");
    wait_for(planner, "10.0.0.1:8080");
    const auto second = candidate("10.0.0.2:8080");
    first = {};  // Stops the first candidate, so the second one takes over immediately.
    wait_for(planner, "10.0.0.2:8080");
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
