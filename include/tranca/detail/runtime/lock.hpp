#pragma once

// The implementation of every primitive. The path of an acquire:
//
//     acquirable::acquire()  ->  acquire() in lock.ipp: events, the local queue
//                            ->  driver.ipp: the I/O that protocol/acquisition.ipp asks for  ->  lease  ->  guard

#include <tranca/detail/runtime/lease.hpp>

namespace tranca::inline v2::detail {

/// Null: taken until the deadline, or stopped. Throws error.
using acquired_lease = task<std::shared_ptr<lease>>;

/// Immutable and thread-safe; shared by all copies of a primitive.
class lock {
public:
    /// Validates the `replicas` option.
    explicit lock(lock_context context);
    virtual ~lock() = default;

    /// Acquires it on its servers. A deadline in the past: one attempt. `requester` must outlive the task.
    [[nodiscard]] virtual acquired_lease acquire(wait_context& requester, clock::time_point deadline) const = 0;

    [[nodiscard]] const lock_context& context() const noexcept { return *context_; }

protected:
    /// Starts the lease for what was acquired. If it cannot be renewed, releases it and throws.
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

    /// Takes over an offer, and returns null if it is gone. A failure never frees the lock. See locks/adoption.ipp.
    [[nodiscard]] std::shared_ptr<lease> adopt(blocking_context& this_thread, const token& offered) const;

private:
    task<std::optional<holding>> acquire_keys(wait_context& requester, clock::time_point deadline) const override;
};

/// Lets the threads of a process pass this lock on among themselves. `options` is a hash of what the context does not
/// contain: a thread may pass its lease only to a waiter that wants the same kind of lease.
void add_local_queue(lock_context& context, std::string_view label, std::size_t options);

/// Acquires it, and reports by events how that went. An empty guard: taken, or stopped. Errors name the key.
/// `primitive` must outlive the task.
[[nodiscard]] task<guard> acquire(wait_context& requester, const lock& primitive, clock::time_point deadline);

/// The same for single_key_lock::adopt(), on this thread.
[[nodiscard]] guard adopt(const lock& primitive, const token& offered);

/// Throws errc::stopped if the client was destroyed.
void require_open(const lock_context& lock);

}  // namespace tranca::inline v2::detail
