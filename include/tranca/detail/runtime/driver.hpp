#pragma once

// Acquires one key of a lock: does the I/O that protocol/acquisition.hpp asks for.
//
//     driver one_key{requester, lock, 0, token::generate(), {.deadline = deadline}};
//     if (co_await one_key.run()) use(one_key.result());
//
// Unless it gets a grant, it releases the token, which also withdraws its ticket.

#include <tranca/detail/protocol/acquisition.hpp>
#include <tranca/detail/runtime/exchange.hpp>

namespace tranca::detail {

struct driver_options {
    clock::time_point deadline;
    bool starts_plainly = false;  ///< See protocol::acquire_plainly().
    /// For one master of a quorum: gives up at the first failure, and leaves the release to its caller.
    bool is_step_of_quorum = false;
};

class driver {
public:
    /// The commands of the key must be a `protocol`.
    driver(caller& requester, const lock_context& lock, std::size_t index, const token& owner, driver_options options);

    /// Call it once. False: taken until the deadline, or stopped. Throws error.
    [[nodiscard]] task<bool> run();

    /// After run() has returned true.
    [[nodiscard]] granted& result() { return std::get<granted>(next_); }

    [[nodiscard]] const token& owner() const noexcept { return machine_.owner(); }

    /// Did the server refuse any request?
    [[nodiscard]] bool was_refused() const noexcept { return was_refused_; }

    /// May the release with which it gave up still be executed?
    [[nodiscard]] bool is_release_in_doubt() const noexcept { return is_release_in_doubt_; }

private:
    [[nodiscard]] bool is_waiting() const noexcept { return std::holds_alternative<ask_again>(next_); }
    [[nodiscard]] bool is_ask_due();
    [[nodiscard]] bool must_use_script() const;
    [[nodiscard]] caller::wait sleep();
    [[nodiscard]] task<void> ask();
    [[nodiscard]] task<void> withdraw();
    void read_notice();
    [[nodiscard]] step on_replies(call& answered, std::string_view channel);
    [[nodiscard]] step on_failure(const error& failure, bool may_have_run);
    [[nodiscard]] std::string listen_for_notices();
    [[noreturn]] void rethrow(const std::exception_ptr& failure) const;

    caller& requester_;
    const lock_context& lock_;
    const std::size_t index_;
    acquisition machine_;
    step next_ = ask_again{clock::time_point::min()};
    std::optional<notices::listener> listener_;
    const bool is_step_of_quorum_;
    std::uint8_t overtakings_ = 0;  // refusals that did not count
    bool was_refused_ = false;
    bool is_release_in_doubt_ = false;
    bool has_reported_outage_ = false;
};

/// The retry_policy of a wait that consists of several attempts: of a multi_mutex, a quorum_mutex or the ladder.
class wait_retries {
public:
    wait_retries(const lock_context& lock, clock::time_point deadline) : lock_(lock), policy_{deadline} {}

    /// Returns when it is time for the next attempt, or the requester is stopped. Throws the failure if there is none.
    [[nodiscard]] task<void> pause_after(caller& requester, const error& failure);

    void on_success() noexcept {
        policy_.on_success();
        has_reported_outage_ = false;
    }

private:
    const lock_context& lock_;
    retry_policy policy_;
    bool is_in_doubt_ = false;
    bool has_reported_outage_ = false;
};

/// Returns earlier if the requester is stopped.
[[nodiscard]] task<void> sleep_until(caller& requester, clock::time_point when);

}  // namespace tranca::detail
