// One client has 10, 1,000 or 100,000 asynchronous waiters for a semaphore with one permit, or for exclusive access to
// a shared_mutex. Each run measures their memory, their cost at rest, handovers among them and their cancellation.
// Instead of a baseline, the handovers alternate with those of a second client that has two waiters on another lock.

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <stdexcept>
#include <thread>

#include <fmt/format.h>

#include <tranca/managed/async.hpp>
#include <tranca/managed/shared_mutex.hpp>

#include "managed/with_managed.hpp"
#include "support/meter.hpp"
#include "support/suite.hpp"
#include "support/system.hpp"

namespace tranca::bench {
namespace {

using namespace std::chrono_literals;
using factory = acquirable (*)(const client&, const std::string& name);

constexpr int rounds = 20;
constexpr int hand_overs_per_round = 50;

// Tickets are refreshed every 3 s, so only a multiple of that gives the average load.
std::chrono::seconds rest_time() {
    const char* const seconds = std::getenv("TRANCA_BENCH_REST_SECONDS");
    return std::chrono::seconds{seconds != nullptr ? std::atoi(seconds) : 3};
}

double microseconds_since(clock::time_point start) {
    return (clock::now() - start) / std::chrono::duration<double, std::micro>{1};
}

double median(std::vector<double> values) {
    std::ranges::sort(values);
    return values[values.size() / 2];
}

// A client that holds a lock and has waiters for it.
class backlog {
public:
    backlog(const tranca::connection_options& server, factory make_lock, const std::string& name)
        : redis_(endpoint_of(server)), lock_(make_lock(redis_, name)), held_(lock_.acquire()) {
        add_waiters(1);  // Subscribes and starts the client's threads before anything is measured.
        hand_over();
    }

    void add_waiters(int count) {
        for (int i = 0; i < count; ++i)
            start_waiter(milliseconds::max());
        // Operations start in order, so all waiters have started once this single attempt has found the lock busy.
        start_waiter(0ms);
        run_until_remaining(waiters_ - 1);
        std::this_thread::sleep_for(100ms);  // Gives them time to reach the server.
    }

    // Each waiter that is served is replaced, so that their number stays the same.
    void time_hand_overs(std::vector<double>& latencies_us) {
        for (int i = 0; i < hand_overs_per_round; ++i) {
            const auto start = clock::now();
            hand_over();
            latencies_us.push_back(microseconds_since(start));
            start_waiter(milliseconds::max());
        }
    }

    void cancel() {
        stop_.request_stop();
        run_until_remaining(0);
    }

private:
    void start_waiter(milliseconds timeout) {
        ++waiters_;
        const auto on_done = [this](const std::exception_ptr& failure, async::guard granted) {
            if (failure) std::rethrow_exception(failure);
            if (granted && held_) throw std::runtime_error("invariant violated: overlapping acquisitions");
            if (granted) held_ = std::move(granted);
            --waiters_;
        };
        async::acquire(lock_, timeout, events_.executor(), on_done, stop_.get_token());
    }

    void hand_over() {
        held_ = {};
        run_until_remaining(waiters_ - 1);
    }

    void run_until_remaining(int waiters) {
        pollfd entry{events_.descriptor(), POLLIN, 0};
        while (waiters_ > waiters) {
            poll(&entry, 1, -1);
            events_.run();
        }
    }

    client redis_;
    const acquirable lock_;
    async::event_queue events_;
    async::guard held_;
    std::stop_source stop_;
    int waiters_ = 0;
};

void measure_waiters(factory make_lock, int count, benchmark::State& state, const std::string& prefix) {
    const auto& servers = servers_of(deployment::single);
    auto& counters = state.counters;
    meter timer{state, servers, getpid()};

    backlog many{servers.front(), make_lock, prefix + "many"};
    const auto heap_before = static_cast<double>(heap_in_use());
    many.add_waiters(count);
    counters["bytes_per_waiter"] = (static_cast<double>(heap_in_use()) - heap_before) / count;

    timer.start();
    std::this_thread::sleep_for(rest_time());
    timer.stop();

    backlog two{servers.front(), make_lock, prefix + "two"};
    two.add_waiters(2);
    std::vector<double> among_many_us;
    std::vector<double> among_two_us;
    for (int round = 0; round < rounds; ++round) {
        many.time_hand_overs(among_many_us);
        two.time_hand_overs(among_two_us);
    }
    timer.report(1, among_many_us);
    counters["two_waiters_p50_us"] = median(among_two_us);
    two.cancel();

    const auto start = clock::now();
    many.cancel();
    counters["cancel_us"] = microseconds_since(start);
}

// The runs are not repeated, because each takes several seconds.
bool add_backlogs(const std::string& title, factory make_lock) {
    for (const int count : {10, 1'000, 100'000}) {
        const auto name = fmt::format("async_waiters_{}_{}/tranca", title, count);
        add_function(name, std::bind_front(measure_waiters, make_lock, count))
            ->Iterations(1)
            ->Repetitions(1)
            ->UseRealTime();
    }
    return true;
}

acquirable make_semaphore(const client& redis, const std::string& name) { return semaphore{redis, name, 1}; }
acquirable make_shared_mutex(const client& redis, const std::string& name) { return shared_mutex{redis, name}; }

const bool async_waiters = add_backlogs("semaphore", make_semaphore) && add_backlogs("shared_mutex", make_shared_mutex);

}  // namespace
}  // namespace tranca::bench
