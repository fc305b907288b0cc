// The benchmark program that bench/run starts, which accepts the options of Google Benchmark.
//
// If TRANCA_BENCH_RESULTS is set, the workloads run one after another and their results are written to that file as
// JSON. In that mode, --benchmark_filter selects whole workloads.

#include <sys/resource.h>

#include <csignal>
#include <cstdlib>
#include <exception>
#include <fstream>
#include <iostream>
#include <regex>
#include <sstream>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include <tranca/version.hpp>

#include "support/raw_connection.hpp"
#include "support/relay.hpp"
#include "support/servers.hpp"
#include "support/suite.hpp"

namespace tranca::bench {
namespace {

// separate_locks_512 needs more descriptors than some platforms allow by default.
void raise_descriptor_limit() {
    rlimit limit{};
    getrlimit(RLIMIT_NOFILE, &limit);
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
}

void announce_server() {
    if (std::getenv("REDIS_URL") != nullptr)
        fmt::print(stderr, "bench: REDIS_URL is ignored; only TRANCA_BENCH_REDIS_URL selects a server to saturate\n");
    const auto& where = servers_of(deployment::single).front();
    fmt::print(stderr, "bench: using {} server at {}\n", process_of(where) ? "a temporary" : "the", address_of(where));
}

void describe_server() {
    const auto& where = servers_of(deployment::single).front();
    const auto info = connection{where}.command({"INFO", "server"});
    const auto valkey = info_field(info.text(), "valkey_version");
    const auto product = valkey.empty() ? "Redis " + info_field(info.text(), "redis_version") : "Valkey " + valkey;
    benchmark::AddCustomContext("server", process_of(where) ? fmt::format("a temporary {} over loopback TCP", product)
                                                            : fmt::format("{} at {}", product, address_of(where)));
}

int report_current_exception() {
    clear_progress();
    try {
        throw;
    } catch (const std::exception& failure) {
        fmt::print(stderr, "bench: {}\n", failure.what());
    }
    return interrupted() ? 130 : 1;
}

[[noreturn]] void abort_with_current_exception() {
    try {
        if (std::current_exception()) throw;
    } catch (const std::exception& failure) {
        abort_suite(failure.what());
    }
    abort_suite("std::terminate was called");
}

// Passes Google Benchmark's messages on to stderr, and explains the warning that Debian's build of it prints.
class explaining_buffer final : public std::stringbuf {
public:
    explaining_buffer() : original_(std::cerr.rdbuf(this)) {}
    ~explaining_buffer() override { std::cerr.rdbuf(original_); }

private:
    int sync() override {
        const bool is_warning = view().find("Library was built as DEBUG") != std::string_view::npos;
        fmt::print(stderr, "{}{}", view(), is_warning ? explanation : "");
        str("");
        return 0;
    }

    static constexpr const char* explanation =
        "This is harmless: it means your system's Google Benchmark, not tranca, and none of its code is timed.\n";
    std::streambuf* original_;
};

// Joins several calls of RunSpecifiedBenchmarks() into one table and one JSON document.
class joined_report final : public benchmark::BenchmarkReporter {
public:
    joined_report(benchmark::BenchmarkReporter& table, const std::string& json_path) : table_(table), file_(json_path) {
        if (!file_) throw std::runtime_error("cannot write " + json_path);
        json_.SetOutputStream(&file_);
    }
    ~joined_report() override { json_.Finalize(); }

    bool ReportContext(const Context& context) override {
        if (std::exchange(has_begun_, true)) return true;
        auto for_all_workloads = context;
        for_all_workloads.name_field_width = 80;
        return table_.ReportContext(for_all_workloads) && json_.ReportContext(for_all_workloads);
    }

    void ReportRuns(const std::vector<Run>& runs) override {
        table_.ReportRuns(runs);
        json_.ReportRuns(runs);
    }

private:
    benchmark::BenchmarkReporter& table_;
    std::ofstream file_;
    benchmark::JSONReporter json_;
    bool has_begun_ = false;
};

// The speed of a shared machine changes within minutes, so the libraries of a workload are measured close together.
void run_each_workload(benchmark::BenchmarkReporter& table, const std::string& json_path) {
    const std::regex filter{benchmark::GetBenchmarkFilter()};
    auto selected = workloads();
    std::erase_if(selected, [&](const std::string& name) { return !std::regex_search(name, filter); });
    if (selected.empty()) throw std::runtime_error("no workload matches the filter");
    joined_report report{table, json_path};
    std::size_t completed = 0;
    for (const auto& name : selected) {
        set_progress(completed++, selected.size());
        benchmark::RunSpecifiedBenchmarks(&report, "^" + name + "/");
    }
}

int run_benchmarks() try {
    explaining_buffer buffer;
    const char* const json_path = std::getenv("TRANCA_BENCH_RESULTS");
    if (json_path == nullptr) return benchmark::RunSpecifiedBenchmarks() > 0 ? 0 : 2;
    benchmark::ConsoleReporter table{benchmark::ConsoleReporter::OO_Tabular};
    run_each_workload(table, json_path);
    return 0;
} catch (const std::exception&) {
    return report_current_exception();
}

}  // namespace
}  // namespace tranca::bench

int main(int argc, char** argv) try {
    using namespace tranca::bench;
    if (argc == 2 && argv[1] == relay_option) run_relay();
    program_path = argv[0];
    benchmark::Initialize(&argc, argv);
    if (benchmark::ReportUnrecognizedArguments(argc, argv)) return 2;

    // Workload threads do not catch exceptions, because the suite cannot continue without its servers.
    std::set_terminate(abort_with_current_exception);
    std::signal(SIGPIPE, SIG_IGN);
    stop_on_signals();
    raise_descriptor_limit();
    announce_server();
    describe_server();
    benchmark::AddCustomContext(
        "tranca_version", fmt::format("{}.{}.{}", TRANCA_VERSION_MAJOR, TRANCA_VERSION_MINOR, TRANCA_VERSION_PATCH));

    const int status = run_benchmarks();
    remove_own_keys();
    return status;
} catch (const std::exception&) {
    return tranca::bench::report_current_exception();
}
