// Bills an order once, even if a request times out, a reply is lost, or this program is killed and started again.
//
//     g++ -std=c++17 -Iinclude examples/bill_once.cpp -lhiredis && ./a.out redis://127.0.0.1 A-1001
//
// The lock keeps two workers from taking the same invoice number, but not one order from being billed twice in a row.
// For that, the invoice is named after its order, and each attempt looks for it under the lock. If this program fails,
// the order may or may not have been billed, so run it again. Its pauses add up to 55 s, which outlasts a failover.
//
// All this relies on Redis keeping its data. A failover, which even a stall of a few seconds can trigger, can lose an
// acknowledged invoice, whose number then goes to another order. So can a crash without `appendfsync always`. Invoices
// that must survive those belong in a database, as docs/concepts.md describes under "Fencing tokens".

#include <chrono>
#include <iostream>
#include <stdexcept>
#include <string>
#include <thread>

#include <tranca/tranca.hpp>

using namespace std::chrono_literals;

void bill(const tranca::connection& connection, const std::string& order) {
    const tranca::px_lock invoices{connection, "{invoices}", {10s}};       // A Cluster needs the braces.
    const std::string invoice = std::string{"{invoices}:order:"} + order;  // Does not compile if order is an integer.
    for (int attempt = 0; attempt < 6; ++attempt) {
        std::this_thread::sleep_for(attempt * attempt * 1s);
        try {
            auto held = invoices.try_acquire_for(15s);
            if (!held) continue;
            if (connection.command("EXISTS", invoice).integer() == 1) return;  // Already billed.
            const auto number = connection.command("GET", "{invoices}:last").integer_or(0) + 1;
            held.commit({{"MSET", "{invoices}:last", number, invoice, number}});  // One command cannot fail halfway.
            return;
        } catch (const tranca::error& failure) {
            if (!failure.temporary() && failure.code() != tranca::errc::lease_lost) throw;
            std::cerr << failure.what() << '\n';
        }
    }
    throw std::runtime_error{"the order may be unbilled, so try again later"};
}

int main(int argc, char** argv) try {
    if (argc < 3) throw std::invalid_argument{"usage: bill_once URL ORDER"};
    bill(tranca::connection{argv[1]}, argv[2]);
    std::cout << "order " << argv[2] << " is billed\n";
} catch (const std::exception& failure) {
    std::cerr << failure.what() << '\n';
    return 1;
}
