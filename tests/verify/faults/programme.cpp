// The fault programme: real processes, faults, and checkers that read what came of it.
//
//     tranca_faults                          each cell once: about two minutes
//     tranca_faults --only 'mutex_.*'        some of them
//     tranca_faults --minutes 60             all of them again and again, longer each time, with other seeds
//     tranca_faults --seed 12345             the same faults and choices again; the operating system makes its own
//
// "stalled" is the time for which the checkers excuse delays. The last line is "N passed, N failed".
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
#include "verify/faults/cells.hpp"
#include "verify/replay_command.hpp"

namespace tranca::faults_test {
namespace {

using namespace std::chrono_literals;

// A sick_* cell needs a whole processor, as much as several other cells. On an overloaded machine nobody is healthy.
constexpr int jobs_for_a_sick_cell = 4;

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

history run_clients(const cell& spec, std::uint64_t seed, milliseconds time, instant& begun) {
    arena running{spec.arena, seed};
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
        std::this_thread::sleep_for(std::min<testing::steady::duration>(pause, end.left()));
        if ((is_first || !end.expired()) && !spec.faults.empty())
            running.inject(spec.faults[running.below(spec.faults.size())]);
    }
    std::this_thread::sleep_for(spec.calm);
    return running.end();
}

void keep_history(const history& records, const std::filesystem::path& file) {
    std::filesystem::create_directories(file.parent_path());
    std::ofstream out{file};
    for (const auto& line : records)
        out << to_line(line);
}

std::vector<std::string> problems_of(const cell& spec, const result& outcome) {
    std::vector<std::string> problems;
    for (const auto& checker : spec.breaks)
        if (!outcome.by_checker.contains(checker)) problems.push_back("expected a violation of " + checker);
    std::map<std::string, int> listed;
    for (const auto& finding : outcome.found) {
        const bool is_allowed = std::ranges::count(spec.breaks, finding.checker) > 0 ||
                                std::ranges::count(spec.may_break, finding.checker) > 0;
        if (!is_allowed && ++listed[finding.checker] <= 3) problems.push_back((std::ostringstream{} << finding).str());
    }
    if (outcome.sum.grants == 0) problems.emplace_back("no client acquired a lock");
    return problems;
}

result run(const cell& spec, std::uint64_t seed, milliseconds time, const std::filesystem::path& keep) {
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

std::string expectation_of(const cell& spec) {
    const auto must = spec.breaks.empty() ? "safe" : fmt::format("breaks {}", fmt::join(spec.breaks, " and "));
    return spec.may_break.empty() ? must : fmt::format("{} but for {}", must, fmt::join(spec.may_break, " or "));
}

std::string text_of(const result& outcome, const cell& spec) {
    std::string found;
    for (const auto& [checker, count] : outcome.by_checker)
        found += fmt::format("{}{} x{}", found.empty() ? "" : ", ", checker, count);
    auto text =
        fmt::format("{:<6} {:<27} {:>4} faults {:>6} grants  idle {:>6.1f} ms at most  stalled {:>4} ms  {}: {}",
                    outcome.problems.empty() ? "ok" : "FAILED", spec.name, outcome.sum.faults, outcome.sum.grants,
                    static_cast<double>(outcome.sum.idle_us) / 1'000, outcome.sum.stalled_ms, expectation_of(spec),
                    found.empty() ? "nothing found" : found);
    if (outcome.detected_ms >= 0) text += fmt::format(" after {} ms", outcome.detected_ms);
    return text;
}

class programme {
public:
    explicit programme(const options& chosen) : chosen_{chosen} {
        for (const auto& candidate : cells()) {
            if (!std::regex_match(candidate.name, std::regex{chosen.only})) continue;
            if (candidate.arena.kind != deployment::sharded || testing::is_installed("nutcracker"))
                (candidate.arena.has_sick_client ? sick_cells_ : other_cells_).push_back(candidate);
            else report_missing_twemproxy(candidate);
        }
    }

    int run_all() {
        std::cout << "seed " << chosen_.seed << ", " << chosen_.jobs << " jobs" << std::endl;
        const std::chrono::duration<double, std::ratio<60>> length{chosen_.minutes};
        const testing::deadline end{std::chrono::duration_cast<milliseconds>(length)};
        for (int round = chosen_.first_round; round == chosen_.first_round || !end.expired(); ++round) {
            run_cells(sick_cells_, std::max(chosen_.jobs / jobs_for_a_sick_cell, 1), round, end);
            run_cells(other_cells_, chosen_.jobs, round, end);
        }
        std::cout << passed_ << " passed, " << failed_ << " failed";
        if (skipped_ > 0) std::cout << ", " << skipped_ << " skipped";
        std::cout << std::endl;
        if (skipped_ > 0 && passed_ + failed_ == 0) return exit_code_skipped;
        return failed_ == 0 && passed_ > 0 ? 0 : 1;
    }

private:
    void report_missing_twemproxy(const cell& spec) {
        const bool skips = is_skipping_allowed();
        ++(skips ? skipped_ : failed_);
        std::cout << (skips ? "skipped " : "FAILED ") << spec.name << ": twemproxy (nutcracker) is not installed"
                  << (skips ? "\n" : "; set TRANCA_ALLOW_SKIP=1 to skip this scenario\n");
    }

    void run_cells(const std::vector<cell>& specs, int at_a_time, int round, const testing::deadline& end) {
        std::atomic<std::size_t> next{0};
        std::vector<std::jthread> jobs;
        for (int job = 0; job < at_a_time; ++job)
            jobs.emplace_back([&] {
                for (auto i = next++; i < specs.size() && (round == chosen_.first_round || !end.expired()); i = next++)
                    run_cell(specs[i], round);
            });
    }

    void run_cell(const cell& spec, int round) {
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
    std::vector<cell> sick_cells_;
    std::vector<cell> other_cells_;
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
    CLI::App app{"Locks and semaphores under faults"};
    app.add_option("--only", chosen.only, "A regular expression for the names of the cells");
    app.add_option("--seed", chosen.seed, "Repeats a run, as far as the operating system does");
    app.add_option("--round", chosen.first_round, "Round to start with, for replaying a failure")
        ->check(CLI::NonNegativeNumber);
    app.add_option("--minutes", chosen.minutes, "Goes on for so long; 0: each cell once");
    app.add_option("--jobs", chosen.jobs, "Cells at a time; a sick_* cell counts as several")
        ->check(CLI::PositiveNumber);
    app.add_option("--keep", chosen.keep, "Folder for the histories of runs that came out wrong");
    app.add_flag("--list", chosen.list, "Prints the names of the cells");
    CLI11_PARSE(app, argc, argv);
    try {
        if (!chosen.list) return programme{chosen}.run_all();
        for (const auto& spec : cells())
            std::cout << spec.name << '\n';
    } catch (const std::exception& failure) {
        std::cerr << "tranca_faults: " << failure.what() << "\n0 passed, 1 failed" << std::endl;
        return 1;
    }
}
