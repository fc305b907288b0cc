#pragma once

// A lock that the account may not release or renew would block others for its ttl. So these rights are checked before
// a lock is taken: once for each server and kind of lock, in one round trip.

#include <map>

#include <tranca/detail/runtime/exchange.hpp>

namespace tranca::detail {

/// The checks of one client. Thread-safe.
class rights_checks {
public:
    /// The check for a lock's key, which all callers share. Starts one if necessary. Null: it has passed.
    [[nodiscard]] std::shared_ptr<call> find_or_start(client_state& client, const lease_commands& commands);

private:
    struct check {
        std::shared_ptr<call> probe;
        bool has_passed = false;
    };

    std::mutex mutex_;
    std::map<std::pair<lease_commands::kind, endpoint::address>, check> checks_;
};

/// A call_reader for a check. Throws errc::no_permission and temporary errors. It ignores other errors, since the
/// acquisition will get and report them.
std::int64_t read_rights(const lock_context& lock, call& probe);

/// Has the check for this key of the lock passed? Otherwise it is started.
[[nodiscard]] bool has_rights(const lock_context& lock, std::size_t index);

/// Waits for that check. Throws error, never in doubt.
[[nodiscard]] task<void> require_rights(caller& requester, const lock_context& lock, std::size_t index,
                                        time_limits limits);

}  // namespace tranca::detail
