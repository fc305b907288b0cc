#include "support/peer.hpp"

#include <cstdlib>
#include <iterator>
#include <set>
#include <sstream>
#include <stdexcept>

#include <fmt/format.h>

namespace tranca::bench {
namespace {

const char* name_of(pattern kind) {
    if (kind == pattern::hand_overs) return "hand_overs";
    return kind == pattern::renewals ? "renewals" : "cycles";
}

std::list<peer> find_peers() {
    const char* folder = std::getenv("TRANCA_BENCH_PEERS");
    if (folder == nullptr) return {};
    const std::set<std::filesystem::path> programs(std::filesystem::directory_iterator{folder}, {});
    return {programs.begin(), programs.end()};
}

}  // namespace

pid_t peer::pid() { return process().pid(); }

child_process& peer::process() {
    if (process_) return *process_;
    process_.emplace(std::vector<std::string>{program_});
    const auto& server = servers_of(deployment::single).front();
    for (const auto& line :
         {server.host, std::to_string(server.port), std::to_string(server.database), server.user, server.password})
        process_->write_line(line);
    process_->write_line(key_prefix() + name() + ":warm-up:");
    expect("ready");
    return *process_;
}

outcome peer::run_workload(const trial& run, stopwatch& timer) {
    const auto& work = run.work;
    process().write_line(run.servers.front().host);
    process().write_line(std::to_string(run.servers.front().port));
    process().write_line(fmt::format("{} {} {} {} {} {} {} {}", name_of(work.kind), work.threads, work.clients,
                                     work.names, work.section.count(), work.lease.count(), work.operations,
                                     run.name_prefix));
    expect("start");
    timer.start();
    process().write_line("ok");
    expect("stop");
    timer.stop();
    process().write_line("ok");

    outcome result;
    std::istringstream numbers{read_line()};
    if (!(numbers >> result.overlaps >> result.lost >> result.most >> result.least))
        throw std::runtime_error(name() + " has sent no results");
    result.latencies_us.assign(std::istream_iterator<double>{numbers}, {});
    return result;
}

std::string peer::read_line() {
    if (auto line = process_->read_line()) return *line;
    throw std::runtime_error(name() + " has ended");
}

void peer::expect(const std::string& word) {
    if (const auto line = read_line(); line != word)
        throw std::runtime_error(fmt::format("{} has sent '{}' instead of '{}'", name(), line, word));
}

std::list<peer>& peers() {
    static auto programs = find_peers();
    return programs;
}

}  // namespace tranca::bench
