// One client of a schedule: its thread, its connections, and what it holds according to its guard.
//
//     void try_mutex(worker& me) {
//         auto held = mutex{me.redis(), "thing"}.try_acquire();
//         if (held.busy()) return me.is_refused();
//         me.holds_and_releases(held, {{"thing"}});
//     }
#pragma once

#include "interleave/diagram.hpp"
#include "interleave/holders.hpp"
#include "interleave/scenario.hpp"
#include "interleave/stepped_thread.hpp"

namespace tranca::interleave {

// What the clients of a schedule share.
struct shared_state {
    const scenario& what;
    testing::raw_client raw;
    interleave::holders holders;
    std::optional<diagram> picture{};
    bool in_doubt = false;  // something may be held that nobody knows of
    int clock_reads = 0;
};

class worker {
public:
    worker(shared_state& all, std::size_t number, const std::string& url);

    // For its body.
    client& redis() { return redis_; }
    [[nodiscard]] std::stop_token stop() { return stop_.get_token(); }
    [[nodiscard]] std::chrono::system_clock::time_point wall_time();  // of all clients; goes on with every call
    void note(const std::string& text);                               // in the diagram
    void is_refused();
    void gives_up();               // its wait was ended
    void holds(const hold& what);  // until it says otherwise
    void holds_until_next_request(const hold& what);
    void holds_and_releases(guard& held, hold what);

    // For the scheduler.
    void start(const body& what);
    void before_step();
    void on_lease_end(const std::string& owner);
    void on_lost_reply() { has_lost_reply_ = true; }
    void request_stop() { stop_.request_stop(); }
    void crash();
    void look_for_reply();

    [[nodiscard]] std::size_t number() const { return number_; }
    [[nodiscard]] std::string letter() const { return {static_cast<char>('A' + number_)}; }
    [[nodiscard]] bool is_at(stepped_thread::stop where) const { return !has_crashed_ && thread.where() == where; }
    [[nodiscard]] bool lives() const { return !has_crashed_ && thread.where() != stepped_thread::stop::ended; }
    [[nodiscard]] bool is_sending() const { return is_at(stepped_thread::stop::before_send); }
    [[nodiscard]] bool has_slept() const { return is_at(stepped_thread::stop::asleep); }  // or still sleeps
    [[nodiscard]] bool is_asleep() const { return has_slept() && !has_reply_; }
    [[nodiscard]] bool can_go_on() const { return lives() && !is_asleep(); }
    [[nodiscard]] bool has_begun() const { return has_begun_; }

    stepped_thread thread;

private:
    void take_connection();
    void run(const body& what);

    shared_state& all_;
    std::size_t number_;
    client redis_;

    std::stop_source stop_;
    std::set<std::string> tokens_;  // that it has sent
    bool has_begun_ = false;
    bool has_reply_ = false;  // while it is asleep
    bool leaves_with_next_request_ = false;
    bool has_lost_reply_ = false;
    bool has_lost_lease_ = false;
    bool is_over_ = false;  // the lease of its last request
    bool has_crashed_ = false;
};

}  // namespace tranca::interleave
