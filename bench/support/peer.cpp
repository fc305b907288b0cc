#include "support/peer.hpp"

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <iterator>
#include <set>
#include <sstream>
#include <stdexcept>

#include <fmt/format.h>

namespace tranca::bench {
namespace {

// A peer that keeps hanging would otherwise cost one timeout for every workload.
constexpr int max_timeouts = 2;

std::chrono::seconds peer_timeout() {
    const char* const seconds = std::getenv("TRANCA_BENCH_PEER_TIMEOUT");
    return std::chrono::seconds{seconds != nullptr ? std::atoi(seconds) : 120};
}

constexpr std::size_t max_quoted_length = 2'000;

// Returns the end of a peer's output without the password. It keeps only printable ASCII, because Google Benchmark
// does not escape other bytes in its JSON.
std::string sanitized(std::string text) {
    if (const auto& password = servers_of(deployment::single).front().password; !password.empty())
        for (auto found = text.find(password); found != text.npos; found = text.find(password, found + password.size()))
            text.replace(found, password.size(), password.size(), '*');
    std::ranges::replace_if(
        text, [](char byte) { return byte != '\n' && (byte < ' ' || byte > '~'); }, ' ');
    return text.substr(text.size() - std::min(text.size(), max_quoted_length));
}

const char* name_of(const workload& spec) {
    if (spec.type == lock_type::fifo) return "fifo_turns";
    if (spec.type == lock_type::read_write) return "read_write_turns";
    if (spec.kind == pattern::hand_overs) return "hand_overs";
    if (spec.kind == pattern::turns) return "turns";
    if (spec.kind == pattern::updates) return "updates";
    return "cycles";
}

std::list<peer> find_peers() {
    const char* directory = std::getenv("TRANCA_BENCH_PEERS");
    if (directory == nullptr) return {};
    const std::set<std::filesystem::path> programs(std::filesystem::directory_iterator{directory}, {});
    return {programs.begin(), programs.end()};
}

}  // namespace

pid_t peer::pid() { return process().pid(); }

coprocess& peer::process() {
    if (process_) return *process_;
    std::filesystem::remove(error_output_);
    process_.emplace(std::vector<std::string>{program_}, error_output_);
    process_->set_read_timeout(peer_timeout());
    const auto& server = servers_of(deployment::single).front();
    for (const auto& line :
         {server.host, std::to_string(server.port), std::to_string(server.database), server.user, server.password})
        process_->write_line(line);
    process_->write_line(key_prefix() + name() + ":warm-up:");
    expect("ready");
    return *process_;
}

outcome peer::run_workload(const trial& run, stopwatch& timer) {
    const auto& spec = run.spec;
    process().write_line(run.servers.front().host);
    std::string ports;
    for (const auto& server : run.servers)
        ports += (ports.empty() ? "" : " ") + std::to_string(server.port);
    process().write_line(ports);
    process().write_line(fmt::format("{} {} {} {} {} {} {} {} {} {}", name_of(spec), spec.threads, spec.clients,
                                     spec.names, spec.section.count(), spec.spread.count(), spec.pause.count(),
                                     spec.lease.count(), spec.operations, run.name_prefix));
    expect("start");
    timer.start();
    process().write_line("ok");
    expect("stop");
    timer.stop();
    process().write_line("ok");

    outcome result;
    std::istringstream numbers{read_line()};
    if (!(numbers >> result.overlaps >> result.lost >> result.max_per_thread >> result.min_per_thread))
        throw std::runtime_error(name() + " sent no results");
    result.latencies_us.assign(std::istream_iterator<double>{numbers}, {});
    if (!numbers.eof() || result.latencies_us.empty()) throw std::runtime_error(name() + " sent incomplete results");
    return result;
}

std::string peer::read_line() {
    if (auto line = process_->read_line()) return *line;
    if (!process_->has_timed_out()) throw std::runtime_error(name() + " has exited");
    ++timeouts_;
    throw std::runtime_error(fmt::format("{} did not respond within {} s", name(), peer_timeout().count()));
}

void peer::on_failure(const std::string& workload_name, const std::string& reason) {
    process_.reset();
    failures_[workload_name] = reason + "\n" + last_error_output();
}

std::optional<std::string> peer::failure_in(const std::string& workload_name) const {
    if (failures_.contains(workload_name)) return failures_.at(workload_name);
    if (timeouts_ >= max_timeouts) return fmt::format("skipped after {} timeouts", timeouts_);
    return std::nullopt;
}

std::string peer::last_error_output() const {
    std::ostringstream text;
    text << std::ifstream{error_output_}.rdbuf();
    return sanitized(text.str());
}

void peer::expect(const std::string& word) {
    if (const auto line = read_line(); line != word)
        throw std::runtime_error(fmt::format("{} sent '{}' instead of '{}'", name(), sanitized(line), word));
}

std::list<peer>& peers() {
    static auto programs = find_peers();
    return programs;
}

}  // namespace tranca::bench
