#include <iostream>

#include <tranca/basic.hpp>

int main(int argc, char** argv) try {
    tranca::basic::connection redis{"127.0.0.1", argc > 1 ? std::stoi(argv[1]) : 6379};
    const tranca::basic::px_lock invoices{redis, "invoices"};
    const auto held = invoices.acquire();  // Waits for the lock, and releases it at the end of the scope.
    std::cout << "nobody else writes invoices now\n";
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return 1;
}
