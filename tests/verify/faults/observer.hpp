// Writes the servers' own view to the history, ten times a second: who owns each lock, and the longest script.
//
// It measures a script by the commands that MONITOR shows, since a busy machine inflates the times in the slow log.
// It also records when the server is slow. That needs a thread of its own: reading a slow server's locks takes seconds.
#pragma once

#include <filesystem>
#include <string>
#include <thread>
#include <vector>

#include "support/monitor_reader.hpp"
#include "support/redis_server.hpp"
#include "verify/faults/history.hpp"

namespace tranca::faults_test {

/// The keys of locks and semaphores, without their helper keys.
[[nodiscard]] std::vector<std::string> main_keys(testing::raw_client& connection);

/// The values or members that hold a main key now.
[[nodiscard]] std::vector<std::string> owners_of(testing::raw_client& connection, const std::string& key);

/// Observes one server. Goes on after the server has restarted.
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
