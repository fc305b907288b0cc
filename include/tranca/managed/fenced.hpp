#pragma once

/// @file
/// Values in Redis that check fencing tokens, so that a holder that has lost its lock cannot overwrite newer data.

#include <tranca/managed/detail/config.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace tranca::inline TRANCA_ABI::managed {

class client;

struct fenced_value {
    bool refused = false;                ///< True if a newer fencing token was seen, so the lock has been lost.
    std::optional<std::string> value{};  ///< The value, or empty if there is none or the read was rejected.
};

/// Writes a value, unless a holder with a newer fencing token has read or written it.
///
/// @code
/// const tranca::managed::mutex invoices{redis, "invoices"};
/// const tranca::managed::guard held = invoices.acquire();
/// const auto found = tranca::managed::fenced_read(redis, "customers", held.fence().value());
/// const auto customers = found.value.value_or("") + " alice";
/// if (found.refused || !tranca::managed::fenced_write(redis, "customers", held.fence().value(), customers))
///     throw tranca::lease_lost{"a newer holder has accessed the list"};
/// @endcode
///
/// The call is idempotent and thread-safe. It takes one round trip on a separate connection, so that a large value does
/// not delay any lock.
///
/// Other resources can apply the same technique. In these SQL statements for a table `ledger(id, fence, value)`, the
/// fencing token is stale if no row matches:
///
/// @verbatim
/// UPDATE ledger SET fence = :fence                   WHERE id = :id AND fence <= :fence;   -- before reading
/// SELECT value FROM ledger                           WHERE id = :id AND fence  = :fence;
/// UPDATE ledger SET fence = :fence, value = :value   WHERE id = :id AND fence <= :fence;
/// @endverbatim
///
/// Source: Martin Kleppmann, *How to do distributed locking* (2016).
///
/// @param redis The client to use.
/// @param resource The Redis key, which holds a hash with the fields `fence` and `value`.
/// @param fence The caller's fencing token, from guard::fence().
/// @param value The bytes to store.
/// @return true on success, or false if the fencing token is stale, in which case nothing is changed.
/// @throws error if Redis is unavailable, or with errc::wrong_type if the key holds another type of value.
[[nodiscard]] TRANCA_API bool fenced_write(const client& redis, std::string_view resource, std::uint64_t fence,
                                           std::string_view value);

/// Reads a value, and makes it reject all older fencing tokens from now on. Takes one round trip.
///
/// A read has to record its fencing token, because otherwise a previous holder could still write between the caller's
/// read and write, and that update would be lost.
///
/// @param redis The client to use.
/// @param resource The Redis key, as for fenced_write().
/// @param fence The caller's fencing token, from guard::fence().
/// @return the value, or a result with fenced_value::refused set if the fencing token is stale.
/// @throws error as fenced_write() does.
[[nodiscard]] TRANCA_API fenced_value fenced_read(const client& redis, std::string_view resource, std::uint64_t fence);

}  // namespace tranca::inline TRANCA_ABI::managed
