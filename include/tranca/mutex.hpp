#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <initializer_list>
#include <string_view>

#include <tranca/acquirable.hpp>
#include <tranca/options.hpp>

namespace tranca::inline v2 {

class client;

/// A lock shared by processes and machines that use the same Redis.
///
///     tranca::mutex invoices{redis, "invoices"};
///     tranca::guard held = invoices.acquire();   // waits; released at the end of the scope
///     if (held) commit();                        // false once the lease has expired
///
/// Guarantees
/// - Acquire and release take one round trip each.
/// - Waiters are served in the order of their arrival; see tranca::fairness. A release hands the lock to the next one.
/// - A waiter that was killed delays nobody. A frozen one delays the others by one ttl, and by 10 s at most.
/// - If a client gets no replies, a grant that it never saw blocks the others for two ttls at most.
/// - The lease is renewed in the background. held.lost() is requested before the key can expire, even if Redis hangs.
/// - held.fence() is larger for every later holder. Pass it to the resource, and let the resource refuse smaller
///   numbers.
///
/// Not guaranteed
/// - Exclusion for a process that is paused longer than its lease, or across a failover. The fence covers both.
/// - Exclusion if the server's clock jumps forward: its keys expire early. The fence covers that, too.
/// - A larger fence for a grant in the very millisecond in which its keys were lost, as by FLUSHALL.
/// - Waiting without polling, if the account has no channels, or another program's SET NX PX lock has the key.
/// - That such another program ever gets the lock while tranca's queue is not empty.
///
/// On the server a name costs one key while it is held, and one for client_options::max_clock_setback.
class TRANCA_API mutex : public acquirable {
public:
    /// Throws errc::invalid_argument for a bad name or option. No I/O.
    mutex(const client& redis, std::string_view name, const mutex_options& options = {});
    mutex(const client&&, std::string_view, const mutex_options& = {}) = delete;  // give the client a name

    /// Several names need a tranca::multi_mutex.
    mutex(const client& redis, std::initializer_list<std::string_view> names,
          const mutex_options& options = {}) = delete;

    /// Takes over what another process has given away by guard::hand_off(), and renews it as usual.
    /// Its fence is larger.
    ///
    ///     if (tranca::guard held = invoices.adopt(text)) finish_the_job();     // empty: too late, or already adopted
    ///
    /// At most one adopter succeeds, except across a failover. It takes one round trip, or three with `replicas`.
    /// After a lost reply or a temporary failure it retries for up to 10 s and less than the TTL, and then throws.
    /// Such an error never releases the lock. Unless it is in_doubt(), the offer remains and can be adopted again.
    /// Throws errc::invalid_argument for a text that is garbled or of another lock, and sends nothing then.
    [[nodiscard]] guard adopt(std::string_view text) const;

    /// For operators: releases the lock of a dead holder. A live holder notices the loss by its next renewal.
    /// False: it was not held. Two round trips.
    ///
    /// For 100 ms after a grant, the holder's process may still pass the mutex to another of its threads. That thread
    /// finds out at its next renewal, and a resource rejects it once it has seen a newer fencing token.
    bool force_release() const;
};

}  // namespace tranca::inline v2
