// Reports on two accounts while other processes transfer money. Reports run side by side, and their balances always
// add up to zero, because a transfer cannot come between their two reads.
//
//     readers_and_writer URL              prints a report
//     readers_and_writer URL AMOUNT ID    transfers the amount from Alice to Bob, once for each ID

#include <cstdio>
#include <stdexcept>
#include <string>
#include <thread>

#include <fmt/format.h>

#include <tranca/tranca.hpp>

using namespace std::chrono_literals;

namespace {

void report(const tranca::connection& redis, const tranca::read_write_lock& accounts) {
    auto reading = accounts.read().acquire();
    const auto alice = redis.command("GET", "{accounts}:alice").integer_or(0);
    std::this_thread::sleep_for(100ms);  // Stands for slow work.
    const auto bob = redis.command("GET", "{accounts}:bob").integer_or(0);

    // The two values belong together only if the lease has lasted until now.
    const auto outcome = reading.release();
    if (outcome != tranca::release_result::released) throw std::runtime_error{"the read lock may have been lost"};
    fmt::print("alice has {} and bob has {}\n", alice, bob);
}

// A commit can write and still throw, so the transfer records its ID, which makes it safe to repeat. It writes with a
// single command, which cannot fail halfway.
void transfer(const tranca::connection& redis, const tranca::read_write_lock& accounts, int amount,
              const std::string& id) {
    const auto record = "{accounts}:transfer:" + id;
    auto writing = accounts.write().acquire();  // Waits for the readers ahead of it, and later ones wait for it.
    if (redis.command("EXISTS", record).integer() == 1) return;

    const auto alice = redis.command("GET", "{accounts}:alice").integer_or(0) - amount;
    const auto bob = redis.command("GET", "{accounts}:bob").integer_or(0) + amount;
    writing.commit({{"MSET", "{accounts}:alice", alice, "{accounts}:bob", bob, record, amount}});
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc != 2 && argc != 4) throw std::invalid_argument{"usage: readers_and_writer URL [AMOUNT ID]"};
    const tranca::connection redis{argv[1]};
    const tranca::read_write_lock accounts{redis, "{accounts}", {30s}};  // In a Cluster, commit() needs a hash tag.
    if (argc > 2) transfer(redis, accounts, std::stoi(argv[2]), argv[3]);
    else report(redis, accounts);
} catch (const std::exception& failure) {
    fmt::print(stderr, "{}\n", failure.what());
    return 1;
}
