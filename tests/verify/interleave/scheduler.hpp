// Runs the clients of a scenario in one order of their steps, against a real server.
//
//     scheduler runner{server, two};
//     const auto result = runner.run([](const choices& possible) { return 0; });       // always the first choice
//
// The clients are the library's real classes. A step is a request, its reply, and what the client does until it waits
// again. Redis executes one command at a time, so these orders are all there are.
//
// Time stands still, unless a choice lets it pass. Then the clients' clock advances, and all expiries on the server
// come nearer by the same time.
//
// These are flaws, besides those of holders.hpp and worker.hpp:
// - Only sleepers and holders are left, and each sleeper could have the lock. Or only sleepers are left. Neither counts
//   if a notice may be missing: then a timer has to help.
// - What is left at the end has no ttl, or is still held although no client has crashed or is in doubt.
#pragma once

#include "support/redis_server.hpp"
#include "verify/interleave/frozen_clock/frozen_clock.hpp"
#include "verify/interleave/worker.hpp"

namespace tranca::interleave {

struct choice {
    action kind = action::step;
    std::size_t client = 0;

    [[nodiscard]] bool is_fault() const { return kind >= action::lost_reply; }
    [[nodiscard]] bool is_of_client() const { return kind < action::timer; }
    friend bool operator==(const choice&, const choice&) = default;
};
using choices = std::vector<choice>;

[[nodiscard]] std::string text(const choice& chosen);
[[nodiscard]] std::string text(const choices& schedule);

struct outcome {
    std::optional<std::string> flaw;
    bool is_void = false;  // a choice had no effect: another schedule is the same
    choices schedule;
    std::string holders;  // their letters, in the order of the grants
    std::string picture;  // if it was asked for
};

class scheduler {
public:
    /// The choices that are no faults come first.
    using chooser = std::function<std::size_t(const choices& possible)>;

    scheduler(testing::redis_server& server, const scenario& setup);

    [[nodiscard]] outcome run(const chooser& choose, bool draws = false);

    /// The outcome of the run that the constructor performs to get the clients past their one-time checks.
    [[nodiscard]] const outcome& warm_up() const { return warm_up_; }

private:
    void begin(bool draws);

    // Which choices there are.
    [[nodiscard]] choices steps() const;
    [[nodiscard]] choices steps_and_faults() const;
    [[nodiscard]] bool has_occurred(std::initializer_list<action> kinds) const;

    // What a choice does.
    void perform(const choice& next);
    void pass_time(std::optional<clock::duration> time, const std::string& remark);
    [[nodiscard]] std::optional<clock::duration> time_until_first_timer() const;
    [[nodiscard]] std::optional<clock::duration> time_until_first_expiry();

    // What must hold.
    void check_sleepers();
    void let_waiters_finish();
    void check_what_is_left();

    const scenario& setup_;
    shared_state shared_;
    std::vector<std::unique_ptr<worker>> workers_;
    outcome warm_up_;

    // Of this schedule.
    outcome outcome_;
    bool may_miss_notice_ = false;
};

}  // namespace tranca::interleave
