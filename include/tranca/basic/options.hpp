#pragma once

/// @file
/// The options of the basic tier. In C++17, assign the fields that you need, or pass just a TTL in braces:
///
/// @code
/// const tranca::basic::px_lock invoices{connection, "invoices", {30s}};
/// @endcode

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include <tranca/time.hpp>

namespace tranca {
inline namespace v2_1 {
namespace basic {

/// The timeout for connecting and for each round trip, unless another one is configured.
inline constexpr milliseconds default_timeout{2'000};

/// Tells a connection where the server is and how to log in.
struct connection_options {
    std::string host = "127.0.0.1";  ///< A host name or an IP address.
    int port = 6379;                 ///< The TCP port.
    std::string unix_socket{};       ///< The path of a Unix socket, which replaces host and port if it is set.
    std::string user{};              ///< An ACL user, or empty for the default user.
    std::string password{};          ///< The password, or empty to skip authentication.
    int database = 0;                ///< The database to select.
    timespan connect_timeout{default_timeout};  ///< The timeout for connecting, excluding DNS resolution.
    timespan command_timeout{default_timeout};  ///< The timeout for each round trip.
};

/// Configures a naive_lock, which has no TTL.
struct naive_lock_options {
    std::string prefix = "lock:";    ///< The key is the prefix followed by the name.
    timespan poll{milliseconds{1}};  ///< The pause between attempts while waiting.
};

/// Configures a timeout_lock or a px_lock.
struct lock_options {
    timespan ttl{milliseconds{10'000}};  ///< How long Redis keeps the lock unless guard::extend() is called.
    std::optional<timespan> margin{};    ///< The guard turns false this long before the TTL ends. Default: ttl / 10.
    timespan poll{milliseconds{1}};      ///< The pause between attempts while waiting.
    std::string prefix = "lock:";        ///< The key is the prefix followed by the name.
};

/// The clock with which a semaphore timestamps and expires permits. Tests replace it to simulate clock skew.
using wall_clock = std::function<std::chrono::system_clock::time_point()>;

/// Configures a semaphore. All its clients must use the same TTL, because each one expires the permits of the others.
struct semaphore_options {
    timespan ttl{milliseconds{10'000}};  ///< How long a permit lasts unless guard::extend() is called.
    std::optional<timespan> margin{};    ///< The guard turns false this long before the TTL ends. Default: ttl / 10.
    timespan poll{milliseconds{1}};      ///< The pause between attempts while waiting.
    wall_clock now{};                    ///< The clock to read, or empty for std::chrono::system_clock.
};

/// Configures the lock that a guarded_semaphore holds during each attempt.
struct helper_lock_options {
    timespan ttl{milliseconds{10'000}};  ///< The lock's TTL, which should exceed three command timeouts.
    timespan wait{milliseconds{10}};     ///< How long an attempt waits for the lock. This shortens the permit's lease.
};

}  // namespace basic
}  // namespace v2_1
}  // namespace tranca
