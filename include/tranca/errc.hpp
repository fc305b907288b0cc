#pragma once

// The error codes of both tiers. error.hpp has the exception that carries them.

#include <system_error>

#include <tranca/version.hpp>

namespace tranca {
inline namespace v2 {

/// What the caller should do about a failure. Every errc belongs to exactly one.
///
///     if (failure.code() == tranca::error_kind::temporary) retry_later();
enum class error_kind {
    temporary = 1,      ///< Retry later: timeouts, connections, passing states of the server, a lack of resources.
    invalid_use = 2,    ///< Change the program: a bad argument or URL, or an object of the parent process.
    misconfigured = 3,  ///< Change the set-up: accounts, certificates, a key of another type, another limit.
    lease_lost = 4,     ///< Stop the work, and treat it as unprotected.
    stopped = 5,        ///< Nothing: the program has asked for the end.
    unexpected = 6,     ///< Report it: the server has replied something that a retry cannot change.
};

/// What failed. Compare with `failure.code() == tranca::errc::timeout`. The numbers never change; versions add more.
enum class errc {
    invalid_argument = 1,   ///< A duration, limit, name or option out of range; nothing was sent.
    invalid_url = 2,        ///< The URL cannot be read; nothing was sent.
    connect_failed = 3,     ///< No connection: refused, unreachable, unknown host, too slow.
    tls_failed = 4,         ///< No trusted TLS session, or TLS is not built in.
    timeout = 5,            ///< No reply within the time limit, or a grant came too late to be used.
    connection_lost = 6,    ///< The connection broke while a command was under way.
    protocol = 7,           ///< A reply is malformed, too long, or not of the expected kind.
    authentication = 8,     ///< NOAUTH, WRONGPASS or DENIED.
    no_permission = 9,      ///< NOPERM: the account may not run this command or touch this key.
    wrong_type = 10,        ///< The key holds something that is not ours.
    out_of_memory = 11,     ///< OOM: the server is over its memory limit and may not evict.
    read_only = 12,         ///< READONLY: the server is a replica.
    loading = 13,           ///< LOADING: the server is reading its data.
    busy_script = 14,       ///< BUSY: another client's script runs for too long.
    try_again = 15,         ///< TRYAGAIN: keys are being moved between Cluster nodes.
    cluster_down = 16,      ///< CLUSTERDOWN.
    master_down = 17,       ///< MASTERDOWN.
    no_replicas = 18,       ///< NOREPLICAS: fewer replicas than the server insists on.
    misconf = 19,           ///< MISCONF: the server cannot write to its disk.
    moved = 20,             ///< MOVED: the key lives on another Cluster node.
    ask = 21,               ///< ASK: the key is moving to another Cluster node.
    no_script = 22,         ///< NOSCRIPT, even after the whole script was sent.
    unblocked = 23,         ///< UNBLOCKED: the server changed its role while a command was waiting.
    max_clients = 24,       ///< The server has no room for another connection.
    server = 25,            ///< An error reply that a retry cannot change; its text is in what().
    stopped = 26,           ///< The caller's stop token ended the wait, or the client was destroyed.
    lease_lost = 27,        ///< The lease ended before the work it protected.
    limit_differs = 28,     ///< Another limit is recorded for this semaphore.
    forked = 29,            ///< The object belongs to the parent of this process.
    unknown_master = 30,    ///< The sentinels that replied watch no master of this name.
    too_few_replicas = 31,  ///< Too few replicas (or disks) acknowledged a grant, an upgrade or an extension.
    no_resources = 32,      ///< This process has no thread, descriptor or memory left.
    unavailable = 33,       ///< Any other error reply, such as a proxy's "upstream failure".
    internal = 34,          ///< An unexpected exception occurred inside the library; what() includes its message.
};

}  // namespace v2
}  // namespace tranca

template <>
struct std::is_error_code_enum<tranca::errc> : std::true_type {};

template <>
struct std::is_error_condition_enum<tranca::error_kind> : std::true_type {};
