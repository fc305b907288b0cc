#pragma once

#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

#include <tranca/acquirable.hpp>
#include <tranca/options.hpp>

namespace tranca {

class client;

/// Several names at once, all or nothing, across processes and machines that use the same Redis.
///
///     tranca::multi_mutex both{redis, {"account:7", "account:9"}};
///     tranca::guard held = both.acquire();      // no deadlock, in any order of the names
///
/// Guarantees
/// - Each name uses the keys of the mutex of that name: they exclude and wake each other.
/// - One round trip takes all names or none. One lease and one fence() hold for all of them; it is lost as soon as one name is.
/// - Waiters sleep on the server until the name that was taken is released.
///
/// Not guaranteed
/// - What no lease can guarantee: see mutex.
/// - That it is served while others keep taking single names.
/// - One round trip on a Redis Cluster, unless all names have one hash tag, as "{bank}:7" and "{bank}:9". Otherwise it takes one per hash
///   slot plus one, and a refused attempt may briefly hold some of the names.
class multi_mutex : public acquirable {
public:
    /// From 1 to 100 names; one given twice counts once. Throws errc::invalid_argument for a bad name or option. No I/O.
    multi_mutex(const client& redis, std::initializer_list<std::string_view> names, const multi_options& options = {});
    // Give the client a name.
    multi_mutex(const client&&, std::initializer_list<std::string_view>, const multi_options& = {}) = delete;

    /// The same for names that are known only at run time.
    multi_mutex(const client& redis, std::span<const std::string> names, const multi_options& options = {});
    // Give the client a name.
    multi_mutex(const client&&, std::span<const std::string>, const multi_options& = {}) = delete;
};

}  // namespace tranca
