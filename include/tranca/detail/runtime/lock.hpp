#pragma once

// The implementation of every primitive. The path of an acquire:
//
//     acquirable::acquire()  ->  acquire() in lock.ipp: events, the local queue
//                            ->  remote_lock::acquire() in driver.ipp: the I/O that acquisition.ipp asks for  ->  lease  ->  guard

#include <tranca/detail/runtime/lease.hpp>
#include <tranca/inspect.hpp>

namespace tranca::detail {

/// Null: taken until the deadline, or stopped. Throws error.
using acquired_lease = task<std::shared_ptr<lease>>;

/// Immutable and thread-safe; shared by all copies of a primitive.
class lock {
public:
    /// Validates the `replicas` option, and finds the local queue. `options_key`: see queue_registry::find().
    explicit lock(lock_context context, std::string options_key = {});
    virtual ~lock() = default;

    /// Acquires it on its servers. A deadline in the past: one attempt. `requester` must outlive the task.
    [[nodiscard]] virtual acquired_lease acquire(caller& requester, clock::time_point deadline) const = 0;

    /// Would acquire() block the I/O thread, as on the ladder? Then async::acquire() starts a thread for it.
    [[nodiscard]] virtual bool blocks() const noexcept { return false; }

    [[nodiscard]] const lock_context& context() const noexcept { return *context_; }

protected:
    /// Starts a lease that was granted. If it cannot be renewed, releases it and throws errc::no_resources.
    [[nodiscard]] std::shared_ptr<lease> start_lease(const token& owner, granted acquired) const;

    /// For locks whose waiters poll: calls `try_once` every `interval` until it returns a lease, and retries after temporary
    /// failures. The interval doubles up to `doublings` times.
    using attempt_function = std::function<acquired_lease()>;
    [[nodiscard]] acquired_lease acquire_by_polling(caller& requester, clock::time_point deadline,
                                                    const attempt_function& try_once, clock::duration interval,
                                                    unsigned doublings = 0) const;

private:
    std::shared_ptr<const lock_context> context_;
};

/// A lock on one server, or on the Cluster node that has its key. Its context's `commands` must be a `protocol`.
class remote_lock : public lock {
public:
    using lock::lock;

    acquired_lease acquire(caller& requester, clock::time_point deadline) const override;

    /// The same for a given owner, without starting a lease. `may_change_token`: see acquisition_rules.
    [[nodiscard]] task<std::optional<granted>> acquire_with_token(caller& requester, token& owner,
                                                                  clock::time_point deadline,
                                                                  bool may_change_token = false) const;
};

/// Acquires it, and reports how that went to the event sink. An empty guard: taken, or stopped. Errors name the key.
[[nodiscard]] task<guard> acquire(caller& requester, std::shared_ptr<const lock> primitive, clock::time_point deadline);

/// For a quorum: sleeps on one server until the lock is released or about to expire there. Ends by `until`, on a stop request, and
/// if the server fails (false). Two round trips.
[[nodiscard]] task<bool> sleep_until_release(caller& requester, const lock_context& lock, std::size_t server,
                                             clock::time_point until);

/// Throws errc::stopped if the client was destroyed.
void require_open(const lock_context& lock);

// A lock that the account may not release or renew would block others for its ttl. So this is checked before a lock is taken, once for
// each server and kind of lock, in one round trip.

/// Has the account passed this check at the server? No I/O.
[[nodiscard]] bool has_rights(const connection_pool& pool, const lease_commands& lock, const endpoint& server);

/// A release and an extension for a token that holds nothing. Afterwards the server knows both scripts by their hashes.
[[nodiscard]] request rights_probe(const lease_commands& lock);

/// Reads the replies to rights_probe(). Throws errc::no_permission and temporary errors. Ignores other errors: the acquisition will get and
/// report them.
void read_rights(const std::vector<reply>& replies, connection_pool& pool, const lease_commands& lock,
                 const endpoint& server);

/// The whole check, over one connection. Throws error.
void require_rights(connection& redis, connection_pool& pool, const lease_commands& lock, clock::time_point until);

/// See inspect() and force_release().
[[nodiscard]] lock_state read_state(connection_pool& pool, std::string_view key);
bool release_holder(connection_pool& pool, const lock_state& lock, const lock_holder& holder);

}  // namespace tranca::detail
