#pragma once

// The base classes that implement every primitive, and the entry point of an acquisition. acquire() reports events and
// waits in the local queue, and lock::acquire() then obtains a lease from the servers. docs/managed/architecture.md
// walks through the whole path.

#include <tranca/managed/detail/runtime/lease.hpp>
#include <tranca/managed/detail/runtime/ticket_limiter.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Yields null if the lock was busy until the deadline or the requester was stopped, and throws error on failure.
using acquired_lease = task<std::shared_ptr<lease>>;

/// The implementation that all copies of a primitive share. It is immutable and therefore thread-safe.
class lock {
public:
    /// Validates the `replicas` option.
    explicit lock(lock_context context);
    virtual ~lock() = default;

    /// Acquires the lock on its servers. A past deadline means a single attempt. `requester` must outlive the task.
    [[nodiscard]] virtual acquired_lease acquire(wait_context& requester, clock::time_point deadline) const = 0;

    [[nodiscard]] const lock_context& context() const noexcept { return *context_; }

protected:
    /// Creates and activates the lease. If that fails, the keys are released before the exception propagates.
    [[nodiscard]] std::shared_ptr<lease> start_lease(holding&& acquired) const;

private:
    std::shared_ptr<const lock_context> context_;
};

/// A lock whose keys each live on one master, which may have replicas.
class single_master_lock : public lock {
public:
    using lock::lock;

    acquired_lease acquire(wait_context& requester, clock::time_point deadline) const final;

private:
    /// Acquires the keys on their masters. The result is empty if the lock was busy until the deadline, or on a stop.
    [[nodiscard]] virtual task<std::optional<holding>> acquire_keys(wait_context& requester,
                                                                    clock::time_point deadline) const = 0;
};

/// A lock with one key: a mutex, a semaphore, or one side of a shared_mutex.
class single_key_lock : public single_master_lock {
public:
    using single_master_lock::single_master_lock;

    /// Takes over an offer, and returns null if it is gone. A failure never frees the lock. See runtime/adoption.ipp.
    [[nodiscard]] std::shared_ptr<lease> adopt(blocking_context& this_thread, const token& offered) const;

private:
    task<std::optional<holding>> acquire_keys(wait_context& requester, clock::time_point deadline) const override;
    task<std::optional<holding>> acquire_when_admitted(wait_context& requester, clock::time_point deadline) const;
    task<std::optional<holding>> acquire_on_server(wait_context& requester, clock::time_point deadline,
                                                   ticket_limiter::place* place) const;
};

/// Lets the threads of a process pass this lock on among themselves. `options` is a hash of what the context does not
/// contain: a thread may pass its lease only to a waiter that wants the same kind of lease.
void add_local_queue(lock_context& context, std::string_view label, std::size_t options);

/// Acquires a lock and reports the outcome as an event. The guard is empty if the lock was busy until the deadline or
/// the user stopped the wait. Error messages include the key. `primitive` must outlive the task.
[[nodiscard]] task<guard> acquire(wait_context& requester, const lock& primitive, clock::time_point deadline);

/// Calls single_key_lock::adopt() on this thread, with the same events and error messages as acquire().
[[nodiscard]] guard adopt(const lock& primitive, const token& offered);

/// Throws errc::stopped if the client was destroyed.
void require_open(const lock_context& lock);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
