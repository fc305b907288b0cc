// One client in a schedule, with its thread, its gate and the locks that it believes it holds.
//
//     void try_px_lock(worker& self) {
//         auto held = px_lock{self.redis(), "thing"}.try_acquire();
//         if (held.empty()) return self.record_busy();
//         self.holds_and_releases(held, {{"thing"}});
//     }
#pragma once

#include <stop_token>

#include <tranca/tranca.hpp>

#include "verify/interleave/diagram.hpp"
#include "verify/interleave/gate.hpp"
#include "verify/interleave/holders.hpp"
#include "verify/interleave/scenario.hpp"
#include "verify/interleave/stepped_thread.hpp"

namespace tranca::interleave {

// State shared by all clients of a schedule.
struct shared_state {
    const scenario& setup;
    testing::raw_client raw;
    interleave::holders holders;
    std::optional<diagram> picture{};
    bool in_doubt = false;  // the server may have granted a lock without its client knowing
    bool has_time_passed = false;
    bool has_evicted = false;
};

class worker {
public:
    worker(shared_state& shared, std::size_t number, const testing::address& server);

    // Called by the client code of a scenario.
    tranca::connection& redis() { return redis_; }
    testing::raw_client& raw() { return shared_.raw; }  // bypasses the gate, so a command is not a step
    [[nodiscard]] std::stop_token stop();               // makes the client a waiter, which can get a stop request
    void note(const std::string& text);                 // adds a line to the diagram
    void record_busy();
    void gives_up();  // a violation unless a stop was requested

    /// The claim lasts until the next one, or until the lease expires.
    void holds(const guard& held, hold claim) {
        if (!claim.fence) claim.fence = held.fence();
        enter(claim, static_cast<bool>(held), held.safe_until());
    }

    void holds_until_next_request(const guard& held, const hold& claim) {
        holds(held, claim);
        leaves_with_next_request_ = true;
    }

    void holds_and_releases(guard& held, const hold& claim) {
        holds_until_next_request(held, claim);
        check_release(held.release());
    }

    // Called by the scheduler.
    void reset();
    [[nodiscard]] bool can(action next) const;
    void perform(action next);
    void on_time_passed();
    void run_to_end();  // finishes the client code without checks, even after a crash

    [[nodiscard]] std::size_t number() const { return number_; }
    [[nodiscard]] std::string letter() const { return {static_cast<char>('A' + number_)}; }
    [[nodiscard]] bool is_alive() const { return !has_crashed_ && !(has_begun_ && thread_.has_ended()); }
    [[nodiscard]] bool is_asleep() const { return is_alive() && !can(action::step); }
    [[nodiscard]] int request_count() const { return request_count_; }
    [[nodiscard]] bool has_begun() const { return has_begun_; }
    [[nodiscard]] clock::time_point wakes_at() const { return thread_.wakes_at(); }

private:
    [[nodiscard]] redisContext* connect_to_gate();
    void enter(const hold& claim, bool is_valid, clock::time_point valid_until);
    [[nodiscard]] bool is_holder_in_redis() const;
    void check_release(release_result result);
    void run(const body& work);
    void run_until_blocked();
    void send_request(action next);
    void draw(const gate::client_request& outgoing, std::string_view remark);

    shared_state& shared_;
    std::size_t number_;
    gate gate_;
    tranca::connection redis_{[this] { return connect_to_gate(); }};
    stepped_thread thread_;

    // State of the current schedule.
    std::stop_source stop_;
    std::set<std::string> tokens_;  // owner tokens sent so far
    std::optional<std::pair<gate::client_request, std::string>> late_reply_;
    std::optional<gate::client_request> late_request_;
    clock::time_point valid_until_{};
    bool has_stop_token_ = false;
    bool leaves_with_next_request_ = false;
    int request_count_ = 0;
    int fault_count_ = 0;     // requests and replies that were lost or delayed
    bool has_begun_ = false;  // the client code starts at the first step
    bool has_crashed_ = false;
};

}  // namespace tranca::interleave
