#pragma once

/// @file
/// Runs tranca on redis-plus-plus. This header is optional, and includes tranca.hpp.

#include <string_view>
#include <vector>

#include <tranca/adapters/detail/redis_plus_plus_request.hpp>
#include <tranca/adapters/function.hpp>
#include <tranca/tranca.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// Adapts a client of redis-plus-plus, whose pool, TLS, Sentinel and Cluster support then apply to the locks.
///
/// The adapter is thread-safe, and never sends a command twice. Set the client's `socket_timeout` and
/// `connect_timeout`, because it has none by default. A release waits while the client's pool is exhausted, so enlarge
/// that from its default of one connection if the application runs blocking commands. After fork(), the child needs its
/// own client and adapter.
///
/// @param client A `sw::redis::Redis` or `sw::redis::RedisCluster`, which must outlive the connection, its copies,
///     and their locks and guards.
/// @return the argument for the constructor of connection.
template <class Client>
[[nodiscard]] adapter redis_plus_plus_adapter(Client& client) {
    const int process = detail::os::cached_process_id();
    const auto run = [&client, process](const std::vector<std::string_view>& command, std::string_view key) {
        if (process != detail::os::cached_process_id()) throw error(errc::forked, "the redis-plus-plus client");
        return detail::run_on_redis_plus_plus(client, command, key);
    };
    return function_adapter(run, delivery::at_most_once, thread_safety::thread_safe);
}

}  // namespace TRANCA_ABI
}  // namespace tranca
