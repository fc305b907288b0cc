#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <system_error>

namespace tranca {

/// What failed. Compare with `failure.code() == tranca::errc::timeout`.
enum class errc {
    invalid_argument = 1,  ///< A duration, limit, name or option out of range; nothing was sent.
    invalid_url,           ///< The URL cannot be read; nothing was sent.
    connect_failed,        ///< No connection: refused, unreachable, unknown host, too slow.
    tls_failed,            ///< No trusted TLS session, or TLS is not built in.
    timeout,               ///< No reply within the time limit, or a grant came too late to be used.
    connection_lost,       ///< The connection broke while a command was under way.
    protocol,              ///< A reply is malformed, too long, or not of the expected kind.
    authentication,        ///< NOAUTH, WRONGPASS or DENIED.
    no_permission,         ///< NOPERM: the account may not run this command or touch this key.
    wrong_type,            ///< The key holds something that is not ours.
    out_of_memory,         ///< OOM: the server is over its memory limit and may not evict. Temporary.
    read_only,             ///< READONLY: the server is a replica. Temporary.
    loading,               ///< LOADING: the server is reading its data. Temporary.
    busy_script,           ///< BUSY: another client's script runs for too long. Temporary.
    try_again,             ///< TRYAGAIN: keys are being moved between Cluster nodes. Temporary.
    cluster_down,          ///< CLUSTERDOWN. Temporary.
    master_down,           ///< MASTERDOWN. Temporary.
    no_replicas,           ///< NOREPLICAS: fewer replicas than the server insists on. Temporary.
    misconf,               ///< MISCONF: the server cannot write to its disk. Temporary.
    moved,                 ///< MOVED: the key lives on another Cluster node.
    ask,                   ///< ASK: the key is moving to another Cluster node.
    no_script,             ///< NOSCRIPT, even after the whole script was sent.
    unblocked,             ///< UNBLOCKED: the server changed its role while a command was waiting. Temporary.
    max_clients,           ///< The server has no room for another connection. Temporary.
    server,                ///< An error reply that a retry cannot change; its text is in what().
    stopped,               ///< The caller's stop token ended the wait, or the client was destroyed.
    lease_lost,            ///< The lease ended before the work it protected.
    limit_differs,         ///< Another limit is recorded for this semaphore.
    forked,                ///< The object belongs to the parent of this process.
    unknown_master,        ///< The sentinels that replied watch no master of this name.
    too_few_replicas,      ///< A grant was undone since fewer replicas (or disks) than asked for acknowledged it.
    no_resources,          ///< This process has no thread, descriptor or memory left.
    unavailable,           ///< Any other error reply, such as a proxy's "upstream failure". Temporary.
};

/// The category of `errc`; its name is "tranca".
[[nodiscard]] const std::error_category& error_category() noexcept;

/// For std::error_code, which calls it by itself.
[[nodiscard]] std::error_code make_error_code(errc code) noexcept;

/// Also true for an error from another copy of the library, as in a plug-in, which has its own category object.
[[nodiscard]] inline bool operator==(const std::error_code& code, errc reason) noexcept {
    return code.value() == static_cast<int>(reason) && std::string_view{code.category().name()} == "tranca";
}

/// True for temporary server states. A waiting acquire retries after them until its deadline.
[[nodiscard]] bool is_temporary(errc code) noexcept;

/// May the failed command have taken effect? A type instead of a bool, so that call sites can be read.
enum class effect { none, in_doubt };

/// The exception that everything in this library throws.
///
///     try { lock.acquire(); }
///     catch (const tranca::error& failure) { if (failure.in_doubt()) check_the_ledger(); }
///
/// Guarantees
/// - A busy lock is never an exception: the try_ forms return an empty guard.
/// - Each text names the operation and the key or option. None has a password or a token.
///
/// Not guaranteed
/// - That a command which failed had no effect. Ask in_doubt().
class error : public std::system_error {
public:
    /// `text` says what was being done and to which key or option.
    error(errc code, const std::string& text, effect outcome = effect::none);

    /// True if the command may have taken effect although no reply was seen. No I/O.
    [[nodiscard]] bool in_doubt() const noexcept { return outcome_ == effect::in_doubt; }

    /// The same error, also in doubt if `is_unconfirmed`: an earlier try of the same command got no reply. Pure.
    [[nodiscard]] error in_doubt_if(bool is_unconfirmed) const {
        return {reason(), text(), is_unconfirmed ? effect::in_doubt : outcome_};
    }

    /// True for the server states that `errc` marks as temporary. False for time-outs and connection failures. No I/O.
    [[nodiscard]] bool temporary() const noexcept { return is_temporary(reason()); }

    /// What was being done, to which key, and why it failed, without code().message(). No I/O.
    [[nodiscard]] const std::string& text() const noexcept { return *text_; }

    /// The same as `code()`, as our own enumeration. No I/O.
    [[nodiscard]] errc reason() const noexcept { return static_cast<errc>(code().value()); }

private:
    std::shared_ptr<const std::string> text_;  // shared, so that copying an exception cannot throw
    effect outcome_;
};

/// Thrown when work ran longer than the lease that protected it.
class lease_lost : public error {
public:
    /// `text`: whose lease it was.
    explicit lease_lost(const std::string& text) : error(errc::lease_lost, text) {}
};

}  // namespace tranca

template <>
struct std::is_error_code_enum<tranca::errc> : std::true_type {};
