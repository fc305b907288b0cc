#pragma once

// A value in Redis that refuses holders who have lost their lock. It also shows how any other resource can do that.

#include <tranca/detail/common/require_cxx20.hpp>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <tranca/version.hpp>

namespace tranca::inline v2 {

class client;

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
/// kind of key. One round trip on a connection of its own, so a large value delays no lock. Safe to repeat.
///
/// The same in SQL, for a table `ledger(id, fence, value)`. A statement that changes or finds no row was refused:
///
///     UPDATE ledger SET fence = :fence                   WHERE id = :id AND fence <= :fence;   -- before reading
///     SELECT value FROM ledger                           WHERE id = :id AND fence  = :fence;
///     UPDATE ledger SET fence = :fence, value = :value   WHERE id = :id AND fence <= :fence;
[[nodiscard]] TRANCA_API bool fenced_write(const client& redis, std::string_view resource, std::uint64_t fence,
                                           std::string_view value);

/// Reads a value, and refuses every older fence from now on. Throws as above. One round trip.
[[nodiscard]] TRANCA_API fenced_value fenced_read(const client& redis, std::string_view resource, std::uint64_t fence);

}  // namespace tranca::inline v2
