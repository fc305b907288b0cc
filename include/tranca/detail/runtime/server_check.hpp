#pragma once

// What a client finds out about a server before its first acquire there, in one round trip.
//
//     if (!is_server_checked(lock, 0)) co_await check_server(requester, lock, 0, limit);
//     if (allows_plain_fences(lock, 0)) ...
//
// - Is it Redis 6.2 or later?
// - May the account release and renew? Otherwise its lock would block others for a ttl. Once for each kind of lock.
// - May a fence be drawn by a plain XADD, outside the script? A proxy sends a script to the server of its first key.
//   If it ignores hash tags, it sends a plain XADD to another server, and the two would count their fences apart.
//   Some proxies know no XADD at all. Only for locks that draw such fences.

#include <map>

#include <tranca/detail/runtime/round_trip.hpp>

namespace tranca::inline v2::detail {

/// The checks of one client. Thread-safe.
class server_checks {
public:
    [[nodiscard]] bool has_passed(const lock_context& lock, std::size_t index);
    [[nodiscard]] bool allows_plain_fences() const noexcept { return allows_plain_fences_; }

    /// Sends the check, unless it is under way. Returns its last call, which all callers share and must wait for next.
    [[nodiscard]] std::shared_ptr<call> start(const lock_context& lock, std::size_t index);

private:
    struct probe {
        std::shared_ptr<call> running;
        std::optional<bool> result;
    };

    [[nodiscard]] probe& rights_for(const lock_context& lock, std::size_t index);
    [[nodiscard]] probe& plain_fences();

    std::mutex mutex_;
    std::map<std::pair<protocol::kind, endpoint::address>, probe> rights_;
    probe plain_fences_;

    // Results that can be read without the mutex.
    std::atomic<bool> allows_plain_fences_ = false;
    std::atomic<unsigned> passed_checks_ = 0;  // of a client with one server; see check_bit()
};

/// Has the server of this key passed its check? No I/O.
[[nodiscard]] inline bool is_server_checked(const lock_context& lock, std::size_t index) {
    return lock.client(index).checks().has_passed(lock, index);
}

/// Sends that check, and waits for it. Throws error, never in doubt.
[[nodiscard]] task<void> check_server(wait_context& requester, const lock_context& lock, std::size_t index,
                                      wait_limit& limit);

/// A call_reader for the call of server_checks::start(). Throws for missing permissions, an unsupported server and
/// temporary errors. It ignores other errors, since the acquisition will get and report them.
std::int64_t read_rights(const lock_context& lock, call& probe);

/// False also before the check. No I/O.
[[nodiscard]] bool allows_plain_fences(const lock_context& lock, std::size_t index);

}  // namespace tranca::inline v2::detail
