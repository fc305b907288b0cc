#pragma once

// Acquires one key of a lock by performing the I/O for the state machine in protocol/acquisition.hpp.
//
//     driver one_key{requester, lock, 0, token::generate(), limit, {.deadline = deadline}};
//     if (co_await one_key.run()) use(one_key.result());
//
// If the lock is not granted, the driver releases the owner token, which also withdraws its ticket from the queue.

#include <tranca/managed/detail/protocol/acquisition.hpp>
#include <tranca/managed/detail/runtime/round_trip.hpp>
#include <tranca/managed/detail/runtime/ticket_limiter.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Says who else uses the driver's owner token, which determines how the driver may recover from failures.
enum class token_use : std::uint8_t {
    own,      ///< Only this acquisition uses the token, so the driver may replace it. See driver::owner().
    upgrade,  ///< A reader holds the token. Releasing it is a downgrade, so it is never replaced or released twice.
    quorum,   ///< A quorum_master manages and releases the token. The driver gives up at the first failure.
};

struct driver_options {
    clock::time_point deadline;
    bool uses_fast_path = false;  ///< See protocol::acquire_fast().
    token_use use = token_use::own;
    const std::function<void()>* before_request = nullptr;  ///< Called before each request, at least every TTL / 3.
    ticket_limiter::place* place = nullptr;                 ///< Is told the outcome of each request.
};

class driver {
public:
    /// `index` selects the key of `lock`. `limit` may be shared by all steps of an acquisition.
    driver(wait_context& requester, const lock_context& lock, std::size_t index, const token& owner, wait_limit& limit,
           driver_options options);

    /// Runs the acquisition, and may be called only once. Returns false if the lock was busy until the deadline or the
    /// requester was stopped. Throws error.
    [[nodiscard]] task<bool> run();

    /// These are valid only after run() has returned true.
    [[nodiscard]] granted& result() { return std::get<granted>(next_); }
    [[nodiscard]] lease_time lease_start() { return offset_.lease_time_of(result().lease_start); }

    /// Returns whether the server may still execute a request whose reply was lost.
    [[nodiscard]] bool is_in_doubt() const noexcept { return machine_.is_in_doubt(); }

    [[nodiscard]] const token& owner() const noexcept { return machine_.owner(); }

    /// Returns whether the driver had to wait because the lock was busy.
    [[nodiscard]] bool was_busy() const noexcept { return was_busy_; }

    /// Returns whether the server may still execute the release that the driver sent when it gave up.
    [[nodiscard]] bool is_release_in_doubt() const noexcept { return is_release_in_doubt_; }

private:
    [[nodiscard]] bool is_waiting() const noexcept { return std::holds_alternative<send_again>(next_); }
    [[nodiscard]] bool is_request_due();
    [[nodiscard]] wait_context::wait sleep();
    [[nodiscard]] task<void> send_request();
    [[nodiscard]] task<void> withdraw();
    void read_notification();
    void start_over();
    [[nodiscard]] step on_replies(call& answered, std::string_view channel);
    [[nodiscard]] step on_failure(const error& failure, bool may_have_run);
    [[nodiscard]] std::string listen_for_notifications();

    wait_context& requester_;
    const lock_context& lock_;
    const std::size_t index_;
    wait_limit& limit_;
    const std::function<void()>* const before_request_;
    ticket_limiter::place* const place_;
    acquisition machine_;
    lease_clock_offset offset_{clock::duration{}};  // Sampled before the last request.
    step next_ = send_again{clock::time_point::min()};
    std::optional<subscriber::listener> listener_;
    const token_use use_;
    std::uint8_t reorder_retries_ = 0;  // Busy replies that were ignored because the request had overtaken another.
    bool was_busy_ = false;
    bool is_release_in_doubt_ = false;
    bool has_reported_outage_ = false;
};

/// Reports once that a wait without a deadline continues although its server is failing.
void report_outage(const lock_context& lock, const error& failure, clock::time_point deadline, bool& has_reported);

/// The retry_policy of a wait that consists of several attempts, as for a multi_mutex or with `replicas`.
class wait_retries {
public:
    wait_retries(const lock_context& lock, clock::time_point deadline) : lock_(lock), policy_{deadline} {}

    /// Sleeps until the next attempt is due or the requester is stopped. Throws `failure` if it must not be retried.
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

}  // namespace tranca::inline TRANCA_ABI::managed::detail
