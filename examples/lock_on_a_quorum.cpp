// Runs a job under a redlock, which keeps working while a minority of its masters is down.
//
//     lock_on_a_quorum URL...        usually five, such as redis://127.0.0.1:7001
//
// The masters must not replicate each other. One that has lost its data must stay down for the TTL.

#include <cstdio>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include <tranca/tranca.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
    const std::vector<std::string> urls(argv + 1, argv + argc);
    const tranca::quorum masters{urls};  // Create this once, because it has a thread for each master.
    const auto invoices = tranca::redlock{masters, "invoices", {30s}}.fenced();

    const auto held = invoices.try_acquire_for(10s);  // Throws if no majority answers.
    if (!held) {
        fmt::print(stderr, "someone else is writing the invoices\n");
        return 1;
    }
    for (int invoice = 1; invoice <= 3; ++invoice) {
        if (!held) {
            fmt::print(stderr, "the lock has expired\n");
            return 1;
        }
        // A pause can begin after that check, so real storage must check the token. Claim the storage once, before
        // the first read, with a token above all earlier ones. It then accepts only that token (see docs/concepts.md).
        fmt::print("writing invoice {} with fencing token {}\n", invoice, held.fence().value());
        std::fflush(stdout);
        std::this_thread::sleep_for(100ms);
    }
} catch (const std::exception& failure) {
    fmt::print(stderr, "{}\n", failure.what());
    return 1;
}
