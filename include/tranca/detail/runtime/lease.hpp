#pragma once

// What a guard points to: a held lock or permit, and its lease.

#include <tranca/acquirable.hpp>
#include <tranca/detail/runtime/local_queue.hpp>
#include <tranca/detail/runtime/operation.hpp>

namespace tranca::detail {

/// How the threads of a process share a lock.
enum class sharing {
    none,               ///< Each one waits on the server.
    try_then_queue,     ///< Each one tries once; then one at a time waits on the server: a semaphore, a writer.
    queue_and_pass_on,  ///< One at a time asks the server, and they pass on the lock: a mutex.
};

/// What all acquisitions of one lock have in common. Immutable.
struct lock_context {
    std::vector<std::shared_ptr<connection_pool>> servers;  ///< One, one per quorum node, or one per entry of `parts`.
    std::shared_ptr<const lease_commands> commands;
    lease_times times;
    tranca::replicas replicas{};
    sharing threads = sharing::none;
    std::shared_ptr<per_process<local_queue>> queues{};  ///< Null for sharing::none.
    /// For a multi_mutex in several hash slots: the commands for each. All parts must succeed, not just a majority.
    std::vector<std::shared_ptr<const lease_commands>> parts{};
    std::function<lock_result()> fake_server{};  ///< Replies in place of the servers; see testing.hpp.

    [[nodiscard]] local_queue& queue() const { return queues->get(); }
    [[nodiscard]] bool can_pass_on() const noexcept { return threads == sharing::queue_and_pass_on; }
    [[nodiscard]] clock::time_point command_deadline() const { return deadline_after(pool().where().command_timeout); }
    [[nodiscard]] connection_pool& pool() const noexcept { return *servers.front(); }
    [[nodiscard]] const key& name() const noexcept { return commands->name(); }
    [[nodiscard]] const lease_commands& part(std::size_t server) const noexcept {
        return parts.empty() ? *commands : *parts[server];
    }
    [[nodiscard]] std::size_t majority() const noexcept { return servers.size() / 2 + 1; }
    [[nodiscard]] std::size_t needed() const noexcept { return parts.empty() ? majority() : servers.size(); }
    [[nodiscard]] tally new_tally() const noexcept { return {.servers = servers.size(), .needed = needed()}; }

    /// The same error, with the operation and the key in its text: `cannot extend "lock:a": ...`.
    [[nodiscard]] error cannot(std::string_view operation, const error& why) const;

    /// Are too many of its servers silent?
    [[nodiscard]] bool is_silent() const noexcept {
        const auto silent = std::ranges::count_if(servers, [](const auto& each) { return each->is_silent(); });
        return static_cast<std::size_t>(silent) > servers.size() - needed();
    }
};

/// See the top of this file. Thread-safe. In a child after fork() it holds nothing and sends nothing.
class lease final : public std::enable_shared_from_this<lease> {
public:
    lease(std::shared_ptr<const lock_context> lock, const token& owner, granted acquired);
    ~lease();

    /// Starts the renewals, if the options ask for them. Throws errc::no_resources if no thread or descriptor is left.
    void start_renewals();

    [[nodiscard]] bool held() const noexcept;
    [[nodiscard]] bool is_released() const noexcept { return state_ == state::ended; }
    [[nodiscard]] bool is_releasing() const noexcept { return is_releasing_; }
    [[nodiscard]] clock::time_point safe_until() const noexcept { return valid_until_; }
    [[nodiscard]] std::stop_token lost() noexcept;
    [[nodiscard]] const granted& acquired() const noexcept { return acquired_; }
    [[nodiscard]] std::uint64_t fence() const noexcept { return fence_; }
    void set_fence(std::uint64_t fence) noexcept { fence_ = fence; }
    [[nodiscard]] bool may_upgrade() const noexcept { return may_upgrade_; }  // of a shared_mutex
    void forbid_upgrade() noexcept { may_upgrade_ = false; }
    [[nodiscard]] const token& owner() const noexcept { return owner_; }
    [[nodiscard]] clock::time_point begun() const noexcept { return begun_; }
    void set_thread() noexcept { thread_ = std::this_thread::get_id(); }  // which acquired it
    [[nodiscard]] bool was_acquired_by_this_thread() const noexcept { return thread_ == std::this_thread::get_id(); }
    [[nodiscard]] const lock_context& context() const noexcept { return *context_; }

    /// See guard.
    bool extend();
    release_result release() noexcept { return release_until(context_->command_deadline()); }
    void release_after(milliseconds time);
    void abandon() noexcept;

    /// For the guard's destructor. Like release(), but sends nothing once the key has expired, and does not wait for a silent server.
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

    std::shared_ptr<lease> next_in_list{};  ///< For the list of lost leases.

private:
    friend class io_loop;
    enum class state { held, lost, ended };

    [[nodiscard]] bool inherited() const noexcept { return generation_ != fork_generation(); }
    [[nodiscard]] clock::time_point next_event() const noexcept { return std::min(renew_at_.load(), safe_until()); }
    bool lose(const char* why) noexcept;
    void restart(clock::time_point sent) noexcept;
    void schedule_renewal(clock::time_point when) noexcept;
    [[nodiscard]] lock_command extend_command(milliseconds ttl) const;
    [[nodiscard]] lock_command release_command() const;
    [[nodiscard]] std::int64_t set_last_ttl(milliseconds left);
    release_result release_until(clock::time_point until) noexcept;
    [[nodiscard]] bool begin_release() noexcept;
    [[nodiscard]] release_result end_release(const lock_result& found) noexcept;
    void end_now() noexcept;
    void report(release_result result, const lock_result& found) const noexcept;
    void report(event::kind what, std::string_view detail = {}) const noexcept;

    const std::shared_ptr<const lock_context> context_;
    io_loop& io_;  // owned by the pool
    const token owner_;
    const granted acquired_;
    const std::uint64_t generation_;
    std::atomic<std::uint64_t> fence_;
    std::uint64_t times_passed_on_ = 0;  // from thread to thread
    std::atomic<bool> may_upgrade_{true};
    std::atomic<std::thread::id> thread_{};
    const clock::time_point begun_;

    std::atomic<state> state_{state::held};
    std::atomic<bool> is_releasing_{false};
    std::atomic<clock::time_point> renewal_sent_at_{clock::time_point::min()};
    std::atomic<clock::time_point> valid_until_;  // until when its holder may rely on it
    std::atomic<clock::time_point> renew_at_{clock::time_point::max()};
    std::atomic<clock::time_point> expired_by_;  // when the server has surely expired it

    std::mutex request_mutex_;          // held by extend() and release()
    bool was_held_ = false;             // when the first release began
    bool release_unconfirmed_ = false;  // a release may have been executed without a reply
    bool needs_release_ = false;        // the server has not replied to a release yet

    std::mutex loss_mutex_;
    std::optional<std::stop_source> loss_;
    std::optional<error> last_failure_;  // of a renewal
    const char* why_lost_ = "";

    clock::time_point next_check_{};  // its key in io_loop::watched_; guarded by io_loop::mutex_
};

}  // namespace tranca::detail
