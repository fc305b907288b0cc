// Adds a lock to a program that already has a redisContext.
//
//     g++ -std=c++17 -Iinclude examples/borrowed_context.cpp -lhiredis && ./a.out 6379

#include <iostream>
#include <memory>

#include <tranca/adapters/context.hpp>

using namespace std::chrono_literals;

// Returns false if another process is writing the invoices, or if the lock was lost along the way.
bool write_invoices(tranca::connection& redis) {
    auto held = tranca::px_lock{redis, "invoices", {30s}}.try_acquire_for(5s);
    if (!held) return false;
    for (int invoice = 1; invoice <= 3; ++invoice) {
        std::cout << "writing invoice " << invoice << '\n';
        if (!held.extend()) return false;  // Each invoice may take almost the whole TTL.
    }
    return true;
}

int main(int argc, char** argv) try {
    const int port = argc > 1 ? std::stoi(argv[1]) : 6379;
    const std::unique_ptr<redisContext, decltype(&redisFree)> context{redisConnect("127.0.0.1", port), redisFree};
    if (!context) return 1;
    redisSetTimeout(context.get(), {2, 0});  // Otherwise, a silent server blocks a request for as long as the lease.
    redisEnableKeepAlive(context.get());     // Otherwise, a NAT gateway may drop the connection while it is idle.

    tranca::connection redis{tranca::context_adapter{context.get()}};
    return write_invoices(redis) ? 0 : 1;
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return 1;
}
