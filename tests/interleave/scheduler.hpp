// Runs the clients of a scenario in one order of their steps, against a real server.
//
//     scheduler all{server, two};
//     const auto one = all.run([](const choices& possible) { return 0; });       // always the first choice
//     one.flaw, one.made, one.picture
//
// A step is one exchange: a request, its reply, and what the client does until its next request. Redis executes one command at a time, so
// these orders are all there are, with one exception: while somebody sleeps, two requests may arrive together. Redis wakes the sleeper
// with the first one, and executes what the sleeper has sent only after the second one. Such pairs are choices of their own.
//
// Time stands still, unless a choice lets it pass: leases last for a minute, and end on the server alone. A client with an expired lease no
// longer counts as a holder, since its guard would be false. The exception is a scenario whose clients ignore their guards.
//
// These are flaws, besides those of holders.hpp:
// - Somebody sleeps while the lock is free, and only sleepers and holders are left. Not if a lease has ended or a client that did not
//   hold it has crashed: then the sleeper's timer has to help.
// - At the end somebody sleeps although nobody has crashed; or does not get it when all leases end and all timers fire.
// - What is left at the end has no ttl, or is still held although nobody has crashed.
#pragma once

#include <tranca/detail/net/connection.hpp>

#include "interleave/scenario.hpp"
#include "interleave/worker.hpp"
#include "support/redis_server.hpp"

namespace tranca::interleave {

// What happens next. Each has a short name, by which a schedule can be written down and repeated: "A B A~ x".
struct choice {
    enum class kind {
        step,          // A    the client sends, receives the reply, and goes on to its next request
        lost_reply,    // A~   the same, but the reply is lost; or the connection over which it sleeps is
        lost_request,  // A^   its connection breaks before it sends
        late_reply,    // A>   it sends, and receives the reply with its next step, when its lease has ended
        crash,         // A!
        timer,         // A.   it has slept for as long as it wanted
        stop,          // A?   it gets a stop request while it sleeps
        freeze,        // A*   it never runs again, and its connection stays open
        pair,          // A&B  both requests arrive together, A's first; or B gets a stop request while it sleeps
        expiry,        // x    time passes: a lease ends
        script_flush,  // f    SCRIPT FLUSH
    };
    static constexpr std::size_t kinds = 11;

    kind what = kind::step;
    std::size_t client = 0;
    std::size_t other = 0;

    [[nodiscard]] bool is_of_client() const { return what < kind::expiry; }
    friend bool operator==(const choice&, const choice&) = default;
};
using choices = std::vector<choice>;

[[nodiscard]] std::string text(const choice& one);
[[nodiscard]] std::string text(const choices& all);

struct outcome {
    std::optional<std::string> flaw;
    bool is_void = false;  // a choice had no effect: another schedule is the same
    choices made;
    std::string picture;  // if it was asked for
};

class scheduler final : private detail::exchange_hook {
public:
    using chooser = std::function<std::size_t(const choices& possible)>;

    scheduler(testing::redis_server& server, const scenario& what);
    ~scheduler();
    scheduler(const scheduler&) = delete;
    scheduler& operator=(const scheduler&) = delete;

    [[nodiscard]] outcome run(const chooser& choose, bool draws = false);

private:
    void before_send(detail::connection& redis, const request& commands) override;
    void after_send(detail::connection& redis) override;
    void before_wait(detail::connection& redis) noexcept override;

    void begin(bool draws);
    void abort_all() noexcept;
    void wait_for_replies();
    void look_for_replies();

    // Which choices there are.
    [[nodiscard]] choices possible() const;
    void add_faults(const worker& who, choices& found) const;
    [[nodiscard]] bool may(choice::kind what) const;
    [[nodiscard]] int& used(choice::kind what) { return used_[static_cast<std::size_t>(what)]; }
    [[nodiscard]] bool outlasts(const worker& who) const;

    // What a choice does.
    void make(const choice& next);
    void step(worker& who, const char* remark = "");
    void lose_reply(worker& who);
    void send_pair(worker& first, worker& second);
    void lose_request(worker& who);
    void reply_late(worker& who);
    void end(worker& who, choice::kind how);
    void end_sleep(worker& who, choice::kind how);
    bool end_leases();
    void remark(const std::string& text);

    // What must hold.
    [[nodiscard]] bool only_sleepers_and_holders_are_left() const;
    void check_sleepers();
    void finish();
    void let_time_pass();
    void check_what_is_left();

    testing::redis_server& server_;
    const scenario& what_;
    shared_state all_;
    std::vector<std::unique_ptr<worker>> workers_;
    std::thread::id thread_ = std::this_thread::get_id();

    // Of this schedule.
    outcome now_;
    std::array<int, choice::kinds> used_{};
    bool wake_up_may_be_lost_ = false;
};

}  // namespace tranca::interleave
