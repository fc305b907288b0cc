#pragma once

// Acquires one key of a lock: does the I/O that protocol/acquisition.hpp asks for.
//
//     driver one_key{requester, lock, 0, token::generate(), {.deadline = deadline}};
//     std::optional<granted> result = co_await one_key.run();       // empty: taken until the deadline, or stopped
//
// Unless it returns a grant, it releases the token, which also withdraws its ticket.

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

    /// Call it once. Throws error.
    [[nodiscard]] task<std::optional<granted>> run();

    [[nodiscard]] const token& owner() const noexcept { return machine_.owner(); }

    /// Did the server refuse any request?
    [[nodiscard]] bool was_refused() const noexcept { return was_refused_; }

    /// May the release with which it gave up still be executed?
    [[nodiscard]] bool is_release_in_doubt() const noexcept { return is_release_in_doubt_; }

private:
    [[nodiscard]] task<step> ask();
    [[nodiscard]] step on_replies(call& answered, std::string_view channel);
    [[nodiscard]] step on_failure(const error& failure, bool may_have_run);
    [[nodiscard]] std::string listen_for_notices();
    [[noreturn]] void rethrow(const std::exception_ptr& failure) const;

    caller& requester_;
    const lock_context& lock_;
    const std::size_t index_;
    acquisition machine_;
    std::optional<notices::listener> listener_;
    const bool is_step_of_quorum_;
    bool was_refused_ = false;
    bool is_release_in_doubt_ = false;
    bool has_reported_outage_ = false;
};

/// The retry_policy of a wait that consists of several attempts: of a multi_mutex, a quorum_mutex or the ladder.
class wait_retries {
public:
    wait_retries(const lock_context& lock, clock::time_point deadline) : lock_(lock), policy_{deadline} {}

    /// Returns when it is time for the next attempt, or the requester is stopped. Throws the failure if there is none.
    [[nodiscard]] task<bool> pause_after(caller& requester, const error& failure);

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

/// False: the requester was stopped before that time.
task<bool> sleep_until(caller& requester, clock::time_point when);

}  // namespace tranca::detail
