// A worker uses locks from one thread and records every operation in the history.
#pragma once

#include <atomic>
#include <random>
#include <stop_token>

#include "verify/faults/fenced_register.hpp"
#include "verify/faults/held_lock.hpp"
#include "verify/faults/history.hpp"
#include "verify/faults/workload.hpp"

namespace tranca::faults_test {

/// Set by SIGTERM to make worker::run() return.
inline constinit std::atomic<bool> should_exit{false};

class worker {
public:
    worker(const workload_settings& settings, const workload& load, std::int64_t thread, std::stop_token stop);

    /// Performs random operations until the process is told to exit.
    void run();

    // Individual operations, which the controls call in a fixed order. The others refer to the latest acquire().
    any_guard acquire(turn next, milliseconds wait);
    std::optional<std::int64_t> access(bool writes, std::int64_t value);
    void check_guard(const any_guard& held);
    void release(any_guard& held);
    void abandon(any_guard& held);  // leaves the lock on the server, as a crash would

private:
    [[nodiscard]] bool has_bug(injected_bug which) const;
    [[nodiscard]] bool is_steady() const;
    [[nodiscard]] bool is_long_holder() const;
    [[nodiscard]] std::int64_t below(std::int64_t bound);
    void write(const record& entry) const;
    void write_for(const std::string& name, record entry) const;
    [[nodiscard]] std::string attempt_on(const std::string& name) const;
    [[nodiscard]] milliseconds next_wait();
    void write_grant(const any_guard& held);
    [[nodiscard]] instant end_of(const any_guard& held) const;
    [[nodiscard]] instant promised_end_of(const any_guard& held) const;
    [[nodiscard]] std::chrono::microseconds next_hold();
    [[nodiscard]] std::chrono::microseconds next_check();
    void work(any_guard& held);
    void await_loss_report(const std::stop_token& lost);
    void extend(any_guard& held);
    void change_mode(any_guard& held);
    void write_next(const record& entry, bool is_shared);
    void leave(any_guard& held);
    void release_later(any_guard& held);
    void pause();

    const workload_settings& settings_;
    const workload& load_;
    std::int64_t thread_;
    std::stop_token stop_;
    history_writer log_;
    register_client resource_;
    std::mt19937_64 random_;
    std::string prefix_;
    std::optional<turn> turn_;
    bool is_async_{false};
    instant requested_{0};
    std::uint64_t count_{0};  // number of attempts so far
    std::uint64_t fence_{0};
    std::vector<std::int64_t> permits_;
};

}  // namespace tranca::faults_test
