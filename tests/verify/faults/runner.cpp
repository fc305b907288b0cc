// Runs the fault-injection scenarios and checks their histories. See tests/verify/README.md.
//
//     tranca_faults                      runs every scenario once
//     tranca_faults --only 'mutex_.*'    runs the matching scenarios
//     tranca_faults --minutes 60         repeats them in longer rounds with different seeds
//
// In the output, "stalled" is the time for which the checkers excuse delays. The last line is "N passed, N failed",
// followed by ", N skipped" if any scenario was skipped.
#include <sched.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <map>
#include <mutex>
#include <random>
#include <regex>
#include <sstream>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "support/deadline.hpp"
#include "verify/faults/scenarios.hpp"
#include "verify/replay_command.hpp"

namespace tranca::faults_test {
namespace {

using namespace std::chrono_literals;

// A gray_* scenario needs a whole CPU and some headroom, because no participant is healthy on an overloaded machine.
constexpr int jobs_per_gray_scenario = 4;

constexpr int exit_code_skipped = 77;

int available_cpus() {
    if (const char* const value = std::getenv("TRANCA_CPUS"); value != nullptr && std::atoi(value) > 0)
        return std::atoi(value);
    cpu_set_t allowed;
    return ::sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? CPU_COUNT(&allowed) : 1;
}

bool is_skipping_allowed() {
    const char* const value = std::getenv("TRANCA_ALLOW_SKIP");
    return value != nullptr && std::string_view{value} == "1";
}

struct options {
    std::string only{".*"};
    std::uint64_t seed{std::random_device{}()};
    double minutes{0};
    int first_round{0};
    int jobs{2 * available_cpus()};
    std::filesystem::path keep{"fault-histories"};
    bool list{false};
};

struct result {
    violations found{};
    std::map<std::string, std::size_t> by_checker{};
    totals sum{};
    std::int64_t detected_ms{-1};         // from the start of the clients to the first violation
    std::vector<std::string> problems{};  // why the scenario failed; empty if it passed
    std::filesystem::path history_file{};
};

history run_clients(const scenario& spec, std::uint64_t seed, milliseconds time, instant& begun) {
    test_environment running{spec.environment, seed};
    begun = running.begun();
    if (spec.script) {
        spec.script(running);
        return running.end();
    }
    std::this_thread::sleep_for(spec.warm_up);
    const testing::deadline end{time};
    std::this_thread::sleep_for(100ms);  // until the clients have started
    // At least one fault is injected, even if the machine stalls until the time is up.
    for (bool is_first = true; is_first || !end.expired(); is_first = false) {
        const auto pause = running.between(spec.pause / 6, spec.pause);
        std::this_thread::sleep_for(std::min<testing::steady::duration>(pause, end.remaining()));
        if ((is_first || !end.expired()) && !spec.faults.empty())
            running.inject(spec.faults[running.below(spec.faults.size())]);
    }
    std::this_thread::sleep_for(spec.cool_down);
    return running.end();
}

void keep_history(const history& records, const std::filesystem::path& file) {
    std::filesystem::create_directories(file.parent_path());
    std::ofstream out{file};
    for (const auto& line : records)
        out << to_line(line);
}

std::vector<std::string> problems_of(const scenario& spec, const result& outcome) {
    std::vector<std::string> problems;
    for (const auto& checker : spec.must_violate)
        if (!outcome.by_checker.contains(checker)) problems.push_back("expected a violation of " + checker);
    std::map<std::string, int> listed;
    for (const auto& finding : outcome.found) {
        const bool is_allowed = std::ranges::count(spec.must_violate, finding.checker) > 0 ||
                                std::ranges::count(spec.may_violate, finding.checker) > 0;
        if (!is_allowed && ++listed[finding.checker] <= 3) problems.push_back((std::ostringstream{} << finding).str());
    }
    if (outcome.sum.grants == 0) problems.emplace_back("no client acquired a lock");
    return problems;
}

result run(const scenario& spec, std::uint64_t seed, milliseconds time, const std::filesystem::path& keep) {
    result outcome;
    instant begun = 0;
    history records;
    try {
        records = run_clients(spec, seed, time, begun);
    } catch (const std::exception& failure) {
        outcome.problems = {failure.what()};
        return outcome;
    }
    outcome.found = check(records, spec.by);
    outcome.sum = totals_of(records, spec.by);
    for (const auto& finding : outcome.found)
        ++outcome.by_checker[finding.checker];
    if (!outcome.found.empty())
        outcome.detected_ms = (std::ranges::min_element(outcome.found, {}, &violation::time)->time - begun) / per_ms;
    outcome.problems = problems_of(spec, outcome);
    for (const auto& checker : checkers_without_input(records, spec.by))
        outcome.problems.push_back(checker + " had nothing to check");
    if (!outcome.problems.empty()) {
        outcome.history_file = keep / fmt::format("{}-{}.history.jsonl", spec.name, seed);
        keep_history(records, outcome.history_file);
    }
    return outcome;
}

std::string expectation_of(const scenario& spec) {
    const auto must = spec.must_violate.empty() ? "expects no violation"
                                                : fmt::format("must violate {}", fmt::join(spec.must_violate, " and "));
    return spec.may_violate.empty() ? must : fmt::format("{}, tolerates {}", must, fmt::join(spec.may_violate, " or "));
}

std::string text_of(const result& outcome, const scenario& spec) {
    std::string found;
    for (const auto& [checker, count] : outcome.by_checker)
        found += fmt::format("{}{} x{}", found.empty() ? "" : ", ", checker, count);
    auto text = fmt::format("{:<6} {:<28} {:>4} faults {:>6} grants  max idle {:>6.1f} ms  stalled {:>4} ms  {}: {}",
                            outcome.problems.empty() ? "ok" : "FAILED", spec.name, outcome.sum.faults,
                            outcome.sum.grants, static_cast<double>(outcome.sum.idle_us) / 1'000,
                            outcome.sum.stalled_ms, expectation_of(spec), found.empty() ? "nothing found" : found);
    if (outcome.detected_ms >= 0) text += fmt::format(" after {} ms", outcome.detected_ms);
    return text;
}

class runner {
public:
    explicit runner(const options& chosen) : chosen_{chosen} {
        for (const auto& candidate : scenarios()) {
            if (!std::regex_match(candidate.name, std::regex{chosen.only})) continue;
            if (candidate.environment.kind != deployment::sharded || testing::is_installed("nutcracker"))
                (candidate.environment.has_degraded_client ? gray_scenarios_ : other_scenarios_).push_back(candidate);
            else report_missing_twemproxy(candidate);
        }
    }

    int run_all() {
        std::cout << "seed " << chosen_.seed << ", " << chosen_.jobs << " jobs" << std::endl;
        const std::chrono::duration<double, std::ratio<60>> length{chosen_.minutes};
        const testing::deadline end{std::chrono::duration_cast<milliseconds>(length)};
        for (int round = chosen_.first_round; round == chosen_.first_round || !end.expired(); ++round) {
            run_scenarios(gray_scenarios_, std::max(chosen_.jobs / jobs_per_gray_scenario, 1), round, end);
            run_scenarios(other_scenarios_, chosen_.jobs, round, end);
        }
        std::cout << passed_ << " passed, " << failed_ << " failed";
        if (skipped_ > 0) std::cout << ", " << skipped_ << " skipped";
        std::cout << std::endl;
        if (skipped_ > 0 && failed_ == 0) return exit_code_skipped;
        return failed_ == 0 && passed_ > 0 ? 0 : 1;
    }

private:
    void report_missing_twemproxy(const scenario& spec) {
        const bool skips = is_skipping_allowed();
        ++(skips ? skipped_ : failed_);
        std::cout << (skips ? "skipped " : "FAILED ") << spec.name << ": twemproxy (nutcracker) is not installed"
                  << (skips ? "\n" : "; set TRANCA_ALLOW_SKIP=1 to skip this scenario\n");
    }

    void run_scenarios(const std::vector<scenario>& specs, int at_a_time, int round, const testing::deadline& end) {
        std::atomic<std::size_t> next{0};
        std::vector<std::jthread> jobs;
        for (int job = 0; job < at_a_time; ++job)
            jobs.emplace_back([&] {
                for (auto i = next++; i < specs.size() && (round == chosen_.first_round || !end.expired()); i = next++)
                    run_scenario(specs[i], round);
            });
    }

    void run_scenario(const scenario& spec, int round) {
        const auto time = spec.time * (1 << std::min(round, 3));
        const auto seed = std::hash<std::string>{}(fmt::format("{} {} {}", chosen_.seed, spec.name, round));
        const auto outcome = run(spec, seed, time, chosen_.keep);
        ++(outcome.problems.empty() ? passed_ : failed_);

        const std::lock_guard lock{reporting_};
        std::cout << text_of(outcome, spec) << '\n';
        for (const auto& problem : outcome.problems)
            std::cout << "       " << problem << '\n';
        if (!outcome.history_file.empty()) std::cout << "       history: " << outcome.history_file.string() << '\n';
        if (!outcome.problems.empty())
            std::cout << fmt::format("       replay: {} --only {} --seed {} --round {}\n",
                                     testing::this_program_command(), spec.name, chosen_.seed, round);
        std::cout << std::flush;
    }

    options chosen_;
    std::vector<scenario> gray_scenarios_;
    std::vector<scenario> other_scenarios_;
    std::mutex reporting_;
    std::atomic<int> passed_{0};
    std::atomic<int> failed_{0};
    std::atomic<int> skipped_{0};
};

}  // namespace
}  // namespace tranca::faults_test

int main(int argc, char** argv) {
    using namespace tranca::faults_test;
    options chosen;
    CLI::App app{"Fault-injection tests for distributed locks and semaphores"};
    app.add_option("--only", chosen.only, "A regular expression for the names of the scenarios");
    app.add_option("--seed", chosen.seed, "Seed for the faults and workloads; thread timing still varies");
    app.add_option("--round", chosen.first_round, "Round to start with, for replaying a failure")
        ->check(CLI::NonNegativeNumber);
    app.add_option("--minutes", chosen.minutes, "How long to repeat the scenarios; 0 runs each once");
    app.add_option("--jobs", chosen.jobs, "Number of parallel scenarios; a gray_* scenario counts as several")
        ->check(CLI::PositiveNumber);
    app.add_option("--keep", chosen.keep, "Directory for the histories of failed scenarios");
    app.add_flag("--list", chosen.list, "Prints the names of the scenarios");
    CLI11_PARSE(app, argc, argv);
    try {
        if (!chosen.list) return runner{chosen}.run_all();
        for (const auto& spec : scenarios())
            std::cout << spec.name << '\n';
    } catch (const std::exception& failure) {
        std::cerr << "tranca_faults: " << failure.what() << "\n0 passed, 1 failed" << std::endl;
        return 1;
    }
}
