// Samples a server ten times per second, and records the owner of each lock and the longest script in the history.
//
// Scripts are measured by the number of commands in MONITOR, because a busy machine inflates the times in the slow log.
// Server stalls are recorded by a separate thread, because reading the locks of a slow server can take seconds.
#pragma once

#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include "support/monitor_reader.hpp"
#include "support/redis_server.hpp"
#include "verify/faults/history.hpp"

namespace tranca::faults_test {

/// Returns the keys of all locks and semaphores, without their helper keys.
[[nodiscard]] std::vector<std::string> main_keys(testing::raw_client& connection);

/// Returns the current owners of a lock or semaphore, as they are stored on the server.
[[nodiscard]] std::vector<std::string> owners_of(testing::raw_client& connection, const std::string& key);

/// Observes one server, and reconnects if it restarts.
class observer {
public:
    observer(testing::redis_server& server, const std::filesystem::path& file);

private:
    using observation = void (observer::*)(const std::stop_token&) const;

    /// Runs `observe` on a thread, and starts it again whenever its connection fails.
    [[nodiscard]] std::jthread start_thread(observation observe) const;
    void observe_locks(const std::stop_token& stop) const;
    void record_stalls(const std::stop_token& stop) const;
    void record_owners(testing::raw_client& connection) const;
    void record_longest_script(testing::monitor_reader& monitor) const;

    testing::redis_server& server_;
    history_writer log_;
    std::jthread observing_locks_;
    std::jthread recording_stalls_;
};

}  // namespace tranca::faults_test
