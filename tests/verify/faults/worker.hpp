// A worker uses locks from one thread and records every operation in the history.
#pragma once

#include <atomic>
#include <random>

#include <tranca/error.hpp>

#include "verify/faults/fenced_register.hpp"
#include "verify/faults/history.hpp"
#include "verify/faults/workload.hpp"

namespace tranca::faults_test {

/// Set by SIGTERM to make worker::run() return.
inline constinit std::atomic<bool> should_exit{false};

class worker {
public:
    worker(const workload_settings& settings, const workload& load, std::int64_t thread);

    /// Performs random operations until the process is told to exit.
    void run();

    // Individual operations, which the controls call in a fixed order. The others refer to the latest acquire().
    guard acquire(turn next, milliseconds wait);
    std::optional<std::int64_t> access(bool writes, std::int64_t value);
    void check_guard(const guard& held);
    void release(guard& held);
    void abandon(guard& held);  // leaves the lock on the server, as a crash would

private:
    [[nodiscard]] bool has_bug(injected_bug which) const;
    [[nodiscard]] std::int64_t below(std::int64_t bound);
    void write(record entry) const;
    [[nodiscard]] std::string attempt_on(const std::string& name) const;
    [[nodiscard]] milliseconds next_wait();
    void write_grant(const guard& held);
    void write_error(const error& failure) const;
    void write_release(release_result result) const;
    [[nodiscard]] instant end_of(const auto& held) const;
    void write_check(const auto& held) const;
    void work(guard& held);
    void renew_until_exit(guard&& acquired);
    void extend(guard& held);
    void commit(guard& held);
    void leave(guard& held);
    void pause();

    const workload_settings& settings_;
    const workload& load_;
    history_writer log_;
    register_client resource_;
    std::mt19937_64 random_;
    std::size_t thread_;
    std::string prefix_;
    std::optional<turn> turn_;
    std::uint64_t count_{0};  // number of attempts so far
    std::uint64_t fence_{0};
};

}  // namespace tranca::faults_test
