#pragma once

// The held lock or permit behind a guard. It performs the I/O for the state machine in protocol/lease_state.hpp.
//
// - The I/O thread calls on_timer(), sends the renewal (renewal.ipp), and passes its result to on_renewal().
// - A loss is announced once: on a notifier thread if the I/O thread detects it, otherwise by the call that does.
// - Blocking and asynchronous releases share three steps: begin_release(), send_release() and end_release().
//
// A lease is thread-safe. In a forked child, an inherited lease counts as not held and sends no requests.

#include <cassert>

#include <tranca/detail/system/threads.hpp>
#include <tranca/managed/detail/runtime/background_requests.hpp>
#include <tranca/managed/detail/runtime/broadcast.hpp>
#include <tranca/managed/detail/util/callback_queue.hpp>
#include <tranca/managed/detail/util/timer_queue.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// The result of a successful acquisition, from which a lease is constructed.
struct holding {
    struct held_key {
        token owner;
        std::uint64_t fence = 0;                ///< The fencing token, or 0 if there is none.
        std::optional<token> replaced_owner{};  ///< See replace_owner_tokens().

        /// Returns the owner token that the acquire requests have carried.
        [[nodiscard]] const token& first_owner() const noexcept { return replaced_owner ? *replaced_owner : owner; }
    };

    std::vector<held_key> keys;           ///< One for each key of the lock.
    std::vector<std::int64_t> permits{};  ///< The permit numbers of a numbered semaphore.
    lease_time lease_start{};             ///< The servers keep the lock for at least one TTL from this time.
    std::int64_t replicas = 0;            ///< See guard::replicas().

    /// Set if an unanswered acquire request may still reach the server. See repeat_release().
    bool acquire_may_arrive_late = false;

    /// Acquire requests still in flight to the slower masters of a quorum. They are canceled on release, because a
    /// retry would take the lock again.
    std::vector<std::shared_ptr<call>> pending_acquires{};

    /// Returns whether an acquire request, including a pending one, has been left in a failed connection so far.
    [[nodiscard]] bool needs_repeated_release() const noexcept {
        return acquire_may_arrive_late || std::ranges::any_of(pending_acquires, &call::has_lost_reply);
    }

    [[nodiscard]] std::vector<holder_id> holders() const {
        std::vector<holder_id> result;
        for (const auto& each : keys)
            result.emplace_back(each.owner, permits);
        return result;
    }
};

/// Sends a lease's requests to Redis. testing::fake_lock overrides it to work without a server.
class lease_backend {
public:
    using request_maker = std::function<request(std::size_t index)>;

    virtual ~lease_backend() = default;

    /// See start_broadcast() and await_broadcast().
    [[nodiscard]] virtual broadcast send(wait_context& requester, const lock_context& lock, const call_options& options,
                                         const request_maker& make_request) const;
    [[nodiscard]] virtual task<lock_result> await(wait_context& requester, const lock_context& lock,
                                                  const broadcast& calls, wait_limit limit) const;

    /// Returns the state of a fake lock, or nullopt if the state must be read from Redis.
    [[nodiscard]] virtual std::optional<lock_state> inspect() const { return std::nullopt; }
};

class release_listener {
public:
    virtual ~release_listener() = default;
    virtual void on_release(release_result result) noexcept = 0;
};

/// Derives from callback so that a loss can be posted to a notifier thread without allocating.
class lease final : public callback, public timer<lease_time>, public std::enable_shared_from_this<lease> {
public:
    lease(std::shared_ptr<const lock_context> lock, holding&& acquired);
    ~lease() override;

    /// Starts the background work: renewals if the options ask for them, and verification after a change of master.
    /// Throws errc::no_resources if no thread or descriptor is left.
    void activate();

    /// Checks in the background that the new master has the lease, and marks it as lost otherwise.
    void verify() noexcept;

    [[nodiscard]] const lock_context& context() const noexcept { return *context_; }
    [[nodiscard]] const holding& acquired() const noexcept { return acquired_; }
    [[nodiscard]] const token& owner(std::size_t index = 0) const noexcept { return acquired_.keys[index].owner; }
    [[nodiscard]] holder_id holder(std::size_t index = 0) const noexcept;
    [[nodiscard]] clock::time_point begun() const noexcept { return begun_; }
    [[nodiscard]] std::uint64_t fence() const noexcept { return fence_; }

    [[nodiscard]] bool is_inherited() const noexcept { return owner_process_.is_inherited(); }

    // For a shared_mutex.
    void set_fence(std::uint64_t fence) noexcept { fence_ = fence; }
    [[nodiscard]] bool is_writer() const noexcept { return state().is_writer(); }
    void become_writer() noexcept;
    void before_downgrade() noexcept;
    [[nodiscard]] bool may_upgrade() const noexcept { return may_upgrade_; }
    void forbid_upgrade() noexcept { may_upgrade_ = false; }

    /// Adds a guard to the lease of a recursive_mutex. Returns false if the last guard has already been removed.
    [[nodiscard]] bool add_guard() noexcept;

    /// Returns true if the removed guard was the last one.
    [[nodiscard]] bool remove_guard() noexcept {
        assert(guards_ > 0);
        return --guards_ == 0;
    }

    /// Returns when the lease expires. Unlike safe_until(), this does not move when another thread releases it.
    [[nodiscard]] clock::time_point valid_until() const noexcept { return steady_time_of(state().valid_until()); }

    /// Records that a request may have set this TTL, so that a release is retried until the key has certainly expired.
    void record_possible_ttl(milliseconds ttl) noexcept;

    // These implement the corresponding members of guard.
    [[nodiscard]] bool held() const noexcept;
    [[nodiscard]] bool is_released() const noexcept { return has_ended_; }
    [[nodiscard]] clock::time_point safe_until() const noexcept;
    [[nodiscard]] std::stop_token lost() noexcept;
    bool extend(milliseconds ttl);
    release_result release() noexcept { return release_within(context_->command_timeout()); }
    release_result release_after(milliseconds time);
    [[nodiscard]] std::string hand_off(milliseconds wait);
    void abandon() noexcept;
    reply transaction(const command_list& commands) { return shared_from_this()->run_transaction(commands, false); }
    reply commit(const command_list& commands) { return shared_from_this()->run_transaction(commands, true); }

    /// Returns whether a commit is in flight, which may already have given the lock to someone else.
    [[nodiscard]] bool is_committing() const noexcept { return is_committing_; }

    /// The release of the guard's destructor. Unlike release(), it sends nothing once the key has expired, and does not
    /// wait for an unresponsive server.
    release_result release_on_destruction() noexcept;

    /// Releases without waiting. `listener` gets the result, perhaps on the I/O thread. Only a call with a listener
    /// retries a release that has failed.
    void release_in_background(const std::shared_ptr<release_listener>& listener = {}) noexcept;

    /// Ends the lease locally without a release or an event. Returns false if it had already ended.
    bool end_silently() noexcept;

    /// Marks the lease as lost, and runs the lost() callbacks and the event handler on this thread.
    void mark_lost(const char* reason) noexcept;

    // For the local queue.

    /// Like held(), but stays true until the release is queued in the transport, because the next waiter's request must
    /// be sent after it.
    [[nodiscard]] bool is_held_or_releasing() const noexcept { return held() || state().is_releasing(); }

    /// Creates the lease of the next holder in this process, with the same owner token and the next fencing token. That
    /// holder must call activate(), so a thread that never wakes keeps the lock for at most one TTL.
    ///
    /// Returns null if the lock must go back to the server: the grant is over 100 ms old or has used up its fencing
    /// tokens, the lease is not renewed or was extended beyond its TTL, or the master has changed.
    [[nodiscard]] std::shared_ptr<lease> create_successor();

    /// Detects the loss of a lease that is never renewed, even if nobody has called lost().
    void ensure_watched() noexcept;

    // For the I/O thread.

    [[nodiscard]] lease_state::work on_timer(lease_time now) noexcept;

    [[nodiscard]] milliseconds renewal_ttl(lease_time now) const noexcept { return state().renewal_ttl(now); }

    void on_renewal(ownership result, lease_time sent) noexcept;
    void on_verified(lease_time sent) noexcept;
    void on_unacknowledged_renewal(lease_time sent) noexcept;
    void on_renewal_failed(const error& failure) noexcept;

    /// Records why a renewal has not succeeded, for the report of a loss, without scheduling a retry.
    void record_failure(const error& failure) noexcept;

    /// Requests the lock from a quorum master that does not have it, and schedules an early renewal.
    void restore_key(std::size_t index);

private:
    friend class io_loop;

    // The parameters of release_after(), which transfers the lock to an unused owner token and lets it expire.
    struct delayed_release {
        token successor;
        clock::time_point ends_at;
    };

    [[nodiscard]] lease_state state() const noexcept;
    [[nodiscard]] lease_time next_event() const noexcept { return state().next_event(); }
    void publish_state() noexcept;
    void watch();
    auto change_state(const auto& change) noexcept;
    [[nodiscard]] const lease_backend& backend() const;

    [[nodiscard]] lock_result send_while_valid(const lease_backend::request_maker& make_request);
    [[nodiscard]] bool apply_extension(ownership result, lease_time sent) noexcept;
    void renew_helper_keys_if_due(lease_time now) noexcept;
    void conclude_extension(ownership result, lease_time sent);
    [[nodiscard]] ownership replicate_extension(milliseconds ttl);
    void prolong(milliseconds ttl, lease_time sent);

    [[nodiscard]] bool lose_if_expired() noexcept;
    void report_loss() noexcept { report(event::kind::lease_lost, announce_loss()); }
    void run() noexcept override;  // Announces the loss on a notifier thread.
    [[nodiscard]] std::string announce_loss() noexcept;

    [[nodiscard]] reply run_transaction(const command_list& commands, bool is_commit);
    [[nodiscard]] bool can_release_in_script() const;
    [[nodiscard]] bool begin_transaction(bool is_commit) noexcept;
    [[nodiscard]] owned_reply send_transaction(request script);
    void on_released_by_transaction(bool is_unfinished) noexcept;
    void end_transaction() noexcept;
    void end_commit() noexcept;

    [[nodiscard]] bool may_have_successor() const;
    release_result release_within(milliseconds time, const std::optional<delayed_release>& wanted = {}) noexcept;
    [[nodiscard]] std::optional<lease_state> begin_release(const std::optional<delayed_release>& wanted = {}) noexcept;
    [[nodiscard]] bool pass_on(const lease_state& ended) noexcept;
    [[nodiscard]] broadcast send_release(wait_context& requester, clock::time_point expired_by,
                                         const lease_backend::request_maker& make_request);
    [[nodiscard]] broadcast send_release(wait_context& requester, clock::time_point expired_by);
    [[nodiscard]] lock_result make_offer(const holder_id& offer, milliseconds wait, const lease_state& ended) noexcept;
    [[nodiscard]] detached await_release(std::shared_ptr<lease> self, std::shared_ptr<wait_context> requester,
                                         broadcast calls, wait_limit limit, std::shared_ptr<release_listener> listener);
    release_result end_release(const lock_result& outcome, release_listener* listener = nullptr) noexcept;
    void leave_local_queue() noexcept;
    void report(event::kind what, std::string_view detail = {}) const noexcept;
    void report_later(event::kind what, std::string_view detail) const noexcept;

    const std::shared_ptr<const lock_context> context_;
    io_loop& io_;  // Owned by the client.
    const holding acquired_;
    const process_mark owner_process_;
    const clock::time_point begun_ = clock::now();
    std::atomic<std::uint64_t> fence_;

    // These describe the server's original grant and carry over to successors. They are set before the lease is shared.
    lease_time granted_at_ = lease_now();
    std::uint8_t times_passed_on_ = 0;

    std::atomic<std::uint32_t> guards_ = 1;
    std::atomic<bool> may_upgrade_ = true;
    std::atomic<bool> is_watched_ = false;  // Set between io_loop::watch() and io_loop::forget().

    // Copies from state_, so that their readers need no mutex.
    std::atomic<bool> has_ended_ = false;
    std::atomic<bool> is_committing_ = false;
    std::atomic<lease_time> held_until_{};
    std::atomic<clock::time_point> ended_at_{clock::time_point::max()};  // When the lease was lost or released.

    // While the mutex is locked, the lease sends nothing, runs no callback, and locks no other mutex.
    mutable std::mutex mutex_;  // Guards the members below.
    lease_state state_;
    std::stop_source loss_{std::nostopstate};
    std::optional<os::signal_mask> signals_of_listener_;  // Those of the thread that first called lost().
    std::unique_ptr<error> last_failure_;                 // Why the last renewal failed.
    lease_time helper_keys_renewed_at_ = acquired_.lease_start;
    bool is_counted_ = false;  // Whether client_state::renewed_leases() includes this lease.

    // Set by the first release, so that a retry ends the lease in the same way. The releasing thread reads it unlocked.
    std::optional<delayed_release> delayed_release_;
};

}  // namespace tranca::inline TRANCA_ABI::managed::detail
