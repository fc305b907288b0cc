#pragma once

// Acquires one key of a lock: does the I/O that protocol/acquisition.hpp asks for.
//
//     driver one_key{requester, lock, 0, token::generate(), limit, {.deadline = deadline}};
//     if (co_await one_key.run()) use(one_key.result());
//
// Unless it gets a grant, it releases the token, which also withdraws its ticket.

#include <tranca/detail/protocol/acquisition.hpp>
#include <tranca/detail/runtime/round_trip.hpp>

namespace tranca::inline v2::detail {

/// What the token of a driver is for.
enum class token_use : std::uint8_t {
    own,      ///< This acquisition alone. The driver may replace it; see owner().
    upgrade,  ///< It is a reader's, and its release is a downgrade. So it is never replaced, or released twice.
    quorum,   ///< One master of a quorum. The driver gives up at the first failure, and its caller releases.
};

struct driver_options {
    clock::time_point deadline;
    bool starts_plainly = false;  ///< See protocol::acquire_plainly().
    token_use use = token_use::own;
    const std::function<void()>* before_ask = nullptr;  ///< Called at least every third of a ttl while it waits.
};

class driver {
public:
    /// The commands of the key must be a `protocol`. `limit` may be shared by all steps of an acquire.
    driver(wait_context& requester, const lock_context& lock, std::size_t index, const token& owner, wait_limit& limit,
           driver_options options);

    /// Call it once. False: taken until the deadline, or stopped. Throws error.
    [[nodiscard]] task<bool> run();

    /// After run() has returned true.
    [[nodiscard]] granted& result() { return std::get<granted>(next_); }
    [[nodiscard]] lease_time lease_start() { return offset_.lease_time_of(result().lease_start); }

    /// May a request whose reply was lost still be executed?
    [[nodiscard]] bool is_in_doubt() const noexcept { return machine_.is_in_doubt(); }

    [[nodiscard]] const token& owner() const noexcept { return machine_.owner(); }

    /// Did the server refuse any request?
    [[nodiscard]] bool was_refused() const noexcept { return was_refused_; }

    /// May the release with which it gave up still be executed?
    [[nodiscard]] bool is_release_in_doubt() const noexcept { return is_release_in_doubt_; }

private:
    [[nodiscard]] bool is_waiting() const noexcept { return std::holds_alternative<ask_again>(next_); }
    [[nodiscard]] bool is_ask_due();
    [[nodiscard]] wait_context::wait sleep();
    [[nodiscard]] task<void> ask();
    [[nodiscard]] task<void> withdraw();
    void read_notice();
    void start_over();
    [[nodiscard]] step on_replies(call& answered, std::string_view channel);
    [[nodiscard]] step on_failure(const error& failure, bool may_have_run);
    [[nodiscard]] std::string listen_for_notices();

    wait_context& requester_;
    const lock_context& lock_;
    const std::size_t index_;
    wait_limit& limit_;
    const std::function<void()>* const before_ask_;
    acquisition machine_;
    lease_clock_offset offset_{clock::duration{}};  // of the last request
    step next_ = ask_again{clock::time_point::min()};
    std::optional<notices::listener> listener_;
    const token_use use_;
    std::uint8_t overtakings_ = 0;  // refusals that did not count
    bool was_refused_ = false;
    bool is_release_in_doubt_ = false;
    bool has_reported_outage_ = false;
};

/// Reports once that a wait without a deadline continues although its server is failing.
void report_outage(const lock_context& lock, const error& failure, clock::time_point deadline, bool& has_reported);

/// The retry_policy of a wait that consists of several attempts, as for a multi_mutex or with `replicas`.
class wait_retries {
public:
    wait_retries(const lock_context& lock, clock::time_point deadline) : lock_(lock), policy_{deadline} {}

    /// Returns when it is time for the next attempt, or the requester is stopped. Throws the failure if there is none.
    [[nodiscard]] task<void> pause_after(wait_context& requester, const error& failure);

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

}  // namespace tranca::inline v2::detail
