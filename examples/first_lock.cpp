#include <iostream>

#include <tranca/tranca.hpp>

using namespace std::chrono_literals;

int main(int argc, char** argv) try {
    tranca::connection connection{"127.0.0.1", argc > 1 ? std::stoi(argv[1]) : 6379};
    const tranca::px_lock invoices{connection, "invoices", {10s}};  // Expires 10 s after it is acquired.
    const auto held = invoices.acquire();  // Waits for the lock, and releases it at the end of the scope.
    std::cout << "nobody else writes invoices now\n";
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return 1;
}
