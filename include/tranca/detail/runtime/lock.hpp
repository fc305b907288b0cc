#pragma once

// The implementation of every primitive. The path of an acquire:
//
//     acquirable::acquire()  ->  acquire() in lock.ipp: events, the local queue
//                            ->  driver.ipp: the I/O that protocol/acquisition.ipp asks for  ->  lease  ->  guard

#include <tranca/detail/runtime/lease.hpp>

namespace tranca::inline v1::detail {

class driver;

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
    /// Starts the lease for what was acquired. If it cannot be renewed, releases it and throws errc::no_resources.
    [[nodiscard]] std::shared_ptr<lease> start_lease(holding&& acquired) const;

    /// The same, after the replicas that the options ask for have acknowledged all keys. If too few do, releases it and
    /// throws.
    [[nodiscard]] acquired_lease start_replicated_lease(wait_context& requester, holding acquired) const;

private:
    std::shared_ptr<const lock_context> context_;
};

/// A lock with one key, whose commands are a `protocol`: a mutex, a semaphore, or one side of a shared_mutex.
class remote_lock : public lock {
public:
    using lock::lock;

    acquired_lease acquire(wait_context& requester, clock::time_point deadline) const override;

    /// Takes over what guard::hand_off() has left under this token. Null: it is no longer there.
    [[nodiscard]] acquired_lease adopt(wait_context& requester, token offered) const;

private:
    [[nodiscard]] driver make_driver(wait_context& requester, clock::time_point deadline, wait_limit& limit) const;
    [[nodiscard]] std::shared_ptr<lease> start_lease_of(driver& one_key) const;
    [[nodiscard]] acquired_lease start_replicated_lease_of(wait_context& requester, driver& one_key) const;
};

/// Lets the threads of a process pass this lock on among themselves. `options` is a hash of what the context does not
/// contain: a thread may pass its lease only to a waiter that wants the same kind of lease.
void add_local_queue(lock_context& context, std::string_view label, std::size_t options);

/// Acquires it, and reports by events how that went. An empty guard: taken, or stopped. Errors name the key.
/// `primitive` must outlive the task.
[[nodiscard]] task<guard> acquire(wait_context& requester, const lock& primitive, clock::time_point deadline);

/// The same for remote_lock::adopt(), on this thread.
[[nodiscard]] guard adopt(const lock& primitive, const token& offered);

/// Throws errc::stopped if the client was destroyed.
void require_open(const lock_context& lock);

}  // namespace tranca::inline v1::detail
