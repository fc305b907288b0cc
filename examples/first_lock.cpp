#include <iostream>

#include <tranca/tranca.hpp>

int main(int argc, char** argv) try {
    tranca::client redis{argc > 1 ? argv[1] : "redis://localhost"};
    const tranca::mutex invoices{redis, "invoices"};
    const tranca::guard held = invoices.acquire();  // waits while another process or machine has it
    std::cout << "nobody else writes invoices now\n";
} catch (const tranca::error& failure) {  // the lock was released at the end of the block
    std::cerr << failure.what() << '\n';
    return 1;
}
