#pragma once

// The checks that a client runs, in one round trip, before it first acquires a lock on a server.
//
//     if (!is_server_checked(lock, 0)) co_await check_server(requester, lock, 0, limit);
//     if (allows_plain_fences(lock, 0)) ...
//
// - The server must be Redis 6.2 or later.
// - The ACL user must be permitted to release and renew, because otherwise its lock would block others for a whole TTL.
//   This is checked once for each kind of lock.
// - The fast path issues fencing tokens with a plain XADD outside the script, which is unsafe behind some proxies. A
//   proxy routes a script by its first key, so if it ignores hash tags, the XADD reaches another server and produces an
//   independent sequence. Other proxies do not support XADD. This is tested only for locks that use the fast path.

#include <map>

#include <tranca/managed/detail/runtime/round_trip.hpp>

namespace tranca::inline TRANCA_ABI::managed::detail {

/// Caches the results of one client's checks. Thread-safe.
class server_checks {
public:
    [[nodiscard]] bool has_passed(const lock_context& lock, std::size_t index);
    [[nodiscard]] bool allows_plain_fences() const noexcept { return allows_plain_fences_; }

    /// Sends the check unless it is in flight. Returns its last call, which all callers share and must wait for next.
    [[nodiscard]] std::shared_ptr<call> start(const lock_context& lock, std::size_t index);

private:
    struct probe {
        std::shared_ptr<call> running;
        std::optional<bool> result;
    };

    [[nodiscard]] probe& permissions_for(const lock_context& lock, std::size_t index);
    [[nodiscard]] probe& plain_fences();

    std::mutex mutex_;
    std::map<std::pair<protocol::kind, endpoint::address>, probe> permissions_;
    probe plain_fences_;

    // Results that can be read without the mutex.
    std::atomic<bool> allows_plain_fences_ = false;
    std::atomic<unsigned> passed_checks_ = 0;  // Used only for a standalone server. See check_bit().
};

/// Returns whether the server of this key has passed the check, without any I/O.
[[nodiscard]] inline bool is_server_checked(const lock_context& lock, std::size_t index) {
    return lock.client(index).checks().has_passed(lock, index);
}

/// Runs the check and waits for it. The errors that it throws are never in doubt, because it acquires nothing.
[[nodiscard]] task<void> check_server(wait_context& requester, const lock_context& lock, std::size_t index,
                                      wait_limit& limit);

/// A call_reader for the call of server_checks::start(). Throws for missing permissions, an unsupported server and
/// temporary errors. It ignores other errors, since the acquisition will get and report them.
ownership read_server_check(const lock_context& lock, call& probe);

/// Returns whether the fast path may issue fencing tokens, which is false while a required test is outstanding.
[[nodiscard]] bool allows_plain_fences(const lock_context& lock, std::size_t index);

}  // namespace tranca::inline TRANCA_ABI::managed::detail
