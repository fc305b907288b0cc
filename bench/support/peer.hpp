#pragma once

// A peer is another lock library, measured in a separate process. bench/peers/README.md describes the protocol.

#include <filesystem>
#include <list>
#include <map>
#include <optional>
#include <string>

#include "support/coprocess.hpp"
#include "support/temporary_directory.hpp"
#include "support/workload.hpp"

namespace tranca::bench {

class peer {
public:
    explicit peer(std::filesystem::path program) : program_(std::move(program)) {}

    [[nodiscard]] std::string name() const { return program_.filename(); }

    /// Returns the process ID, starting the program if necessary. The process is reused so that a JVM stays warm.
    [[nodiscard]] pid_t pid();

    /// Runs a workload in the peer. Throws std::runtime_error if the program exits, hangs or violates the protocol.
    [[nodiscard]] outcome run_workload(const trial& run, stopwatch& timer);

    /// Records that a workload has failed, and kills the program so that the next workload starts a new one.
    void on_failure(const std::string& workload_name, const std::string& reason);

    /// Returns why a workload has failed or is skipped, followed by the program's error output.
    [[nodiscard]] std::optional<std::string> failure_in(const std::string& workload_name) const;

private:
    [[nodiscard]] std::string last_error_output() const;
    coprocess& process();
    std::string read_line();
    void expect(const std::string& word);

    std::filesystem::path program_;
    testing::temporary_directory directory_;
    std::filesystem::path error_output_ = directory_ / "stderr";
    std::optional<coprocess> process_;
    std::map<std::string, std::string> failures_;
    int timeouts_ = 0;
};

/// Returns a peer for each program in the directory given by TRANCA_BENCH_PEERS.
[[nodiscard]] std::list<peer>& peers();

}  // namespace tranca::bench
