// Runs the fault-injection scenarios and checks their histories. See tests/verify/README.md.
//
// In the output, "stalled" is the time for which the checkers excuse delays. The last line is "N passed, N failed".
#include <sched.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <fstream>
#include <iostream>
#include <map>
#include <mutex>
#include <optional>
#include <random>
#include <regex>
#include <sstream>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "support/deadline.hpp"
#include "verify/faults/scenarios.hpp"
#include "verify/replay_command.hpp"

namespace tranca::faults_test {
namespace {

using namespace std::chrono_literals;

constexpr const char* usage = R"(usage: tranca_faults [OPTION]...
  --list            prints the names of the scenarios
  --only REGEX      runs only the matching scenarios
  --no-skip         also runs those that the server does not seem to support
  --minutes N       repeats them in longer rounds with different seeds, instead of running each once
  --seed N          seeds the faults and workloads; thread timing still varies
  --round N         starts with this round, for replaying a failure
  --jobs N          runs this many scenarios in parallel
  --keep DIRECTORY  saves the histories of failed scenarios there)";

int available_cpus() {
    if (const char* const value = std::getenv("TRANCA_CPUS"); value != nullptr && std::atoi(value) > 0)
        return std::atoi(value);
    cpu_set_t allowed;
    return ::sched_getaffinity(0, sizeof allowed, &allowed) == 0 ? CPU_COUNT(&allowed) : 1;
}

struct options {
    std::string only{".*"};
    std::uint64_t seed{std::random_device{}()};
    double minutes{0};
    int first_round{0};
    int jobs{2 * available_cpus()};
    std::filesystem::path keep{"fault-histories"};
    bool list{false};
    bool may_skip{true};
};

template <class Number>
Number number_of(const std::string& text, Number minimum) {
    std::istringstream in{text};
    Number number{};
    in >> number;
    if (!in || !in.eof() || number < minimum) throw std::invalid_argument{"invalid number: " + text};
    return number;
}

options parse_options(const std::vector<std::string>& words) {
    options chosen;
    for (std::size_t index = 0; index < words.size(); ++index) {
        const auto& name = words[index];
        const auto take_value = [&] {
            ++index;
            if (index == words.size()) throw std::invalid_argument{name + " needs a value"};
            return words[index];
        };
        if (name == "--list") chosen.list = true;
        else if (name == "--only") chosen.only = take_value();
        else if (name == "--no-skip") chosen.may_skip = false;
        else if (name == "--minutes") chosen.minutes = number_of(take_value(), 0.0);
        else if (name == "--seed") chosen.seed = number_of(take_value(), std::uint64_t{0});
        else if (name == "--round") chosen.first_round = number_of(take_value(), 0);
        else if (name == "--jobs") chosen.jobs = number_of(take_value(), 1);
        else if (name == "--keep") chosen.keep = take_value();
        else throw std::invalid_argument{usage};
    }
    return chosen;
}

struct result {
    violations found{};
    std::map<std::string, std::size_t> by_checker{};
    totals sum{};
    instant begun{0};                     // when the clients were started
    std::optional<pid_t> stuck_client{};  // one that got no lock after the last fault
    std::string service{};                // what callers noticed, in a maintenance scenario
    std::int64_t detected_ms{-1};         // from the start of the clients to the first violation
    std::vector<std::string> problems{};  // why the scenario failed; empty if it passed
    std::filesystem::path history_file{};
};

// Random choices alone would leave out some kinds of fault in a short run, and would rarely hit a holder, because the
// clients spend most of their time waiting. Each kind is therefore aimed at a held lock first.
void inject_faults(test_environment& running, const scenario& spec, milliseconds time) {
    const auto pause = [&] { std::this_thread::sleep_for(running.between(spec.pause / 6, spec.pause)); };
    for (const auto& fault : running.shuffled(spec.faults)) {
        running.inject_while_held(fault);
        pause();
    }
    for (const testing::deadline end{time}; !end.expired();) {
        running.inject(spec.faults[running.below(spec.faults.size())]);
        pause();
    }
}

history run_clients(const scenario& spec, std::uint64_t seed, milliseconds time, result& outcome) {
    test_environment running{spec.environment, seed};
    outcome.begun = running.begun();
    if (spec.script) {
        spec.script(running);
        return running.end();
    }
    std::this_thread::sleep_for(100ms);  // until the clients have started
    if (spec.faults.empty()) std::this_thread::sleep_for(time);
    else inject_faults(running, spec, time);
    const auto end_of_faults = now();
    std::this_thread::sleep_for(spec.cool_down);
    outcome.stuck_client = running.wait_for_recovery(end_of_faults);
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
    if (outcome.stuck_client)
        problems.push_back(fmt::format("client {} got no lock after the faults", *outcome.stuck_client));
    return problems;
}

result run(const scenario& spec, std::uint64_t seed, milliseconds time, const std::filesystem::path& keep) {
    result outcome;
    history records;
    try {
        records = run_clients(spec, seed, time, outcome);
    } catch (const std::exception& failure) {
        outcome.problems = {failure.what()};
        return outcome;
    }
    outcome.found = check(records, spec.by);
    outcome.sum = totals_of(records, spec.by);
    if (spec.by.gap) outcome.service = describe_service(records, spec.by, outcome.found);
    for (const auto& finding : outcome.found)
        ++outcome.by_checker[finding.checker];
    if (!outcome.found.empty()) {
        const auto first = std::ranges::min_element(outcome.found, {}, &violation::time);
        outcome.detected_ms = (first->time - outcome.begun) / per_ms;
    }
    outcome.problems = problems_of(spec, outcome);
    for (const auto& checker : checkers_without_input(records, spec.by))
        outcome.problems.push_back(checker + " had nothing to check");
    if (!outcome.problems.empty()) {
        outcome.history_file = keep / fmt::format("{}-{}.history", spec.name, seed);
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
    if (!outcome.service.empty()) text += "\n       " + outcome.service;
    return text;
}

class runner {
public:
    explicit runner(const options& chosen) : chosen_{chosen} {
        for (const auto& candidate : scenarios()) {
            if (!std::regex_match(candidate.name, std::regex{chosen.only})) continue;
            const bool is_skipped = chosen.may_skip && candidate.is_supported && !candidate.is_supported();
            if (is_skipped) std::cout << "skipped: " << candidate.name << ": this server does not support it\n";
            else specs_.push_back(candidate);
        }
    }

    int run_all() {
        std::cout << "seed " << chosen_.seed << ", " << chosen_.jobs << " jobs" << std::endl;
        const std::chrono::duration<double, std::ratio<60>> length{chosen_.minutes};
        const testing::deadline end{std::chrono::duration_cast<milliseconds>(length)};
        for (int round = chosen_.first_round; round == chosen_.first_round || !end.expired(); ++round)
            run_round(round, end);
        std::cout << passed_ << " passed, " << failed_ << " failed" << std::endl;
        return failed_ == 0 && passed_ > 0 ? 0 : 1;
    }

private:
    void run_round(int round, const testing::deadline& end) {
        std::atomic<std::size_t> next{0};
        std::vector<std::jthread> jobs;
        for (int job = 0; job < chosen_.jobs; ++job)
            jobs.emplace_back([&] {
                for (auto i = next++; i < specs_.size() && (round == chosen_.first_round || !end.expired()); i = next++)
                    run_scenario(specs_[i], round);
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
    std::vector<scenario> specs_;
    std::mutex reporting_;
    std::atomic<int> passed_{0};
    std::atomic<int> failed_{0};
};

}  // namespace
}  // namespace tranca::faults_test

int main(int argc, char** argv) {
    using namespace tranca::faults_test;
    try {
        const auto chosen = parse_options({argv + 1, argv + argc});
        if (!chosen.list) return runner{chosen}.run_all();
        for (const auto& spec : scenarios())
            std::cout << spec.name << '\n';
    } catch (const std::exception& failure) {
        std::cerr << "tranca_faults: " << failure.what() << "\n0 passed, 1 failed" << std::endl;
        return 1;
    }
}
