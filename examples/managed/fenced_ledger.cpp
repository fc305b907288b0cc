// Protects a write with a fencing token, so that a holder that was paused beyond its lease cannot overwrite newer data.
//
//     fenced_ledger [URL]        The default is $REDIS_URL, or else redis://localhost:6379.
//
// Two clients stand in for two machines. The lease of the first one expires, and the second one takes over.

#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <exception>
#include <iostream>
#include <string>

#include <tranca/managed.hpp>

using namespace std::chrono_literals;

namespace {

// Appends an entry to the ledger. Returns false if a newer holder of the lock has already read or written it.
bool add(const tranca::managed::client& redis, std::uint64_t fencing_token, int amount) {
    const auto found = tranca::managed::fenced_read(redis, "example:ledger", fencing_token);
    if (found.refused) return false;
    const auto entries = found.value.value_or("") + std::to_string(amount) + '\n';
    return tranca::managed::fenced_write(redis, "example:ledger", fencing_token, entries);
}

}  // namespace

int main(int argc, char** argv) try {
    const char* const custom_url = argc > 1 ? argv[1] : std::getenv("REDIS_URL");
    const std::string url = custom_url != nullptr ? custom_url : "redis://localhost:6379";
    tranca::managed::client client_a{url};
    tranca::managed::client client_b{url};
    client_a.command("DEL", "example:ledger");

    // Disable renewal to simulate a paused process. By default, the lease is renewed every third of its TTL.
    const tranca::managed::mutex lock_a{
        client_a, "example:ledger", {.ttl = 200ms, .renew_every = 0ms, .label = "sleeper"}};
    const tranca::managed::mutex lock_b{client_b, "example:ledger", {.label = "successor"}};

    auto sleeper = lock_a.acquire();
    std::cout << "held by " << lock_a.inspect().label() << '\n';
    std::cout << "first write: " << (add(client_a, sleeper.fence().value(), 1) ? "accepted" : "rejected") << '\n';

    auto successor = lock_b.acquire();  // Waits until the sleeper's lease has expired.
    std::cout << "held by " << lock_b.inspect().label() << '\n';
    std::cout << "fencing token increased: " << (successor.fence().value() > sleeper.fence().value() ? "yes" : "no")
              << '\n';
    std::cout << "successor's write: " << (add(client_b, successor.fence().value(), 10) ? "accepted" : "rejected")
              << '\n';

    std::cout << "sleeper's guard is valid: " << (sleeper ? "yes" : "no") << '\n';
    std::cout << "sleeper's late write: " << (add(client_a, sleeper.fence().value(), 1) ? "accepted" : "rejected")
              << '\n';

    client_a.command("DEL", "example:ledger");
    return EXIT_SUCCESS;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return EXIT_FAILURE;
}
