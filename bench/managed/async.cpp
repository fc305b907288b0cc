// A single-threaded event loop keeps 1,000 acquire/release cycles in flight, each on a separate lock. The baseline
// pipelines them on one connection.

#include <poll.h>
#include <unistd.h>

#include <deque>
#include <stdexcept>

#include <tranca/managed/async.hpp>

#include "managed/with_managed.hpp"
#include "support/meter.hpp"
#include "support/suite.hpp"

namespace tranca::bench {
namespace {

constexpr std::size_t locks_in_flight = 1'000;
constexpr std::int64_t cycles_per_run = 20'000;

void require_success(bool has_succeeded) {
    if (!has_succeeded) throw std::runtime_error("an uncontended lock was busy or was lost");
}

class pipelined_baseline {
public:
    pipelined_baseline(const tranca::connection_options& server, const std::string& prefix)
        : redis_(server), prefix_("lock:" + prefix) {}

    void run(std::int64_t cycles) {
        for (std::size_t name = 0; name < locks_in_flight && cycles-- > 0; ++name)
            send_acquire(prefix_ + std::to_string(name));
        while (!sent_.empty()) {
            auto answered = std::move(sent_.front());
            sent_.pop_front();
            require_success(redis_.receive().succeeded());
            if (!answered.is_release) send_release(std::move(answered));
            else if (cycles-- > 0) send_acquire(std::move(answered.key));
        }
    }

private:
    struct cycle {
        std::string key;
        std::string token = random_token();
        bool is_release = false;
    };

    void send_acquire(std::string key) {
        const auto& next = sent_.emplace_back(cycle{std::move(key)});
        redis_.send({"SET", next.key, next.token, "NX", "PX", "120000"});
    }

    void send_release(cycle held) {
        redis_.send({"EVALSHA", release_script_, "1", held.key, held.token});
        held.is_release = true;
        sent_.push_back(std::move(held));
    }

    raw_connection redis_;
    const std::string prefix_;
    const std::string release_script_ = redis_.load(compare_and_delete);
    std::deque<cycle> sent_;
};

class async_cycles {
public:
    async_cycles(const tranca::connection_options& server, const std::string& prefix) : redis_(endpoint_of(server)) {
        const mutex_options options{.ttl = std::chrono::seconds{120}};
        for (std::size_t name = 0; name < locks_in_flight; ++name)
            locks_.emplace_back(redis_, prefix + std::to_string(name), options);
    }

    void run(std::int64_t cycles) {
        not_started_ = unfinished_ = cycles;
        for (const auto& next : locks_)
            begin_cycle(next);
        for (pollfd entry{events_.descriptor(), POLLIN, 0}; unfinished_ > 0; events_.run())
            poll(&entry, 1, -1);
    }

private:
    void begin_cycle(const mutex& subject) {
        if (not_started_-- <= 0) return;
        async::acquire(subject, std::chrono::seconds{60}, executor_,
                       [this, &subject](const std::exception_ptr& failure, async::guard held) {
                           if (failure) std::rethrow_exception(failure);
                           held.release(executor_, [this, &subject](release_result result) {
                               require_success(result == release_result::released);
                               --unfinished_;
                               begin_cycle(subject);
                           });
                       });
    }

    client redis_;
    std::vector<mutex> locks_;
    async::event_queue events_;
    const async::executor executor_ = events_.executor();
    std::int64_t not_started_ = 0;
    std::int64_t unfinished_ = 0;
};

template <class Cycles>
bool add_in_flight(const std::string& library_name) {
    const auto measure_cycles = [](benchmark::State& state, const std::string& prefix) {
        const auto& servers = servers_of(deployment::single);
        meter timer{state, servers, getpid()};
        Cycles cycles{servers.front(), prefix};
        cycles.run(1);  // Connects and loads the scripts before timing starts.
        timer.start();
        cycles.run(state.max_iterations);
        timer.stop();
        timer.report(state.max_iterations, {});
    };
    add_function("async_in_flight/" + library_name, measure_cycles)->Iterations(cycles_per_run)->UseRealTime();
    return true;
}

const bool async_in_flight = add_in_flight<pipelined_baseline>("raw_hiredis") && add_in_flight<async_cycles>("tranca");

}  // namespace
}  // namespace tranca::bench
