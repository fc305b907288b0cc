// Reports on two accounts while other processes transfer money. Reports run side by side, and their balances always
// add up to zero, because a transfer cannot come between their two reads.
//
//     readers_and_writer URL                     prints a report
//     readers_and_writer URL CENTS ID            transfers the amount from alice to bob, once for each ID
//     readers_and_writer URL CENTS ID FROM TO    does the same in the given direction

#include <charconv>
#include <cstdio>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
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

// Stands for your own lookup. An arbitrary name could be the key of something else, such as the record of a transfer.
bool is_account(const std::string& name) { return name == "alice" || name == "bob"; }

// A commit can write and still throw, so the transfer records its ID, which makes it safe to repeat. It writes with a
// single command, which cannot fail halfway.
void transfer(const tranca::connection& redis, const tranca::read_write_lock& accounts, const std::string& id,
              const std::string& from, const std::string& to, int cents) {
    if (from == to) throw std::invalid_argument{"the accounts must differ"};  // MSET would keep only the credit.
    if (!is_account(from) || !is_account(to)) throw std::invalid_argument{"there is no such account"};
    if (cents <= 0) throw std::invalid_argument{"the amount must be positive"};

    const auto record = std::string{"{accounts}:transfer:"} + id;
    auto writing = accounts.write().acquire();  // Waits for the readers ahead of it, and later ones wait for it.
    if (redis.command("EXISTS", record).integer() == 1) return;

    const auto from_key = std::string{"{accounts}:"} + from;
    const auto to_key = std::string{"{accounts}:"} + to;
    const auto from_balance = redis.command("GET", from_key).integer_or(0) - cents;
    const auto to_balance = redis.command("GET", to_key).integer_or(0) + cents;
    writing.commit({{"MSET", from_key, from_balance, to_key, to_balance, record, cents}});
}

// std::stoi() would read 9.99 as 9, and 1,000 as 1.
int parse_cents(std::string_view text) {
    int cents = 0;
    const char* const end = text.data() + text.size();
    const auto parsed = std::from_chars(text.data(), end, cents);
    if (parsed.ec != std::errc{} || parsed.ptr != end)
        throw std::invalid_argument{"the amount must be a whole number of cents that fits an int"};
    return cents;
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc != 2 && argc != 4 && argc != 6)
        throw std::invalid_argument{"usage: readers_and_writer URL [CENTS ID [FROM TO]]"};
    const tranca::connection redis{argv[1]};
    const tranca::read_write_lock accounts{redis, "{accounts}", {30s}};  // In a Cluster, commit() needs a hash tag.
    if (argc == 2) report(redis, accounts);
    else if (argc == 4) transfer(redis, accounts, argv[3], "alice", "bob", parse_cents(argv[2]));
    else transfer(redis, accounts, argv[3], argv[4], argv[5], parse_cents(argv[2]));
} catch (const std::exception& failure) {
    fmt::print(stderr, "{}\n", failure.what());
    return 1;
}
