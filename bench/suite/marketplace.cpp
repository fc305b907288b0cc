// The marketplace of "Redis in Action", tables 6.1 to 6.3. Sellers list items while buyers buy random ones.
//
// A run lasts TRANCA_BENCH_MARKET_SECONDS (1 by default, 60 in the book), after which money and items are audited.
// The counters `listed`, `bought` and `retries` are rates per second. Latency is the time from picking an item until a
// purchase succeeds.

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <list>
#include <numeric>
#include <thread>

#include <fmt/format.h>

#include "support/market.hpp"
#include "support/meter.hpp"
#include "support/suite.hpp"

namespace tranca::bench {
namespace {

struct participant {
    trader user;
    bool sells;
    std::vector<double> waits_us{};
};

void sell(const std::stop_token& stop, participant& seller) {
    while (!stop.stop_requested())
        seller.user.list_item();
}

void buy(const std::stop_token& stop, participant& buyer) {
    std::optional<std::string> offer;
    auto start = clock::now();
    while (!stop.stop_requested()) {
        if (!offer) offer = buyer.user.pick_offer();
        if (!offer) {
            sleep_before_retry();
            start = clock::now();  // Time spent in an empty market does not count as latency.
            continue;
        }
        const auto result = buyer.user.buy(*offer);
        if (result != trader::purchase::retry) offer.reset();
        if (result == trader::purchase::done) {
            const auto now = clock::now();
            buyer.waits_us.push_back(std::chrono::duration<double, std::micro>(now - start).count());
            start = now;
        }
    }
}

// Runs the sellers and buyers, and returns the elapsed time in seconds.
double trade(std::list<participant>& participants) {
    const char* seconds = std::getenv("TRANCA_BENCH_MARKET_SECONDS");
    const auto start = clock::now();
    const auto end = start + std::chrono::duration<double>(seconds != nullptr ? std::atof(seconds) : 1.0);
    std::stop_source closed;
    std::vector<std::jthread> threads;
    for (auto& member : participants)
        threads.emplace_back(member.sells ? sell : buy, closed.get_token(), std::ref(member));
    while (clock::now() < end && !interrupted())
        std::this_thread::sleep_for(milliseconds{20});
    closed.request_stop();
    return std::chrono::duration<double>(clock::now() - start).count();
}

void report_trades(benchmark::State& state, meter& timer, const std::list<participant>& participants, double seconds) {
    std::vector<double> waits_us;
    for (const auto& member : participants) {
        state.counters["listed"] += static_cast<double>(member.user.record().listed) / seconds;
        state.counters["bought"] += static_cast<double>(member.user.record().bought) / seconds;
        state.counters["retries"] += static_cast<double>(member.user.record().retries) / seconds;
        waits_us.insert(waits_us.end(), member.waits_us.begin(), member.waits_us.end());
    }
    if (waits_us.empty()) waits_us.push_back(seconds * 1e6);  // The buyers were starved for the whole run.
    const auto purchases = static_cast<double>(waits_us.size());
    state.counters["mean_us"] = std::accumulate(waits_us.begin(), waits_us.end(), 0.0) / purchases;
    state.SetIterationTime(seconds / purchases);
    timer.report(std::ssize(waits_us), waits_us);
}

void run_market(benchmark::State& state, const market_keys& keys, protection mode, int sellers, int buyers) {
    const auto& servers = servers_of(deployment::single);
    connection auditor{servers.front()};
    meter timer{state, servers, getpid()};
    std::list<participant> participants;
    for (int i = 0; i < sellers + buyers; ++i)
        participants.push_back({trader{servers.front(), keys, mode, fmt::format("user{}", i)}, i < sellers});

    timer.start();
    const double seconds = trade(participants);
    timer.stop();

    std::vector<ledger> ledgers;
    for (const auto& member : participants)
        ledgers.push_back(member.user.record());
    audit_market(auditor, keys, ledgers);
    remove_market(auditor, keys, ledgers);
    report_trades(state, timer, participants, seconds);
}

void add_market(int sellers, int buyers, const char* label, protection mode) {
    const auto run = [=](benchmark::State& state, const std::string& prefix) {
        run_market(state, {prefix}, mode, sellers, buyers);
    };
    auto* const market = add_function(fmt::format("marketplace_{}_{}/{}", sellers, buyers, label), run);
    market->Iterations(1)->UseManualTime();
    const char* const repetitions = std::getenv("TRANCA_BENCH_MARKET_REPETITIONS");
    if (repetitions != nullptr) market->Repetitions(std::max(std::atoi(repetitions), 1));
}

bool add_markets(int sellers, int buyers) {
    add_market(sellers, buyers, "watch", protection::watch);
    add_market(sellers, buyers, "market_lock", protection::market_lock);
    add_market(sellers, buyers, "item_lock", protection::item_lock);
    add_market(sellers, buyers, "item_commit", protection::item_commit);
    add_market(sellers, buyers, "item_read", protection::item_read);
    add_market(sellers, buyers, "script", protection::script);
    return true;
}

const bool marketplace = add_markets(1, 1) && add_markets(5, 1) && add_markets(5, 5);

}  // namespace
}  // namespace tranca::bench
