#include <iostream>

#include "lock_service.hpp"

static_assert(__cplusplus <= 201703L, "the application itself stays on C++17");

int main(int argc, char** argv) try {
    const lock_service locks{argc > 1 ? argv[1] : "localhost:6379"};
    const auto write_invoices = [](std::uint64_t /*fencing_token*/) {
        std::cout << "nobody else writes invoices now\n";
    };
    return locks.run_locked("invoices", std::chrono::seconds{5}, write_invoices) ? 0 : 1;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return 1;
}
