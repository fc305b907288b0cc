// Transfers money under a multi_mutex, which locks both balances atomically and so needs no lock ordering.
//
//     transfer_at_once [URL]        The default is $REDIS_URL, or else redis://localhost:6379.
//
// Three threads transfer in a cycle, which could deadlock if each acquired its two locks one after the other.

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <future>
#include <iostream>
#include <string>

#include <tranca/managed.hpp>

using namespace std::chrono_literals;

namespace {

std::int64_t funds(tranca::managed::client& redis, const std::string& account) {
    return redis.command("GET", account).integer();
}

// Returns false if the funds are insufficient, or if the locks stay busy for five seconds.
bool transfer(tranca::managed::client& redis, const std::string& from, const std::string& to, int amount) {
    const tranca::managed::multi_mutex accounts{redis, {from, to}};
    const auto held = accounts.try_acquire_for(5s);
    if (!held || funds(redis, from) < amount) return false;
    // Check again right before the write, because the lease may have been lost during the read.
    if (!held) throw tranca::lease_lost("transfer from " + from + " to " + to);
    redis.command("MSET", from, funds(redis, from) - amount, to, funds(redis, to) + amount);
    return true;
}

}  // namespace

int main(int argc, char** argv) try {
    const char* const custom_url = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    tranca::managed::client redis{custom_url != nullptr ? custom_url : "redis://localhost:6379"};
    const std::string ana = "example:account:ana", rui = "example:account:rui", eva = "example:account:eva";
    redis.command("MSET", ana, 100, rui, 100, eva, 100);

    const auto ten_times = [&](const std::string& from, const std::string& to) {
        int done = 0;
        while (done < 10 && transfer(redis, from, to, 7))
            ++done;
        return done;
    };
    auto second = std::async(std::launch::async, ten_times, rui, eva);
    auto third = std::async(std::launch::async, ten_times, eva, ana);
    const int first = ten_times(ana, rui);
    std::cout << first + second.get() + third.get() << " transfers\n";
    std::cout << "ana has " << funds(redis, ana) << ", rui has " << funds(redis, rui) << ", eva has "
              << funds(redis, eva) << '\n';

    redis.command("DEL", ana, rui, eva);
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
