// The fault programme: real processes, faults, and checkers that read what came of it.
//
//     tranca_faults                          each cell once: about two minutes
//     tranca_faults --only 'mutex_.*'        some of them
//     tranca_faults --minutes 60             all of them again and again, longer each time, with other seeds
//     tranca_faults --seed 12345             the same faults and choices again; the operating system makes its own
//
// A cell that must break and did not prints "again", and is repeated: a fault may hit a moment at which nobody holds the
// lock. "stalled" is the time for which the checkers excuse delays. The last line is "N passed, N failed".
#include <algorithm>
#include <atomic>
#include <chrono>
#include <fstream>
#include <iostream>
#include <map>
#include <mutex>
#include <random>
#include <regex>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "support/deadline.hpp"
#include "verify/faults/cells.hpp"

namespace tranca::faults_test {
namespace {

using namespace std::chrono_literals;

// A sick_* cell needs a whole processor, as much as several other cells. On an overloaded machine nobody is healthy.
constexpr int jobs_for_a_sick_cell = 4;

// Some cells break in only half of their runs.
constexpr int max_attempts = 20;

struct options {
    std::string only{".*"};
    std::uint64_t seed{std::random_device{}()};
    double minutes{0};
    int jobs{4};
    std::filesystem::path keep{"fault-histories"};
    bool list{false};
};

struct result {
    violations found{};
    std::map<std::string, std::size_t> by_checker{};
    totals sum{};
    std::string failure{};         // a server that died, a client that hung: then there is no history
    std::int64_t detected_ms{-1};  // from the start of the clients to the first violation
    bool is_as_expected{false};
    bool needs_retry{false};
};

history run_clients(const cell& spec, std::uint64_t seed, milliseconds time, instant& begun) {
    arena running{spec.arena, seed};
    begun = running.begun();
    std::this_thread::sleep_for(spec.warm_up);
    const testing::deadline end{time};
    std::this_thread::sleep_for(100ms);  // until the clients have started
    while (!end.expired()) {
        const auto pause = running.between(spec.pause / 6, spec.pause);
        std::this_thread::sleep_for(std::min<testing::steady::duration>(pause, end.left()));
        if (!end.expired() && !spec.faults.empty()) running.inject(spec.faults[running.below(spec.faults.size())]);
    }
    std::this_thread::sleep_for(spec.calm);
    return running.end();
}

void keep_history(const history& records, const std::filesystem::path& folder, const std::string& name) {
    std::filesystem::create_directories(folder);
    std::ofstream out{folder / (name + ".history.jsonl")};
    for (const auto& line : records)
        out << to_line(line);
}

result run(const cell& spec, std::uint64_t seed, milliseconds time, const std::filesystem::path& keep) {
    result outcome;
    instant begun = 0;
    history records;
    try {
        records = run_clients(spec, seed, time, begun);
    } catch (const std::exception& failure) {
        outcome.failure = failure.what();
        return outcome;
    }
    outcome.found = check(records, spec.by);
    outcome.sum = totals_of(records, spec.by);
    const auto is_one_of = [](const std::vector<std::string>& some, const violation& finding) {
        return std::ranges::find(some, finding.checker) != some.end();
    };
    bool is_broken = spec.breaks.empty(), is_worse = false;
    for (const auto& finding : outcome.found) {
        ++outcome.by_checker[finding.checker];
        is_broken = is_broken || is_one_of(spec.breaks, finding);
        is_worse = is_worse || !(is_one_of(spec.breaks, finding) || is_one_of(spec.may_break, finding));
    }
    if (!outcome.found.empty())
        outcome.detected_ms = (std::ranges::min_element(outcome.found, {}, &violation::time)->time - begun) / per_ms;
    outcome.is_as_expected = outcome.sum.grants > 0 && is_broken && !is_worse;
    if (!outcome.is_as_expected) keep_history(records, keep, spec.name);
    return outcome;
}

std::string expectation_of(const cell& spec) {
    const auto must = spec.breaks.empty() ? "safe" : fmt::format("breaks {}", fmt::join(spec.breaks, " or "));
    return spec.may_break.empty() ? must : fmt::format("{} but for {}", must, fmt::join(spec.may_break, " or "));
}

const char* status_of(const result& outcome) {
    if (outcome.is_as_expected) return "ok";
    return outcome.needs_retry ? "again" : "FAILED";
}

std::string text_of(const result& outcome, const cell& spec) {
    std::string found;
    for (const auto& [checker, count] : outcome.by_checker)
        found += fmt::format("{}{} x{}", found.empty() ? "" : ", ", checker, count);
    auto text =
        fmt::format("{:<6} {:<27} {:>4} faults {:>6} grants  idle {:>6.1f} ms at most  stalled {:>4} ms  {}: {}",
                    status_of(outcome), spec.name, outcome.sum.faults, outcome.sum.grants,
                    static_cast<double>(outcome.sum.idle_us) / 1'000, outcome.sum.stalled_ms, expectation_of(spec),
                    found.empty() ? "nothing found" : found);
    if (outcome.detected_ms >= 0) text += fmt::format(" after {} ms", outcome.detected_ms);
    return outcome.failure.empty() ? text : text + "\n       " + outcome.failure;
}

class programme {
public:
    explicit programme(const options& chosen) : chosen_{chosen} {
        for (const auto& candidate : cells()) {
            if (!std::regex_match(candidate.name, std::regex{chosen.only})) continue;
            if (candidate.arena.kind != deployment::sharded || testing::is_installed("nutcracker"))
                (candidate.arena.has_sick_client ? sick_cells_ : other_cells_).push_back(candidate);
            else std::cout << "skipped: " << candidate.name << " needs nutcracker\n";
        }
    }

    int run_all() {
        std::cout << "seed " << chosen_.seed << " (--seed repeats it)" << std::endl;
        const std::chrono::duration<double, std::ratio<60>> length{chosen_.minutes};
        const testing::deadline end{std::chrono::duration_cast<milliseconds>(length)};
        for (int round = 0; round == 0 || !end.expired(); ++round) {  // the first round is completed in any case
            run_cells(sick_cells_, std::max(chosen_.jobs / jobs_for_a_sick_cell, 1), round, end);
            run_cells(other_cells_, chosen_.jobs, round, end);
        }
        std::cout << passed_ << " passed, " << failed_ << " failed" << std::endl;
        return failed_ == 0 && passed_ > 0 ? 0 : 1;
    }

private:
    void run_cells(const std::vector<cell>& specs, int at_a_time, int round, const testing::deadline& end) {
        std::atomic<std::size_t> next{0};
        std::vector<std::jthread> jobs;
        for (int job = 0; job < at_a_time; ++job)
            jobs.emplace_back([&] {
                for (auto i = next++; i < specs.size() && (round == 0 || !end.expired()); i = next++)
                    run_cell(specs[i], round);
            });
    }

    void run_cell(const cell& spec, int round) {
        const auto time = spec.time * (1 << std::min(round, 3));
        for (int attempt = 1;; ++attempt) {
            const auto text = fmt::format("{} {} {} {}", chosen_.seed, spec.name, round, attempt);
            auto outcome = run(spec, std::hash<std::string>{}(text), time, chosen_.keep);
            const bool has_missed = !spec.breaks.empty() && outcome.found.empty() && outcome.failure.empty();
            outcome.needs_retry = has_missed && attempt < max_attempts;
            report(outcome, spec);
            if (outcome.needs_retry) continue;
            ++(outcome.is_as_expected ? passed_ : failed_);
            return;
        }
    }

    void report(const result& outcome, const cell& spec) {
        const std::lock_guard lock{reporting_};
        std::cout << text_of(outcome, spec) << std::endl;
        if (!outcome.is_as_expected && !outcome.needs_retry) {
            std::map<std::string, int> printed;
            for (const auto& finding : outcome.found)
                if (++printed[finding.checker] <= 3) std::cout << "       " << finding << '\n';
            if (outcome.failure.empty())
                std::cout << "       history: " << (chosen_.keep / spec.name).string() << ".history.jsonl" << std::endl;
        }
    }

    options chosen_;
    std::vector<cell> sick_cells_;
    std::vector<cell> other_cells_;
    std::mutex reporting_;
    std::atomic<int> passed_{0};
    std::atomic<int> failed_{0};
};

}  // namespace
}  // namespace tranca::faults_test

int main(int argc, char** argv) {
    using namespace tranca::faults_test;
    options chosen;
    CLI::App app{"Locks and semaphores under faults"};
    app.add_option("--only", chosen.only, "A regular expression for the names of the cells");
    app.add_option("--seed", chosen.seed, "Repeats a run, as far as the operating system does");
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
