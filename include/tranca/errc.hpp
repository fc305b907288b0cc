#pragma once

/// @file
/// The error codes. The exception that carries them is in error.hpp.

#include <tranca/detail/util/require_cxx17.hpp>

#include <array>
#include <cstddef>
#include <iosfwd>
#include <string_view>
#include <system_error>

#include <tranca/version.hpp>

namespace tranca {
inline namespace TRANCA_ABI {

/// Groups error codes by how the caller should react. Every errc belongs to exactly one kind, which you test with an
/// expression such as `failure.code() == tranca::error_kind::temporary`.
enum class error_kind {
    temporary = 1,      ///< A timeout, connection failure, transient server state or lack of resources. Retry later.
    invalid_use = 2,    ///< A programming error, such as an invalid argument or an object inherited through fork().
    misconfigured = 3,  ///< A problem with credentials, permissions, certificates or a conflicting use of a key.
    lease_lost = 4,     ///< The lock was lost. Stop the work and treat it as unprotected.
    stopped = 5,        ///< The application canceled the operation, so no action is needed.
    unexpected = 6,     ///< An unexpected reply that a retry cannot fix. Report it.
};

/// Identifies the cause of an error, as in `failure.code() == tranca::errc::timeout`. The numeric values are stable,
/// but later versions may add more. The values 28, 31 and 34 are retired.
enum class errc {
    invalid_argument = 1,  ///< A duration, limit, name or option is invalid.
    invalid_url = 2,       ///< The URL is malformed.
    connect_failed = 3,    ///< The connection was refused or timed out, or the host is unknown or unreachable.
    tls_failed = 4,        ///< A trusted TLS session could not be established, or TLS support is not built in.
    timeout = 5,           ///< No reply arrived within the timeout, or a grant arrived too late to be used.
    connection_lost = 6,   ///< The connection broke while a command was in flight.
    protocol = 7,          ///< A reply is malformed, too long, or of an unexpected type.
    authentication = 8,    ///< NOAUTH, WRONGPASS or DENIED: authentication failed.
    no_permission = 9,     ///< NOPERM: the ACL user may not run this command or access this key.
    wrong_type = 10,       ///< WRONGTYPE: the key holds another type of value than this primitive uses.
    out_of_memory = 11,    ///< OOM: the server is over its memory limit and may not evict.
    read_only = 12,        ///< READONLY: the server is a replica.
    loading = 13,          ///< LOADING: the server is loading its dataset.
    busy_script = 14,      ///< BUSY: a long-running script is blocking the server.
    try_again = 15,        ///< TRYAGAIN: keys are migrating between Cluster nodes. Also reports a WATCH conflict.
    cluster_down = 16,     ///< CLUSTERDOWN: the Cluster cannot serve the hash slot.
    master_down = 17,      ///< MASTERDOWN: the server is a replica that has lost its master.
    no_replicas = 18,      ///< NOREPLICAS: the server has fewer replicas than `min-replicas-to-write`.
    misconf = 19,          ///< MISCONF: the server cannot write to its disk.
    moved = 20,            ///< A stray MOVED. A real redirect is followed, or else reported as `server`.
    ask = 21,              ///< A stray ASK. See "Error replies" in docs/limits.md.
    no_script = 22,        ///< NOSCRIPT: the application's EVALSHA names a script that is not cached.
    unblocked = 23,        ///< UNBLOCKED: the server changed its role while a command was waiting.
    max_clients = 24,      ///< The server has reached its connection limit.
    server = 25,           ///< Redis sent an error reply that a retry cannot fix; what() includes its message.
    stopped = 26,          ///< The caller's stop token ended the wait.
    lease_lost = 27,       ///< The lease ended before the protected work finished.
    forked = 29,           ///< The object was inherited through fork() and belongs to the parent process.
    unknown_master = 30,   ///< None of the sentinels that replied monitors a master of this name.
    no_resources = 32,     ///< This process has run out of threads, file descriptors or memory.
    unavailable = 33,      ///< Any other error reply, such as a proxy's "upstream failure", or a reply in HTTP.
};

/// Returns the name of the enumerator, such as "timeout", or "unknown" for any other value.
[[nodiscard]] constexpr std::string_view to_string(errc code) noexcept {
    // clang-format off
    constexpr std::array names{
        "invalid_argument", "invalid_url", "connect_failed", "tls_failed", "timeout", "connection_lost", "protocol",
        "authentication", "no_permission", "wrong_type", "out_of_memory", "read_only", "loading", "busy_script",
        "try_again", "cluster_down", "master_down", "no_replicas", "misconf", "moved", "ask", "no_script", "unblocked",
        "max_clients", "server", "stopped", "lease_lost", "unknown", "forked", "unknown_master",
        "unknown", "no_resources", "unavailable"};
    // clang-format on
    static_assert(names.size() == static_cast<std::size_t>(errc::unavailable), "every errc needs a name");
    const auto index = static_cast<std::size_t>(code) - 1;
    return index < names.size() ? names[index] : "unknown";
}

/// Writes the result of to_string() to a stream.
template <class Traits>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& stream, errc code) {
    return stream << to_string(code);
}

}  // namespace TRANCA_ABI
}  // namespace tranca

template <>
struct std::is_error_code_enum<tranca::errc> : std::true_type {};

template <>
struct std::is_error_condition_enum<tranca::error_kind> : std::true_type {};
