#include "support/suite.hpp"

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdlib>
#include <numeric>
#include <optional>
#include <stdexcept>
#include <thread>

#include <fmt/format.h>

#include "support/meter.hpp"
#include "support/peer.hpp"
#include "support/system.hpp"

namespace tranca::bench {
namespace {

using namespace std::chrono_literals;

std::atomic<bool> signal_received{false};
std::string progress_label;

std::set<std::string>& registered_workloads() {
    static std::set<std::string> names;
    return names;
}

// Updates a single line on a terminal, and otherwise prints at most one line every five seconds.
void show_progress(const std::string& name) {
    static const auto start = clock::now();
    static auto next_log_line = start;
    const auto now = clock::now();
    if (isatty(STDERR_FILENO) != 0) {
        fmt::print(stderr, "\r\033[K{}{:4} s  {}", progress_label, (now - start) / 1s, name);
    } else if (now >= next_log_line) {
        fmt::print(stderr, "{}{:4} s  {}\n", progress_label, (now - start) / 1s, name);
        next_log_line = now + 5s;
    }
}

bool is_steady_run() { return std::getenv("TRANCA_BENCH_STEADY") != nullptr; }

// A long wait shows only in a run of several seconds, so these are repeated less often than the others.
int hot_lock_repetitions() {
    const char* const count = std::getenv("TRANCA_BENCH_HOT_LOCK_REPETITIONS");
    return count != nullptr ? std::max(std::atoi(count), 1) : 1;
}

// Waits up to five seconds for CPU steal to stop, since it tends to come in bursts of a few seconds.
void wait_for_quiet_host() {
    for (int attempt = 0; attempt < 50; ++attempt) {
        const auto before = steal_time();
        std::this_thread::sleep_for(100ms);
        if (steal_time() == before) return;
    }
}

using runner = std::function<outcome(const trial&, stopwatch&)>;

// Pins a single-threaded client and its server to separate CPUs. Otherwise the scheduler sometimes puts both on one
// core, which makes those runs much faster. Only `bench/run --steady` does this, as pinning hurts on a busy machine.
std::optional<cpu_pinning> pin_if_single_threaded(const trial& run, pid_t client) {
    if (!is_steady_run()) return std::nullopt;
    const auto server = process_of(run.servers.front());
    const bool is_loop = run.spec.kind == pattern::cycles || run.spec.kind == pattern::updates;
    if (!is_loop || run.spec.threads > 1 || run.spec.servers == deployment::masters || !server) return std::nullopt;
    return std::make_optional<cpu_pinning>(*server, client);
}

void check_counter(const trial& run) {
    const auto actual = raw_connection{run.servers.front()}.call({"GET", run.counter_key()}).text();
    const auto expected = std::to_string(run.spec.operations + run.spec.threads);
    if (actual != expected)
        throw std::runtime_error(fmt::format("invariant violated: the counter is {} instead of {}", actual, expected));
}

// Freezes the silent servers only while the timer runs, because the meter needs their counters before and after.
class silencing_stopwatch final : public stopwatch {
public:
    silencing_stopwatch(stopwatch& timer, const trial& run) : timer_(timer) {
        for (auto i = run.servers.size() - run.spec.silent_servers; i < run.servers.size(); ++i)
            silent_.push_back(process_of(run.servers[i]).value());
    }
    ~silencing_stopwatch() override { send(SIGCONT); }

    void start() override {
        timer_.start();
        send(SIGSTOP);
    }

    void stop() override {
        send(SIGCONT);
        timer_.stop();
    }

private:
    void send(int signal_number) const {
        for (const pid_t server : silent_)
            kill(server, signal_number);
    }

    stopwatch& timer_;
    std::vector<pid_t> silent_;
};

void measure(benchmark::State& state, trial run, pid_t client, const runner& run_trial) {
    run.spec.operations = state.max_iterations;
    if (run.spec.kind == pattern::updates) raw_connection{run.servers.front()}.call({"SET", run.counter_key(), "0"});
    const auto pinning = pin_if_single_threaded(run, client);
    meter timer{state, run.servers, client};
    silencing_stopwatch silencing_timer{timer, run};
    const auto start = clock::now();
    const outcome result = run_trial(run, silencing_timer);

    // Overlaps are expected if a holder was paused for longer than its lease, for example with Ctrl-Z.
    const bool lease_has_expired = result.lost > 0 && clock::now() - start >= run.spec.lease;
    if (result.overlaps > 0 && !lease_has_expired)
        throw std::runtime_error(fmt::format("invariant violated: {} overlapping acquisitions", result.overlaps));

    timer.report(run.spec.operations, result.latencies_us);
    if (run.spec.kind == pattern::updates && !lease_has_expired) check_counter(run);
    if (run.spec.threads > 1)
        state.counters["fairness_max_min"] = static_cast<double>(result.max_per_thread) /
                                             static_cast<double>(std::max<std::int64_t>(result.min_per_thread, 1));
    if (run.spec.kind == pattern::hand_overs)
        state.SetIterationTime(std::accumulate(result.latencies_us.begin(), result.latencies_us.end(), 0.0) / 1e6);
}

// A peer's failure is part of the results, whereas a failure of tranca or of a baseline ends the run.
void measure_peer(peer& subject, const std::string& workload_name, benchmark::State& state, const trial& run) {
    try {
        if (!subject.failure_in(workload_name))
            return measure(state, run, subject.pid(), std::bind_front(&peer::run_workload, &subject));
    } catch (const std::runtime_error& failure) {
        if (interrupted()) throw std::runtime_error("interrupted");
        subject.on_failure(workload_name, failure.what());
    }
    // Google Benchmark asserts that all repetitions have the same number of iterations, even those that have failed.
    if (state.iterations() == 0)
        while (state.KeepRunningBatch(state.max_iterations)) {
        }
    state.SkipWithError(subject.failure_in(workload_name)->c_str());
}

void add_workload(const std::string& name, const workload& spec,
                  const std::function<void(benchmark::State&, const trial&)>& measure_trial) {
    auto* registered = add_function(name, [=](benchmark::State& state, const std::string& prefix) {
        measure_trial(state, {spec, servers_of(spec.servers), prefix});
    });
    if (spec.operations > 0) registered->Iterations(spec.operations);
    if (spec.kind == pattern::turns) registered->Repetitions(hot_lock_repetitions());
    if (spec.kind == pattern::hand_overs) {
        registered->UseManualTime();
    } else {
        registered->UseRealTime();
    }
}

}  // namespace

bool add(const std::string& name, const workload& spec, const std::vector<library>& libraries) {
    for (const auto& subject : libraries)
        add_workload(name + "/" + subject.name, spec, [subject](benchmark::State& state, const trial& planned) {
            measure(state, planned, getpid(),
                    [&](const trial& run, stopwatch& timer) { return run_workload(run, subject, timer); });
        });
    return true;
}

bool add_with_peers(const std::string& name, const workload& spec, const std::vector<library>& libraries) {
    add(name, spec, libraries);
    for (auto& subject : peers()) {
        if (spec.servers == deployment::masters && subject.name() != "redis-plus-plus") continue;
        add_workload(name + "/" + subject.name(), spec, std::bind_front(measure_peer, std::ref(subject), name));
    }
    return true;
}

bool add_with_redisson(const std::string& name, const workload& spec, const std::string& title,
                       const decltype(library::make_client)& make_client) {
    const auto peer_benchmark = name + "/redisson_" + title;
    for (auto& subject : peers()) {
        if (subject.name() != "redisson") continue;
        add_workload(peer_benchmark, spec, std::bind_front(measure_peer, std::ref(subject), peer_benchmark));
    }
    return add(name, spec, {{"tranca_" + title, make_client}});
}

registration add_function(const std::string& name,
                          std::function<void(benchmark::State&, const std::string& prefix)> run) {
    const auto run_once = [name, run](benchmark::State& state) {
        static int runs = 0;
        if (interrupted()) throw std::runtime_error("interrupted");
        show_progress(name);
        if (is_steady_run()) wait_for_quiet_host();
        try {
            run(state, fmt::format("{}{}:", key_prefix(), ++runs));
        } catch (const std::exception& failure) {
            throw std::runtime_error(fmt::format("{}: {}", name, failure.what()));
        }
        clear_progress();
    };
    registered_workloads().insert(name.substr(0, name.find('/')));
    return benchmark::RegisterBenchmark(name.c_str(), run_once)->Unit(benchmark::kMicrosecond)->MeasureProcessCPUTime();
}

const std::set<std::string>& workloads() { return registered_workloads(); }

void stop_on_signals() {
    struct sigaction action {};
    action.sa_handler = [](int) { signal_received = true; };
    action.sa_flags = static_cast<int>(SA_RESETHAND);  // A second signal terminates the program immediately.
    for (const int number : {SIGINT, SIGTERM, SIGHUP})
        sigaction(number, &action, nullptr);
}

bool interrupted() { return signal_received; }

void set_progress(std::size_t completed, std::size_t total) {
    progress_label = fmt::format("{:2}/{} workloads done ", completed, total);
}

void clear_progress() {
    if (isatty(STDERR_FILENO) != 0) fmt::print(stderr, "\r\033[K");
}

}  // namespace tranca::bench
