#include "support/workload.hpp"

#include <algorithm>
#include <atomic>
#include <future>
#include <latch>
#include <thread>

namespace tranca::bench {
namespace {

using namespace std::chrono_literals;

double microseconds_of(clock::duration time) { return std::chrono::duration<double, std::micro>(time).count(); }

// Locks and their clients. Lock i belongs to client i % client_count, and has the name i % names.
struct lock_set {
    struct sizes {
        int locks;
        int clients;
        int threads;
    };

    lock_set(const trial& run, const library& subject, sizes count) {
        const int client_count = subject.thread_safe ? count.clients : count.threads;
        for (int i = 0; i < client_count; ++i)
            clients.push_back(subject.make_client({run.servers, run.spec.lease, count.threads / client_count}));
        for (int i = 0; i < count.locks; ++i) {
            const auto& make_lock = clients[static_cast<std::size_t>(i % client_count)];
            locks.push_back(make_lock(run.name_prefix + std::to_string(i % run.spec.names)));
        }
    }

    std::vector<lock_factory> clients;
    std::vector<std::unique_ptr<lock>> locks;
};

// Runs one thread per lock object. The threads share one budget of operations, so an unfair lock results in uneven
// counts per thread.
class cycle_threads {
public:
    cycle_threads(const trial& run, const lock_set& contenders)
        : spec_(run.spec),
          counter_key_(run.counter_key()),
          holders_(static_cast<std::size_t>(spec_.names)),
          latencies_us_(contenders.locks.size()),
          ready_(spec_.threads),
          finished_(spec_.threads) {
        started_ = start_.get_future();
        timer_stopped_ = stop_.get_future();
        for (std::size_t i = 0; i < contenders.locks.size(); ++i)
            threads_.emplace_back([this, i, &subject = *contenders.locks[i]] { contend(subject, i); });
        ready_.wait();
    }

    // Returns when all cycles are complete.
    void run() {
        start_.set_value();
        finished_.wait();
    }

    outcome join() {
        stop_.set_value();
        threads_.clear();
        outcome result{.overlaps = overlaps_, .lost = lost_, .min_per_thread = spec_.operations};
        for (const auto& latencies : latencies_us_) {
            result.max_per_thread = std::max<std::int64_t>(result.max_per_thread, std::ssize(latencies));
            result.min_per_thread = std::min<std::int64_t>(result.min_per_thread, std::ssize(latencies));
            result.latencies_us.insert(result.latencies_us.end(), latencies.begin(), latencies.end());
        }
        return result;
    }

private:
    void contend(lock& subject, std::size_t thread) {
        auto& holders = holders_[thread % holders_.size()];
        // Connects and loads the scripts before timing starts.
        if (spec_.kind == pattern::turns) take_turn(subject, holders, 0us, 0);
        else cycle(subject, holders);
        ready_.count_down();
        started_.wait();
        for (auto number = begun_++; number < spec_.operations; number = begun_++) {
            const auto latency = spec_.kind == pattern::turns
                                     ? take_turn(subject, holders, spec_.hold_of(number), number)
                                     : timed_cycle(subject, holders);
            latencies_us_[thread].push_back(microseconds_of(latency));
            std::this_thread::sleep_for(spec_.pause);
        }
        finished_.count_down();
        timer_stopped_.wait();  // Exiting 512 threads takes milliseconds, which must not be measured.
    }

    // Returns the time spent waiting. A writer counts for as many holders as there are threads, so nobody fits beside
    // it.
    clock::duration take_turn(lock& subject, std::atomic<int>& holders, std::chrono::microseconds work,
                              std::int64_t number) {
        const bool is_reader = spec_.type == lock_type::read_write && number % 10 != 0;
        const int weight = is_reader ? 1 : spec_.threads;
        const auto start = clock::now();
        if (is_reader) subject.acquire_shared();
        else subject.acquire();
        const auto wait = clock::now() - start;
        const int others = holders.fetch_add(weight);
        if (others + weight > spec_.threads) ++overlaps_;
        std::this_thread::sleep_for(work);
        holders -= weight;
        if (!subject.release()) ++lost_;
        return wait;
    }

    clock::duration timed_cycle(lock& subject, std::atomic<int>& holders) {
        const auto start = clock::now();
        cycle(subject, holders);
        return clock::now() - start;
    }

    void cycle(lock& subject, std::atomic<int>& holders) {
        if (spec_.kind == pattern::updates) {
            const bool was_held = subject.increment(counter_key_);
            if (!was_held) ++lost_;
            return;
        }
        subject.acquire();
        if (++holders > 1) ++overlaps_;
        for (const auto end = clock::now() + spec_.section; clock::now() < end;) {
        }
        --holders;
        if (!subject.release()) ++lost_;
    }

    const workload& spec_;
    const std::string counter_key_;
    std::vector<std::atomic<int>> holders_;          // Indexed by lock name.
    std::vector<std::vector<double>> latencies_us_;  // Indexed by thread.
    std::atomic<std::int64_t> begun_{0};
    std::atomic<std::int64_t> overlaps_{0};
    std::atomic<std::int64_t> lost_{0};
    std::latch ready_;
    std::shared_future<void> started_;
    std::latch finished_;
    std::shared_future<void> timer_stopped_;
    std::vector<std::jthread> threads_;
    // The promises are declared last so that, after an exception, their destruction wakes the threads before the join.
    std::promise<void> start_;
    std::promise<void> stop_;
};

outcome run_cycles(const trial& run, const library& subject, stopwatch& timer) {
    const lock_set contenders{
        run, subject, {.locks = run.spec.threads, .clients = run.spec.clients, .threads = run.spec.threads}};
    cycle_threads threads{run, contenders};
    timer.start();
    threads.run();
    timer.stop();
    return threads.join();
}

void hand_over_each_lock(const lock_set& holders, const lock_set& waiters, outcome& result) {
    for (const auto& holder : holders.locks)
        holder->acquire();

    std::vector<std::promise<clock::time_point>> grants(waiters.locks.size());
    std::vector<std::jthread> threads;
    for (std::size_t i = 0; i < grants.size(); ++i) {
        threads.emplace_back([&waiter = *waiters.locks[i], &grant = grants[i]] {
            waiter.acquire();
            grant.set_value(clock::now());
            waiter.release();
        });
    }
    std::this_thread::sleep_for(5ms + 500us * grants.size());  // Gives the waiters time to reach the server.

    for (std::size_t i = 0; i < grants.size(); ++i) {
        const auto released = clock::now();
        if (!holders.locks[i]->release()) ++result.lost;
        const auto granted = grants[i].get_future().get();
        if (granted < released) ++result.overlaps;
        result.latencies_us.push_back(microseconds_of(granted - released));
        threads[i].join();
    }
}

outcome run_hand_overs(const trial& run, const library& subject, stopwatch& timer) {
    const int names = run.spec.names;
    const lock_set holders{run, subject, {.locks = names, .clients = 1, .threads = 1}};
    const lock_set waiters{run, subject, {.locks = names, .clients = 1, .threads = names}};
    outcome result;
    timer.start();
    while (std::ssize(result.latencies_us) < run.spec.operations)
        hand_over_each_lock(holders, waiters, result);
    timer.stop();
    return result;
}

}  // namespace

outcome run_workload(const trial& run, const library& subject, stopwatch& timer) {
    if (run.spec.kind == pattern::hand_overs) return run_hand_overs(run, subject, timer);
    return run_cycles(run, subject, timer);
}

}  // namespace tranca::bench
