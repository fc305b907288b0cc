#pragma once

// What a guard points to: a held lock or permit, and its lease.

#include <tranca/detail/runtime/exchange.hpp>
#include <tranca/guard.hpp>

namespace tranca::detail {

/// What an acquisition has got.
struct holding {
    struct held_key {
        token owner;
        std::uint64_t fence = 0;  ///< 0: none.
    };

    std::vector<held_key> keys;           ///< One for each key of the lock.
    std::vector<std::int64_t> permits{};  ///< Their numbers, for a numbered semaphore.
    clock::time_point lease_start{};      ///< The servers keep the lock for at least one ttl from this time.
    std::int64_t replicas = 0;            ///< See guard::replicas().
};

/// See the top of this file. Thread-safe. In a child after fork() it holds nothing and sends nothing.
class lease final : public std::enable_shared_from_this<lease> {
public:
    lease(std::shared_ptr<const lock_context> lock, holding&& acquired);
    ~lease();

    /// Starts the renewals, if the options ask for them. Throws errc::no_resources if no thread or descriptor is left.
    void start_renewals();

    [[nodiscard]] bool held() const noexcept;
    [[nodiscard]] bool is_released() const noexcept { return state_ == state::ended; }
    [[nodiscard]] bool is_releasing() const noexcept { return is_releasing_; }
    [[nodiscard]] clock::time_point safe_until() const noexcept { return valid_until_; }
    [[nodiscard]] std::stop_token lost() noexcept;
    [[nodiscard]] const holding& acquired() const noexcept { return acquired_; }
    [[nodiscard]] std::uint64_t fence() const noexcept { return fence_; }
    void set_fence(std::uint64_t fence) noexcept { fence_ = fence; }
    [[nodiscard]] bool may_upgrade() const noexcept { return may_upgrade_; }  // of a shared_mutex
    void forbid_upgrade() noexcept { may_upgrade_ = false; }
    [[nodiscard]] const token& owner(std::size_t index = 0) const noexcept { return acquired_.keys[index].owner; }
    [[nodiscard]] clock::time_point begun() const noexcept { return begun_; }
    void set_thread() noexcept { thread_ = std::this_thread::get_id(); }  // which acquired it
    [[nodiscard]] bool was_acquired_by_this_thread() const noexcept { return thread_ == std::this_thread::get_id(); }
    [[nodiscard]] const lock_context& context() const noexcept { return *context_; }

    /// See guard.
    bool extend();
    release_result release() noexcept { return release_until(deadline_after(context_->command_timeout())); }
    void release_after(milliseconds time);
    void abandon() noexcept;

    /// For the guard's destructor. Like release(), but sends nothing once the key has expired, and does not wait for a
    /// silent server.
    release_result release_if_held() noexcept;

    /// Releases without waiting. `done` gets the result, perhaps on the I/O thread.
    void release_in_background(std::function<void(release_result)> done = {}) noexcept;

    /// The lease of the next holder in this process: the same token, a larger fence.
    /// Null if no fence is left, if the lease is never renewed, or if its last grant or renewal is over 100 ms old.
    [[nodiscard]] std::shared_ptr<lease> create_successor();

    /// Marks the lease as lost, and notifies its listeners in this call.
    void report_lost(const char* why) noexcept;

    /// For the local queue: detects a loss even if there is no listener.
    void ensure_watched() noexcept;

    /// What the I/O thread must do now, and when to check again.
    struct due_work {
        clock::time_point next = clock::time_point::max();
        bool renew = false;
        bool lost = false;
    };
    [[nodiscard]] due_work on_timer(clock::time_point now) noexcept;

    /// Applies a renewal's result. True: this call marked the lease as lost; call notify_loss().
    [[nodiscard]] bool on_extension(std::int64_t result, clock::time_point sent) noexcept;
    void on_extension_failed(const error& failure) noexcept;

    void notify_loss() noexcept;

    /// For a renewal of a quorum: sets the lock again on a master that has lost it.
    void restore_key(std::size_t index);

    /// Ends the renewals without a release and without an event: another lease takes the keys over.
    void end_now() noexcept;

    std::shared_ptr<lease> next_in_list{};  ///< For the list of lost leases.

private:
    friend class io_loop;
    enum class state { held, lost, ended };

    [[nodiscard]] bool inherited() const noexcept { return generation_ != fork_generation(); }
    [[nodiscard]] clock::time_point next_event() const noexcept { return std::min(renew_at_.load(), safe_until()); }
    bool lose(const char* why) noexcept;
    void restart(clock::time_point sent) noexcept;
    void schedule_renewal(clock::time_point when) noexcept;
    [[nodiscard]] lock_result set_ttl(clock::time_point valid_until, const auto& make_request);
    [[nodiscard]] std::int64_t set_last_ttl(milliseconds left);
    release_result release_until(clock::time_point until) noexcept;
    [[nodiscard]] bool begin_release() noexcept;
    [[nodiscard]] broadcast send_release(caller& requester);
    [[nodiscard]] detached finish_release(std::shared_ptr<lease> self, std::shared_ptr<caller> requester,
                                          broadcast calls, std::function<void(release_result)> done);
    [[nodiscard]] release_result end_release(const lock_result& outcome) noexcept;
    void leave_local_queue() noexcept;
    void report(release_result result, const lock_result& outcome) const noexcept;
    void report(event::kind what, std::string_view detail = {}) const noexcept;

    const std::shared_ptr<const lock_context> context_;
    io_loop& io_;  // owned by the client
    const holding acquired_;
    const std::uint64_t generation_;
    std::atomic<std::uint64_t> fence_;
    std::uint64_t times_passed_on_ = 0;  // from thread to thread
    std::atomic<bool> may_upgrade_{true};
    std::atomic<std::thread::id> thread_{};
    const clock::time_point begun_;

    std::atomic<state> state_{state::held};
    std::atomic<bool> is_retiring_{false};        // release_after() changes its token
    std::atomic<bool> is_releasing_{false};       // it has ended, but its release is not queued yet
    std::atomic<clock::time_point> valid_until_;  // until when its holder may rely on it
    std::atomic<clock::time_point> renew_at_{clock::time_point::max()};
    std::atomic<clock::time_point> expired_by_;  // when the server has surely expired it

    std::mutex request_mutex_;                       // held by extend() and release()
    bool was_held_ = false;                          // when the first release began
    std::atomic<bool> release_unconfirmed_ = false;  // a release may have been executed without a reply
    std::atomic<bool> needs_release_ = false;        // the server has not replied to a release yet

    std::mutex loss_mutex_;
    std::optional<std::stop_source> loss_;
    std::unique_ptr<error> last_failure_;  // of a renewal
    const char* why_lost_ = "";

    clock::time_point next_check_{};  // its key in io_loop::watched_; guarded by io_loop::mutex_
};

}  // namespace tranca::detail
