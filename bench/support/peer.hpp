#pragma once

// Another lock library, measured in a process of its own. bench/peers/README.md describes the protocol.

#include <filesystem>
#include <list>
#include <optional>
#include <string>

#include "support/child_process.hpp"
#include "support/workload.hpp"

namespace tranca::bench {

class peer {
public:
    explicit peer(std::filesystem::path program) : program_(std::move(program)) {}

    [[nodiscard]] std::string name() const { return program_.filename(); }

    /// Starts the program at the first call. It then stays for all runs, so a JVM stays warm.
    [[nodiscard]] pid_t pid();

    /// Throws std::runtime_error if the program ends or breaks the protocol.
    [[nodiscard]] outcome run_workload(const trial& run, stopwatch& timer);

private:
    child_process& process();
    std::string read_line();
    void expect(const std::string& word);

    std::filesystem::path program_;
    std::optional<child_process> process_;
};

/// One for each program in the folder that TRANCA_BENCH_PEERS names.
[[nodiscard]] std::list<peer>& peers();

}  // namespace tranca::bench
