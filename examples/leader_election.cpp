// Leader election. Every instance of a service runs this program with its own address, and one of them leads.
//
//     leader_election URL ADDRESS    stands for election until SIGTERM or SIGINT
//     leader_election URL            prints the current leader
//
// A leader that was paused, or whose lock Redis has lost, may briefly work beside its successor. Its fencing token
// therefore serves as a term number, and receivers must reject a term below the largest that they have seen.
// They must also accept each term from only one leader, because two masters can issue equal tokens in a failover.

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <stdexcept>
#include <string>
#include <thread>

#include <fmt/format.h>

#include <tranca/tranca.hpp>

using namespace std::chrono_literals;

namespace {

// The hash tag keeps the lock and the record in one slot of a Cluster.
constexpr auto lock_name = "{scheduler}";
constexpr auto record_key = "{scheduler}:leader";

std::atomic<bool> is_stopping{false};
static_assert(std::atomic<bool>::is_always_lock_free, "a signal handler may use only lock-free atomics");

void request_stop(int /*signal*/) { is_stopping = true; }

void lead_if_elected(const tranca::fenced_lock& leadership, const std::string& address) {
    tranca::renewing_guard held{leadership.try_acquire_for(500ms)};  // A short wait, so that a signal is noticed.
    if (!held) return;

    const auto term = held.fence().value();
    held.transaction({{"HSET", record_key, "owner", held.owner_token(), "term", term, "address", address}});
    fmt::print("{} leads in term {}\n", address, term);
    std::fflush(stdout);
    while (held && !is_stopping)
        std::this_thread::sleep_for(100ms);  // Do one short step of the work here, and send `term` with each request.
    fmt::print("{} steps down\n", address);
    std::fflush(stdout);
}

void stand_for_election(const tranca::fenced_lock& leadership, const std::string& address) {
    std::signal(SIGTERM, request_stop);
    std::signal(SIGINT, request_stop);
    while (!is_stopping) {
        try {
            lead_if_elected(leadership, address);
        } catch (const tranca::error& failure) {
            if (!failure.temporary() && failure.code() != tranca::errc::lease_lost) throw;
            fmt::print(stderr, "{}\n", failure.what());
            std::this_thread::sleep_for(500ms);  // A wait that begins during an outage fails at once.
        }
    }
}

// The record counts only while its owner holds the lock, so it needs neither a TTL nor a cleanup.
void print_leader(const tranca::connection& redis, const tranca::fenced_lock& leadership) {
    const auto replies =
        redis.transaction({{"GET", leadership.main_key()}, {"HMGET", record_key, "owner", "term", "address"}});
    const auto holder = replies[0];
    const auto record = replies[1];
    if (holder.is_nil() || record[0].is_nil() || record[0].text() != holder.text()) {
        fmt::print("nobody leads\n");
        return;
    }
    fmt::print("{} leads in term {}\n", record[2].text(), record[1].text());
}

}  // namespace

int main(int argc, char** argv) try {
    if (argc < 2) throw std::invalid_argument{"usage: leader_election URL [ADDRESS]"};
    auto options = tranca::connection_options::parse(argv[1]);
    options.command_timeout = 500ms;  // Leaves a renewal time for a retry.
    options.connect_timeout = 500ms;
    const tranca::connection redis{options};
    // A crashed leader is replaced after the TTL. With Sentinel or Cluster, make it three times as long as a failover.
    const tranca::fenced_lock leadership{redis, lock_name, {3s}};
    if (argc > 2) {
        stand_for_election(leadership, argv[2]);
    } else {
        print_leader(redis, leadership);
    }
} catch (const std::exception& failure) {
    fmt::print(stderr, "{}\n", failure.what());
    return 1;
}
