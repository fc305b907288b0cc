// Runs one schedule, which is one order of the clients' steps, against a real server.
//
//     scheduler runner{server, two};
//     const auto result = runner.run([](const choices& possible) { return 0; });       // always the first choice
//
// The clients use the library's real classes. A step consists of a request, its reply and whatever the client does
// until it blocks again. Redis executes one command at a time, so the schedules cover all possible orders.
//
// Time passes only when the schedule says so. The clients' virtual clock then advances, and every expiry on the server
// is brought forward by the same amount.
//
// In addition to the violations in holders.hpp and worker.hpp, the scheduler detects a waiter that never gets the lock,
// and leaks: a key has no TTL at the end, or a lock is still held although no client has crashed or is in doubt.
#pragma once

#include "support/redis_server.hpp"
#include "verify/interleave/frozen_clock/frozen_clock.hpp"
#include "verify/interleave/worker.hpp"

namespace tranca::interleave {

struct choice {
    action kind = action::step;
    std::size_t client = 0;

    [[nodiscard]] bool is_fault() const { return kind >= action::lost_reply; }
    [[nodiscard]] bool is_client_action() const { return kind < action::timer; }
    friend bool operator==(const choice&, const choice&) = default;
};
using choices = std::vector<choice>;

[[nodiscard]] std::string text(const choice& chosen);
[[nodiscard]] std::string text(const choices& schedule);

struct outcome {
    std::optional<std::string> violation;
    bool is_redundant = false;  // a choice had no effect, so another schedule is equivalent
    choices schedule;
    std::string holders;  // client letters in the order of their grants
    std::string picture;  // empty unless a diagram was requested
};

class scheduler {
public:
    /// Returns the index of the next event. Faults come last in `possible`.
    using chooser = std::function<std::size_t(const choices& possible)>;

    scheduler(testing::redis_server& server, const scenario& setup);

    [[nodiscard]] outcome run(const chooser& choose, bool draws = false);

    /// The outcome of the run that the constructor performs to get the clients past their one-time checks.
    [[nodiscard]] const outcome& warm_up() const { return warm_up_; }

private:
    void begin(bool draws);

    // Listing the possible choices.
    [[nodiscard]] choices steps() const;
    [[nodiscard]] choices steps_and_faults() const;
    [[nodiscard]] bool has_occurred(std::initializer_list<action> kinds) const;

    // Performing a choice.
    void perform(const choice& next);
    void skip_to_next_poll();
    void pass_time(std::optional<clock::duration> time, const std::string& remark);
    [[nodiscard]] std::optional<clock::duration> time_until_first_timer() const;
    [[nodiscard]] std::optional<clock::duration> time_until_first_expiry();

    // Checking the invariants.
    void let_waiters_finish();
    void check_final_state();

    const scenario& setup_;
    shared_state shared_;
    std::vector<std::unique_ptr<worker>> workers_;
    outcome warm_up_;

    // State of the current schedule.
    outcome outcome_;
};

}  // namespace tranca::interleave
