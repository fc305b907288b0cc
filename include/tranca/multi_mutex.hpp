#pragma once

#include <tranca/detail/common/require_cxx20.hpp>

#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

#include <tranca/acquirable.hpp>
#include <tranca/options.hpp>

namespace tranca::inline v2 {

class client;

/// Several names at once, all or nothing, across processes and machines that use the same Redis.
///
///     tranca::multi_mutex both{redis, {"account:7", "account:9"}};
///     tranca::guard held = both.acquire();      // no deadlock, in any order of the names
///
/// Guarantees
/// - Each name is the mutex of that name, and has its own fence: held.fence("account:7"). Their maximum is no fence.
/// - If all names are free, it takes one round trip, also in a Cluster. The lock is lost as soon as one name is.
/// - A waiter queues for one name after another, in their sorted order, so it does not starve.
///
/// Not guaranteed
/// - What no lease can guarantee: see mutex.
/// - That a caller who does not get all names has taken none. A try gives them back at once. A waiter keeps the names
///   before the one that it waits for: for up to half a second at first, and twice as long after each new start.
///   It renews them itself, whatever its lease options. If its thread is stalled, they expire after a ttl.
class TRANCA_API multi_mutex : public acquirable {
public:
    /// From 1 to 100 names; one given twice counts once. Throws errc::invalid_argument for a bad name or option. No
    /// I/O.
    multi_mutex(const client& redis, std::initializer_list<std::string_view> names, const multi_options& options = {});
    // Give the client a name.
    multi_mutex(const client&&, std::initializer_list<std::string_view>, const multi_options& = {}) = delete;

    /// The same for names that are known only at run time.
    multi_mutex(const client& redis, std::span<const std::string> names, const multi_options& options = {});
    // Give the client a name.
    multi_mutex(const client&&, std::span<const std::string>, const multi_options& = {}) = delete;
};

}  // namespace tranca::inline v2
