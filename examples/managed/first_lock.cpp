#include <iostream>

#include <tranca/managed.hpp>

int main(int argc, char** argv) try {
    const char* const url = argc > 1 ? argv[1] : "redis://localhost";
    tranca::managed::client redis{url};
    const tranca::managed::mutex invoices{redis, "invoices"};
    const tranca::managed::guard held = invoices.acquire();  // Renewed in the background until the end of the scope.
    std::cout << "nobody else writes invoices now\n";
} catch (const tranca::error& failure) {  // For example, Redis is unreachable.
    std::cerr << failure.what() << '\n';
    return 1;
}
