#pragma once

#include <initializer_list>
#include <string_view>

#include <tranca/acquirable.hpp>
#include <tranca/inspect.hpp>
#include <tranca/options.hpp>

namespace tranca {

class client;

/// A lock shared by processes and machines that use the same Redis.
///
///     tranca::mutex invoices{redis, "invoices"};
///     tranca::guard held = invoices.acquire();   // waits; released at the end of the scope
///     if (held) commit();                        // false once the lease has expired
///
/// Guarantees
/// - Acquire and release take one round trip each.
/// - Waiters sleep on the server until a release wakes one of them. Threads that share a client queue inside the process.
/// - The lease is renewed in the background. held.lost() is requested before the key can expire, even if Redis hangs.
/// - held.fence() is larger for every later holder. Pass it to the resource, and let the resource refuse smaller numbers.
///
/// Not guaranteed
/// - Exclusion for a process that is paused longer than its lease, or across a failover. The fence covers both.
/// - Exclusion if the server's clock jumps forward: its keys expire early. The fence covers that, too.
/// - A larger fence for a grant in the very millisecond in which its keys were lost, as by FLUSHALL.
/// - First come, first served. See mutex_options::fairness.
///
/// On the server a name costs one key while it is held, and about 230 bytes for 15 minutes after its last use.
class mutex : public acquirable {
public:
    /// Throws errc::invalid_argument for a bad name or option. No I/O.
    mutex(const client& redis, std::string_view name, const mutex_options& options = {});
    mutex(const client&&, std::string_view, const mutex_options& = {}) = delete;  // give the client a name

    /// Several names need a tranca::multi_mutex.
    mutex(const client& redis, std::initializer_list<std::string_view> names,
          const mutex_options& options = {}) = delete;

    /// Who holds it, and for how long? Two round trips.
    [[nodiscard]] lock_state inspect() const;

    /// For operators: releases the lock of a dead holder. A live holder notices the loss by its next renewal.
    /// False: it was not held. Up to five round trips.
    bool force_release() const;
};

/// What a fenced read found.
struct fenced_value {
    bool refused = false;                ///< The resource has a newer fence: the reader has lost its lock.
    std::optional<std::string> value{};  ///< Empty if nothing was ever written.
};

/// Writes a value, unless a newer fence has read or written it. False: refused, and nothing was changed.
///
///     auto held = invoices.acquire();
///     auto total = tranca::fenced_read(redis, "ledger", *held.fence());      // from now on no older holder can write
///     tranca::fenced_write(redis, "ledger", *held.fence(), change(total));   // false: a later holder was here
///
/// Older fences are refused on reads too, because a holder that is overtaken between its read and its write loses an
/// update. The value is kept in a hash with the fields `fence` and `value`. Throws error; errc::wrong_type for another
/// kind of key. One round trip; safe to repeat.
///
/// The same in SQL, for a table `ledger(id, fence, value)`. A statement that changes or finds no row was refused:
///
///     UPDATE ledger SET fence = :fence                   WHERE id = :id AND fence <= :fence;   -- before reading
///     SELECT value FROM ledger                           WHERE id = :id AND fence  = :fence;
///     UPDATE ledger SET fence = :fence, value = :value   WHERE id = :id AND fence <= :fence;
[[nodiscard]] bool fenced_write(const client& redis, std::string_view resource, std::uint64_t fence,
                                std::string_view value);

/// Reads a value, and refuses every older fence from now on. Throws as above. One round trip.
[[nodiscard]] fenced_value fenced_read(const client& redis, std::string_view resource, std::uint64_t fence);

}  // namespace tranca
